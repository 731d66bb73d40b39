//! `diff -f`: computes the publish requests that applying some manifests would create, and dry-runs them on the nodes.
//!
//! Each object gets an `ObjectPlan`. A problem with a manifest goes into its `errors`, and the other objects are still
//! planned; a `Failure`, such as unreachable nodes, ends the command. The *permanent values* are the live values
//! without temporary changes, such as an activation. A `ConfigMap` creates no request, and is left to `deploy`.

use std::collections::BTreeSet;
use std::path::PathBuf;

use confman_api::change_set::{ChangeSetBody, KeyChangeBody};
use confman_api::client::{ClientError, KeyFilter};
use confman_api::ids::NamespacePath;
use confman_api::internal::{Operation, Rejection, RequestSpec, RequestState};
use confman_api::publish_request::{ImpactView, KeyChange, PublishRequestView};
use confman_api::review_rules::PullRequestSource;
use confman_api::setting_name::to_shown;
use confman_api::value::ValueType;
use confman_api::warning::Warning;
use confman_crds::{ConfigNamespace, ConfigSet, PublishRequest, PublishRequestSpec};
use confman_translate::config_set::{self, WriteEffect};
use confman_translate::{self as translate, changes, inheritance};
use futures::TryStreamExt as _;
use serde::Serialize;
use serde::de::DeserializeOwned;
use serde_json::Value;
use serde_json::value::RawValue;

use super::deploy;
use crate::change::publishing::PublishingFlags;
use crate::client::connection::Connection;
use crate::client::nodes::{NodeConnection, collect_pages};
use crate::concurrent;
use crate::failure::{Failure, FailureKind};
use crate::files::manifests;
use crate::text::code_span;

#[derive(Debug, Default, Serialize)]
#[serde(rename_all = "camelCase")]
pub(crate) struct ObjectPlan {
    pub(crate) kind: String,
    pub(crate) name: String,
    pub(crate) path: Option<NamespacePath>,
    /// Diff against the permanent values; empty if nothing changes.
    pub(crate) diff: String,
    /// One line for each key whose old or new effective value is inherited.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub(crate) effective: Vec<String>,
    /// The approvals needed in Confman if no pull request counts.
    pub(crate) approvals_needed: Option<u8>,
    /// What each matching approver rule requires.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub(crate) approver_rules: Vec<String>,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(crate) pull_request: Option<PullRequestPlan>,
    /// Whether an admin's approval is needed.
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    pub(crate) needs_admin: bool,
    /// The other namespaces whose values change too.
    pub(crate) impact: Option<ImpactView>,
    /// Why applying the object would be refused or ignored.
    pub(crate) errors: Vec<String>,
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub(crate) warnings: Vec<Warning>,
    pub(crate) notes: Vec<String>,
}

/// How a pull request can approve the change.
#[derive(Debug, Serialize)]
#[serde(rename_all = "camelCase")]
pub(crate) struct PullRequestPlan {
    /// The approvals needed if a person is the pull request's author.
    pub(crate) approvals_needed: u8,
    #[serde(flatten)]
    pub(crate) source: PullRequestSource,
}

impl PullRequestPlan {
    /// The `required` approvals of a machine include an extra one, which a person's pull request makes unnecessary.
    pub(crate) fn new(source: PullRequestSource, required: u8, is_machine: bool) -> Self {
        Self {
            approvals_needed: required.saturating_sub(u8::from(is_machine)).max(1),
            source,
        }
    }
}

impl ObjectPlan {
    /// Pull requests are compared with one `ConfigSet` manifest, so they never account for another object.
    pub(crate) fn set_pull_request(&mut self, plan: Option<PullRequestPlan>) {
        let selected = plan.as_ref().and_then(|plan| plan.source.config_set.as_ref());
        let is_reviewed = self.approvals_needed != Some(0);
        if is_reviewed && self.kind == "ConfigSet" && selected.is_none_or(|name| *name == self.name) {
            self.pull_request = plan;
        }
    }
}

/// What the plan of one object needs to know about all the manifests.
struct Overview<'a> {
    /// The names of their `ConfigNamespace`s, which may be new.
    config_namespaces: BTreeSet<&'a str>,
    /// Checking requests must not need permission to read the `ConfigMap`s that lie next to them.
    requires_config_maps: bool,
}

fn is_request(object: &Value) -> bool {
    matches!(object["kind"].as_str(), Some("ConfigSet" | "PublishRequest"))
}

