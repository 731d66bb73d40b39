//! Cases that time what an on-call engineer does: an urgent fix, and the activation of a standby change.

use std::time::Duration;

use anyhow::Context as _;
use jiff::Timestamp;
use serde_json::{Value, json};

use super::assertions::{ensure_contains, reason_and_message};
use super::case::{ALSO_GOOD, Case, Change, EDITOR, GOOD, PUBLISHER, is_condition_true};
use super::consul_readers::kill_leader;
use super::manifests::{self, Application, KEY};
use crate::harness::console::{PollResult, format_duration};
use crate::harness::kubectl::text_at;
use crate::story::govern::OTHER_ADMIN;
use crate::story::{CLUSTER, NAMESPACE, publish};

const WAIT_TIMEOUT: Duration = Duration::from_secs(90);
/// From the last approval of an urgent fix until every pod has it.
const MAX_FIX_TIME: Duration = Duration::from_mins(1);
/// From the start or the end of an activation until every pod has the value.
const MAX_SWITCH_TIME: Duration = Duration::from_secs(10);
/// How long the activation lasts in each attempt.
const ACTIVATION_SECONDS: [u64; 4] = [25, 50, 100, 200];
/// Each change has its own key, because one that overwrites a running change never queues behind it.
const BAKING_KEY: &str = "colour";
const QUEUED_KEY: &str = "size";

pub(super) fn urgent_fix_passes_freeze_and_bake(case: &Case<'_>) -> anyhow::Result<String> {
    let case = &case.with_timeout(WAIT_TIMEOUT);
    await_ready_cluster(case)?;
    let mut application = Application::staged(case.name).with_rollout(json!({"bake": null}));
    application.workloads[1]["spec"]["replicas"] = json!(2);
    case.deploy(&application)?;
    let baking = submit_and_approve(case, Some(EDITOR), PUBLISHER, (BAKING_KEY, "red"), &[])?;
    case.await_reason(&baking, "Baking")?;
    let queued = submit_and_approve(case, Some(EDITOR), PUBLISHER, (QUEUED_KEY, "large"), &[])?;
    case.await_reason(&queued, "Queued")?;

    // The short soaks only serve to reach the bake. The fix meets the defaults.
    let spec = without_soaks(application.spec)?;
    case.apply(&[manifests::config_namespace(case.name, &spec)])?;
    let frozen = case.kubectl(&["confman", "freeze", case.name, "--until", "1h", "--timeout", "90s"])?;
    ensure_contains("the output of freeze", &frozen, &["is frozen until"])?;
    case.await_reason(&baking, "Baking")?;

    // Both the requester and the approver are root admins, so together they could lift the freeze.
    let fix = submit_and_approve(case, None, OTHER_ADMIN, (KEY, ALSO_GOOD), &["--urgent"])?;
    case.await_pods(&case.canary, ALSO_GOOD)?;
    case.await_pods(case.name, ALSO_GOOD)?;
    let delivered = ensure_within("delivering the fix", fix.approved, MAX_FIX_TIME)?;

    case.await_reason(&fix, "Baking")?;
    case.await_reason(&queued, "Queued")?;
    // The pods take their whole environment from these `ConfigMap`s.
    for name in [case.canary.as_str(), case.name] {
        let versions = case.watcher.history("configmap", name);
        let is_left_out = versions.iter().all(|map| map["data"][QUEUED_KEY].is_null());
        anyhow::ensure!(is_left_out, "the queued change has reached ConfigMap {name}");
        let map = case.watcher.get("configmap", name);
        let has_stayed = map["data"][BAKING_KEY] == "red";
        anyhow::ensure!(has_stayed, "the baking change has left ConfigMap {name}");
    }
    Ok(format!(
        "in every pod {delivered} after the approval, during a freeze and a bake; the queued change is in none"
    ))
}

pub(super) fn activation_ends_without_its_leader(case: &Case<'_>) -> anyhow::Result<String> {
    let case = &case.with_timeout(WAIT_TIMEOUT);
    await_ready_cluster(case)?;
    case.deploy(&Application::watched(case.name))?;
    let options = ["--standby", case.name, "--expires-after", "1h"];
    let standby = submit_and_approve(case, Some(EDITOR), PUBLISHER, (KEY, ALSO_GOOD), &options)?;
    case.wait_until("Standby", "publishrequest", &standby.request, |request| {
        reason_and_message(request, "Ready").0 == "Standby"
    })?;
    case.await_pods(case.name, GOOD)?;

    for seconds in ACTIVATION_SECONDS {
        match activate_and_kill_leader(case, seconds)? {
            Attempt::InTime(summary) => return Ok(summary),
            Attempt::Late(why) => case.log(&format!("the attempt with {seconds}s was late: {why}")),
        }
    }
    anyhow::bail!("every attempt was late")
}

