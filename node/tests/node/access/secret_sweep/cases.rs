//! The requests with which the sweep asks each route for a secret. [`cases`] has no wildcard, so a new route does not
//! compile until it has some.

use std::fmt::{self, Display, Formatter};

use confman_api::reading::{Representation, ViewRepresentation};
use confman_api::routes::{Method, Route, RouteId};
use serde_json::{Value, json};

use super::callers::Level;
use super::marker::SEARCHED;
use super::world::Site;
use crate::harness::bodies::schema;

const YAML: &str = "application/yaml";
const EXPORT: &str = "application/x-ndjson";

/// What a response must be. In every case, it shows the secret only to a granted caller.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Expected {
    /// This stage of the secret for a granted caller, and a refusal for any other.
    Secret(&'static str),
    /// The live secret and the control value for a granted caller, and a refusal for any other.
    View,
    /// The control value for every caller who may read the namespace.
    Control,
    /// A success for a root admin, who is not granted the secret.
    Success,
    Anything,
}

#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Phase {
    Reads,
    RootReads,
    /// These come last, because they may change what the others expect.
    Writes,
}

pub(super) struct Case {
    /// What follows the fixed part of the route's pattern.
    tail: String,
    pub(super) headers: Vec<(&'static str, String)>,
    pub(super) body: String,
    pub(super) expected: Expected,
    is_in_child: bool,
}

impl Display for Case {
    fn fmt(&self, formatter: &mut Formatter<'_>) -> fmt::Result {
        write!(formatter, "{} {:?} {}", self.tail, self.headers, self.body)
    }
}

impl Case {
    pub(super) fn target(&self, route: &Route) -> String {
        format!("{}{}", route.prefix(), self.tail)
    }

    /// The level of the namespace whose roles decide.
    pub(super) fn level(&self, route: &Route) -> Level {
        if is_for_root(route) {
            Level::Root
        } else if self.is_in_child {
            Level::Child
        } else {
            Level::App
        }
    }

    pub(super) fn phase(&self, route: &Route) -> Phase {
        use RouteId as Id;
        let queries = [
            Id::Parse,
            Id::Merge,
            Id::PromotionSource,
            Id::PromotionPlan,
            Id::SearchErasable,
        ];
        let stores_nothing = route.method == Method::Get || queries.contains(&route.id) || self.tail.contains("dryRun");
        if !stores_nothing {
            Phase::Writes
        } else if is_for_root(route) {
            Phase::RootReads
        } else {
            Phase::Reads
        }
    }

    pub(super) fn is_for_value(&self) -> bool {
        matches!(self.expected, Expected::Secret(_) | Expected::View)
    }

    pub(super) fn may_be_cached(&self) -> bool {
        self.is_for_value() || self.expected == Expected::Control
    }

    fn header(mut self, name: &'static str, value: &str) -> Self {
        self.headers.push((name, value.to_owned()));
        self
    }

    fn accept(self, media_type: &str) -> Self {
        self.header("accept", media_type)
    }

    fn json(mut self, body: &Value) -> Self {
        self.body = body.to_string();
        self.header("content-type", "application/json")
    }

