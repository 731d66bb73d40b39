//! Parses one action line of a scenario into a command.

use std::collections::{BTreeMap, BTreeSet};

use confman_core::access::Role;
use confman_core::cluster::{ClusterGovernance, RecoveryCause, StampKey};
use confman_core::cluster_version::Feature;
use confman_core::delegation::Delegations;
use confman_core::deploy::DEPLOYS_LABEL;
use confman_core::digest::Digest;
use confman_core::identity::Identity;
use confman_core::ids::{NamespacePath, Period, RequestId, StandbyName, Timestamp};
use confman_core::namespace::OmittedFields;
use confman_core::namespace::{
    Channels, Claim, Freeze, Governance, HistoryRetention, NamespaceSettings, PublishMode, RollbackMode, SOAK_LABEL,
    SchemaBinding, SchemaReference, TemporaryRole, WarningMode, Workflow, governance_digest,
};
use confman_core::principal::Principal;
use confman_core::proposal::{
    ActivateStandby, Command, DeclareNamespace, DeclaredAccess, DeclaredLogins, DeclaredRoles, DismissApproval,
    FailedRollout, GovernCluster, MoveRollout, Precondition, PublishWaiting, PutEntry, RaiseClusterVersion,
    RecoverAdmins, RecoverCluster, RegisterStampKey, ReleaseNamespace, RetireStampKey, RolloutOutcome, RolloutResult,
    RolloutStep, SubmitRequest, UndoRollout,
};
use confman_core::publish_request::{Decision, Operation, PublishingOptions, Subject};
use confman_core::rollout_settings::SAFEGUARDS_LABEL;
use confman_core::stamp::{GovernanceStatement, KeyRetirementStatement, Signed, StampKeyStatement, Statement};
use confman_testing::builders::{
    KEY, caller, claim, cluster_id, http_review_command, initialise_at, nonce, path, put_entry_command, request_id,
    seconds, settings, sign, signing_key, spec, stamp_key, stamped_review_command, subject, user, value,
};
use confman_testing::forge::source;
use confman_testing::world::World;

use crate::deploys::{FOLDER, deploy};

/// One action line: the user, the target and the options. Options are consumed as they are read, and an unused one
/// fails the test.
pub(super) struct Step<'a> {
    pub(super) who: &'a str,
    pub(super) target: &'a str,
    /// The cluster version under test.
    pub(super) cluster_version: u16,
    options: std::cell::RefCell<BTreeMap<&'a str, &'a str>>,
}

impl<'a> Step<'a> {
    pub(super) fn new(cluster_version: u16, who: &'a str, target: &'a str, options: &[&'a str]) -> Self {
        let pairs = options
            .iter()
            .map(|option| option.split_once('=').unwrap_or((option, "")));
        Self {
            cluster_version,
            who,
            target,
            options: std::cell::RefCell::new(pairs.collect()),
        }
    }

    pub(super) fn option(&self, name: &str) -> Option<&'a str> {
        self.options.borrow_mut().remove(name)
    }

    pub(super) fn remaining_options(&self) -> BTreeMap<&'a str, &'a str> {
        self.options.take()
    }

    pub(super) fn option_or(&self, name: &str, otherwise: &'a str) -> &'a str {
        self.option(name).unwrap_or(otherwise)
    }

    pub(super) fn has(&self, name: &str) -> bool {
        self.option(name).is_some()
    }

    pub(super) fn number(&self, name: &str) -> Option<u64> {
        self.option(name).map(|text| text.parse().expect("a number"))
    }

    pub(super) fn list(&self, name: &str) -> Vec<&'a str> {
        self.option(name)
            .map_or_else(Vec::new, |names| names.split(',').collect())
    }

    /// A time, given in seconds since the bootstrap.
    pub(super) fn time(&self, name: &str) -> Option<Timestamp> {
        self.option(name).map(|text| seconds(text.parse().expect("seconds")))
    }

