//! A budget of steps for one run of the validator. A step is a few nanoseconds of work, or one byte that is kept.
//!
//! The validator cannot be interrupted, and has no place for our state. So the budget belongs to the thread, and a run that
//! exceeds it is unwound. That is no panic: no hook runs and nothing is printed.

use std::cell::Cell;
use std::panic::{AssertUnwindSafe, catch_unwind, resume_unwind};

#[cfg(not(panic = "unwind"))]
compile_error!("a validation that exceeds its budget is stopped by unwinding");

/// Stack for the deepest value under the longest chain of subschemas. Only the pages that are used cost memory.
const STACK_BYTES: usize = 64 * 1024 * 1024;
/// A run stops when less stack than this is left.
const STACK_RESERVE_BYTES: usize = 256 * 1024;

thread_local! {
    static STEPS_LEFT: Cell<u64> = const { Cell::new(u64::MAX) };
    static COLLECTING_ERRORS: Cell<bool> = const { Cell::new(false) };
}

/// What a run may spend.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Budget {
    /// Where others wait: about a millisecond, on the caller's stack.
    Quick,
    /// About a second or 100 MB.
    Full,
}

/// A run exceeded its budget.
pub(super) struct Exhausted;

impl Budget {
    /// Runs `work`, which must hold no lock while it calls [`charge`].
    pub(super) fn run<T>(self, work: impl FnOnce() -> T) -> Result<T, Exhausted> {
        STEPS_LEFT.set(match self {
            Self::Quick => 200_000,
            Self::Full => 100_000_000,
        });
        let attempt = || catch_unwind(AssertUnwindSafe(work));
        let result = match self {
            Self::Quick => attempt(),
            Self::Full => with_large_stack(attempt),
        };
        STEPS_LEFT.set(u64::MAX);
        COLLECTING_ERRORS.set(false);
        result.map_err(|cause| match cause.downcast::<Exhausted>() {
            Ok(exhausted) => *exhausted,
            Err(panic) => resume_unwind(panic),
        })
    }
}

/// Runs `work` on a stack of its own, unless it is on one already.
pub(super) fn with_large_stack<T>(work: impl FnOnce() -> T) -> T {
    stacker::maybe_grow(STACK_BYTES / 2, STACK_BYTES, work)
}

/// Spends `steps`, and ends the current run if there are not that many.
pub(super) fn charge(steps: u64) {
    match STEPS_LEFT.get().checked_sub(steps) {
        Some(left) => STEPS_LEFT.set(left),
        None => abort_run(),
    }
}

/// Says that the rest of this run collects errors.
pub(super) fn start_collecting_errors() {
    COLLECTING_ERRORS.set(true);
}

/// Spends `bytes` that an error would keep, if errors are collected.
pub(super) fn charge_if_collecting(bytes: u64) {
    if COLLECTING_ERRORS.get() {
        charge(bytes);
    }
}

/// Ends the current run before it overflows the stack.
pub(super) fn check_stack() {
    if stacker::remaining_stack().is_some_and(|left| left < STACK_RESERVE_BYTES) {
        abort_run();
    }
}

fn abort_run() -> ! {
    resume_unwind(Box::new(Exhausted))
}
