//! Flips one bit or truncates one file at random, then opens the volume as a node does.
//!
//! The volume must either return exactly what was written or be rejected with advice on what to do. It must never
//! return other data or lose a vote or an entry. `make suite NAME=corruption` runs more cases.

use std::collections::BTreeMap;
use std::fs;
use std::ops::Bound;
use std::path::{Path, PathBuf};
use std::sync::Arc;

use confman_core::audit::AuditEvent;
use confman_core::cluster::ClusterRecord;
use confman_core::entry::Version;
use confman_core::ids::NamespacePath;
use confman_core::namespace::ConfigNamespace;
use confman_core::proposal::{Command, Proposal};
use confman_store::types::{Entry, LogId, Membership, Vote};
use confman_store::{
    AuditRange, EncodedProposal, FilterAction, LiveRange, Member, Options, PageBudget, ReadError, ScanOrder,
    SnapshotView, Store,
};
use confman_store_samples::{cluster_id, proposal, put};
use openraft::storage::{RaftLogStorage as _, RaftStateMachine as _};
use openraft::{EntryPayload, RaftLogReader as _, RaftSnapshotBuilder as _, StorageHelper};
use rand::rngs::SmallRng;
use rand::{RngExt as _, SeedableRng as _};

use crate::fixtures::{
    append_durably, copy_dir, entry, error_chain, initialise_unreviewed, log_id, temp_dir, try_open,
};

const DEFAULT_CASES: u64 = 200;
const LAST_INDEX: u64 = 400;
/// Index of the volume's snapshot. Most of the log before it is purged.
const SNAPSHOT_INDEX: u64 = 200;

#[derive(Debug)]
struct RecoveredVolume {
    vote: Option<Vote>,
    last: Option<LogId>,
    /// `None` if the log cannot be read, which stops a node.
    entries: Option<BTreeMap<u64, Entry>>,
    /// `None` if part of the state cannot be applied or read.
    contents: Option<StateContents>,
    /// True if no storage fault was raised.
    keeps_running: bool,
}

/// Everything that readers can get from the state.
#[derive(Debug, PartialEq)]
struct StateContents {
    cluster: Option<Arc<ClusterRecord>>,
    namespaces: Vec<Arc<ConfigNamespace>>,
    live: Vec<Version>,
    versions: Vec<Version>,
    audit: Vec<AuditEvent>,
}

fn command(index: u64) -> Command {
    if index > 1 {
        // Some values are large enough to be stored in blob files.
        let length = usize::try_from(index * 97 % 6000).expect("small");
        let value = format!("{index}-{}", "v".repeat(length));
        return put("/", &format!("K{}", index % 23), &value);
    }
    initialise_unreviewed()
}

fn entry_at(index: u64) -> Entry {
    if index == 0 {
        let member = Member {
            address: "node-1:8445".to_owned(),
        };
        let membership = Membership::new(vec![[1].into()], BTreeMap::from([(1, member)]));
        return entry(1, 0, EntryPayload::Membership(membership.expect("one voter")));
    }
    let proposal = Proposal {
        idempotency: None,
        ..proposal(command(index))
    };
    entry(1, index, EntryPayload::Normal(EncodedProposal::encode(&proposal)))
}

async fn apply_up_to(store: &mut Store, last: u64) -> std::io::Result<()> {
    let (applied, _) = store.state_machine.applied_state().await?;
    let first = applied.map_or(0, |applied| applied.index + 1);
    let entries = store.log.try_get_log_entries(first..=last).await?;
    let entries = futures::stream::iter(entries.into_iter().map(|entry| Ok((entry, None))));
    store.state_machine.apply(entries).await
}

