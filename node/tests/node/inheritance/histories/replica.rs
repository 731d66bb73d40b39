//! Runs a real store and the leader's validation in process, on a simulated clock.

use std::rc::Rc;
use std::sync::mpsc::{Receiver, channel};

use confman_core::apply::Transition;
use confman_core::identity::Identity;
use confman_core::ids::{ConfigKey, NamespacePath, RequestId, Timestamp};
use confman_core::namespace::{ConfigNamespace, SchemaBinding};
use confman_core::outcome::Rejection;
use confman_core::principal::{Actor, Principal};
use confman_core::proposal::{Command, Proposal};
use confman_core::publish_request::PublishRequest;
use confman_core::state::StateView as _;
use confman_core::value::ConfigValue;
use confman_node::secrets::{KeyPath, Secrets};
use confman_node::validate::{ValidationError, Validator};
use confman_store::codec::SUPPORTED_CLUSTER_VERSION;
use confman_store::types::{CommittedLeaderId, Entry as LogEntry, LogId};
use confman_store::{ApplyEvent, EncodedProposal, Store};
use openraft::EntryPayload;
use openraft::storage::RaftStateMachine as _;
use serde_json::{Value, json};
use tempfile::TempDir;

use super::super::tree::merged;
use super::action::{Action, Basis, DEFAULT_ACTOR, Edit, Person, ROOT_ADMINS, Submission, subject};
use super::model::{Entry, KEYS, Key, Namespace, PATHS, Path, Seconds, State};

const EPOCH_MILLIS: i64 = 1_900_000_000_000;

pub(super) struct Replica {
    validator: Validator,
    store: Store,
    transitions: Receiver<Transition>,
    runtime: tokio::runtime::Runtime,
    index: u64,
    _directory: TempDir,
}

impl Replica {
    /// Creates a cluster at the newest version.
    pub(super) fn start(workflow: &Value) -> Self {
        let directory = tempfile::tempdir().expect("a temporary directory");
        let store = confman_store::open(&directory.path().join("data"), &confman_store::Options::default());
        let store = store.expect("the store opens");
        let (sender, transitions) = channel();
        store.stats.set_apply_observer(Box::new(move |step| {
            if let ApplyEvent::Decided { applied, .. } = step {
                sender.send(applied.clone()).expect("the replica listens");
            }
        }));
        let (keys, secrets) = (directory.path().join("keys"), Secrets::default());
        std::fs::write(&keys, "first:c2l4dGVlbiBieXRlcyBhbmQgc2l4dGVlbiBtb3JlLi4=\n").expect("the key is written");
        secrets.load(&keys);
        let runtime = tokio::runtime::Builder::new_current_thread().build();
        let mut replica = Self {
            validator: Validator::new(store.reader.clone(), secrets),
            store,
            transitions,
            runtime: runtime.expect("a runtime"),
            index: 0,
            _directory: directory,
        };
        let initialise = json!({
            "clusterId": "3f2504e0-4f89-41d3-9a0c-0305e82c3301",
            "kubernetesNamespace": "confman",
            "name": "main",
            "rootAdmins": ROOT_ADMINS.map(subject),
            "workflow": workflow,
            "stampKey": null,
            "identity": Identity::default().with_defaults(),
            "initialVersion": SUPPORTED_CLUSTER_VERSION,
        });
        let command = serde_json::from_value(json!({"initialiseCluster": initialise})).expect("a command");
        replica.apply(command, 0).result.expect("the cluster starts");
        replica
    }

    /// Builds and validates the command for `action`, as the leader does before proposing it.
    pub(super) fn prepare(&self, action: &Action) -> Result<Command, Rejection> {
        let mut command = serde_json::from_value(self.command(action)).expect("a command");
        match self.validator.prepare(&mut command) {
            Err(ValidationError::Refused(rejection)) => Err(rejection),
            prepared => {
                prepared.expect("validation works");
                Ok(command)
            }
        }
    }

