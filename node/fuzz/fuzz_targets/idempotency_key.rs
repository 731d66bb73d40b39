//! libFuzzer entry point for `targets::idempotency_key`.
#![no_main]

libfuzzer_sys::fuzz_target!(|bytes: &[u8]| confman_fuzz::targets::idempotency_key(bytes));
