//! Benchmarks applying a committed direct write on a replica: rule evaluation, the audit event and the storage writes.

use std::time::{Duration, Instant};

use confman_core::cluster::NEWEST_VERSION;
use confman_core::delegation::Delegations;
use confman_core::identity::Identity;
use confman_core::ids::{ClusterId, ConfigKey, NamespacePath};
use confman_core::namespace::{Governance, NamespaceSettings, SchemaBinding, Workflow};
use confman_core::principal::{Actor, Principal};
use confman_core::proposal::{Command, InitialiseCluster, Precondition, Proposal, PutEntry, PutNamespace};
use confman_core::value::ConfigValue;
use confman_node::secrets::Secrets;
use confman_node::time::now;
use confman_node::validate::Validator;
use confman_store::types::{CommittedLeaderId, Entry, LogId};
use confman_store::{EncodedProposal, StateMachine, StateReader};
use openraft::EntryPayload;
use openraft::storage::RaftStateMachine as _;

const BATCH_SIZE: u64 = 64;
const BATCHES: u64 = 1_001;
const KEYS: u64 = 1_000;

/// A real store with the leader's validation, driven directly without Raft.
pub(super) struct Replica {
    validator: Validator,
    state: StateReader,
    state_machine: StateMachine,
    runtime: tokio::runtime::Runtime,
    index: u64,
    _directory: tempfile::TempDir,
}

/// Returns, for each batch, the mean time to apply a 256-byte write to a namespace with a schema.
pub(super) fn measure_apply() -> Vec<Duration> {
    let mut replica = Replica::new();
    let namespace = NamespacePath::parse("/bench").expect("a path");
    let schema = r#"{"additionalProperties":{"type":"string"}}"#;
    replica.apply(vec![create_namespace(&namespace, Some(schema.to_owned()))]);
    let key = |number: u64| format!("key-{:06}", number % KEYS);
    let write = |number: u64| put(&namespace, &key(number), &format!("{number:0>256}"));
    let batch = |batch: u64| (batch * BATCH_SIZE..(batch + 1) * BATCH_SIZE).map(write).collect();
    // Write every key once before measuring.
    let warm_up = KEYS / BATCH_SIZE + 1;
    for number in 0..warm_up {
        replica.apply(batch(number));
    }
    let count = u32::try_from(BATCH_SIZE).expect("a small number");
    let times = (warm_up..warm_up + BATCHES).map(|number| replica.apply(batch(number)) / count);
    let times = times.collect();
    let writes = (warm_up + BATCHES) * BATCH_SIZE;
    let version = replica.version(&namespace, &key(0));
    assert_eq!(version, writes.div_ceil(KEYS), "every write is accepted");
    times
}

impl Replica {
    pub(super) fn new() -> Self {
        let directory = tempfile::tempdir().expect("a temporary directory");
        let store = confman_store::open(directory.path(), &confman_store::Options::default()).expect("the store opens");
        let mut replica = Self {
            validator: Validator::new(store.reader.clone(), Secrets::default()),
            state: store.reader,
            state_machine: store.state_machine,
            runtime: tokio::runtime::Builder::new_current_thread()
                .build()
                .expect("a runtime"),
            index: 0,
            _directory: directory,
        };
        replica.apply(vec![initialise()]);
        replica
    }

    /// Validates `commands` as the leader would, applies them, and returns the time taken by the apply step alone.
    pub(super) fn apply(&mut self, commands: Vec<Command>) -> Duration {
        let entries = commands.into_iter().map(|command| self.validate(command)).collect();
        self.commit(entries)
    }

    pub(super) fn commit(&mut self, entries: Vec<Entry>) -> Duration {
        let entries = futures::stream::iter(entries.into_iter().map(|entry| Ok((entry, None))));
        let started = Instant::now();
        let applied = self.runtime.block_on(self.state_machine.apply(entries));
        applied.expect("the state can be written");
        started.elapsed()
    }

    /// Returns the live version number of `key`, or 0.
    pub(super) fn version(&self, namespace: &NamespacePath, key: &str) -> u64 {
        let live = self
            .state
            .get_live_version(namespace, &ConfigKey::parse(key).expect("a key"));
        live.expect("the state can be read").map_or(0, |live| live.number)
    }

    pub(super) fn validate(&mut self, mut command: Command) -> Entry {
        self.index += 1;
        self.validator.prepare(&mut command).expect("validation works");
        let proposal = Proposal {
            proposed_at: now(),
            trace_id: Some("4bf92f3577b34da6a3ce929d0e0e4736".into()),
            idempotency: None,
            command,
        };
        Entry {
            log_id: LogId {
                leader_id: CommittedLeaderId { term: 1, node_id: 1 },
                index: self.index,
            },
            payload: EntryPayload::Normal(EncodedProposal::encode(&proposal)),
        }
    }
}

fn admin() -> Actor {
    Actor::new(Principal::api_key("bench"))
}

fn initialise() -> Command {
    Command::InitialiseCluster(InitialiseCluster {
        cluster_id: ClusterId::parse("3f2504e0-4f89-41d3-9a0c-0305e82c3301").expect("a cluster id"),
        kubernetes_namespace: "bench".to_owned(),
        name: "bench".to_owned(),
        root_admins: vec![admin().principal, Principal::user("bench")],
        workflow: Workflow {
            require_approval: false,
            ..Workflow::REVIEWED
        },
        history_retention: None,
        stamp_key: None,
        identity: Identity::default().with_defaults(),
        delegations: Delegations::default(),
        initial_version: Some(NEWEST_VERSION),
    })
}

pub(super) fn create_namespace(path: &NamespacePath, schema: Option<String>) -> Command {
    Command::PutNamespace(PutNamespace {
        actor: admin(),
        path: path.clone(),
        settings: NamespaceSettings::from_governance(Governance {
            schema: schema.map(SchemaBinding::Inline),
            ..Governance::inherited()
        }),
        expected_revision: None,
    })
}

pub(super) fn put(namespace: &NamespacePath, key: &str, text: &str) -> Command {
    Command::PutEntry(PutEntry {
        actor: Actor {
            ip: Some("10.0.0.1".into()),
            ..admin()
        },
        namespace: namespace.clone(),
        key: ConfigKey::parse(key).expect("a key"),
        value: ConfigValue::from_text(text).expect("a value"),
        expected: Precondition::Any,
        verdict: None,
    })
}