    fn period(&self, name: &str) -> Option<Period> {
        self.option(name).map(|text| Period::parse(text).expect("a duration"))
    }

    /// `undo=1h auto-undo publish-at=SECONDS urgent expires=1h standby=NAME available=7d`
    pub(super) fn options(&self) -> PublishingOptions {
        PublishingOptions {
            undo_window: self.period("undo"),
            auto_undo: self.has("auto-undo"),
            publish_at: self.time("publish-at"),
            urgent: self.has("urgent"),
            expires_after: self.period("expires"),
            standby: self
                .option("standby")
                .map(|name| StandbyName::parse(name).expect("a name")),
            available_for: self.period("available"),
        }
    }

    /// `aliases=LOGIN>PERSON,…`
    pub(super) fn aliases(&self) -> BTreeMap<Principal, Principal> {
        let pair = |text: &str| {
            let (login, person) = text.split_once('>').expect("a login and a person");
            (subject(login), subject(person))
        };
        self.list("aliases").into_iter().map(pair).collect()
    }

    pub(super) fn settings(&self) -> NamespaceSettings {
        let soak = self.option("soak").map(|soak| (SOAK_LABEL.to_owned(), soak.to_owned()));
        let stages = r#"{"rollout":{"stages":[{"name":"canary","readers":["key:canary"]}]}}"#;
        let stages = stages.replacen("canary", self.option("stage-name").unwrap_or("canary"), 1);
        let rollout = self.has("rollout").then(|| (SAFEGUARDS_LABEL.to_owned(), stages));
        let deploys = self.has("accepts-deploys");
        let deploys = deploys.then(|| (DEPLOYS_LABEL.to_owned(), FOLDER.to_owned()));
        NamespaceSettings {
            webhooks: self.webhooks(),
            labels: soak.into_iter().chain(rollout).chain(deploys).collect(),
            ..settings(self.governance())
        }
    }

    /// `min=2 unreviewed publish=manual rollback=instant channels=http`, all optional.
    pub(super) fn workflow(&self) -> Option<Workflow> {
        let min_approvers = self.number("min").map(|min| u8::try_from(min).expect("a small number"));
        let require_approval = !self.has("unreviewed");
        let publish = self.option("publish").map(|mode| match mode {
            "manual" => PublishMode::Manual,
            _ => PublishMode::Automatic,
        });
        let rollback = self.option("rollback").map(|mode| match mode {
            "instant" => RollbackMode::Instant,
            _ => RollbackMode::Reviewed,
        });
        let channels = self.option("channels").map(|open| Channels {
            kubernetes: open.contains("kubernetes"),
            http: open.contains("http"),
        });
        let own = Workflow {
            require_approval,
            min_approvers: min_approvers.unwrap_or(1),
            publish,
            rollback,
            channels,
            max_keys_per_request: self.option("keys").map(|max| max.parse().expect("a number")),
            warnings: self.option("warnings").map(|mode| match mode {
                "deny" => WarningMode::Deny,
                _ => WarningMode::Warn,
            }),
            default_undo_window: self.period("default-undo"),
            max_undo_window: self.period("max-undo"),
            protect_inherited: self.has("unprotected").then_some(false),
            auto_undo: None,
            omitted: OmittedFields::None,
        };
        (min_approvers.is_some() || own != Workflow::REVIEWED).then_some(own)
    }

    fn retention(&self) -> Option<HistoryRetention> {
        self.number("keep").map(|versions| HistoryRetention {
            versions: u32::try_from(versions).expect("a few versions"),
            days: self.option_or("days", "0").parse().expect("a number of days"),
            all_copies: self.has("all-copies"),
        })
    }

