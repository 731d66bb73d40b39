//! Configures the allocator of the `confman-node` binary.
//!
//! Returning freed memory to the system at once makes every large read fault its buffers in again. Returning it late
//! lets a series of large requests exceed the memory limit, because mimalloc does it only when the thread that freed
//! the memory allocates again. So memory is kept just long enough for the next request to reuse it, and only if the
//! limit has room for that.

use confman_node::budget::MemoryBudget;

/// mimalloc is faster than the C library's allocator for the many buffer sizes that requests use. It also replaces
/// `malloc` for the embedded C++ databases.
#[global_allocator]
static ALLOCATOR: mimalloc::MiMalloc = mimalloc::MiMalloc;

/// Milliseconds for which freed memory is kept. A user who sets it gets none of our options.
const PURGE_DELAY: &str = "MIMALLOC_PURGE_DELAY";
const MIN_LIMIT_TO_KEEP_MEMORY: usize = 512 << 20;

fn options(memory: MemoryBudget) -> &'static [(&'static str, &'static str)] {
    if memory.limit() < MIN_LIMIT_TO_KEEP_MEMORY {
        return &[(PURGE_DELAY, "0")];
    }
    &[
        (PURGE_DELAY, "5"),
        // Further frees do not prolong the delay.
        ("MIMALLOC_PURGE_EXTEND_DELAY", "0"),
        // Wholly free segments are returned at once, as is the memory of a thread that ends.
        ("MIMALLOC_ARENA_PURGE_MULT", "0"),
        ("MIMALLOC_ABANDONED_PAGE_PURGE", "1"),
    ]
}

/// Call this before starting any work. mimalloc reads its options from the environment before `main`, so this executes
/// the program again with them, in the same process.
pub(crate) fn configure(memory: MemoryBudget) {
    let is_unset = |name: &str| std::env::var_os(name).is_none();
    #[cfg(unix)]
    if is_unset(PURGE_DELAY)
        && let Ok(program) = std::env::current_exe()
    {
        use std::os::unix::process::CommandExt as _;
        let (mut command, mut arguments) = (std::process::Command::new(program), std::env::args_os());
        command.arg0(arguments.next().unwrap_or_default()).args(arguments);
        let missing = options(memory).iter().copied().filter(|(name, _)| is_unset(name));
        let error = command.envs(missing).exec();
        eprintln!("confman-node: cannot configure the allocator, and may use more memory: {error}");
    }
    // Partly used huge pages add half to resident memory. If the kernel refuses, the node only uses more memory.
    #[cfg(target_os = "linux")]
    let _ = rustix::thread::disable_transparent_huge_pages(true);
}
