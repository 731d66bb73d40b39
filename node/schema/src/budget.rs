//! Limits the work of one validator run to a budget of steps. A step is a few nanoseconds of CPU time, or one byte of
//! retained memory.
//!
//! The `jsonschema` validator cannot be interrupted and carries no user state. The budget is therefore thread-local,
//! and a run that exceeds it is aborted by unwinding. This is not a panic: no hook runs and nothing is printed.

use std::cell::Cell;
use std::panic::{AssertUnwindSafe, catch_unwind, resume_unwind};

#[cfg(not(panic = "unwind"))]
compile_error!("a validation that exceeds its budget is stopped by unwinding");

/// Stack size that is enough to validate the deepest value against the longest chain of subschemas. Only touched pages
/// use memory.
const STACK_BYTES: usize = 64 * 1024 * 1024;
/// A validator run is aborted when less stack than this is left.
const STACK_RESERVE_BYTES: usize = 256 * 1024;

thread_local! {
    static STEPS_LEFT: Cell<u64> = const { Cell::new(u64::MAX) };
    static COLLECTING_ERRORS: Cell<bool> = const { Cell::new(false) };
    static ERRORS_LEFT: Cell<u64> = const { Cell::new(u64::MAX) };
}

/// How many steps a validator run may spend.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Budget {
    /// About a millisecond, on the caller's stack. For callers that must not block for long.
    Quick,
    /// About a second or 100 MB, on a dedicated stack.
    Full,
}

/// The unwind payload, and the error, of a validator run that ran out of steps or stack.
pub(super) struct BudgetExhausted;

impl Budget {
    /// Runs `work` within this budget. `work` must not hold a lock while it calls [`charge`], which may unwind.
    pub(super) fn run<T>(self, work: impl FnOnce() -> T) -> Result<T, BudgetExhausted> {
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
        ERRORS_LEFT.set(u64::MAX);
        result.map_err(|cause| match cause.downcast::<BudgetExhausted>() {
            Ok(exhausted) => *exhausted,
            Err(panic) => resume_unwind(panic),
        })
    }
}

/// Runs `work` on a dedicated large stack, unless the current stack already has half of `STACK_BYTES` left.
pub(super) fn with_large_stack<T>(work: impl FnOnce() -> T) -> T {
    stacker::maybe_grow(STACK_BYTES / 2, STACK_BYTES, work)
}

/// Deducts `steps` from the budget, and aborts the current run if too few are left.
pub(super) fn charge(steps: u64) {
    match STEPS_LEFT.get().checked_sub(steps) {
        Some(left) => STEPS_LEFT.set(left),
        None => abort_run(),
    }
}

/// The steps that the current run may still spend.
pub(super) fn steps_left() -> u64 {
    STEPS_LEFT.get()
}

/// Marks the rest of this run as collecting validation errors, so that the errors' memory is charged to the budget too.
/// The run is aborted after `max_errors`.
pub(super) fn start_collecting_errors(max_errors: u64) {
    COLLECTING_ERRORS.set(true);
    ERRORS_LEFT.set(max_errors);
}

/// Counts one validation error, and aborts the current run if that is too many.
pub(super) fn count_error() {
    match ERRORS_LEFT.get().checked_sub(1) {
        Some(left) => ERRORS_LEFT.set(left),
        None => abort_run(),
    }
}

/// Charges the `bytes` that an error would retain, if this run collects errors.
pub(super) fn charge_if_collecting(bytes: u64) {
    if COLLECTING_ERRORS.get() {
        charge(bytes);
    }
}

/// Aborts the current run if it is about to overflow the stack.
pub(super) fn check_stack() {
    if stacker::remaining_stack().is_some_and(|left| left < STACK_RESERVE_BYTES) {
        abort_run();
    }
}

pub(super) fn abort_run() -> ! {
    resume_unwind(Box::new(BudgetExhausted))
}
