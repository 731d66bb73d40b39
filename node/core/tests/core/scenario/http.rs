//! Builds a scenario's HTTP commands, and the schema verdicts that the leader would attach.

use std::collections::{BTreeMap, BTreeSet};

use confman_core::api_key::{ApiKeyRecord, KeyScope};
use confman_core::digest::Digest;
use confman_core::effect::{Edit, Effect};
use confman_core::entry::EntryMeta;
use confman_core::identity::{HumanPatterns, Identity};
use confman_core::ids::{ConfigKey, NamespacePath};
use confman_core::namespace::{Governance, schema_lineage};
use confman_core::principal::Actor;
use confman_core::proposal::{
    AddComment, AddStampKey, Command, DeleteDraft, DeleteEntry, DeleteNamespace, DeleteSchema, IssueApiKey,
    OpenRequest, Precondition, PutDraft, PutNamespace, PutSchema, ResetTime, RevokeApiKey, RollBackEntry, SetIdentity,
    UpdateEntryMetadata,
};
use confman_core::publish_request::{Operation, PublishRequest, RequestSpec};
use confman_core::schema::{KeyRules, Violation};
use confman_core::state::StateView as _;
use confman_core::verdict::Verdict;
use confman_core::warning::Warning;
use confman_core::webhook::WebhookTarget;
use confman_testing::builders::{
    caller, key, path, put_namespace_command, request_id, seconds, settings, spec, value, webhook_target,
};
use confman_testing::calls::put_or_delete_spec;
use confman_testing::verdicts::verdict_on_views;
use confman_testing::world::{World, lineage};
use serde::Serialize;
use serde::de::DeserializeOwned;
use serde_json::{Value, json};

use super::step::Step;

