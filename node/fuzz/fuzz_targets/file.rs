//! libFuzzer entry point for `targets::file`.
#![no_main]

libfuzzer_sys::fuzz_target!(|bytes: &[u8]| confman_fuzz::targets::file(bytes));
