//! libFuzzer entry point for `targets::body`.
#![no_main]

libfuzzer_sys::fuzz_target!(|bytes: &[u8]| confman_fuzz::targets::body(bytes));