    pub(super) fn apply(&mut self, command: Command, now: Seconds) -> Transition {
        self.index += 1;
        let proposal = Proposal {
            proposed_at: timestamp(now),
            trace_id: None,
            idempotency: None,
            command,
        };
        let entry = LogEntry {
            log_id: LogId {
                leader_id: CommittedLeaderId { term: 1, node_id: 1 },
                index: self.index,
            },
            payload: EntryPayload::Normal(EncodedProposal::encode(&proposal)),
        };
        let entries = futures::stream::iter([Ok((entry, None))]);
        let applied = self.runtime.block_on(self.store.state_machine.apply(entries));
        applied.expect("the state can be written");
        self.transitions.try_recv().expect("the entry was decided")
    }

    /// Loads the stored rows into the reference model, without applying any product rules.
    pub(super) fn state(&self) -> State {
        let mut state = State::default();
        for path in PATHS {
            if let Some(stored) = self.store.reader.namespace(&namespace_path(path)) {
                state.namespaces.insert(path, Rc::new(model_namespace(&stored)));
                state
                    .isolated
                    .extend((!stored.settings.governance.inherit).then_some(path));
                let entries = KEYS
                    .iter()
                    .filter_map(|key| Some(((path, *key), self.entry(path, key)?)));
                state.entries.extend(entries);
            }
        }
        state
    }

    fn entry(&self, path: Path, key: Key) -> Option<Entry> {
        let (namespace, key) = (&namespace_path(path), &config_key(key));
        let entry = self.store.reader.read(|view| view.entry(namespace, key));
        let entry = entry.expect("the state can be read")?;
        let live = self
            .store
            .reader
            .get_live_version(namespace, key)
            .expect("the state can be read");
        let stored = live.as_ref().and_then(|live| live.value.as_ref());
        let plain = stored.map(|value| self.validator.secrets().decrypt(KeyPath { namespace, key }, value));
        Some(Entry {
            version: entry.last_version,
            value: plain.map(|value| value.expect("it decrypts").to_json_text().parse().expect("a number")),
            is_encrypted: stored.is_some_and(ConfigValue::is_encrypted),
            is_final: entry.meta.is_final,
        })
    }

    pub(super) fn request(&self, id: &str) -> PublishRequest {
        let request = self.store.reader.get_request(&RequestId::parse(id).expect("an ID"));
        request.expect("the state can be read").expect("the request exists")
    }

    pub(super) fn content_revision(&self, path: Path) -> u64 {
        let namespace = namespace_path(path);
        let revision = self.store.reader.read(|view| view.content_revision(&namespace));
        revision.expect("the state can be read")
    }

    fn command(&self, action: &Action) -> Value {
        let key_command = |path: Path, key: Key, fields: Value| {
            let target = json!({"actor": actor(DEFAULT_ACTOR), "namespace": path, "key": key});
            merged(target, fields)
        };
        let write = |path: Path, key: Key, value: Option<i64>| {
            let fields = value.map(|value| json!({"value": config_value(value)}));
            key_command(path, key, merged(json!({"expected": "any"}), json!(fields)))
        };
        let review = |id: &str, by: Person| {
            let review = json!({"actor": actor(by), "digest": self.request(id).digest});
            json!({"requestId": id, "review": {"authenticated": review}})
        };
        match action {
            Action::Write(path, key, value @ Some(_)) => json!({"putEntry": write(path, key, *value)}),
            Action::Write(path, key, None) => json!({"deleteEntry": write(path, key, None)}),
            Action::Draft(path, key, value @ Some(_)) => json!({"putDraft": write(path, key, *value)}),
            Action::Draft(path, key, None) => json!({"deleteDraft": write(path, key, None)}),
            Action::RollBack(path, key, version) => {
                json!({"rollBackEntry": key_command(path, key, json!({"toVersion": version}))})
            }
            Action::Submit(submission) => json!({"openRequest": {
                "actor": actor(submission.by),
                "namespace": submission.namespace,
                "spec": self.spec(submission),
            }}),
            Action::Approve(id, by) => json!({"approveRequest": review(id, by)}),
            Action::Reject(id) => json!({"rejectRequest": review(id, ROOT_ADMINS[1])}),
            Action::Publish(id) => json!({"publishApproved": review(id, DEFAULT_ACTOR)}),
            Action::PublishDue(id) => json!({"publishHeld": {"requestId": id}}),
            Action::Undo(id) => json!({"undoRequest": review(id, DEFAULT_ACTOR)}),
            Action::Activate(id, by, period) => json!({"activateStandby": {
                "actor": actor(by),
                "requestId": id,
                "duration": format!("{period}s"),
                "isEnd": false,
            }}),
            Action::End(id) => {
                json!({"activateStandby": {"actor": actor(DEFAULT_ACTOR), "requestId": id, "isEnd": true}})
            }
            Action::SetFinal(path, key, is_final) => {
                json!({"describeEntry": key_command(path, key, json!({"meta": {"final": is_final}, "expected": "any"}))})
            }
            Action::Govern(path, governance) => json!({"putNamespace": {
                "actor": actor(DEFAULT_ACTOR),
                "path": path,
                "settings": {"governance": governance},
            }}),
            Action::DeleteNamespace(path) => json!({"deleteNamespace": {"actor": actor(DEFAULT_ACTOR), "path": path}}),
        }
    }