    /// `temporary=ROLE@SUBJECT@SECONDS,…`
    fn temporary_roles(&self) -> BTreeSet<TemporaryRole> {
        let parse = |text: &str| {
            let parts: Vec<&str> = text.split('@').collect();
            TemporaryRole {
                role: Role::try_from(parts[0].to_owned()).expect("a role"),
                subject: subject(parts[1]),
                until: seconds(parts[2].parse().expect("seconds")),
            }
        };
        self.list("temporary").into_iter().map(parse).collect()
    }

    pub(super) fn governance(&self) -> Governance {
        let mut governance = Governance {
            owner: self.option("owner").map(str::to_owned),
            inherit: !self.has("alone"),
            inherit_roles: !self.has("own-roles"),
            temporary_roles: self.temporary_roles(),
            workflow: self.workflow(),
            schema: self.option("schema").map(|text| match text.split_once('@') {
                Some((at, revision)) => SchemaBinding::Stored(SchemaReference {
                    path: path(at),
                    revision: revision.parse().expect("a revision"),
                }),
                None => SchemaBinding::Inline(text.to_owned()),
            }),
            history_retention: self.retention(),
            freeze: self.has("frozen").then(|| Freeze {
                from: self.time("from"),
                until: self.time("until"),
                reason: None,
            }),
            ..Governance::inherited()
        };
        governance.review_rules.pull_requests = self.has("pull-requests").then(source);
        for role in Role::ALL {
            let names = self.list(&role.to_string());
            if !names.is_empty() {
                governance.roles.insert(role, names.into_iter().map(subject).collect());
            }
        }
        governance
    }

    /// Signs with the key `signed=`. With `forged`, another key signs under that key's ID.
    fn signed<S: Statement>(&self, statement: S) -> Signed<S> {
        let key_id = self.option_or("signed", KEY);
        if self.has("forged") {
            Signed::sign(statement, key_id, &signing_key("mallory"))
        } else {
            sign(statement, key_id)
        }
    }

    pub(super) fn command(&self, world: &World, verb: &str) -> Command {
        match verb {
            "initialises" => self.initialise(world),
            "registers" => self.register(world),
            "retires" => Command::RetireStampKey(RetireStampKey {
                order: self.signed(KeyRetirementStatement {
                    cluster_id: cluster_id(self.option_or("cluster", "c1")),
                    key_id: self.target.to_owned(),
                }),
            }),
            "declares" => self.declare(world),
            "deploys" => Command::PublishDeploy(deploy(self.target, "web¦port")),
            "governs" => self.govern(world),
            "raises" => Command::RaiseClusterVersion(RaiseClusterVersion {
                to: self
                    .cluster_version
                    .max(self.target.parse().expect("a cluster version")),
            }),
            "releases" => Command::ReleaseNamespace(ReleaseNamespace {
                path: path(self.target),
                claim: self.claim(),
                grace: self.period("grace"),
            }),
            "submits" => self.submit(world),
            "approves" => self.review(world, Decision::Approve),
            "rejects" => self.review(world, Decision::Reject),
            "withdraws" => self.review(world, Decision::Withdraw),
            "publishes" => self.review(world, Decision::Publish),
            "undoes" => self.review(world, Decision::Undo),
            "triggers" => Command::PublishWaiting(PublishWaiting {
                refusal: self.option("refusal").map(str::to_owned),
                request_id: request_id(self.target),
                verdict: self.request_verdict(world),
            }),
            "activates" | "ends" => Command::ActivateStandby(ActivateStandby {
                actor: caller(self.who),
                request_id: request_id(self.target),
                duration: self.period("for"),
                is_end: verb == "ends",
                comment: None,
                verdict: self.request_verdict(world),
            }),
            "fails" => Command::UndoRollout(UndoRollout {
                request_id: request_id(self.target),
                rollout: FailedRollout {
                    namespace: path(self.option_or("in", "/payments")),
                    digest: world
                        .request(self.option_or("digest-of", self.target))
                        .expect("a request")
                        .digest,
                    cause: "the canary crashes".to_owned(),
                },
                verdict: self.request_verdict(world),
            }),
            "observes" => self.record_outcome(world),
            "loses" => Command::WithdrawRequest(confman_core::proposal::WithdrawRequest {
                request_id: request_id(self.target),
                cause: confman_core::proposal::WithdrawCause::ObjectDeleted,
            }),
            "dismisses" => Command::DismissApproval(DismissApproval {
                actor: caller(self.who),
                request_id: request_id(self.target),
                approver: subject(self.option("of").expect("an approver")),
                comment: None,
            }),
            "restores" => self.restore(world),
            "recovers" => Command::RecoverAdmins(RecoverAdmins {
                admins: self.target.split(',').map(subject).collect(),
                reason: "they left".to_owned(),
            }),
            "writes" => self.write(world),
            other => self
                .http_command(world, other)
                .unwrap_or_else(|| unreachable!("unknown verb {other}")),
        }
    }