pub(super) async fn plan_manifests(connection: &Connection, paths: &[PathBuf]) -> Result<Vec<ObjectPlan>, Failure> {
    let objects = manifests::read_objects(paths)?;
    let declared = objects.iter().filter(|object| object["kind"] == "ConfigNamespace");
    let overview = Overview {
        config_namespaces: declared.filter_map(|it| it["metadata"]["name"].as_str()).collect(),
        requires_config_maps: !objects.iter().any(is_request),
    };

    let wanted = objects.iter().filter(|it| is_request(it) || it["kind"] == "ConfigMap");
    let planning = concurrent::in_order(wanted.map(|object| plan_object(connection, object, &overview)));
    let plans: Vec<Option<ObjectPlan>> = planning.try_collect().await?;
    let plans: Vec<ObjectPlan> = plans.into_iter().flatten().collect();
    if plans.is_empty() {
        return Err(FailureKind::NotFound.with_message(
            "the files have no ConfigSet, no PublishRequest and no adopted ConfigMap; -n chooses another namespace",
        ));
    }
    Ok(plans)
}

/// Returns `None` for a `ConfigMap` that is not adopted.
async fn plan_object(
    connection: &Connection,
    object: &Value,
    overview: &Overview<'_>,
) -> Result<Option<ObjectPlan>, Failure> {
    let connection = &connection.in_namespace(manifests::namespace_of(object));
    let text = |value: &Value| value.as_str().unwrap_or_default().to_owned();
    let mut planned = ObjectPlan {
        kind: text(&object["kind"]),
        name: text(&object["metadata"]["name"]),
        ..ObjectPlan::default()
    };
    if !is_request(object) {
        let found = Box::pin(deploy::plan(connection, object, overview.requires_config_maps)).await?;
        return Ok(found.map(|found| ObjectPlan {
            path: NamespacePath::parse(&found.path).ok(),
            diff: found.diff,
            errors: found.errors,
            notes: found.notes,
            ..planned
        }));
    }

    match request_for_manifest(connection, object, &mut planned).await? {
        Ok(Some(spec)) => dry_run(connection, &spec, overview, &mut planned).await?,
        Ok(None) => {}
        Err(error) => planned.errors.push(error),
    }
    Ok(Some(planned))
}

/// Parses a manifest. A spec field that the API server would reject as unknown is an error, because its values would
/// otherwise be missing from the plan.
fn parse_strict<K: DeserializeOwned + Serialize>(object: &Value) -> Result<K, String> {
    let typed: K = serde_json::from_value(object.clone()).map_err(|error| error.to_string())?;
    let known = serde_json::to_value(&typed).map_err(|error| error.to_string())?;
    // An optional field with an empty value may be left out of `known` although it is valid.
    let is_empty = |value: &Value| ["null", "false", "{}", "[]", "\"\""].contains(&value.to_string().as_str());
    let mut fields = object["spec"].as_object().into_iter().flatten();
    match fields.find(|(name, value)| known["spec"].get(name.as_str()).is_none() && !is_empty(value)) {
        Some((name, _)) => Err(format!("spec.{name}: unknown field")),
        None => Ok(typed),
    }
}

/// Returns the request that applying `object` would create, if any. The inner error is a problem with the manifest.
async fn request_for_manifest(
    connection: &Connection,
    object: &Value,
    planned: &mut ObjectPlan,
) -> Result<Result<Option<RequestSpec>, String>, Failure> {
    if planned.name.is_empty() {
        return Ok(Err("metadata.name is missing".to_owned()));
    }

    let now = crate::change::publishing::now();
    let to_request_spec = |spec: &PublishRequestSpec| translate::request_spec(spec).map_err(|error| error.to_string());
    if planned.kind == "PublishRequest" {
        let stored = connection.find::<PublishRequest>(&planned.name).await?;
        let spec = parse_strict::<PublishRequest>(object).and_then(|request| to_request_spec(&request.spec));
        return Ok(spec.and_then(|spec| match stored {
            None => match translate::publishing::check_schedule(spec.options, now) {
                Ok(()) => Ok(Some(spec)),
                Err(error) => Err(error.to_string()),
            },
            // The same request exists already, so applying it changes nothing.
            Some(stored) if to_request_spec(&stored.spec).as_ref() == Ok(&spec) => Ok(None),
            Some(_) => {
                Err("spec is immutable; give the request a new name, or keep the value in a ConfigSet".to_owned())
            }
        }));
    }

    let stored = connection.find::<ConfigSet>(&planned.name).await?;
    Ok(parse_strict::<ConfigSet>(object).and_then(|set| {
        // This is the rule by which admission decides whether a write is a new edit. The empty string is the user name.
        let written = config_set::classify_write(stored.as_ref(), &set, "", now).map_err(|error| error.to_string())?;
        let spec = match written {
            WriteEffect::Edit(spec) => {
                if let Some(stored) = &stored {
                    let keys = config_set::overwritten_keys(stored, &set.spec);
                    if !keys.is_empty() {
                        let note = format!(
                            "It overwrites changes from elsewhere: {}",
                            code_span(&to_shown(&keys.join(", ")))
                        );
                        planned.notes.push(note);
                    }
                }
                if let Some(at) = config_set::past_schedule(&set.spec, now) {
                    let note = format!("It is published on approval: spec.publishAt, {at}, has passed.");
                    planned.notes.push(note);
                }
                Some(*spec)
            }
            WriteEffect::Empty => None,
            WriteEffect::Unchanged => {
                let note = "The cluster has these values in its spec already, so applying it creates no request.";
                planned.notes.push(note.to_owned());
                // The stored spec may not be published, so its difference from the live values is still shown.
                Some(config_set::implied_request_spec(stored.as_ref(), &set.spec, now))
                    .filter(|spec| !spec.changes.is_empty())
            }
        };
        spec.as_ref().map(to_request_spec).transpose()
    }))
}

