//! The deterministic single-threaded executor, with its clock and random generator.
//!
//! The seed decides which ready task runs next, and time advances only when no task is ready. All tasks of an owner can
//! be paused or killed at any await point.

use std::any::Any;
use std::cell::RefCell;
use std::collections::{BTreeMap, BTreeSet};
use std::future::Future;
use std::panic::{AssertUnwindSafe, catch_unwind};
use std::pin::Pin;
use std::sync::Arc;
use std::task::{Context, Poll, Wake, Waker};
use std::time::Duration;

use futures::channel::oneshot;
use parking_lot::Mutex;
use rand::rngs::SmallRng;
use rand::{Rng as _, RngExt as _, SeedableRng as _};

use super::JoinHandle;

/// Identifies a group of tasks that are paused or killed together, such as one member's process.
pub type Owner = u64;
/// The owner of tasks that belong to no member, such as messages in flight.
pub const GLOBAL_OWNER: Owner = 0;
/// After this many polls without time advancing, the run is aborted as a livelock.
const MAX_STEPS_PER_INSTANT: u64 = 2_000_000;

pub(super) type TaskId = u64;
type TaskFuture = Pin<Box<dyn Future<Output = ()> + Send>>;
type ReadySet = Arc<Mutex<BTreeSet<TaskId>>>;

#[derive(Clone, Debug, PartialEq, Eq)]
pub struct TaskPanic {
    pub owner: Owner,
    pub message: String,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
pub enum StallError {
    /// No task is ready and no timer is pending.
    #[error("every task waits for another one")]
    Deadlock,
    /// Tasks keep waking each other, so time never advances.
    #[error("tasks keep each other busy while no time passes")]
    Livelock,
}

struct Task {
    owner: Owner,
    future: Option<TaskFuture>,
}

struct TaskWaker {
    task: TaskId,
    ready: ReadySet,
}

impl Wake for TaskWaker {
    fn wake(self: Arc<Self>) {
        self.ready.lock().insert(self.task);
    }
}

struct Executor {
    now: Duration,
    random: SmallRng,
    tasks: BTreeMap<TaskId, Task>,
    ready: ReadySet,
    timers: BTreeMap<(Duration, u64), Waker>,
    paused: BTreeSet<Owner>,
    panics: Vec<(TaskId, TaskPanic)>,
    taken_panics: usize,
    current: Owner,
    last_id: u64,
}

impl Executor {
    fn seeded(seed: u64) -> Self {
        Self {
            now: Duration::ZERO,
            random: SmallRng::seed_from_u64(seed),
            tasks: BTreeMap::new(),
            ready: ReadySet::default(),
            timers: BTreeMap::new(),
            paused: BTreeSet::new(),
            panics: Vec::new(),
            taken_panics: 0,
            current: GLOBAL_OWNER,
            last_id: GLOBAL_OWNER,
        }
    }

    fn next_id(&mut self) -> u64 {
        self.last_id += 1;
        self.last_id
    }

    /// Takes a random task that is ready and not paused.
    fn pick(&mut self) -> Option<(TaskId, Owner, TaskFuture, Waker)> {
        let mut ready = self.ready.lock();
        ready.retain(|task| self.tasks.contains_key(task));
        let can_run = |task: &&TaskId| !self.paused.contains(&self.tasks[*task].owner);
        let count = ready.iter().filter(can_run).count();
        if count == 0 {
            return None;
        }
        let chosen = self.random.random_range(0..count);
        let id = *ready.iter().filter(can_run).nth(chosen)?;
        ready.remove(&id);
        let task = self.tasks.get_mut(&id)?;
        let waker = Waker::from(Arc::new(TaskWaker {
            task: id,
            ready: Arc::clone(&self.ready),
        }));
        Some((id, task.owner, task.future.take()?, waker))
    }

