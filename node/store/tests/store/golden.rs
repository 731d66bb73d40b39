//! Pins the bytes of every record and key, so that old disks and old peers stay readable.
//!
//! `CONFMAN_UPDATE_GOLDEN=1 cargo test -p confman-store golden` writes the files of new records. A changed file means a
//! broken format: give the record a new kind, tag or cluster version instead.

mod keys;
mod unsettled;

use std::collections::BTreeSet;
use std::fs;
use std::path::PathBuf;

use confman_core::audit::{AuditEvent, AuditHead};
use confman_core::cluster::{ClusterRecord, FIRST_VERSION, Recovery, RecoveryCause};
use confman_core::digest::Digest;
use confman_core::entry::{ConfigEntry, Version, VersionOutcomes};
use confman_core::loosening::Loosening;
use confman_core::outcome::{Outcome, Rejection};
use confman_core::principal::Principal;
use confman_core::proposal::{Checkpoint, Proposal};
use confman_core::publish_request::{Operation, RequestState};
use confman_core::settings_diff::SettingsRecord;
use confman_core::value::{ConfigValue, ValueError};
use confman_core::webhook::{DeliveryResult, TargetHealth, WebhookHeaders};
use confman_store::codec::{
    AppliedRow, AppliedSpec, ClaimedPath, FloorRecord, Kind, LiveRow, NonceUse, Record, Revision, decode, encode,
};
use confman_store::types::{
    AppendRequest, AppendResponse, AppendResult, Entry, LogId, Membership, SnapshotMeta, StoredMembership,
    TransferRequest, Vote, VoteRequest, VoteResponse,
};
use confman_store::{
    EncodedProposal, EntryResult, Member, NodeIdentity, ReplicaHash, SnapshotChunk, SnapshotFile, SnapshotManifest,
};
use confman_store_samples::commands::commands;
use confman_store_samples::{
    api_key, audit_event, change_set_request, cluster_id, cluster_record, delegations, delivery, draft,
    governance_request, idempotency, identity, key, meta, namespace, path, position, proposal, pull_requests, put,
    request, request_id, schema, stamp_key, time, undo_event, undone_request, version,
};
use openraft::EntryPayload;
use openraft::raft::StreamAppendError;

use crate::fixtures::{entry, log_id};

/// Where the fields of the envelope begin.
const VERSION_OFFSET: usize = 3;
const CHECKSUM_OFFSET: usize = 5;
const BODY_OFFSET: usize = 9;

fn stem(kind: Kind) -> &'static str {
    match kind {
        Kind::Proposal => "proposal",
        Kind::LogEntry => "log-entry",
        Kind::Vote => "vote",
        Kind::LogId => "log-id",
        Kind::Applied => "applied",
        Kind::ClusterRecord => "cluster-record",
        Kind::StampKey => "stamp-key",
        Kind::NonceUse => "nonce-use",
        Kind::ConfigNamespace => "config-namespace",
        Kind::ClaimedPath => "claimed-path",
        Kind::ConfigEntry => "config-entry",
        Kind::LiveRow => "live-row",
        Kind::Version => "version",
        Kind::PublishRequest => "publish-request",
        Kind::AuditEvent => "audit-event",
        Kind::AuditHead => "audit-head",
        Kind::AppliedSpec => "applied-spec",
        Kind::Comment => "comment",
        Kind::ManagedKeys => "managed-keys",
        Kind::SharedChange => "shared-change",
        Kind::LedgerQueue => "ledger-queue",
        Kind::SettingsRecord => "settings-record",
        Kind::Draft => "draft",
        Kind::StoredSchema => "stored-schema",
        Kind::ApiKeyRecord => "api-key",
        Kind::Revision => "revision",
        Kind::Delivery => "delivery",
        Kind::TargetHealth => "target-health",
        Kind::IdempotencyRecord => "idempotency",
        Kind::SnapshotManifest => "snapshot-manifest",
        Kind::Identity => "identity",
        Kind::Floor => "floor",
        Kind::AppendRequest => "append-request",
        Kind::AppendResult => "append-result",
        Kind::VoteRequest => "vote-request",
        Kind::VoteResponse => "vote-response",
        Kind::TransferRequest => "transfer-request",
        Kind::SnapshotChunk => "snapshot-chunk",
        Kind::Answer => "answer",
        Kind::AppendResponse => "append-response",
    }
}

