//! libFuzzer entry point for `targets::schema`.
#![no_main]

libfuzzer_sys::fuzz_target!(|bytes: &[u8]| confman_fuzz::targets::schema(bytes));
