//! Named points at which tests can abort the process, to check crash recovery. No-ops outside test builds.

/// Aborts the process if `CONFMAN_STORE_CRASH_AT` names `step`: on the first hit, or on the Nth with `step:N`.
#[cfg(test)]
pub(crate) fn reach(step: &str) {
    use std::sync::atomic::{AtomicU64, Ordering};
    static HIT_COUNT: AtomicU64 = AtomicU64::new(0);

    let Ok(target) = std::env::var("CONFMAN_STORE_CRASH_AT") else {
        return;
    };
    let (name, hit) = target.split_once(':').unwrap_or((&target, "1"));
    if name == step && hit.parse() == Ok(HIT_COUNT.fetch_add(1, Ordering::SeqCst) + 1) {
        std::process::abort();
    }
}

/// No-op outside test builds.
#[cfg(not(test))]
pub(crate) const fn reach(_step: &str) {}
