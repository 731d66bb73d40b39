//! Methods that `confman-e2e` released on types that it now re-exports from here. Nothing in this workspace uses them.

#![allow(clippy::pedantic, reason = "released signatures")]

use crate::processes::{MemoryUsage, Process};
use std::process::ExitStatus;
use std::time::Duration;

impl MemoryUsage {
    pub fn of(pid: u32) -> Self {
        Self::for_pid(pid)
    }
}
impl Process {
    pub fn ended(&mut self) -> anyhow::Result<Option<ExitStatus>> {
        self.exit_status()
    }
    pub fn processor_time(&self) -> Duration {
        self.cpu_time()
    }
    pub fn end(&mut self) {
        self.kill();
    }
}
