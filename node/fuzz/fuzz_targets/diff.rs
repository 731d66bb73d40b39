//! libFuzzer entry point for `targets::diff`.
#![no_main]

libfuzzer_sys::fuzz_target!(|bytes: &[u8]| confman_fuzz::targets::diff(bytes));