    /// Advances the clock to the next timer and fires it.
    fn advance(&mut self) -> Result<(), StallError> {
        let (&(at, _), _) = self.timers.first_key_value().ok_or(StallError::Deadlock)?;
        self.now = self.now.max(at);
        while let Some(timer) = self.timers.first_entry().filter(|timer| timer.key().0 <= at) {
            timer.remove().wake();
        }
        Ok(())
    }
}

thread_local! {
    static EXECUTOR: RefCell<Executor> = RefCell::new(Executor::seeded(0));
}

fn with_executor<T>(act: impl FnOnce(&mut Executor) -> T) -> T {
    EXECUTOR.with_borrow_mut(act)
}

pub(super) fn now() -> Duration {
    with_executor(|executor| executor.now)
}

pub(super) fn next_seed() -> u64 {
    with_executor(|executor| executor.random.next_u64())
}

pub(super) fn current_owner() -> Owner {
    with_executor(|executor| executor.current)
}

/// Schedules `waker` for `at`, reusing the ID `timer` if given. Returns the timer's ID.
pub(super) fn wake_at(at: Duration, timer: Option<u64>, waker: Waker) -> u64 {
    with_executor(|executor| {
        let number = timer.unwrap_or_else(|| executor.next_id());
        executor.timers.insert((at, number), waker);
        number
    })
}

/// Cancels a timer, unless the executor has already been dropped or is borrowed.
pub(super) fn cancel_timer(at: Duration, timer: u64) {
    let removed = EXECUTOR.try_with(|executor| {
        let mut executor = executor.try_borrow_mut().ok()?;
        executor.timers.remove(&(at, timer))
    });
    drop(removed);
}

pub(super) fn has_panicked(task: TaskId) -> bool {
    with_executor(|executor| executor.panics.iter().any(|(panicked, _)| *panicked == task))
}

pub fn new_owner() -> Owner {
    with_executor(Executor::next_id)
}

pub fn spawn_for<T: Send + 'static>(owner: Owner, future: impl Future<Output = T> + Send + 'static) -> JoinHandle<T> {
    let (sender, value) = oneshot::channel();
    let work = Box::pin(async move {
        // The join handle may have been dropped.
        drop(sender.send(future.await));
    });
    let task = with_executor(|executor| {
        let id = executor.next_id();
        let work = Some(work as TaskFuture);
        executor.tasks.insert(id, Task { owner, future: work });
        executor.ready.lock().insert(id);
        id
    });
    JoinHandle { task, value }
}

/// Drops every task of `owner` at its current await point.
pub fn kill(owner: Owner) {
    let killed = with_executor(|executor| {
        executor.paused.remove(&owner);
        let (killed, others) = std::mem::take(&mut executor.tasks)
            .into_iter()
            .partition::<BTreeMap<_, _>, _>(|(_, task)| task.owner == owner);
        executor.tasks = others;
        killed
    });
    // Drop them outside the executor's borrow: their destructors may wake other tasks.
    drop(killed);
}

/// Pauses the tasks of `owner` until [`resume`]. Time keeps advancing.
pub fn pause(owner: Owner) {
    with_executor(|executor| executor.paused.insert(owner));
}

pub fn resume(owner: Owner) {
    with_executor(|executor| executor.paused.remove(&owner));
}

/// Returns the panics since the last call.
pub fn take_panics() -> Vec<TaskPanic> {
    with_executor(|executor| {
        let new = &executor.panics[executor.taken_panics..];
        let new = new.iter().map(|(_, panicked)| panicked.clone()).collect();
        executor.taken_panics = executor.panics.len();
        new
    })
}

/// Runs `main` to completion on a fresh executor seeded with `seed`.
///
/// # Errors
/// On deadlock or livelock.
pub fn run<T: Send + 'static>(seed: u64, main: impl Future<Output = T> + Send + 'static) -> Result<T, StallError> {
    drop(EXECUTOR.replace(Executor::seeded(seed)));
    let mut main = spawn_for(GLOBAL_OWNER, main);
    let mut steps = 0;
    let result = loop {
        if let Ok(Some(value)) = main.value.try_recv() {
            break Ok(value);
        }
        if step() {
            steps += 1;
        } else if let Err(stalled) = with_executor(Executor::advance) {
            break Err(stalled);
        } else {
            steps = 0;
        }
        if steps > MAX_STEPS_PER_INSTANT {
            break Err(StallError::Livelock);
        }
    };
    // Drop the tasks outside the executor's borrow: their destructors may read the clock.
    let tasks = with_executor(|executor| std::mem::take(&mut executor.tasks));
    drop(tasks);
    result
}

/// Returns false if no task is ready.
fn step() -> bool {
    let Some((id, owner, mut work, waker)) = with_executor(Executor::pick) else {
        return false;
    };
    with_executor(|executor| executor.current = owner);
    let polled = catch_unwind(AssertUnwindSafe(|| {
        work.as_mut().poll(&mut Context::from_waker(&waker))
    }));
    let done = with_executor(|executor| {
        executor.current = GLOBAL_OWNER;
        match polled {
            Ok(Poll::Pending) => {
                let task = executor.tasks.get_mut(&id);
                let Some(task) = task else { return Some(work) };
                task.future = Some(work);
                None
            }
            Ok(Poll::Ready(())) => {
                executor.tasks.remove(&id);
                Some(work)
            }
            Err(panic) => {
                executor.tasks.remove(&id);
                let message = panic_message(panic.as_ref());
                executor.panics.push((id, TaskPanic { owner, message }));
                Some(work)
            }
        }
    });
    drop(done);
    true
}

fn panic_message(panic: &(dyn Any + Send)) -> String {
    let text = panic.downcast_ref::<&str>().map(ToString::to_string);
    let text = text.or_else(|| panic.downcast_ref::<String>().cloned());
    text.unwrap_or_else(|| "no message".to_owned())
}
