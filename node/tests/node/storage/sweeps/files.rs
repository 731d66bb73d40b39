//! Searches a node's files for a marker, as bytes and decoded.
//!
//! Each search has a blind spot that the other covers. The bytes show replaced rows, but not the text in a table that
//! Zstandard has compressed; the store's API shows every current row, but no replaced one. The store's own tests check
//! that no compacted table has a replaced row.

use std::path::Path;

use confman_core::sweep::{Row, Table};
use confman_launcher::wait::{ensure, eventually};
use confman_store::{Options, PageBudget, Store};
use openraft::storage::RaftStateMachine as _;
use openraft::{EntryPayload, RaftLogReader as _};
use sha2::{Digest as _, Sha256};

use crate::harness::cluster::Cluster;
use crate::harness::disk::files_with;

const TABLES: [Table; 7] = [
    Table::Versions,
    Table::Requests,
    Table::Drafts,
    Table::Comments,
    Table::Audit,
    Table::Idempotency,
    Table::Settings,
];
const PAGE: PageBudget = PageBudget {
    items: 1000,
    bytes: PageBudget::DEFAULT_BYTES,
};

/// Returns `marker` followed by enough noise to go into a blob file, and for Zstandard to keep it as it is.
pub(super) fn large_value(marker: &str) -> Vec<u8> {
    let noise = (0..=u8::MAX).flat_map(|number| Sha256::digest([number]).to_vec());
    marker.bytes().chain(noise).collect()
}

/// Waits until a file of `dir` with `extension` has `marker`, which shows that the search can find it there.
pub(super) async fn wait_stored(dir: &Path, extension: &str, marker: &str) {
    let what = format!("a .{extension} file in {} has {marker}", dir.display());
    eventually(&what, async || {
        let found = files_with(dir, &[marker.to_owned()]);
        let is_stored = found.iter().any(|it| it.extension().is_some_and(|it| it == extension));
        ensure(is_stored, found)
    })
    .await;
}

/// Waits until no running node has a file with one of `markers`. Replaced files are deleted in the background.
pub(super) async fn wait_gone(cluster: &Cluster, markers: &[String]) {
    for node in cluster.running_nodes() {
        eventually(&format!("the files of node {node} lack the markers"), async || {
            let found = files_with(&cluster.data_dir(node), markers);
            ensure(found.is_empty(), found)
        })
        .await;
    }
}

/// The rows of a volume's state and snapshot, and its log entries, in their `Debug` form.
pub(super) struct Decoded(String);

impl Decoded {
    /// Reads a copy of the volume of `node`, which must be stopped.
    pub(super) async fn volume(cluster: &Cluster, node: u8) -> Self {
        let temp = tempfile::tempdir().expect("a temporary folder");
        cluster.copy_volume(node, &temp.path().join("copy"));
        let open = |name: &str| confman_store::open(&temp.path().join(name), &Options::default());
        let mut store = open("copy").expect("the copy opens");
        let mut records = decode_rows(&store);
        for entry in store.log.try_get_log_entries(0..u64::MAX).await.expect("the log") {
            if let EntryPayload::Normal(proposal) = entry.payload {
                records.push(format!("{:?}", proposal.decode().expect("a proposal")));
            }
        }
        let snapshot = store.state_machine.get_current_snapshot().await;
        let snapshot = snapshot.expect("a read").expect("a snapshot");
        let mut other = open("snapshot").expect("an empty store opens");
        let installed = other.state_machine.install_snapshot(&snapshot.meta, snapshot.snapshot);
        installed.await.expect("the snapshot can be installed");
        records.extend(decode_rows(&other));
        Self(records.concat())
    }

    /// Finds `part` in a text, or in the bytes of a value.
    pub(super) fn has(&self, part: &str) -> bool {
        let bytes = format!("{:?}", part.as_bytes());
        self.0.contains(part) || self.0.contains(bytes.trim_matches(['[', ']']))
    }
}

fn decode_rows(store: &Store) -> Vec<String> {
    let mut records = Vec::new();
    for table in TABLES {
        let mut after = None;
        loop {
            let page = store.reader.read(|view| view.list_rows(table, after.take(), PAGE));
            let page = page.expect("the rows can be read");
            for row in page.items {
                if let Row::Version(version) = &row {
                    // A small live value has a second row.
                    let live = store.reader.get_live_version(&version.namespace, &version.key);
                    records.push(format!("{:?}", live.expect("the live row can be read")));
                }
                records.push(format!("{row:?}"));
            }
            let Some(next) = page.next else { break };
            after = Some(next);
        }
    }
    records
}
