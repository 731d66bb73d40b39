//! Limits how many large documents the process parses, validates, compares or renders at once. Such work takes tens of
//! times the size of its input.
//!
//! Waiting blocks the thread, so this is only for blocking threads. Work must not be nested.

use std::cell::Cell;
use std::collections::VecDeque;
use std::thread::{self, ThreadId};

use confman_core::value::{ConfigValue, ValueType};
use confman_schema::Stopwatch;
use parking_lot::{Condvar, Mutex};

/// Work on less input than this needs no permit.
const MIN_BYTES: usize = 256 << 10;

static PERMITS: Semaphore = Semaphore::new();

thread_local! {
    static IS_WRITE: Cell<bool> = const { Cell::new(false) };
}

/// Grants permits in the order of arrival, except that a write waits behind at most one other job. It never overtakes the
/// first waiter, so reads do not starve either.
struct Semaphore {
    queue: Mutex<Queue>,
    granted: Condvar,
}

struct Queue {
    total: usize,
    in_use: usize,
    waiting: VecDeque<ThreadId>,
}

impl Semaphore {
    const fn new() -> Self {
        Self {
            queue: Mutex::new(Queue {
                total: 1,
                in_use: 0,
                waiting: VecDeque::new(),
            }),
            granted: Condvar::new(),
        }
    }

    /// The wait does not count against the validation deadline: other clients' load must not reject a change.
    fn acquire(&self) {
        Stopwatch::pause(|| {
            let (id, mut queue) = (thread::current().id(), self.queue.lock());
            let length = queue.waiting.len();
            let position = if IS_WRITE.get() { length.min(1) } else { length };
            queue.waiting.insert(position, id);
            self.grant(&mut queue);
            self.granted.wait_while(&mut queue, |queue| queue.waiting.contains(&id));
        });
    }

    fn release(&self) {
        let mut queue = self.queue.lock();
        queue.in_use -= 1;
        self.grant(&mut queue);
    }

    fn grant(&self, queue: &mut Queue) {
        while queue.in_use < queue.total && queue.waiting.pop_front().is_some() {
            queue.in_use += 1;
            self.granted.notify_all();
        }
    }
}

pub fn set_concurrency(total: usize) {
    let mut queue = PERMITS.queue.lock();
    queue.total = total.max(1);
    PERMITS.grant(&mut queue);
}

/// Runs `validate` with priority for its large work. Only a few writes are validated at once, so one that waited behind
/// a queue of reads would hold up the others.
pub fn with_write_priority<T>(validate: impl FnOnce() -> T) -> T {
    let before = IS_WRITE.replace(true);
    let result = validate();
    IS_WRITE.set(before);
    result
}

/// Counts the input of one piece of work, and holds a permit from when that is large until it is dropped.
#[derive(Default)]
pub(crate) struct InputMeter {
    bytes: usize,
}

impl InputMeter {
    pub(crate) fn is_large_with(&self, bytes: usize) -> bool {
        self.bytes + bytes >= MIN_BYTES
    }

    pub(crate) fn add(&mut self, bytes: usize) {
        if self.bytes < MIN_BYTES && self.is_large_with(bytes) {
            PERMITS.acquire();
        }
        self.bytes += bytes;
    }
}

impl Drop for InputMeter {
    fn drop(&mut self) {
        if self.bytes >= MIN_BYTES {
            PERMITS.release();
        }
    }
}

/// Runs `work`, which has `input_bytes` of input, after waiting for a permit if that is much.
pub fn run<T: Send>(input_bytes: usize, work: impl FnOnce() -> T + Send) -> T {
    if input_bytes < MIN_BYTES {
        return work();
    }
    let mut meter = InputMeter::default();
    meter.add(input_bytes);
    // The allocator keeps a thread's freed memory for that thread until it exits, so use a new one.
    thread::scope(|scope| scope.spawn(work).join()).unwrap_or_else(|panic| std::panic::resume_unwind(panic))
}

/// Like [`run`], for work on `values`.
pub fn run_on<'v, T: Send>(values: impl IntoIterator<Item = &'v ConfigValue>, work: impl FnOnce() -> T + Send) -> T {
    run(value_bytes(values), work)
}

/// The total size of `values`.
pub fn value_bytes<'v>(values: impl IntoIterator<Item = &'v ConfigValue>) -> usize {
    values.into_iter().map(|value| value.canonical_bytes().len()).sum()
}

/// The total size of the objects and arrays among `values`.
pub fn json_bytes<'v>(values: impl IntoIterator<Item = &'v ConfigValue>) -> usize {
    value_bytes(values.into_iter().filter(|value| value.value_type() == ValueType::Json))
}

/// Like [`confman_core::diff::diff`], within the limit.
pub fn diff(before: Option<&ConfigValue>, after: Option<&ConfigValue>, masked: bool) -> confman_core::diff::Diff {
    run(json_bytes(before.into_iter().chain(after)), || {
        confman_core::diff::diff(before, after, masked)
    })
}

#[cfg(test)]
mod tests {
    use std::time::Instant;

    use super::*;

    /// Waits for a permit, and adds `name` to `order` while holding it.
    fn record_turn(permits: &Semaphore, order: &Mutex<Vec<&'static str>>, name: &'static str) {
        permits.acquire();
        order.lock().push(name);
        permits.release();
    }

    #[test]
    fn newcomer_does_not_overtake_a_waiter() {
        let (permits, order) = (Semaphore::new(), Mutex::new(Vec::new()));
        let work = |name| record_turn(&permits, &order, name);
        permits.acquire();
        thread::scope(|scope| {
            scope.spawn(|| work("waiter"));
            while permits.queue.lock().waiting.is_empty() {
                thread::yield_now();
            }
            permits.release();
            work("newcomer");
        });
        assert_eq!(order.into_inner(), ["waiter", "newcomer"]);
    }

    #[test]
    fn write_overtakes_all_reads_but_the_first() {
        let (permits, order) = (Semaphore::new(), Mutex::new(Vec::new()));
        let work = |name| record_turn(&permits, &order, name);
        permits.acquire();
        thread::scope(|scope| {
            for (position, name) in ["first", "second", "third", "write"].into_iter().enumerate() {
                scope.spawn(move || {
                    if name == "write" {
                        with_write_priority(|| work(name));
                    } else {
                        work(name);
                    }
                });
                while permits.queue.lock().waiting.len() <= position {
                    thread::yield_now();
                }
            }
            permits.release();
        });
        assert_eq!(order.into_inner(), ["first", "write", "second", "third"]);
    }

    #[test]
    fn waiting_for_a_permit_pauses_the_stopwatch() {
        let (permits, started) = (Semaphore::new(), Instant::now());
        permits.acquire();
        thread::scope(|scope| {
            let waiter = scope.spawn(|| {
                let stopwatch = Stopwatch::start();
                permits.acquire();
                stopwatch.elapsed()
            });
            // A notification finds a thread only while the waiter is blocked.
            let until_blocked = || {
                while !permits.granted.notify_one() {
                    thread::yield_now();
                }
            };
            until_blocked();
            let blocked_since = Instant::now();
            (0..1_000).for_each(|_| until_blocked());
            let blocked = blocked_since.elapsed();
            permits.release();
            assert!(waiter.join().expect("the waiter finishes") + blocked <= started.elapsed());
        });
    }
}