    fn in_child(mut self) -> Self {
        self.is_in_child = true;
        self
    }
}

fn is_for_root(route: &Route) -> bool {
    format!("{:?}", route.id).ends_with("Root")
}

fn case(expected: Expected, tail: impl Into<String>) -> Case {
    Case {
        tail: tail.into(),
        headers: Vec::new(),
        body: String::new(),
        expected,
        is_in_child: false,
    }
}

fn live(tail: impl Into<String>) -> Case {
    case(Expected::Secret("live"), tail)
}

fn view(tail: impl Into<String>) -> Case {
    case(Expected::View, tail)
}

fn control(tail: impl Into<String>) -> Case {
    case(Expected::Control, tail)
}

fn success(tail: impl Into<String>) -> Case {
    case(Expected::Success, tail)
}

fn anything(tail: impl Into<String>) -> Case {
    case(Expected::Anything, tail)
}

fn id(request: &Value) -> &str {
    request["id"].as_str().expect("an ID")
}

/// Returns equally many cases for every site.
#[expect(clippy::too_many_lines, reason = "one arm for each route")]
pub(super) fn cases(route: RouteId, site: &Site) -> Vec<Case> {
    let (app, start) = (&site.app, site.start);
    let (open, published) = (id(&site.open), id(&site.published));
    // How Spring and Azure spell `site.folder`.
    let root = format!("/{}", site.folder.trim_start_matches('/').replace('/', "-"));
    let stream = format!("?values=true&types=values,workflow,governance&from={start}");
    let outdated = |case: Case| case.header("if-match", &format!(r#""sha256:{}""#, "0".repeat(64)));
    match route {
        RouteId::ReadConfig => own_values(site),
        RouteId::Effective => effective_values(site),
        RouteId::ListRoot => vec![
            view("?values=true"),
            live("?values=true&recursive=true&prefix=pin"),
            success("?recursive=true"),
        ],
        RouteId::EffectiveRoot => vec![view(""), view("?plain=true"), control("?secrets=masked")],

        RouteId::Spring => vec![
            view(format!("{root}/app/default")),
            view(format!("{root}/app/eu")).in_child(),
            // The property sources include the overridden secret, which a role in `us` does not cover.
            anything(format!("{root}/app/us")),
        ],
        RouteId::SpringLabelled => vec![view(format!("{root}/app/default/main"))],
        RouteId::SpringFile => vec![
            view(format!("{root}/app-default.yml")),
            view(format!("{root}/app-default.properties")),
            view(format!("{root}/app-eu.json")).in_child(),
        ],
        RouteId::ConsulRoot => vec![view("?recurse"), anything("?keys")],
        RouteId::ConsulKv => vec![
            live(format!("{app}/pin")),
            live(format!("{app}/pin?raw")),
            view(format!("{app}/?recurse")),
            view(format!("{app}/eu/?recurse&index=1&wait=1s")).in_child(),
            control(format!("{app}/colour")),
            anything(format!("{app}/?keys")),
        ],
        RouteId::AzureList => vec![
            view(format!("{root}-app/kv?label=%00")),
            live(format!("{root}-app/kv?label=eu&key=p*")).in_child(),
            anything(format!("{root}-app/kv")).in_child(),
        ],
        RouteId::AzureKey => vec![
            live(format!("{root}-app/kv/pin")),
            live(format!("{root}-app/kv/pin?label=eu")).in_child(),
            control(format!("{root}-app/kv/colour")),
        ],

        RouteId::Watch => vec![success(format!("{app}{stream}&recursive=true"))],
        RouteId::WatchRoot => vec![success(stream)],
        RouteId::Audit => vec![
            success(format!("{app}?values=true&detail=true")),
            success(app).accept(EXPORT),
        ],
        RouteId::AuditRoot => vec![success("?values=true&detail=true&limit=10"), success("").accept(EXPORT)],
        RouteId::AdminAudit => vec![success(format!("{app}?values=true&key=pin")).accept(YAML)],
        RouteId::AdminAuditRoot => vec![success("?values=true&limit=10")],
        RouteId::Activity | RouteId::Readers | RouteId::ReadNamespace => vec![success(app)],
        RouteId::ActivityRoot => vec![success("?limit=10")],
        RouteId::Search => vec![success(format!("{app}?q=pin")), success(format!("{app}?q={SEARCHED}"))],
        RouteId::SearchRoot => vec![success("?q=pin"), success(format!("?q={SEARCHED}"))],
        RouteId::History => vec![
            success(format!("{app}/pin?values=true")),
            success(format!("{app}/pin:diff")),
            control(format!("{app}/colour?values=true")).accept(YAML),
        ],
        RouteId::ReadDraft => vec![success(format!("{app}/pin")), success(app)],

        RouteId::ListPublishRequests => vec![success(format!("?namespace={app}&keys=true"))],
        RouteId::ReadPublishRequest => [&site.published, &site.withdrawn, &site.amended, &site.open]
            .map(|request| success(format!("/{}", id(request))))
            .into(),
        RouteId::ListComments => vec![success(format!("/{open}/comments?allRevisions=true"))],
        RouteId::ListRevisions => vec![success(format!("/{open}/revisions"))],
        RouteId::OpenPublishRequest => submissions(site),
        RouteId::DecidePublishRequest => vec![
            anything(format!("/{open}/approve")).json(&json!({"digest": site.open["digest"]})),
            anything(format!("/{open}/reject")).json(&json!({"digest": site.open["digest"]})),
            anything(format!("/{published}/undo")).json(&json!({"digest": site.published["digest"]})),
        ],
        RouteId::AddComment => vec![anything(format!("/{open}/comments")).json(&json!({"comment": "Why?"}))],
        RouteId::DismissApproval => {
            vec![anything(format!("/{open}/dismiss")).json(&json!({"approver": "user:dev/bob"}))]
        }
        RouteId::ActivateStandby => vec![anything(format!("/{open}/activate")).json(&json!({"for": "1m"}))],

        RouteId::Parse => vec![success(format!("?format=json&namespace={app}")).json(&json!({"pin": "new"}))],
        RouteId::Merge => {
            vec![success("").json(&json!({"namespace": app, "key": "pin", "baseVersion": 1, "value": "new"}))]
        }
        RouteId::PromotionSource => vec![
            success("").json(&json!({"namespace": app, "keys": ["pin"]})),
            anything("").json(&json!({"namespace": app, "request": published})),
        ],
        RouteId::PromotionPlan => {
            let [before, after] = ["old", "new"].map(|value| json!({"value": value, "type": "string"}));
            let edit = json!({"key": "pin", "before": before, "after": after});
            vec![anything("").json(&json!({"namespace": app, "edits": [edit]}))]
        }

        RouteId::WriteConfig => vec![
            anything(format!("{app}/trap")).json(&json!(true)),
            outdated(anything(format!("{app}/pin")).json(&json!("new"))),
        ],
        RouteId::DeleteConfig | RouteId::DeleteDraft => vec![outdated(anything(format!("{app}/pin")))],
        RouteId::DescribeConfig => vec![anything(format!("{app}/pin:meta")).json(&json!({"tags": ["swept"]}))],
        RouteId::WriteDraft => vec![success(format!("{app}/trap")).json(&json!(true))],
        RouteId::RollBack => ["?dryRun=true", ""]
            .into_iter()
            .map(|query| anything(format!("{app}/pin{query}")).json(&json!({"toVersion": 1})))
            .collect(),
        RouteId::AdminRollBack => vec![anything("").json(&json!({"namespace": app, "key": "pin", "toVersion": 2}))],

        RouteId::WriteNamespace => {
            // This schema does not mark the key, and its values violate it.
            let strict = schema(json!({"properties": {"pin": {"maxLength": 1}}}));
            vec![success(format!("{app}:schema?dryRun=true")).json(&strict)]
        }
        RouteId::CreateNamespace => {
            let governance = schema(json!({"properties": {"pin": {"maxLength": 1}}}));
            vec![anything("").json(&json!({"path": format!("{app}/new"), "settings": {"governance": governance}}))]
        }
        RouteId::DeleteNamespace | RouteId::ReadSchema | RouteId::DeleteSchema | RouteId::Rollout => {
            vec![anything(app)]
        }
        RouteId::WriteSchema => vec![anything(app).json(&json!({}))],
        RouteId::DecideRollout => vec![anything(app).json(&json!({"action": "abort"}))],
        RouteId::SearchErasable => vec![anything("").json(&json!({"namespace": app, "text": SEARCHED}))],
        RouteId::Erase => {
            let target = json!({"kind": "version", "namespace": app, "key": "pin", "version": 1});
            vec![anything("?dryRun=true").json(&json!({"namespace": app, "targets": [target]}))]
        }
        RouteId::Reencrypt => vec![anything("").json(&json!({"namespace": app}))],
        RouteId::RevokeKey => vec![anything("/nobody")],

        RouteId::DraftsRoot
        | RouteId::ReadersRoot
        | RouteId::ListNamespaces
        | RouteId::ListSchemas
        | RouteId::ListKeys
        | RouteId::Now
        | RouteId::Whoami
        | RouteId::ClusterStatus
        | RouteId::ReadIdentity
        | RouteId::ReadStampKeys
        | RouteId::EncryptionKeys
        | RouteId::VerifyAudit
        | RouteId::OpenApi
        | RouteId::Health
        | RouteId::Ready
        | RouteId::Metrics
        | RouteId::ConsulLeader
        | RouteId::ConsulPeers
        | RouteId::ConsulServices
        | RouteId::ConsulAgent
        | RouteId::InternalStatus
        | RouteId::StampKeys
        | RouteId::ClusterStanding
        | RouteId::Namespaces => vec![success("")],
        RouteId::RolloutRoot | RouteId::ListBackups => vec![anything("")],
        // These name no key. The body is invalid, so that the cluster stays as it is.
        RouteId::DecideRolloutRoot
        | RouteId::IssueKey
        | RouteId::WriteIdentity
        | RouteId::AddStampKey
        | RouteId::ResetTime
        | RouteId::ChangeMembership
        | RouteId::TransferLeader
        | RouteId::TakeSnapshot
        | RouteId::TakeBackup
        | RouteId::AdmitDeploy
        | RouteId::AdmitSecrets => vec![anything("").json(&json!("invalid"))],

        RouteId::Projection => ["keys", "json", "yaml", "dotenv", "properties"]
            .map(|format| control(format!("?namespace={app}/eu&effective=true&format={format}")).in_child())
            .into(),
        RouteId::Publications => vec![anything(format!("?namespace={app}/eu&effective=true&after=0"))],
        RouteId::NamespaceStanding | RouteId::ManagedKeys | RouteId::RolloutState => {
            vec![anything(format!("?namespace={app}"))]
        }
        RouteId::ReadDeploy => vec![anything(format!("?namespace={app}&id=none"))],
        RouteId::Follow => vec![success("").header("last-event-id", &start.to_string())],
        RouteId::PublishRequests => vec![success("?state=PendingReview")],
        RouteId::PublishRequest => vec![success(format!("/{open}")), success(format!("/{published}"))],
        // The operator's commands. No other caller gets through the handshake of their port.
        RouteId::Initialise
        | RouteId::ChangeMembers
        | RouteId::MoveLeader
        | RouteId::BeginBackup
        | RouteId::LeaveService
        | RouteId::RegisterStampKey
        | RouteId::RetireStampKey
        | RouteId::GovernCluster
        | RouteId::DeclareNamespace
        | RouteId::ReleaseNamespace
        | RouteId::CompareValues
        | RouteId::RecordManagedKeys
        | RouteId::RecordManualChange
        | RouteId::SubmitRequest
        | RouteId::ActOnRequest
        | RouteId::MoveRollout
        | RouteId::ObserveRollout
        | RouteId::ReportFailedDeploys
        | RouteId::PublishDeploy
        | RouteId::WithdrawDeploy => Vec::new(),
    }
}

fn own_values(site: &Site) -> Vec<Case> {
    let (app, start) = (&site.app, site.start);
    let mut cases = vec![
        case(Expected::Secret("old"), format!("{app}/pin?version=1")),
        live(format!("{app}/pin?wait=1s&index={start}")),
        view(format!("{app}?values=true")),
        view(format!("{app}?values=true&failures=true")).accept(YAML),
        view(format!("{app}?values=true&recursive=true")),
        control(format!("{app}/colour")),
        success(format!("{app}/pin:meta")),
        success(app),
    ];
    cases.extend(Representation::ALL.map(|format| live(format!("{app}/pin")).accept(format.media_type())));
    cases
}

fn effective_values(site: &Site) -> Vec<Case> {
    let (app, start, open) = (&site.app, site.start, id(&site.open));
    let mut cases = vec![
        view(format!("{app}?plain=true")),
        view(format!("{app}/eu?plain=true")).accept(YAML).in_child(),
        view(format!("{app}?partial=true")).accept("text/x-dotenv"),
        view(format!("{app}?permanent=true&failures=true")),
        view(format!("{app}/eu?wait=1s&index={start}")).in_child(),
        live(format!("{app}/eu/pin")).in_child(),
        control(format!("{app}/eu/colour")).in_child(),
        control(format!("{app}?secrets=masked")),
        control(format!("{app}/eu?secrets=masked")).accept(YAML).in_child(),
        success(format!("{app}/pin?secrets=masked")),
        anything(format!("{app}?request={open}")),
        anything(format!("{app}/pin?request={open}")),
        control(format!("{app}?request={open}&secrets=masked")),
    ];
    cases.extend(Representation::ALL.map(|format| live(format!("{app}/pin")).accept(format.media_type())));
    cases.extend(ViewRepresentation::ALL.map(|format| view(app).accept(format.media_type())));
    cases
}

/// Requests whose review or refusal involves a value that the caller has not sent.
fn submissions(site: &Site) -> Vec<Case> {
    let app = &site.app;
    let change = json!({"namespace": app, "key": "pin", "value": "new"});
    let dry_runs = [
        json!({"namespace": app, "key": "pin", "operation": "Rollback", "toVersion": 1}),
        // Submits the draft.
        json!({"namespace": app, "key": "pin"}),
        json!({"namespace": app, "key": "trap", "value": true}),
        json!({"namespace": app, "reverts": site.published["id"]}),
        json!({"namespace": app, "restoreTo": site.earlier}),
        // Uncovers the inherited secret.
        json!({"namespace": format!("{app}/us"), "key": "pin", "operation": "Delete"}),
    ];
    let mut cases = vec![success("?dryRun=true").json(&change), anything("").json(&change)];
    cases.extend(dry_runs.iter().map(|body| anything("?dryRun=true").json(body)));
    cases
}