/// Compares samples with their golden files, and tracks which files were checked.
#[derive(Default)]
struct Golden {
    seen: BTreeSet<String>,
}

fn golden_dir() -> PathBuf {
    PathBuf::from("tests/golden")
}

impl Golden {
    fn check<R: Record + PartialEq + std::fmt::Debug>(&mut self, variant: &str, sample: &R) {
        let stored = self.check_bytes(variant, sample);
        let decoded: R = decode(stored.into()).expect("the golden bytes decode");
        assert_eq!(&decoded, sample, "{variant}");
    }

    /// The cluster version in a proposal's envelope rises with the floor, so only the body must stay the same.
    fn check_proposal(&mut self, variant: &str, sample: &Proposal) {
        let (name, bytes) = (format!("proposal-{variant}.hex"), encode(sample));
        let stored = self.load(&name, &bytes);
        assert_eq!(bytes[..VERSION_OFFSET], stored[..VERSION_OFFSET], "{name}");
        assert_eq!(
            bytes[BODY_OFFSET..],
            stored[BODY_OFFSET..],
            "{name}: the format has changed"
        );

        let needed = |bytes: &[u8]| u16::from_le_bytes([bytes[VERSION_OFFSET], bytes[VERSION_OFFSET + 1]]);
        assert!(
            needed(&bytes) >= needed(&stored),
            "{name}: an older binary would apply it"
        );
        let decoded: Proposal = decode(stored.into()).expect("the golden bytes decode");
        assert_eq!(&decoded, sample, "{name}");
    }

    /// Asserts that `sample` encodes to its golden file, and returns the file's bytes.
    fn check_bytes<R: Record>(&mut self, variant: &str, sample: &R) -> Vec<u8> {
        let name = match variant {
            "" => format!("{}.hex", stem(R::KIND)),
            variant => format!("{}-{variant}.hex", stem(R::KIND)),
        };
        self.check_file(&name, &encode(sample))
    }

    fn check_file(&mut self, name: &str, bytes: &[u8]) -> Vec<u8> {
        let stored = self.load(name, bytes);
        assert_eq!(hex_lines(bytes), hex_lines(&stored), "{name}: the format has changed");
        stored
    }

    /// Returns the bytes of a golden file. `bytes` are what a new file gets.
    fn load(&mut self, name: &str, bytes: &[u8]) -> Vec<u8> {
        let file = golden_dir().join(name);
        if !file.exists() && std::env::var_os("CONFMAN_UPDATE_GOLDEN").is_some() {
            fs::write(&file, hex_lines(bytes)).expect("the golden file is written");
        }
        let stored = fs::read_to_string(&file)
            .unwrap_or_else(|error| unreachable!("no golden file {name} ({error}); CONFMAN_UPDATE_GOLDEN=1 writes it"));
        self.seen.insert(name.to_owned());
        hex::decode(stored.replace('\n', "")).expect("hex digits")
    }
}

fn hex_lines(bytes: &[u8]) -> String {
    bytes.chunks(32).map(|line| hex::encode(line) + "\n").collect()
}

/// A write as the releases encoded it. Log entries carry a proposal's bytes unchanged.
fn released_proposal() -> EncodedProposal {
    let mut bytes = encode(&proposal(put("/a", "K", "v")));
    bytes[VERSION_OFFSET..CHECKSUM_OFFSET].copy_from_slice(&FIRST_VERSION.to_le_bytes());
    let checksum = crc32c::crc32c_append(crc32c::crc32c(&bytes[..CHECKSUM_OFFSET]), &bytes[BODY_OFFSET..]);
    bytes[CHECKSUM_OFFSET..BODY_OFFSET].copy_from_slice(&checksum.to_le_bytes());
    EncodedProposal::from_bytes(bytes.into()).expect("a valid envelope")
}

fn membership() -> Membership {
    let member = |port: u64| Member {
        address: format!("node-{port}.confman:{port}"),
    };
    let configs = vec![BTreeSet::from([1, 2, 3]), BTreeSet::from([2, 3, 4])];
    let members = [1, 2, 3, 4, 5].map(|id| (id, member(id)));
    Membership::new(configs, std::collections::BTreeMap::from(members)).expect("a joint membership")
}

