//! Runs the rest of the guide, and checks who can publish once review is on.

use anyhow::Context as _;
use serde_json::{Value, json};

use super::{OWNER, SHOP, page};
use crate::harness::console::PollResult;
use crate::harness::helm::{CONFMAN_CHART, Helm};
use crate::harness::kubectl::{condition, text_at};
use crate::story::{APPROVER, CLUSTER, DemoContext, REQUESTER, STEP_TIMEOUT, SYSTEM_NAMESPACE, plugin};

/// A Kubernetes namespace, kind and name.
type Object<'a> = (&'a str, &'a str, &'a str);

const CONFMAN_CLUSTER: Object<'static> = ("config", "confmancluster", CLUSTER);
const CONFIG_NAMESPACE: Object<'static> = (SHOP, "confignamespace", SHOP);
const REVIEW_OFF: &str = "ReviewOff";

pub(super) fn enable(demo: &mut DemoContext<'_>) -> anyhow::Result<String> {
    let cluster = await_reconciled(demo, CONFMAN_CLUSTER)?;
    anyhow::ensure!(condition(&cluster, REVIEW_OFF).is_some(), "review is on too soon");
    page::run_section(demo, page::ENABLE_REVIEW)?;
    page::run_section(demo, page::APPROVE)?;
    add_other_logins(demo)?;
    Ok("the commands of the guide work".to_owned())
}

/// The owner's context stays the current one, and all default to the application's namespace.
fn add_other_logins(demo: &mut DemoContext<'_>) -> anyhow::Result<()> {
    let files = [&demo.kubectl.kubeconfig, &demo.kubernetes.kubectl.kubeconfig];
    let joined = std::env::join_paths(files.into_iter().flatten())?;
    demo.kubectl.kubeconfig = Some(joined.into());
    demo.kubectl = demo.kubectl.with_namespace(SHOP, &demo.dir)?;
    Ok(())
}

pub(super) fn expect_owner_is_bound(demo: &mut DemoContext<'_>) -> anyhow::Result<String> {
    upgrade_with_old_values(demo)?;
    expect_review_is_on(demo, "shop/upgraded")?;
    let unreviewed = json!({"workflow": {"requireApproval": false, "minApprovers": 0}});
    for (key, object, spec) in [
        ("shop/new-owner", CONFMAN_CLUSTER, json!({"owner": "user:cleo"})),
        ("shop/no-admins", CONFMAN_CLUSTER, json!({"rootAdmins": []})),
        ("shop/loose-root", CONFMAN_CLUSTER, json!({"defaults": unreviewed})),
        ("shop/loose-shop", CONFIG_NAMESPACE, unreviewed),
    ] {
        expect_edit_leaves_review_on(demo, object, &spec, key)?;
    }
    Ok("review stayed on through an upgrade and four edits".to_owned())
}

fn upgrade_with_old_values(demo: &DemoContext<'_>) -> anyhow::Result<()> {
    let before = await_reconciled(demo, CONFMAN_CLUSTER)?;
    let upgrade = [
        "upgrade",
        "confman",
        CONFMAN_CHART,
        "-n",
        SYSTEM_NAMESPACE,
        "--reuse-values",
    ];
    let helm = Helm::for_kubectl(&demo.kubectl);
    let with_new_owner = [&upgrade[..], &["--set", "cluster.owner=cleo"]].concat();
    let refusal = helm.run(demo.console, &with_new_owner).err();
    let refusal = format!("{:#}", refusal.context("Helm accepted a new owner")?);
    anyhow::ensure!(
        refusal.contains("cluster.owner cannot be added or changed"),
        "{refusal}"
    );

    helm.run(demo.console, &upgrade)?;
    let after = await_reconciled(demo, CONFMAN_CLUSTER)?;
    let (before, after) = (&before["spec"], &after["spec"]);
    anyhow::ensure!(before == after, "Helm changed {before} to {after}");
    Ok(())
}

/// Kubernetes may refuse the edit, or store it without effect. In that case, it is taken back afterwards.
fn expect_edit_leaves_review_on(
    demo: &DemoContext<'_>,
    object: Object<'_>,
    spec: &Value,
    key: &str,
) -> anyhow::Result<()> {
    let (namespace, kind, name) = object;
    let patch = |flag: &str, body: &Value| {
        demo.run_as_admin(&["-n", namespace, "patch", kind, name, flag, "-p", &body.to_string()])
    };
    let before = await_reconciled(demo, object)?;
    if let Err(error) = patch("--type=merge", &json!({"spec": spec})) {
        let message = error.to_string();
        demo.console.note(&message);
        let is_refusal = message.contains("denied") || message.contains("is invalid");
        return if is_refusal { Ok(()) } else { Err(error) };
    }
    let after = await_reconciled(demo, object)?;
    anyhow::ensure!(after["spec"] != before["spec"], "{spec} edits nothing");
    expect_review_is_on(demo, key)?;
    patch(
        "--type=json",
        &json!([{"op": "replace", "path": "/spec", "value": before["spec"]}]),
    )?;
    await_reconciled(demo, object).map(drop)
}

fn expect_review_is_on(demo: &DemoContext<'_>, key: &str) -> anyhow::Result<()> {
    let cluster = await_reconciled(demo, CONFMAN_CLUSTER)?;
    anyhow::ensure!(condition(&cluster, REVIEW_OFF).is_none(), "review is off again");
    let request = plugin::submit(demo, OWNER, (key, "1"), "Alone")?;
    expect_owner_cannot_approve(demo, &request)
}

fn expect_owner_cannot_approve(demo: &DemoContext<'_>, request: &str) -> anyhow::Result<()> {
    plugin::expect_approval_rejected(demo, OWNER, request)?;
    let object = demo.kubectl.get(SHOP, "publishrequest", request)?;
    let object = object.with_context(|| format!("{request} does not exist"))?;
    let state = text_at(&object, "/status/state");
    anyhow::ensure!(state == "PendingReview", "{request} is {state:?}");
    Ok(())
}

pub(super) fn publish_as_admins(demo: &mut DemoContext<'_>) -> anyhow::Result<String> {
    for admin in [REQUESTER, APPROVER] {
        let can_impersonate = ["auth", "can-i", "impersonate", "users", "--all-namespaces"];
        demo.kubectl
            .run_expecting_rejection(demo.console, Some(admin), &can_impersonate)?;
    }
    let request = plugin::submit(demo, REQUESTER, ("shop/currency", "EUR"), "Together")?;
    // A shared login is no person any more, so it cannot approve for others either.
    expect_owner_cannot_approve(demo, &request)?;
    let version = plugin::approve(demo, APPROVER, &request)?;
    Ok(format!("published as version {version}"))
}

fn await_reconciled(demo: &DemoContext<'_>, object: Object<'_>) -> anyhow::Result<Value> {
    demo.kubectl.wait_for(demo.console, object, STEP_TIMEOUT, |found| {
        let is_current = found["status"]["observedGeneration"] == found["metadata"]["generation"];
        Ok(PollResult::found_if(is_current, "the operator has not seen the edit").map(|()| found.clone()))
    })
}
