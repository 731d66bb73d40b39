//! libFuzzer entry point for `targets::token`.
#![no_main]

libfuzzer_sys::fuzz_target!(|bytes: &[u8]| confman_fuzz::targets::token(bytes));