fn snapshot_meta() -> SnapshotMeta {
    SnapshotMeta {
        last_log_id: Some(log_id(3, 77)),
        last_membership: StoredMembership::new(Some(log_id(2, 5)), membership()),
    }
}

#[test]
fn records_and_keys_match_golden_bytes() {
    let mut golden = Golden::default();
    check_proposals(&mut golden);
    check_raft(&mut golden);
    check_rows(&mut golden);
    check_other_rows(&mut golden);
    check_pull_requests(&mut golden);
    check_files(&mut golden);
    check_wire(&mut golden);
    keys::check(&mut golden);
    unsettled::check(&mut golden);
    let files = fs::read_dir(golden_dir()).expect("the folder of golden files");
    let files: BTreeSet<String> = files
        .map(|file| file.expect("a file").file_name().to_string_lossy().into_owned())
        .collect();
    assert_eq!(files, golden.seen, "files and samples differ");
}

fn check_proposals(golden: &mut Golden) {
    for (name, command) in commands() {
        golden.check_proposal(name, &proposal(command));
    }
}

fn check_raft(golden: &mut Golden) {
    golden.check("blank", &entry(3, 7, EntryPayload::Blank));
    let encoded = released_proposal();
    golden.check("normal", &entry(3, 8, EntryPayload::Normal(encoded)));
    golden.check("membership", &entry(3, 9, EntryPayload::Membership(membership())));
    golden.check("", &Vote::new(7, 9));
    golden.check("committed", &Vote::new_committed(7, 9));
    golden.check("", &log_id(3, u64::from(u32::MAX) + 9));
    golden.check("empty", &AppliedRow::default());
    let kept = AppliedRow {
        kept: [(7, 69), (u64::MAX, 70)].into(),
        ..AppliedRow::default()
    };
    golden.check("kept", &kept);
    let applied = AppliedRow {
        last_applied: Some(log_id(3, 77)),
        membership: StoredMembership::new(Some(log_id(2, 5)), membership()),
        ..AppliedRow::default()
    };
    golden.check("", &applied);
    let removed = AppliedRow {
        removed: [6, 7].into(),
        ..AppliedRow::default()
    };
    golden.check("removed", &removed);
    let compared = AppliedRow {
        replica_hash: ReplicaHash {
            rolling: Digest::of(b"rolling"),
            version: "1.2.3".to_owned(),
            checkpoint: Some(Checkpoint {
                index: 70,
                hash: Digest::of(b"checkpoint"),
                version: "1.2.2".to_owned(),
            }),
        },
        ..AppliedRow::default()
    };
    golden.check("compared", &compared);
    let floor = FloorRecord {
        sequence: 4,
        last: Some(log_id(3, 77)),
        vote: Some(Vote::new_committed(3, 1)),
    };
    golden.check("", &floor);
}

fn encrypted_value() -> Result<ConfigValue, ValueError> {
    ConfigValue::from_text("five")?.with_envelope(vec![1, 2, 3], "2026", Digest::of(b"five"))
}

fn event_with_policy() -> AuditEvent {
    let mut event = audit_event("/teams/payments", 21, 1);
    if let Some(workflow) = &mut event.workflow {
        workflow.operation = Some(Operation::Put);
        workflow.base_version = Some(4);
        workflow.to_version = Some(2);
        workflow.required_approvals = Some(2);
        workflow.contributors = [Principal::user("ada"), Principal::user("eve")].into();
    }
    event
}

fn check_clusters(golden: &mut Golden) {
    let cluster = ClusterRecord {
        identity: identity(),
        ..cluster_record()
    };
    golden.check("", &cluster);
    let recovered = ClusterRecord {
        recoveries: vec![Recovery {
            from: cluster_id(),
            cause: RecoveryCause::Backup,
            kept_index: 70,
            at_index: 4_294_967_366,
            at: time(5),
        }],
        ..cluster.clone()
    };
    golden.check("recovered", &recovered);
    let delegating = ClusterRecord {
        delegations: delegations(),
        governance_stamp: Some(Digest::of(b"stamp")),
        governance_request: Some(request_id("pr-70")),
        ..cluster.clone()
    };
    golden.check("delegating", &delegating);
    let identity_set = ClusterRecord {
        identity_set_at: Some(time(6)),
        ..cluster
    };
    golden.check("identity-set", &identity_set);
}

