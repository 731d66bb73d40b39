//! libFuzzer entry point for `targets::content`.
#![no_main]

libfuzzer_sys::fuzz_target!(|bytes: &[u8]| confman_fuzz::targets::content(bytes));
