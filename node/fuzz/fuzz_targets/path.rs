//! libFuzzer entry point for `targets::path`.
#![no_main]

libfuzzer_sys::fuzz_target!(|bytes: &[u8]| confman_fuzz::targets::path(bytes));