/// A late attempt is repeated, since a busy machine can be the cause.
enum Attempt {
    InTime(String),
    Late(String),
}

/// Returns once the activation has ended and the cluster is ready again.
fn activate_and_kill_leader(case: &Case<'_>, seconds: u64) -> anyhow::Result<Attempt> {
    let case = &case.with_timeout(WAIT_TIMEOUT + Duration::from_secs(seconds));
    let period = format!("{seconds}s");
    let activate = ["confman", "activate", case.name, "--for", period.as_str(), "-o", "json"];
    let started = Timestamp::now();
    let printed = case.kubectl_as(PUBLISHER, &activate)?;
    let activation: Value = serde_json::from_str(&printed).context("parse the activation")?;
    let end = text_at(&activation, "/temporary/expiresAt").parse::<Timestamp>();
    let end = end.with_context(|| format!("the activation has no end: {activation}"))?;
    let seen = case.await_pods(case.name, ALSO_GOOD);
    let activated = seen.and_then(|()| ensure_within("the activation", started, MAX_SWITCH_TIME));

    let leader = await_ready_cluster(case)?;
    kill_leader(case, &leader)?;
    let killed = Timestamp::now();
    case.await_pods(case.name, GOOD)?;
    anyhow::ensure!(Timestamp::now() >= end, "the old value was back before {end}");
    let restored = ensure_within("restoring the old value", end, MAX_SWITCH_TIME);
    await_ready_cluster(case)?;
    Ok(match (activated, restored) {
        (Err(error), _) | (_, Err(error)) => Attempt::Late(format!("{error:#}")),
        (Ok(_), Ok(_)) if killed >= end => Attempt::Late(format!("{leader} was killed after the end")),
        (Ok(activated), Ok(restored)) => Attempt::InTime(format!(
            "in every pod {activated} after the command; {leader} killed; the old value in every pod {restored} after the end"
        )),
    })
}

/// Returns the name of the leader's pod.
pub(super) fn await_ready_cluster(case: &Case<'_>) -> anyhow::Result<String> {
    case.wait("a ready cluster with a leader", || {
        let cluster = case.demo.kubectl.get(NAMESPACE, "confmancluster", CLUSTER)?;
        let cluster = cluster.context("the cluster is gone")?;
        let leader = text_at(&cluster, "/status/leader");
        if is_condition_true(&cluster, "Ready") && !leader.is_empty() {
            return Ok(PollResult::Found(leader.to_owned()));
        }
        // Back off: each request starts a `kubectl` process.
        std::thread::sleep(Duration::from_secs(1));
        Ok(PollResult::NotYet(cluster["status"].to_string()))
    })
}

/// Submits one key with the plugin and the flags in `options`. Without a `requester`, the admin submits.
pub(super) fn submit_and_approve(
    case: &Case<'_>,
    requester: Option<&str>,
    approver: &str,
    (key, value): (&str, &str),
    options: &[&str],
) -> anyhow::Result<Change> {
    let qualified = format!("{}/{key}", case.name);
    let mut arguments = vec!["confman", "submit", qualified.as_str(), value, "-o", "json"];
    arguments.extend(["--reason", "Handle an incident"]);
    arguments.extend_from_slice(options);
    arguments.extend(requester.into_iter().flat_map(|user| ["--context", user]));
    let object: Value = serde_json::from_str(&case.kubectl(&arguments)?).context("parse the request")?;
    let name = text_at(&object, "/metadata/name");
    let review = publish::review_patch(approver, text_at(&object, "/status/digest"), "Looks fine");
    let change = Change {
        request: name.to_owned(),
        approved: Timestamp::now(),
    };
    case.kubectl_as(approver, &publish::approval_arguments(name, &review))?;
    case.log(&format!("{approver} approved {key}={value}"));
    Ok(change)
}

/// Gives every stage of the projection's rollout the default soak.
fn without_soaks(mut spec: Value) -> anyhow::Result<Value> {
    let stages = spec.pointer_mut("/projections/0/rollout/stages");
    let stages = stages.and_then(Value::as_array_mut).context("there are no stages")?;
    for stage in stages.iter_mut().filter_map(Value::as_object_mut) {
        stage.remove("soak");
    }
    Ok(spec)
}

/// Returns the time since `start`, which must not exceed `limit`.
fn ensure_within(what: &str, start: Timestamp, limit: Duration) -> anyhow::Result<String> {
    let elapsed = Timestamp::now().duration_since(start).unsigned_abs();
    let (taken, allowed) = (format_duration(elapsed), format_duration(limit));
    anyhow::ensure!(elapsed <= limit, "{what} took {taken}; the limit is {allowed}");
    Ok(taken)
}