impl Step<'_> {
    /// The HTTP command for `verb`, or `None` if the verb is unknown.
    pub(super) fn http_command(&self, world: &World, verb: &str) -> Option<Command> {
        let actor = caller(self.who);
        Some(match verb {
            "drafts" => {
                let (namespace, key) = self.key_path();
                Command::PutDraft(PutDraft {
                    actor,
                    verdict: self.verdict(world, &namespace, &key),
                    namespace,
                    key,
                    value: value(self.option_or("value", "1")),
                    is_deletion: self.has("delete"),
                    expected_version: self.number("base"),
                    expected: self.expected(),
                })
            }
            "comments" => Command::AddComment(AddComment {
                actor,
                request_id: request_id(self.target),
                key: self.option("key").map(key),
                text: self.option_or("text", "why").to_owned(),
            }),
            "discards" => {
                let (namespace, key) = self.key_path();
                Command::DeleteDraft(DeleteDraft {
                    actor,
                    namespace,
                    key,
                    expected: self.expected(),
                })
            }
            "asks" => self.open_request(world, actor),
            "rolls-back" => {
                let (namespace, key) = self.key_path();
                Command::RollBackEntry(RollBackEntry {
                    actor,
                    verdict: self.verdict(world, &namespace, &key),
                    namespace,
                    key,
                    to_version: self.number("to").expect("a version"),
                    comment: self.option("saying").map(str::to_owned),
                })
            }
            "deletes" => {
                let (namespace, key) = self.key_path();
                Command::DeleteEntry(DeleteEntry {
                    actor,
                    verdict: self.verdict(world, &namespace, &key),
                    namespace,
                    key,
                    expected: self.expected(),
                })
            }
            "makes" => Command::PutNamespace(PutNamespace {
                actor,
                path: path(self.target),
                settings: self.settings(),
                expected_revision: self.number("revision"),
            }),
            "removes" => Command::DeleteNamespace(DeleteNamespace {
                actor,
                path: path(self.target),
                expected_revision: self.number("revision"),
                is_recursive: self.has("recursive"),
                subtree_digest: self.option("seen").map(|text| Digest::of(text.as_bytes())),
            }),
            "patches" if self.target == "identity" => Command::SetIdentity(SetIdentity {
                actor,
                identity: self.patch(&world.cluster().identity),
            }),
            "patches" => {
                let current = world.namespace(self.target).map(|it| it.settings.governance.clone());
                let governance = self.patch(&current.unwrap_or_else(Governance::inherited));
                put_namespace_command(self.who, self.target, settings(governance))
            }
            "describes" => self.describe(world, actor),
            "stores" => Command::PutSchema(PutSchema {
                actor,
                path: path(self.target),
                text: self.option_or("text", "{}").to_owned(),
                expected_revision: self.number("revision"),
            }),
            "deletes-schema" => Command::DeleteSchema(DeleteSchema {
                actor,
                path: path(self.target),
                expected_revision: self.number("revision"),
            }),
            "adds-stamp-key" => Command::AddStampKey(AddStampKey {
                actor,
                key: self.stamp_key(world, self.target),
            }),
            "identifies" => self.set_identity(world, actor),
            "resets" => Command::ResetTime(ResetTime { actor, time: world.now }),
            "issues" => self.issue(actor),
            "revokes" => Command::RevokeApiKey(RevokeApiKey {
                actor,
                name: self.target.to_owned(),
            }),
            _ => return None,
        })
    }

    /// Sets a member of the JSON form of `current` for each option, as in `workflow.approvers.0.count=2`. A value is
    /// JSON, a time as `@SECONDS`, or text; `null` removes the member.
    fn patch<T: Serialize + DeserializeOwned>(&self, current: &T) -> T {
        let mut root = json!(current);
        for (field, text) in self.remaining_options() {
            let mut names: Vec<&str> = field.split('.').collect();
            let last = names.pop().expect("a field");
            let parent = names
                .into_iter()
                .fold(&mut root, |json, name| match name.parse::<usize>() {
                    Ok(index) => &mut json[index],
                    Err(_) => &mut json[name],
                });
            let time = text.strip_prefix('@').map(|at| seconds(at.parse().expect("seconds")));
            match time.map_or_else(|| serde_json::from_str(text), |time| Ok(json!(time))) {
                Ok(Value::Null) => _ = parent.as_object_mut().expect("an object").remove(last),
                parsed => parent[last] = parsed.unwrap_or_else(|_| text.into()),
            }
        }
        serde_json::from_value(root).expect("the patched settings parse")
    }

    pub(super) fn key_path(&self) -> (NamespacePath, ConfigKey) {
        let (namespace, name) = self.target.rsplit_once('/').expect("a path and a key");
        let namespace = if namespace.is_empty() { "/" } else { namespace };
        (path(namespace), key(name))
    }

    /// `if=VALUE`, `if=nothing` or `if=something`.
    fn expected(&self) -> Precondition {
        match self.option("if") {
            None => Precondition::Any,
            Some("nothing") => Precondition::Absent,
            Some("something") => Precondition::Present,
            Some(text) => Precondition::Digest(value(text).digest()),
        }
    }

    fn open_request(&self, world: &World, actor: Actor) -> Command {
        let (namespace, key) = self.key_path();
        let to_version = self.number("back");
        let draft = self.option("draft").map(|text| value(text).digest());
        let is_delete = self.has("delete");
        let operation = match (to_version, is_delete) {
            (Some(_), _) => Operation::Rollback,
            (None, true) => Operation::Delete,
            (None, false) => Operation::Put,
        };
        // `with=KEY:VALUE,KEY:delete` makes it a change set.
        let also = |pair: &str| {
            let (name, desired) = pair.split_once(':').expect("a key and a value");
            put_or_delete_spec("", name, desired.parse().ok()).changes().next()
        };
        let has_value = operation == Operation::Put && draft.is_none();
        Command::OpenRequest(OpenRequest {
            actor,
            spec: RequestSpec {
                operation,
                value: has_value.then(|| value(self.option_or("value", "1"))),
                expected_version: self.number("expecting"),
                reason: self.option("reason").map(str::to_owned),
                on_behalf_of: self.list("for").into_iter().map(str::to_owned).collect(),
                to_version,
                draft,
                more: self.list("with").into_iter().filter_map(also).collect(),
                options: self.options(),
                ..spec(namespace.as_str(), key.as_str(), "0")
            },
            resubmits: self.option("again").map(request_id),
            verdict: self.verdict(world, &namespace, &key),
            namespace,
        })
    }

    fn describe(&self, world: &World, actor: Actor) -> Command {
        let (namespace, key) = self.key_path();
        let is_final = self.has("final");
        let lineage = lineage(&world.state, &namespace);
        let effect = || Effect::compute(&world.state, &lineage, &Edit::Final(&key, is_final));
        let verdict = self.has("viewed").then(|| verdict_on_views(world, effect()));
        let numbers = self.list("pins").into_iter();
        Command::DescribeEntry(UpdateEntryMetadata {
            actor,
            namespace,
            key,
            meta: EntryMeta {
                description: self.option("text").map(str::to_owned),
                tags: BTreeSet::new(),
                is_final,
                pins: numbers.map(|number| number.parse().expect("a version")).collect(),
            },
            expected: self.option("over").map_or(Precondition::Any, |text| {
                let before = EntryMeta {
                    description: Some(text.to_owned()),
                    ..EntryMeta::default()
                };
                Precondition::Digest(Digest::of_canonical(&before))
            }),
            verdict,
        })
    }

    /// Replaces all aliases with `aliases=LOGIN>PERSON,…`. Also takes `anonymous` and `humans=`; other settings stay.
    fn set_identity(&self, world: &World, actor: Actor) -> Command {
        let cluster = world.state.cluster().expect("memory is always readable");
        let current = cluster.map_or_else(Identity::default, |cluster| cluster.identity.clone());
        Command::SetIdentity(SetIdentity {
            actor,
            identity: Identity {
                aliases: self.aliases(),
                anonymous_reads: self.has("anonymous"),
                humans: match self.list("humans") {
                    humans if humans.is_empty() => current.humans.clone(),
                    humans => HumanPatterns {
                        include: humans.into_iter().map(str::to_owned).collect(),
                        ..HumanPatterns::default()
                    },
                },
                ..current
            },
        })
    }

    fn issue(&self, actor: Actor) -> Command {
        Command::IssueApiKey(IssueApiKey {
            key: ApiKeyRecord {
                name: self.target.to_owned(),
                hash: Digest::of(self.target.as_bytes()),
                environment: "test".to_owned(),
                scope: KeyScope {
                    namespace: self.option("scope").map(path),
                    read_only: self.has("read-only"),
                },
                created_by: actor.principal.clone(),
                created_at: seconds(0),
                expires_at: self.time("until"),
                revoked_at: None,
            },
            actor,
        })
    }

    /// `hooks=NAME,…`; a name that ends with `+` is recursive.
    pub(super) fn webhooks(&self) -> Vec<WebhookTarget> {
        let target = |name: &str| WebhookTarget {
            recursive: name.ends_with('+'),
            ..webhook_target(name.trim_end_matches('+'))
        };
        self.list("hooks").into_iter().map(target).collect()
    }

    pub(super) fn request_verdict(&self, world: &World) -> Option<Verdict> {
        let request = world.request(self.target)?;
        if self.has("viewed") {
            let effect = request.compute_effect(&world.state, &lineage(&world.state, &request.namespace));
            return Some(verdict_on_views(world, effect));
        }
        if self.has("restoring") {
            return Some(self.verdict_on_undo(world, &request));
        }
        let key = request.key()?.clone();
        self.verdict(world, &request.namespace, &key)
    }

    /// The verdict for the option `restoring`: the leader has validated the values that an undo of `request` restores,
    /// and found `violations=N`.
    fn verdict_on_undo(&self, world: &World, request: &PublishRequest) -> Verdict {
        let lineage = lineage(&world.state, &request.namespace);
        let values = request
            .replaced_values(&world.state)
            .expect("memory is always readable");
        let edit = Edit::Values(values.iter().map(|(key, value)| (*key, value.as_ref())).collect());
        let owners = schema_lineage(lineage.iter().map(AsRef::as_ref));
        Verdict {
            namespaces: owners.map(|owner| (owner.path.clone(), owner.revision)).collect(),
            violations: self.violations(request.key().expect("a single key")),
            ..verdict_on_views(world, Effect::compute(&world.state, &lineage, &edit))
        }
    }

    fn violations(&self, key: &ConfigKey) -> Vec<Violation> {
        let violation = |number: u64| Violation {
            pointer: format!("/{key}"),
            keyword: "maximum".to_owned(),
            message: format!("violation {number}"),
            choices: BTreeMap::new(),
        };
        (0..self.number("violations").unwrap_or(0)).map(violation).collect()
    }

    /// Builds a verdict from the options:
    ///
    /// - `judged` attaches a verdict for the current state; with `content` it also covers the content revision.
    /// - `violations=N` and `warned=N` add that many violations and warnings.
    /// - `encrypted` and `sensitive` set the key's rules.
    /// - `outdated` uses an earlier schema revision, `outdated=live` another version, `outdated=content` other content.
    pub(super) fn verdict(&self, world: &World, namespace: &NamespacePath, key: &ConfigKey) -> Option<Verdict> {
        if !self.has("judged") {
            return None;
        }
        let outdated = self.option("outdated");
        let lineage = lineage(&world.state, namespace);
        let early = u64::from(outdated == Some(""));
        let namespaces: BTreeMap<_, _> = schema_lineage(lineage.iter().map(AsRef::as_ref))
            .map(|owner| (owner.path.clone(), owner.revision - early))
            .collect();
        let live = world.live_version(namespace.as_str(), key.as_str());
        let content = world.state.content_revision(namespace);
        let content = content.expect("memory is always readable") + u64::from(outdated == Some("content"));
        let warning = |number: u64| Warning::new(Warning::TYPE_CHANGED, key, format!("warning {number}"));
        Some(Verdict {
            namespaces,
            content_revision: self.has("content").then_some(content),
            live_version: Some(live.map_or(0, |version| version.number) + u64::from(outdated == Some("live"))),
            rules: KeyRules {
                encrypted: self.has("encrypted"),
                sensitive: self.has("sensitive"),
                ..KeyRules::default()
            },
            violations: self.violations(key),
            key_rules: BTreeMap::new(),
            warnings: self.number("warned").map(|count| (0..count).map(warning).collect()),
            views: None,
        })
    }
}