/// Fills `planned` from a dry run of `spec`.
async fn dry_run(
    connection: &Connection,
    spec: &RequestSpec,
    overview: &Overview<'_>,
    planned: &mut ObjectPlan,
) -> Result<(), Failure> {
    let name = &spec.namespace_ref;
    let Some(namespace) = connection.find::<ConfigNamespace>(name).await? else {
        if overview.config_namespaces.contains(name.as_str()) {
            let added = |change: KeyChange| {
                let lines = changes::render_between(None, change.value.as_ref());
                format!(" /{}\n{lines}", change.key.shown())
            };
            planned.diff = spec.changes().map(added).collect();
            planned
                .notes
                .push("Its ConfigNamespace is new, so no schema was checked.".to_owned());
        } else {
            planned.errors.push(format!(
                "there is no ConfigNamespace {name} in namespace {}",
                connection.namespace
            ));
        }
        return Ok(());
    };

    let path = NamespacePath::parse(&namespace.spec.path)
        .map_err(|error| FailureKind::Runtime.with_message(error.to_string()))?;
    let nodes = &NodeConnection::connect(connection, Some(&namespace.spec.cluster_ref)).await?;

    planned.path = Some(path.clone());
    let what = format!("plan {}", planned.name);
    match dry_run_on_nodes(nodes, path, spec, planned.kind == "ConfigSet").await {
        Ok(Some(request)) => {
            if request.pull_requests.is_some() && request.required_approvals > 0 {
                planned.set_pull_request(plan_pull_request(nodes, &request).await?);
            }
            fill_plan(request, spec, planned);
        }
        Ok(None) => {}
        Err(error) => {
            let failure = nodes.to_failure(&what, &error);
            // A rejected change or a missing namespace is an error of this object. Any other failure ends the command.
            let missing = (failure.kind == FailureKind::NotFound).then(|| vec![failure.message.clone()]);
            planned.errors = rejection_reasons(&error).or(missing).ok_or(failure)?;
        }
    }
    Ok(())
}

/// Dry-runs the change set on the nodes. An HTTP request may delete a missing key only if it is scheduled or on standby.
/// Any object may delete a key again, and a `ConfigSet` even one that never existed, so those deletions are dropped first.
/// Returns `None` if no change remains.
async fn dry_run_on_nodes(
    nodes: &NodeConnection,
    path: NamespacePath,
    spec: &RequestSpec,
    is_config_set: bool,
) -> Result<Option<PublishRequestView>, ClientError> {
    let mut changes: Vec<_> = spec.changes().collect();
    let is_deletion = |change: &KeyChange| change.operation == Operation::Delete;
    if !PublishingFlags::from(spec.options).is_for_later() && changes.iter().any(is_deletion) {
        let live =
            collect_pages(async |paging| nodes.client.list_keys(&path, &KeyFilter::default(), &paging).await).await?;
        let live: BTreeSet<_> = live.into_iter().map(|item| item.key).collect();
        for change in std::mem::take(&mut changes) {
            let is_missing = is_deletion(&change) && !live.contains(&change.key);
            let is_done = is_missing && (is_config_set || nodes.has_history(&path, &change.key).await?);
            changes.extend((!is_done).then_some(change));
        }
    }
    if changes.is_empty() {
        return Ok(None);
    }
    let body = ChangeSetBody {
        changes: Some(changes.into_iter().map(to_change_body).collect()),
        expected_revision: spec.expected_revision,
        ..ChangeSetBody::new(path).with_options(spec.options)
    };
    nodes.client.plan_change_set(&body).await.map(Some)
}

async fn plan_pull_request(
    nodes: &NodeConnection,
    request: &PublishRequestView,
) -> Result<Option<PullRequestPlan>, Failure> {
    let found = nodes.client.get_namespace(&request.namespace).await;
    let found = found.map_err(|error| nodes.to_failure(&format!("read {}", request.namespace), &error))?;
    let source = found.and_then(|namespace| namespace.settings.governance.review_rules.pull_requests);
    let is_machine = nodes.whoami().await?.person == Some(false);
    Ok(source.map(|source| PullRequestPlan::new(source, request.required_approvals, is_machine)))
}