/// Creates a realistic volume: a log with several SST files and a WAL, large values, a snapshot, and unapplied entries.
async fn fill(dir: &Path) {
    let small = Options {
        log_write_buffer_bytes: 64 << 10,
        state_write_buffer_bytes: 64 << 10,
        ..Options::default()
    };
    let mut store = confman_store::open(dir, &small).expect("an empty folder opens");
    store.identity.set_cluster_id(&cluster_id()).expect("bound");
    store.log.save_vote(&Vote::new_committed(1, 1)).await.expect("a vote");
    for index in 0..=LAST_INDEX {
        append_durably(&mut store, vec![entry_at(index)]).await;
        if index == SNAPSHOT_INDEX {
            apply_up_to(&mut store, index).await.expect("applied");
            let mut builder = store.state_machine.get_snapshot_builder().await;
            builder.build_snapshot().await.expect("a snapshot");
            store.log.purge(log_id(1, SNAPSHOT_INDEX - 50)).await.expect("purged");
        }
    }
    apply_up_to(&mut store, LAST_INDEX - 20).await.expect("applied");
    let committed = Some(log_id(1, LAST_INDEX - 10));
    store.log.save_committed(committed).await.expect("queued");
    store.log.close().await.expect("a clean end");
}

/// Opens the volume as a node does, and returns what it recovered or the error message.
async fn start(dir: &Path) -> Result<RecoveredVolume, String> {
    let mut store = try_open(dir).map_err(|error| error_chain(&error))?;
    let initial = StorageHelper::new(&mut store.log, &mut store.state_machine)
        .with_id(1)
        .get_initial_state()
        .await;
    initial.map_err(|error| error.to_string())?;
    let state = store.log.get_log_state().await.map_err(|error| error.to_string())?;
    let vote = store.log.read_vote().await.map_err(|error| error.to_string())?;
    let first = state.last_purged_log_id.map_or(0, |purged| purged.index + 1);
    let entries = store.log.try_get_log_entries(first..).await.ok();
    let is_applied = apply_up_to(&mut store, LAST_INDEX).await.is_ok();
    let contents = store.reader.read(read_contents).ok().filter(|_| is_applied);
    Ok(RecoveredVolume {
        vote,
        last: state.last_log_id,
        entries: entries.map(|entries| entries.into_iter().map(|entry| (entry.log_id.index, entry)).collect()),
        contents,
        keeps_running: store.fault.current().is_none(),
    })
}

fn read_contents(view: &SnapshotView<'_>) -> Result<StateContents, ReadError> {
    use confman_core::state::StateView as _;

    let root = NamespacePath::root();
    let (mut live, mut versions) = (Vec::new(), Vec::new());
    let range = LiveRange {
        namespace: &root,
        prefix: "",
        after: None,
    };
    view.visit_live_versions(range, &mut PageBudget::for_items(1000), |version| live.push(version))?;
    for version in &live {
        versions.extend(view.list_versions(&root, &version.key, None, 1000)?.items);
    }
    let everything = AuditRange {
        from: Bound::Unbounded,
        to: Bound::Unbounded,
        order: ScanOrder::OldestFirst,
        limit: 10_000,
        walk: 10_000,
    };
    Ok(StateContents {
        cluster: view.cluster()?,
        namespaces: view.namespaces().values().cloned().collect(),
        live,
        versions,
        audit: view.audit_in_subtree(&root, everything, |_| FilterAction::Keep)?.items,
    })
}

fn files(dir: &Path) -> Vec<(PathBuf, u64)> {
    let mut found = Vec::new();
    for entry in fs::read_dir(dir).expect("a folder") {
        let path = entry.expect("an entry").path();
        let length = fs::metadata(&path).expect("an entry").len();
        if path.is_dir() {
            found.extend(files(&path));
        } else if length > 0 {
            found.push((path, length));
        }
    }
    found.sort();
    found
}

/// Corrupts one random file under `dir`, and returns a description of the change.
fn damage(dir: &Path, random: &mut SmallRng) -> String {
    let files = files(dir);
    let (path, length) = &files[random.random_range(0..files.len())];
    let name = path.strip_prefix(dir).unwrap_or(path).display();
    let mut bytes = fs::read(path).expect("a file");
    let at = random.random_range(0..*length);
    let offset = usize::try_from(at).expect("a small file");
    let how = if random.random_bool(0.25) {
        bytes.truncate(offset);
        format!("{name} cut from {length} to {at} bytes")
    } else {
        let bit = random.random_range(0..8);
        bytes[offset] ^= 1 << bit;
        format!("{name} with bit {bit} of byte {at} of {length} flipped")
    };
    fs::write(path, bytes).expect("damaged");
    how
}