    fn restore(&self, world: &World) -> Command {
        let root_admins = self.list("admins").into_iter().map(subject).collect();
        Command::RecoverCluster(RecoverCluster {
            cluster_id: cluster_id(self.target),
            kept_index: world.next_position().index - 1,
            cause: if self.has("volume") {
                RecoveryCause::Volume
            } else {
                RecoveryCause::Backup
            },
            stamp_keys: Vec::new(),
            declared_access: self.declared_access(&root_admins),
            later_access: None,
            root_admins,
        })
    }

    /// `manifest=PATH as=NAME accepted`, with that object's roles, and the cluster's `anonymous` and `issuers=URL,…`.
    fn declared_access(&self, root_admins: &BTreeSet<Principal>) -> Option<DeclaredAccess> {
        let path = path(self.option("manifest")?);
        let Claim {
            kubernetes_namespace,
            name,
            ..
        } = self.claim();
        let governance = self.governance();
        let object = DeclaredRoles {
            path,
            kubernetes_namespace,
            name,
            was_accepted: self.has("accepted"),
            blocks_inherited_roles: !governance.gets_roles_from_above(),
            roles: governance.roles,
            temporary_roles: governance.temporary_roles,
        };
        Some(DeclaredAccess {
            root_admins: root_admins.clone(),
            namespaces: vec![object],
            logins: DeclaredLogins {
                anonymous_reads: self.has("anonymous"),
                issuer_urls: self.list("issuers").into_iter().map(str::to_owned).collect(),
                client_certificates: false,
            },
        })
    }

    fn initialise(&self, world: &World) -> Command {
        let key = self.stamp_key(world, self.option_or("key", KEY));
        let floor = self.workflow().unwrap_or(Workflow::REVIEWED);
        let version = self
            .option("version")
            .map_or(self.cluster_version, |it| it.parse().expect("a cluster version"));
        let mut command = initialise_at(version, self.target, &self.list("admins"), floor, Some(key));
        if let Command::InitialiseCluster(initialise) = &mut command {
            initialise.delegations = self.delegations().unwrap_or_default();
            initialise.history_retention = self.retention();
            initialise.identity.owner = self.option("owner").map(subject);
            if let Some(name) = self.option("preset") {
                initialise.identity.preset = serde_json::from_value(name.into()).ok();
            }
        }
        command
    }