fn check_rows(golden: &mut Golden) {
    check_clusters(golden);
    golden.check("", &stamp_key());
    let request_id = request_id("request-1");
    let nonce_use = NonceUse {
        request_id: request_id.clone(),
    };
    golden.check("", &nonce_use);
    golden.check("", &AppliedSpec { request_id });
    golden.check("", &namespace("/teams/payments"));
    golden.check("released", &confman_store_samples::released_namespace());
    let mut with_headers = namespace("/teams/payments");
    for webhook in &mut with_headers.settings.webhooks {
        let headers = [("x-team".to_owned(), "payments".to_owned())];
        webhook.headers = WebhookHeaders::parse(headers.into()).expect("a header");
    }
    golden.check("webhook-headers", &with_headers);
    let claimed = ClaimedPath {
        path: path("/teams/payments"),
    };
    golden.check("", &claimed);
    let entry = ConfigEntry {
        namespace: path("/teams/payments"),
        key: key("MAX_RETRIES"),
        live: Some(5),
        last_version: 6,
        oldest_version: 2,
        meta: meta(),
        rotation_noted: 0,
        outcomes: VersionOutcomes::default(),
    };
    golden.check("", &entry);
    let rotation_noted = ConfigEntry {
        rotation_noted: 5,
        ..entry.clone()
    };
    golden.check("rotation-noted", &rotation_noted);
    golden.check("deleted", &ConfigEntry { live: None, ..entry });
    let text = version("/teams/payments", "MAX_RETRIES", 5, "five");
    golden.check("inline", &LiveRow::Inline(Box::new(text.clone())));
    golden.check("stored", &LiveRow::Stored(5));
    let values = [
        ("number", ConfigValue::from_json_text("-1.5e3")),
        ("boolean", ConfigValue::from_json_text("true")),
        ("null", ConfigValue::from_json_text("null")),
        ("json", ConfigValue::from_json_text("{\"b\":[1],\"a\":2}")),
        ("binary", ConfigValue::from_bytes(vec![0, 255])),
        ("secret-ref", ConfigValue::from_reference("vault://payments/stripe")),
        ("sealed", encrypted_value()),
    ];
    for (name, value) in values {
        let value = Some(value.expect("a value"));
        golden.check(name, &Version { value, ..text.clone() });
    }
    let tombstone = Version {
        value: None,
        digest: None,
        request_id: None,
        approvers: Vec::new(),
        ..text.clone()
    };
    golden.check("tombstone", &tombstone);
    golden.check("text", &text);
}

fn check_other_rows(golden: &mut Golden) {
    golden.check("", &draft());
    golden.check("", &confman_store_samples::comment());
    golden.check("", &confman_store_samples::managed_keys());
    let settings = SettingsRecord {
        index: 258,
        seq: 3,
        before: r#"{"description":null}"#.to_owned(),
        after: r#"{"description":"Cards"}"#.to_owned(),
    };
    golden.check("", &settings);
    golden.check("", &schema());
    golden.check("", &api_key());
    golden.check("", &Revision(7));
    let mut health = TargetHealth::new(&delivery().namespace, &delivery().target);
    assert!(health.try_enqueue());
    let result = DeliveryResult::Refused {
        status: 503,
        retry_after_s: Some(60),
    };
    health.record_attempt(&delivery(), result, time(17));
    golden.check("", &health);
    golden.check("", &delivery());
    golden.check("", &idempotency());
    golden.check("governance", &governance_request(None, Vec::new()));
    let loosened = Loosening {
        what: "schema is another one".to_owned(),
        text: Some(Digest::of(b"schema")),
        written_by: BTreeSet::from([Principal::user("ann"), Principal::user("amy")]),
    };
    let written_by = governance_request(Some(time(7)), vec![loosened]);
    golden.check("governance-written-by", &written_by);
    golden.check("version-4", &confman_store_samples::version_4_request());
    golden.check("", &request("request-1", RequestState::Published, 20));
    let mut by_group = request("request-2", RequestState::Published, 20);
    for step in &mut by_group.steps {
        step.groups.insert(Principal::group("payments"));
    }
    golden.check("by-group", &by_group);
    golden.check("change-set", &change_set_request());
    golden.check("undone", &undone_request());
    golden.check("undo", &undo_event());
    golden.check("", &audit_event("/teams/payments", 21, 1));
    golden.check("with-policy", &event_with_policy());
    let head = AuditHead {
        count: 9,
        hash: Digest::from_bytes([7; 32]),
        time: time(5),
    };
    golden.check("", &head);
}

