//! libFuzzer entry point for `targets::webhook_url`.
#![no_main]

libfuzzer_sys::fuzz_target!(|bytes: &[u8]| confman_fuzz::targets::webhook_url(bytes));