    /// Builds a `GovernCluster` command. Settings that the line omits keep their current values. `immediate` is what
    /// `enable-review --yes` asks for.
    fn govern(&self, world: &World) -> Command {
        let (cluster, root) = (world.cluster(), world.namespace("/"));
        let current = ClusterGovernance::in_force(&cluster, &root.expect("the root namespace"));
        let admins = self.list("admins");
        let aliases = self.aliases();
        let mut humans = current.identity.humans.clone();
        if let Some(include) = self.option("humans") {
            humans.include = include.split(',').map(str::to_owned).collect();
        }
        let platform = self
            .option("preset")
            .map(|name| serde_json::from_value(name.into()).ok());
        let governance = ClusterGovernance {
            root_admins: if admins.is_empty() {
                current.root_admins
            } else {
                admins.into_iter().map(subject).collect()
            },
            identity: Identity {
                aliases: current.identity.aliases.clone().into_iter().chain(aliases).collect(),
                preset: platform.unwrap_or(current.identity.preset),
                humans,
                ..current.identity
            },
            delegations: self.delegations().unwrap_or(current.delegations),
        };
        let statement = GovernanceStatement {
            cluster_id: cluster_id(self.target),
            kubernetes_namespace: cluster.kubernetes_namespace.clone(),
            name: cluster.name.clone(),
            path: NamespacePath::root(),
            governance_digest: governance.digest(),
            previous: match self.option("after") {
                Some("nothing") => None,
                Some("pending") => stamp_of_request(world, cluster.governance_request.as_ref()),
                Some(_) | None => cluster.governance_stamp,
            },
            user: user(self.who),
            time: self.time("stamped").unwrap_or(world.now),
        };
        Command::GovernCluster(GovernCluster {
            governance,
            stamp: self.signed(statement),
            is_immediate: self.has("immediate") && cluster.has(Feature::ProvenAdmins),
        })
    }

    /// `delegating=apps:/teams/a,apps:/teams/b`, or `delegating=nothing`.
    fn delegations(&self) -> Option<Delegations> {
        let given = self.option("delegating")?;
        let mut delegations = BTreeMap::<String, BTreeSet<NamespacePath>>::new();
        for given in given.split(',').filter(|given| *given != "nothing") {
            let (namespace, at) = given.split_once(':').expect("a Kubernetes namespace and a path");
            delegations.entry(namespace.to_owned()).or_default().insert(path(at));
        }
        Some(delegations.into_iter().collect())
    }

    /// The stamp key `key_id`, valid for `days=` from now.
    pub(super) fn stamp_key(&self, world: &World, key_id: &str) -> StampKey {
        let days = i64::try_from(self.number("days").unwrap_or(90)).expect("a few days");
        let not_after = Timestamp::from_millis(world.now.as_millis() + days * 86_400_000);
        stamp_key(key_id, not_after)
    }

    fn register(&self, world: &World) -> Command {
        Command::RegisterStampKey(RegisterStampKey {
            key: self.signed(StampKeyStatement {
                cluster_id: cluster_id(self.option_or("cluster", "c1")),
                key: self.stamp_key(world, self.target),
            }),
        })
    }

    fn claim(&self) -> Claim {
        let name = self.option_or("as", "none");
        let mut claim = claim(name);
        if let Some(uid) = self.option("uid") {
            uid.clone_into(&mut claim.uid);
        }
        if let Some(namespace) = self.option("in") {
            namespace.clone_into(&mut claim.kubernetes_namespace);
        }
        claim
    }

    fn declare(&self, world: &World) -> Command {
        let settings = self.settings();
        let claim = self.claim();
        let mut statement = world.governance_statement(self.who, self.target, &claim.name, &settings.governance);
        statement.governance_digest = governance_digest(&settings);
        statement.kubernetes_namespace.clone_from(&claim.kubernetes_namespace);
        match self.option("after") {
            Some("nothing") => statement.previous = None,
            Some("pending") => {
                let namespace = world.namespace(self.target).expect("a namespace");
                statement.previous = stamp_of_request(world, namespace.governance_request.as_ref());
            }
            Some(other) => statement.previous = Some(Digest::of(other.as_bytes())),
            None => {}
        }
        statement.time = self.time("stamped").unwrap_or(world.now);
        Command::DeclareNamespace(DeclareNamespace {
            claim,
            path: path(self.target),
            governance: self.signed(statement),
            settings,
        })
    }

