//! The handlers that start, carry out and finish sweeps.

pub(super) mod decide_erasure;
pub(super) mod finish_sweep;
pub(super) mod request_erasure;
pub(super) mod start_reencryption;
pub(super) mod sweep_rows;
