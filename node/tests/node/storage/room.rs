//! Tests low disk space: writes stop before the volume is full, reads continue, and writes resume once space is freed.

use std::fs::File;
use std::path::{Path, PathBuf};
use std::process::Command;

use confman_api::problem::ProblemType;
use confman_launcher::processes::Process;
use confman_launcher::wait::eventually;
use reqwest::Method;
use rustix::fs::FallocateFlags;

use crate::api::dev_mode::start_dev;
use crate::harness::cluster::{NODE_BINARY, Settings};
use crate::harness::http::{ApiClient, HttpRequest};
use crate::replication::catch_up::{self, try_write};

/// Shell script that mounts a small tmpfs as the volume, in a private mount namespace, and then execs the node.
const START_SCRIPT: &str = "mount -t tmpfs -o size=256m tmpfs \"$1\" && exec \"$0\" dev --port 0 --data-dir \"$1\"";
/// Space that `fill` leaves free. It is below the node's reserve of one eighth of the volume.
const FREE_BYTES_AFTER_FILL: u64 = 16 << 20;

/// Creates a ballast file in `dir` that uses all but `FREE_BYTES_AFTER_FILL` of the volume.
fn fill(dir: &Path) {
    let volume = rustix::fs::statvfs(dir).expect("the volume can be asked");
    let file = File::create(dir.join("ballast")).expect("there is room for a file");
    let bytes = volume.f_bavail * volume.f_frsize - FREE_BYTES_AFTER_FILL;
    rustix::fs::fallocate(&file, FallocateFlags::empty(), 0, bytes).expect("there is room");
}

/// Translates an absolute `path` in the mount namespace of `process` to one that this process can open.
fn path_in_mount_namespace(process: &Process, path: &Path) -> PathBuf {
    format!("/proc/{}/root{}", process.id(), path.display()).into()
}

/// One node on a 256 MiB volume.
struct SmallVolumeNode {
    process: Process,
    api: ApiClient,
    /// The volume's path as seen from the test process.
    volume: PathBuf,
    _dir: tempfile::TempDir,
}

impl SmallVolumeNode {
    fn start() -> Self {
        let dir = tempfile::tempdir().expect("a temporary folder");
        let volume = dir.path().join("volume");
        std::fs::create_dir(&volume).expect("the folder can be made");
        let mut command = Command::new("unshare");
        command.args(["--map-root-user", "--mount", "sh", "-c", START_SCRIPT, NODE_BINARY]);
        command.arg(&volume);
        let (process, banner) = start_dev(command, dir.path());
        Self {
            volume: path_in_mount_namespace(&process, &volume),
            process,
            api: ApiClient::anonymous(banner.url.trim_start_matches("http://")).with_key(&banner.key),
            _dir: dir,
        }
    }

    fn free_space(&self) {
        std::fs::remove_file(self.volume.join("ballast")).expect("the file is there");
    }

    fn put(&self, value: &str) -> HttpRequest {
        self.api.put("/config/word", value)
    }

    async fn read_word(&self) -> String {
        let read = self.api.get("/config/word?consistency=linearizable").await;
        read.assert_status(200);
        read.json()["value"].as_str().expect("a text").to_owned()
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn writes_stop_on_low_space_and_resume_afterwards() {
    let mut node = SmallVolumeNode::start();
    assert_eq!(node.put("before").await.status, 200);
    fill(&node.volume);
    let rejected = node.put("before").retry_until(507, "").await;
    rejected.assert_problem(ProblemType::StorageFull);
    assert_eq!(node.put("while it is full").await.status, 507);
    assert_eq!(node.read_word().await, "before");
    node.free_space();
    node.put("after").retry_until(200, "").await;
    assert_eq!(node.read_word().await, "after");
    node.process.stop("INT").await;
}

#[tokio::test(flavor = "multi_thread")]
async fn pre_recovery_data_is_deleted_on_low_space() {
    let mut node = SmallVolumeNode::start();
    let old_data = node.volume.join("node/before-recovery-c1");
    std::fs::create_dir(&old_data).expect("the folder can be made");
    fill(&old_data);
    eventually("there is room", async || {
        (!old_data.exists()).then_some(()).ok_or("it is there")
    })
    .await;
    node.put("after").retry_until(200, "").await;
    node.process.stop("INT").await;
}

#[tokio::test(flavor = "multi_thread")]
async fn snapshot_on_full_volume_frees_log_space() {
    let mut node = SmallVolumeNode::start();
    let large = "v".repeat(1_000_000);
    for number in 0..90 {
        assert_eq!(node.put(&format!("{number}{large}")).await.status, 200);
    }
    fill(&node.volume);
    node.put("before").retry_until(507, "").await;
    node.api
        .request(Method::POST, "/admin/snapshot")
        .await
        .assert_status(200);
    node.put("after").retry_until(200, "").await;
    node.process.stop("INT").await;
}

#[tokio::test(flavor = "multi_thread")]
async fn only_leader_low_on_disk_transfers_leadership() {
    const MOUNT: &str =
        r#"mkdir "$CONFMAN_DATA_DIR" && mount -t tmpfs -o size=256m tmpfs "$CONFMAN_DATA_DIR" && exec "$0" "$@""#;
    let mut cluster = catch_up::cluster(Settings {
        launcher: &["unshare", "--map-root-user", "--mount", "sh", "-c", MOUNT],
        ..Settings::nodes(3)
    })
    .await;
    let leader = cluster.leader().await;
    let volume = cluster.data_dir(leader);
    fill(&path_in_mount_namespace(cluster.process(leader), &volume));
    cluster.wait_logged(leader, "the volume is almost full").await;
    eventually("writes go on", async || {
        let response = try_write(&cluster, leader, "colour", "blue").await;
        (response.status == 200).then_some(()).ok_or(response.text)
    })
    .await;
    assert_ne!(cluster.leader().await, leader);
}
