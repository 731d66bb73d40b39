//! libFuzzer entry point for `targets::command`.
#![no_main]

libfuzzer_sys::fuzz_target!(|bytes: &[u8]| confman_fuzz::targets::command(bytes));
