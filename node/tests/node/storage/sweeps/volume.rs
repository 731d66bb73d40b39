//! A small file system that outlives the restarts of its node.

use std::fs::{self, File};
use std::path::{Path, PathBuf};
use std::process::Command;

use confman_launcher::processes::Process;
use confman_launcher::wait::eventually;
use rustix::fs::FallocateFlags;

/// Mounts a tmpfs in a private mount namespace, and keeps that namespace alive.
const MOUNT: &str = r#"mount -t tmpfs -o size=384m tmpfs "$0" && mkdir "$0/data" && exec sleep 900"#;

pub(super) struct Volume {
    root: PathBuf,
    _holder: Process,
}

impl Volume {
    /// Makes `data_dir` a link to a folder on a new volume.
    pub(super) async fn mount(data_dir: &Path) -> Self {
        let mount_point = data_dir.with_extension("mount");
        fs::create_dir(&mount_point).expect("the folder can be made");
        let mut command = Command::new("unshare");
        command.args(["--map-root-user", "--mount", "sh", "-c", MOUNT]);
        command.arg(&mount_point);
        let holder = Process::spawn(command, &data_dir.with_extension("log"));
        let root = PathBuf::from(format!("/proc/{}/root{}", holder.id(), mount_point.display()));
        eventually("the volume is mounted", async || fs::metadata(root.join("data"))).await;
        std::os::unix::fs::symlink(root.join("data"), data_dir).expect("the link can be made");
        Self { root, _holder: holder }
    }

    pub(super) fn leave_free(&self, bytes: u64) {
        let volume = rustix::fs::statvfs(&self.root).expect("the volume can be asked");
        let file = File::create(self.root.join("ballast")).expect("there is room for a file");
        let ballast = volume.f_bavail * volume.f_frsize - bytes;
        rustix::fs::fallocate(&file, FallocateFlags::empty(), 0, ballast).expect("there is room");
    }

    pub(super) fn expand(&self) {
        fs::remove_file(self.root.join("ballast")).expect("the volume was filled");
    }
}
