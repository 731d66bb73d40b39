//! libFuzzer entry point for `targets::cursor`.
#![no_main]

libfuzzer_sys::fuzz_target!(|bytes: &[u8]| confman_fuzz::targets::cursor(bytes));