/// Copies the result of a dry run, `request`, into `planned`. It stays without a diff if nothing would change.
fn fill_plan(request: PublishRequestView, spec: &RequestSpec, planned: &mut ObjectPlan) {
    let in_set = request.changes.iter().filter(|change| change.sensitive);
    let single = request.key.iter().filter(|_| request.sensitive);
    let sensitive: BTreeSet<_> = in_set.map(|change| &change.key).chain(single).collect();
    // The nodes accept a sensitive value over HTTP, but not from a Kubernetes object.
    for KeyChange { key, value, .. } in spec.changes() {
        if sensitive.contains(&key) && value.is_some_and(|value| value.value_type() != ValueType::SecretRef) {
            planned.errors.push(format!(
                "{} is sensitive, so no manifest may hold its value; use a secret reference",
                key.shown()
            ));
        }
    }

    // Applying the object changes nothing, so earlier notes about its effect do not apply.
    if request.state == RequestState::Published || has_only_permanent_values(&request, spec) {
        planned.notes.clear();
        return;
    }

    let options = translate::publishing::describe(request.options());
    planned
        .notes
        .extend(options.map(|options| format!("Publishing options: {options}.")));
    let review = request.review.as_ref();
    let waiting = review.and_then(|review| review.waiting.as_ref());
    let frozen = waiting.filter(|waiting| waiting.reason == translate::publishing::FROZEN);
    planned
        .notes
        .extend(frozen.map(|waiting| format!("Waiting: {}", code_span(&waiting.message))));

    planned.effective = inheritance::effective_lines(&request);
    let rules = review.iter().flat_map(|review| &review.unmet_rules);
    planned.approver_rules = rules.map(|rule| rule.message.clone()).collect();
    planned.needs_admin = review.is_some_and(|review| review.needs_admin);

    let diff = review.and_then(|review| review.diff.as_ref());
    let heading = request.key.map_or_default(|key| format!(" /{}\n", key.shown()));
    planned.diff = heading + &diff.map_or_default(changes::render_full);
    if diff.is_some_and(|diff| diff.truncated) {
        planned
            .notes
            .push("A value changes in more places than are shown.".to_owned());
    }

    planned.warnings = request.warnings;
    planned.approvals_needed = Some(request.required_approvals);
    planned.impact = request.review.and_then(|review| review.impact);
}

/// Whether the change set only repeats permanent values, some of which a temporary change overrides. Over HTTP, that
/// ends the temporary change, whereas applying a Kubernetes object does not.
fn has_only_permanent_values(request: &PublishRequestView, spec: &RequestSpec) -> bool {
    let diff = request.review.as_ref().and_then(|review| review.diff.as_ref());
    let codes = [Warning::REPLACES_TEMPORARY, Warning::REPLACES_ACTIVATION];
    spec.is_change_set()
        && !PublishingFlags::from(spec.options).is_for_later()
        && diff.is_some_and(|diff| diff.entries.is_empty())
        && request
            .warnings
            .iter()
            .any(|warning| codes.contains(&warning.code.as_str()))
}

/// Returns the reasons why the nodes reject the change itself, or `None` if the problem lies with the caller or the
/// cluster.
fn rejection_reasons(error: &ClientError) -> Option<Vec<String>> {
    let problem = error
        .problem()
        .filter(|problem| [400, 409, 412, 413, 422].contains(&problem.status))?;
    let violations = problem
        .violations
        .iter()
        .map(|it| format!("{}: {}", to_shown(&it.pointer), it.message));
    let advice = if matches!(problem.rejection.as_deref(), Some(Rejection::BreaksReaders { .. })) {
        "correct it, or set workflow.warnings: warn"
    } else {
        "workflow.warnings is deny"
    };
    let denied = problem
        .warnings
        .iter()
        .map(|it| format!("{}: {} ({advice})", it.key.shown(), it.message));
    let violations: Vec<_> = violations.chain(denied).collect();
    Some(if violations.is_empty() {
        vec![to_shown(&problem.detail).into_owned()]
    } else {
        violations
    })
}

fn to_change_body(change: KeyChange) -> KeyChangeBody {
    let mut body = KeyChangeBody {
        key: change.key,
        operation: change.operation,
        value: None,
        text: None,
        binary: None,
        secret_ref: None,
        draft: change.draft,
        to_version: change.to_version,
        expected_version: change.expected_version,
    };
    if let Some(value) = change.value {
        let text = value.json_string().map(std::borrow::Cow::into_owned);
        if value.value_type() == ValueType::Binary {
            body.binary = text;
        } else if value.value_type() == ValueType::SecretRef {
            body.secret_ref = text;
        } else {
            body.value = RawValue::from_string(value.to_json_text()).ok();
        }
    }
    body
}
