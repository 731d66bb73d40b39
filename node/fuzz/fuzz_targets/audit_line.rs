//! libFuzzer entry point for `targets::audit_line`.
#![no_main]

libfuzzer_sys::fuzz_target!(|bytes: &[u8]| confman_fuzz::targets::audit_line(bytes));
