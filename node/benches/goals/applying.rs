//! What a direct write costs every replica once it is committed: the rules, the audit event, the rows.

use std::time::{Duration, Instant};

use confman_core::delegation::Delegations;
use confman_core::identity::Identity;
use confman_core::ids::{ClusterId, ConfigKey, NamespacePath};
use confman_core::namespace::{Governance, NamespaceSettings, SchemaBinding, Workflow};
use confman_core::principal::{Actor, Principal};
use confman_core::proposal::{Command, InitialiseCluster, Precondition, Proposal, PutEntry, PutNamespace};
use confman_core::value::ConfigValue;
use confman_node::raft::validate::Judge;
use confman_node::secrets::Secrets;
use confman_node::time::now;
use confman_store::types::{CommittedLeaderId, Entry, LogId};
use confman_store::{EncodedProposal, StateMachine};
use openraft::EntryPayload;
use openraft::storage::RaftStateMachine as _;

/// Writes that are committed together.
const TOGETHER: u64 = 64;
const BATCHES: u64 = 1_001;
const KEYS: u64 = 1_000;

/// A replica that applies what it is given.
struct Replica {
    judge: Judge,
    state_machine: StateMachine,
    runtime: tokio::runtime::Runtime,
    index: u64,
}

/// The time of one write of 256 bytes, for each of many batches, under a schema.
pub(super) fn times() -> Vec<Duration> {
    let folder = tempfile::tempdir().expect("a temporary folder");
    let store = confman_store::open(folder.path(), &confman_store::Options::default()).expect("the store opens");
    let mut replica = Replica {
        judge: Judge::new(store.reader.clone(), Secrets::default()),
        state_machine: store.state_machine,
        runtime: tokio::runtime::Builder::new_current_thread()
            .build()
            .expect("a runtime"),
        index: 0,
    };
    replica.apply(vec![initialise()]);
    replica.apply(vec![bind_schema()]);
    let batch = |batch: u64| (batch * TOGETHER..(batch + 1) * TOGETHER).map(put).collect();
    // Every key has a version before anything counts.
    let warm_up = KEYS / TOGETHER + 1;
    for number in 0..warm_up {
        replica.apply(batch(number));
    }
    let count = u32::try_from(TOGETHER).expect("a small number");
    let times = (warm_up..warm_up + BATCHES).map(|number| replica.apply(batch(number)) / count);
    let times = times.collect();
    let written = store.reader.applied().map(|position| position.index);
    assert_eq!(written, Some(replica.index), "everything is applied");
    times
}

impl Replica {
    /// Judges `commands` as the leader does, then measures how long it takes to apply them.
    fn apply(&mut self, commands: Vec<Command>) -> Duration {
        let entries: Vec<_> = commands.into_iter().map(|command| self.entry(command)).collect();
        let entries = futures::stream::iter(entries.into_iter().map(|entry| Ok((entry, None))));
        let began = Instant::now();
        let applied = self.runtime.block_on(self.state_machine.apply(entries));
        applied.expect("the state can be written");
        began.elapsed()
    }

    fn entry(&mut self, command: Command) -> Entry {
        self.index += 1;
        let mut command = command;
        self.judge.prepare(&mut command).expect("the command is judged");
        let proposal = Proposal {
            proposed_at: now(),
            trace_id: Some("4bf92f3577b34da6a3ce929d0e0e4736".to_owned()),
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

fn place() -> NamespacePath {
    NamespacePath::parse("/bench").expect("a path")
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
        identity: Identity::default(),
        delegations: Delegations::default(),
        initial_version: None,
    })
}

fn bind_schema() -> Command {
    let schema = r#"{"additionalProperties":{"type":"string"}}"#;
    Command::PutNamespace(PutNamespace {
        actor: admin(),
        path: place(),
        settings: NamespaceSettings::governed(Governance {
            schema: Some(SchemaBinding::Inline(schema.to_owned())),
            ..Governance::inherited()
        }),
        expected_revision: None,
    })
}

fn put(number: u64) -> Command {
    Command::PutEntry(PutEntry {
        actor: Actor {
            ip: Some("10.0.0.1".to_owned()),
            ..admin()
        },
        namespace: place(),
        key: ConfigKey::parse(&format!("key-{:06}", number % KEYS)).expect("a key"),
        value: ConfigValue::from_text(&format!("{number:0>256}")).expect("a value"),
        expected: Precondition::Any,
        verdict: None,
    })
}