    fn submit(&self, world: &World) -> Command {
        let mut desired = spec(
            self.option_or("to", "payments"),
            self.option_or("key", "rate"),
            self.option_or("value", "1"),
        );
        desired.expected_version = self.number("expecting");
        if let Some(version) = self.number("back") {
            (desired.operation, desired.value, desired.to_version) = (Operation::Rollback, None, Some(version));
        }
        if self.has("delete") {
            (desired.operation, desired.value) = (Operation::Delete, None);
        }
        desired.options = self.options();
        desired.on_behalf_of = self.list("for").into_iter().map(str::to_owned).collect();
        let mut statement = world.requester_statement(self.who, self.target, &desired);
        self.option_or("object", self.target).clone_into(&mut statement.name);
        statement.nonce = nonce(self.option_or("nonce", self.target));
        statement.time = self.time("stamped").unwrap_or(statement.time);
        if let Some(other) = self.option("altered") {
            desired.value = Some(value(other));
        }
        let claimed = world.claimed_path(&desired.namespace_ref);
        let verdict = claimed.and_then(|at| self.verdict(world, &at, &desired.key));
        Command::SubmitRequest(SubmitRequest {
            request_id: request_id(self.target),
            spec: desired,
            requester: self.signed(statement),
            verdict,
        })
    }

    fn review(&self, world: &World, decision: Decision) -> Command {
        let verdict = self.request_verdict(world);
        let over_http = self.has("http");
        let stamped_for = if over_http {
            self.target
        } else {
            self.option_or("stamp-of", self.target)
        };
        let mut statement = world.review_statement(self.who, stamped_for, decision);
        if let Some(other) = self.option("digest") {
            statement.digest = Digest::of(other.as_bytes());
        }
        if let Some(other) = self.option("digest-of") {
            statement.digest = world.request(other).expect("a request").digest;
        }
        statement.comment = self.option("saying").map(str::to_owned);
        let mut command = if over_http {
            http_review_command(self.target, caller(self.who), &statement)
        } else {
            stamped_review_command(self.target, self.signed(statement))
        };
        if let Command::ApproveRequest(review) | Command::PublishApproved(review) | Command::UndoRequest(review) =
            &mut command
        {
            review.verdict = verdict;
            if let confman_core::proposal::Review::Authenticated(review) = &mut review.review {
                review.is_kubernetes_login = self.has("login");
            }
        }
        command
    }

    /// Reports that the rollout of the request has failed at second `ended`.
    fn record_outcome(&self, world: &World) -> Command {
        let request = world.request(self.target).expect("a request");
        let published = request.steps.last().expect("a step").position.index;
        let outcome = RolloutOutcome {
            index: self
                .option("index")
                .map_or(published, |it| it.parse().expect("an index")),
            request_id: Some(request.id),
            target: "projection shop".to_owned(),
            result: RolloutResult::Failed,
            detail: "the canary crashes".to_owned(),
            ended_at: seconds(self.option_or("ended", "0").parse().expect("a number of seconds")),
        };
        Command::MoveRollout(MoveRollout {
            namespace: path(self.option_or("in", "/payments")),
            revision: 0,
            step: RolloutStep::Record(outcome),
            batch: None,
        })
    }

    fn write(&self, world: &World) -> Command {
        let (namespace, key) = self.key_path();
        let name = key.as_str();
        let command = put_entry_command(self.who, namespace.as_str(), name, self.option_or("value", "1"));
        let Command::PutEntry(put) = command else {
            unreachable!("a direct write is {command:?}");
        };
        Command::PutEntry(PutEntry {
            expected: self
                .option("if")
                .map_or(Precondition::Any, |text| Precondition::Digest(value(text).digest())),
            verdict: self.verdict(world, &namespace, &key),
            ..put
        })
    }
}

/// The digest of the stamp that opened the governance request `id`.
fn stamp_of_request(world: &World, id: Option<&RequestId>) -> Option<Digest> {
    match world.request(id?.as_str())?.subject {
        Subject::Governance(change) => change.governance_stamp(),
        Subject::Key(_) => None,
    }
}