/// Compares a corrupted volume with the `intact` one, and describes any unacceptable behaviour.
fn find_problem(found: &Result<RecoveredVolume, String>, intact: &RecoveredVolume) -> Option<String> {
    let found = match found {
        Ok(found) => found,
        Err(message) if message.contains("data directory") => return None,
        Err(message) => return Some(format!("it does not say what to do: {message}")),
    };
    if found.vote != intact.vote {
        return Some(format!("it votes again: it knows of {:?}", found.vote));
    }
    if found.last != intact.last {
        return Some(format!("its log ends at {:?}", found.last));
    }
    let intact_entries = intact.entries.as_ref()?;
    let is_written = |(index, entry): (&u64, &Entry)| intact_entries.get(index).is_none_or(|intact| intact == entry);
    if !found.entries.iter().flatten().all(is_written) {
        return Some("its log has other entries".to_owned());
    }
    if found.contents.is_none() && found.keeps_running {
        return Some("it goes on with a state that it cannot read".to_owned());
    }
    let is_other = found.contents.is_some() && found.contents != intact.contents;
    is_other.then(|| "it answers something else".to_owned())
}

fn env_number(name: &str) -> Option<u64> {
    let text = std::env::var(name).ok()?;
    Some(text.parse().expect("a number"))
}

#[tokio::test]
async fn corrupt_volume_reads_correctly_or_is_rejected() {
    let cases = env_number("FLIPS").unwrap_or(DEFAULT_CASES);
    // The same corruptions on every run, unless `make suite NAME=corruption` sets another seed.
    let seed = env_number("SEED").unwrap_or(1);
    eprintln!("SEED={seed}");
    let (pristine, copy) = (temp_dir(), temp_dir());
    fill(pristine.path()).await;
    let volume = copy.path().join("volume");
    let reset_volume = || {
        if volume.exists() {
            fs::remove_dir_all(&volume).expect("removed");
        }
        fs::create_dir(&volume).expect("a folder");
        copy_dir(pristine.path(), &volume);
    };
    reset_volume();
    let intact = start(&volume).await.expect("a sound volume opens");
    let live = intact.contents.as_ref().map_or(0, |contents| contents.live.len());
    assert_eq!((live, intact.last), (23, Some(log_id(1, LAST_INDEX))));

    let (mut rejected, mut wrong) = (0, Vec::new());
    for number in 0..cases {
        reset_volume();
        let mut random = SmallRng::seed_from_u64(seed.wrapping_add(number));
        let how = damage(&volume, &mut random);
        let found = start(&volume).await;
        rejected += u64::from(found.is_err());
        if let Some(problem) = find_problem(&found, &intact) {
            wrong.push(format!("SEED={} FLIPS=1: {how}: {problem}", seed.wrapping_add(number)));
        }
    }
    eprintln!("{cases} damages, {rejected} volumes refused");
    assert!(wrong.is_empty(), "{} of {cases}:\n{}", wrong.len(), wrong.join("\n"));
    assert!(rejected >= cases / 10, "only {rejected} of {cases} were rejected");
}

#[tokio::test]
async fn record_flipped_to_recyclable_is_rejected_without_hanging() {
    const HEADER_BYTES: usize = 7;
    for (database, name) in [("log", ".log"), ("log", "MANIFEST"), ("state", "MANIFEST")] {
        let volume = temp_dir();
        fill(volume.path()).await;
        let mut paths = files(&volume.path().join(database)).into_iter().map(|(path, _)| path);
        let path = paths
            .find(|path| path.to_string_lossy().contains(name))
            .expect("there is one");
        let mut bytes = fs::read(&path).expect("a file");
        let second_record = HEADER_BYTES + usize::from(u16::from_le_bytes([bytes[4], bytes[5]]));
        bytes[second_record + HEADER_BYTES - 1] ^= 0b100;
        fs::write(&path, bytes).expect("damaged");
        let error = start(volume.path()).await.expect_err("it is refused");
        assert!(error.contains(&format!("{} is damaged", path.display())), "{error}");
    }
}
