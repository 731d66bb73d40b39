//! A node's volume: a loop-mounted ext4 image that can be filled up or lose power.

use std::fs::File;
use std::io::{ErrorKind, Write as _};
use std::path::{Path, PathBuf};
use std::process::Command;

use anyhow::Context as _;

use super::sandbox::{run, run_command};

/// Size of the file system; the image file is sparse.
const VOLUME_BYTES: u64 = 512 << 20;
/// Space that the ballast file leaves free: less than the eighth of the volume that a node reserves.
const FREE_BYTES_WHEN_FULL: u64 = 16 << 20;
/// Marker file that is synced before a power cut, and so must survive it.
const SYNCED_MARKER: &str = "synced";
/// Marker file that is not synced before a power cut, and so should be lost.
const UNSYNCED_MARKER: &str = "unsynced";

/// A mounted file system. It is unmounted on drop, or at the latest when the sandbox exits, which also frees the loop
/// device.
#[derive(Debug)]
pub(crate) struct Volume {
    image: PathBuf,
    mount_point: PathBuf,
}

impl Volume {
    pub(crate) fn create(dir: &Path, name: &str) -> anyhow::Result<Self> {
        let volume = Self {
            image: dir.join(format!("{name}.ext4")),
            mount_point: dir.join(name),
        };
        let image = File::create(&volume.image).context("create the image")?;
        image.set_len(VOLUME_BYTES).context("size the image")?;
        std::fs::create_dir_all(&volume.mount_point).context("create the mount point")?;
        let extended = "nodiscard,lazy_itable_init=1,lazy_journal_init=1";
        let options = ["-q", "-F", "-m", "0", "-E", extended];
        run_command(Command::new("mkfs.ext4").args(options).arg(&volume.image))?;
        volume.mount()?;
        Ok(volume)
    }

    pub(crate) fn data_dir(&self) -> PathBuf {
        self.mount_point.join("data")
    }

    fn mount(&self) -> anyhow::Result<()> {
        let mut mount = Command::new("mount");
        run_command(mount.args(["-o", "loop"]).arg(&self.image).arg(&self.mount_point))?;
        Ok(())
    }

    /// Fills the volume with a ballast file, leaving only `FREE_BYTES_WHEN_FULL` free.
    pub(crate) fn fill(&self) -> anyhow::Result<()> {
        let mounted = self.mount_point.display().to_string();
        let free = run("df", ["--output=avail", "-B1", &mounted])?;
        let free: Option<u64> = free.lines().nth(1).and_then(|line| line.trim().parse().ok());
        let length = free.context("df says nothing")?.saturating_sub(FREE_BYTES_WHEN_FULL);
        let mut fallocate = Command::new("fallocate");
        fallocate.arg("-l").arg(length.to_string());
        run_command(fallocate.arg(self.mount_point.join("ballast"))).map(drop)
    }

    pub(crate) fn fill_completely(&self) -> anyhow::Result<()> {
        self.fill()?;
        let ballast = File::options().append(true).open(self.mount_point.join("ballast"));
        let mut ballast = ballast.context("open what takes the room")?;
        match std::io::copy(&mut std::io::repeat(0), &mut ballast) {
            Err(error) if error.kind() == ErrorKind::StorageFull => Ok(()),
            other => other.map(drop).context("take the last room"),
        }
    }

    pub(crate) fn free_space(&self) -> anyhow::Result<()> {
        std::fs::remove_file(self.mount_point.join("ballast")).context("remove what takes the room")
    }

    /// Deletes the node's data. The node must have exited.
    pub(crate) fn wipe(&self) -> anyhow::Result<()> {
        std::fs::remove_dir_all(self.data_dir()).context("remove the data")
    }

    /// Writes the synced marker that [`Self::restore_power`] checks.
    pub(crate) fn prepare_power_cut(&self) -> anyhow::Result<()> {
        let mut synced = File::create(self.mount_point.join(SYNCED_MARKER)).context("create a file")?;
        synced.write_all(b"synced").context("write a file")?;
        synced.sync_all().context("sync a file")?;
        let dir = File::open(&self.mount_point).context("open the folder")?;
        dir.sync_all().context("sync the folder")
    }

    /// Simulates a power cut: no more writes reach the disk, and unsynced data is lost (`EXT4_IOC_SHUTDOWN` without a
    /// flush).
    pub(crate) fn cut_power(&self) -> anyhow::Result<()> {
        std::fs::write(self.mount_point.join(UNSYNCED_MARKER), b"unsynced").context("write a file")?;
        let mounted = self.mount_point.display().to_string();
        run("xfs_io", ["-x", "-c", "shutdown", &mounted])?;
        Ok(())
    }

    /// Remounts the volume after a power cut; the node must have exited. Fails if synced data was lost. Returns `false`
    /// if the unsynced marker survived too: the kernel happened to write it out in time, so the cut had no effect.
    pub(crate) fn restore_power(&self) -> anyhow::Result<bool> {
        let mounted = self.mount_point.display().to_string();
        run("umount", [mounted.as_str()])?;
        self.mount()?;
        let read = |name| std::fs::read(self.mount_point.join(name)).unwrap_or_default();
        anyhow::ensure!(read(SYNCED_MARKER) == b"synced", "the cut took what was synced");
        let lost_unsynced = read(UNSYNCED_MARKER) != b"unsynced";
        // The file may exist without its content. Remove it, because truncating an existing file makes ext4 write it
        // out at once.
        let _ = std::fs::remove_file(self.mount_point.join(UNSYNCED_MARKER));
        Ok(lost_unsynced)
    }
}

impl Drop for Volume {
    fn drop(&mut self) {
        // If this fails, the mount is removed with the sandbox.
        let _ = run("umount", [self.mount_point.display().to_string().as_str()]);
    }
}