fn check_pull_requests(golden: &mut Golden) {
    golden.check("forge", &pull_requests::cluster_record());
    golden.check("review-rules", &pull_requests::namespace());
    golden.check("rollout", &confman_store_samples::namespace_with_rollout());
    golden.check("verified", &pull_requests::request());
    golden.check("pull-request", &pull_requests::audit_event());
}

fn manifest() -> SnapshotManifest {
    let file = |name: &str, length, crc32c| SnapshotFile {
        name: name.to_owned(),
        length,
        crc32c,
    };
    SnapshotManifest {
        meta: snapshot_meta(),
        files: vec![file("CURRENT", 16, 0x1234_5678), file("000012.sst", 1 << 33, 0)],
    }
}

fn check_files(golden: &mut Golden) {
    golden.check("", &manifest());
    let node_identity = NodeIdentity {
        node_id: (1 << 53) - 1,
        incarnation: 3,
        cluster_id: Some(cluster_id()),
    };
    golden.check("", &node_identity);
}

fn check_wire(golden: &mut Golden) {
    let encoded = released_proposal();
    let entries: Vec<Entry> = vec![
        entry(3, 8, EntryPayload::Blank),
        entry(3, 9, EntryPayload::Normal(encoded)),
    ];
    let append_request = AppendRequest {
        vote: Vote::new_committed(3, 1),
        prev_log_id: Some(log_id(2, 7)),
        entries: entries.clone(),
        leader_commit: Some(log_id(2, 6)),
    };
    let stored = golden.check_bytes("", &append_request);
    let decoded: AppendRequest = decode(stored.into()).expect("the golden bytes decode");
    assert_eq!((decoded.entries, decoded.prev_log_id), (entries, Some(log_id(2, 7))));
    let matching: Option<LogId> = Some(log_id(3, 9));
    golden.check::<AppendResult>("appended", &Ok(matching));
    golden.check::<AppendResult>("conflict", &Err(StreamAppendError::Conflict(log_id(2, 7))));
    golden.check::<AppendResult>("higher-vote", &Err(StreamAppendError::HigherVote(Vote::new(9, 2))));
    golden.check("success", &AppendResponse::Success);
    golden.check("partial", &AppendResponse::PartialSuccess(matching));
    golden.check("conflict", &AppendResponse::Conflict);
    golden.check("higher-vote", &AppendResponse::HigherVote(Vote::new(9, 2)));
    let mut vote_request = VoteRequest::new(Vote::new(9, 2), matching);
    vote_request.leadership_transfer_from = Some(Vote::new_committed(8, 0));
    golden.check("", &vote_request);
    golden.check("", &VoteResponse::new(Vote::new(9, 2), matching, true));
    golden.check("", &TransferRequest::new(Vote::new_committed(3, 1), 2, matching));
    let chunk = SnapshotChunk {
        file: 1,
        offset: 1 << 32,
        bytes: bytes::Bytes::from_static(b"piece"),
    };
    golden.check("", &chunk);
    let outcome = Outcome::EntryWritten {
        version: 5,
        digest: Some(Digest::from_bytes([5; 32])),
        position: position(20),
    };
    let rejection = Rejection::SelfApproval {
        principal: Principal::user("ada"),
    };
    for (name, verdict) in [
        ("accepted", Some(Ok(outcome))),
        ("refused", Some(Err(rejection))),
        ("membership", None),
    ] {
        let position = position(20);
        golden.check(name, &EntryResult { position, verdict });
    }
}