    fn spec(&self, submission: &Submission) -> Value {
        let namespace = namespace_path(submission.namespace);
        let mut changes = submission.edits.iter().map(|(key, edit)| {
            let mut change = match edit {
                Edit::Put(value) => json!({"operation": "Put", "value": config_value(*value)}),
                Edit::Delete => json!({"operation": "Delete"}),
                Edit::ToVersion(version) => json!({"operation": "Rollback", "toVersion": version}),
                Edit::FromDraft => {
                    let draft = self.store.reader.read(|view| view.draft(&namespace, &config_key(key)));
                    let digest = draft.expect("the state can be read").map(|draft| draft.value.digest());
                    json!({"operation": "Put", "draft": digest})
                }
            };
            change["key"] = json!(key);
            if let Basis::Revert(versions) = &submission.basis {
                change["expectedVersion"] = json!(versions.iter().find(|it| it.0 == *key).map(|it| it.1));
            }
            change
        });
        let mut spec = changes.next().expect("a request has a key");
        spec["more"] = changes.collect();
        spec["namespaceRef"] = json!(namespace);
        spec["terms"] = json!({
            "undoWindow": submission.undo_window.map(|window| format!("{window}s")),
            "publishAt": submission.publish_at.map(timestamp),
            "urgent": submission.options.is_urgent,
            "expiresAfter": submission.options.expires_after.map(|period| format!("{period}s")),
            "standby": submission.options.is_standby.then(|| format!("switch-{}", self.index)),
        });
        if let Basis::Restore(_, revision) = submission.basis {
            spec["expectedRevision"] = json!(revision);
        }
        spec
    }
}

fn model_namespace(stored: &ConfigNamespace) -> Namespace {
    let governance = &stored.settings.governance;
    let seconds = |time: Timestamp| (time.as_millis() - EPOCH_MILLIS) / 1000;
    let window = governance.workflow.and_then(|workflow| workflow.max_undo_window);
    Namespace {
        governance: json!(governance),
        schema: match &governance.schema {
            Some(SchemaBinding::Inline(text)) => Some(serde_json::from_str(text).expect("a schema is JSON")),
            Some(SchemaBinding::Stored(_)) | None => None,
        },
        created_at: seconds(stored.created_at),
        freeze: (governance.freeze.as_ref()).map(|freeze| {
            (
                freeze.from.map_or(0, seconds),
                freeze.until.map_or(Seconds::MAX, seconds),
            )
        }),
        max_undo_window: window.map(|window| window.as_secs().into()),
    }
}

pub(super) fn timestamp(time: Seconds) -> Timestamp {
    Timestamp::from_millis(EPOCH_MILLIS + time * 1000)
}

fn actor(person: Person) -> Actor {
    Actor::new(Principal::parse(&subject(person)).expect("a subject"))
}

fn namespace_path(path: Path) -> NamespacePath {
    NamespacePath::parse(path).expect("a path")
}

fn config_key(key: Key) -> ConfigKey {
    ConfigKey::parse(key).expect("a key")
}

fn config_value(value: i64) -> ConfigValue {
    ConfigValue::from_json_text(&value.to_string()).expect("a value")
}
