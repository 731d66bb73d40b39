//! Admission for an adopted `ConfigMap`: keeps its marks, and merges or ignores its new content.
//!
//! This module reads and asks; [`plan`] and [`deploy`] decide. It publishes nothing, since anyone can call the webhook.
//! The operator acts on what Kubernetes has stored.
//!
//! The marks are the labels and annotations that Confman keeps on the `ConfigMap`. A deploy is an update by a tool such
//! as Helm whose manifest has new content. If the projection has `acceptDeploys`, that edit is merged with the
//! published values, and may be postponed until a canary has tested it. Otherwise the `ConfigMap` keeps the published
//! values.

pub(crate) mod deploy;
pub(crate) mod plan;

use std::time::Duration;

use confman_crds::{CANARY_LABEL, ConfigNamespace};
use confman_translate::config_map::adopter;
use confman_translate::config_map::canary::Surroundings;
use confman_translate::users;
use jiff::Timestamp;
use k8s_openapi::api::coordination::v1::Lease;
use k8s_openapi::api::core::v1::{ConfigMap, Namespace};
use kube::{Api, ResourceExt as _};
use serde_json::json;
use tokio::time::timeout;

use self::deploy::{Admitted, Attempt, NewDeploy};
use self::plan::{Owner, Planned};
use super::lookup::ApiServerLookup;
use super::review::{AdmissionRequest, Denial, Mutation, PatchOp, parse, require_object};
use super::state::Admission;
use super::{deploy_copies, nodes, refusals};
use crate::config_map::plan::plan_copy;
use crate::config_map::writer::Writer;
use crate::error::is_forbidden;
use crate::runtime::lease;

/// The time limit for each round of calls to the API server. The API server waits ten seconds for the webhook in all,
/// and then lets the update pass unchanged.
const STEP_TIMEOUT: Duration = Duration::from_secs(2);
/// The parts of a `ConfigMap` that admission may change.
const MUTABLE_PATHS: [&str; 6] = [
    "/data",
    "/binaryData",
    "/immutable",
    "/metadata/labels",
    "/metadata/annotations",
    "/metadata/managedFields",
];

/// Handles an update by anyone but the operator, whose writes the webhook does not match.
pub(super) async fn on_update(admission: &Admission, request: &AdmissionRequest<'_>) -> Result<Mutation, Denial> {
    let attempted: ConfigMap = parse(require_object(request.object)?)?;
    let mut stored: ConfigMap = parse(require_object(request.old_object)?)?;
    // The plan checks this name against the projections, which makes it safe in a path.
    stored.metadata.name = Some(request.name.clone());
    let Some(owner_name) = adopter(&stored.metadata) else {
        return Ok(Mutation::default());
    };

    let lookup = admission
        .lookup
        .get_object::<ConfigNamespace>(&request.namespace, owner_name);
    let found = timeout(STEP_TIMEOUT, lookup).await;
    let owner = match &found {
        Ok(Ok(Some(owner))) => Owner::Found(owner),
        Ok(Ok(None)) => Owner::Deleted,
        Ok(Err(_)) | Err(_) => Owner::Unknown,
    };

    let attempt = Attempt {
        stored: &stored,
        attempted: &attempted,
        manager: request.field_manager().unwrap_or_default(),
        user: &request.user_info.username,
        is_dry_run: request.dry_run,
    };
    let planned = plan::plan(attempt, owner);
    let is_deploy = matches!(planned, Planned::RepeatedDeploy(_) | Planned::NewDeploy(_));
    let Admitted { mut map, warning } = match planned {
        Planned::Decided(admitted) | Planned::RepeatedDeploy(admitted) => *admitted,
        Planned::NewDeploy(deploy) => Box::pin(admit_deploy(admission, request, &stored, deploy)).await?,
    };

    if is_deploy {
        refusals::forget(&admission.lookup, request).await;
    }
    if request.dry_run {
        // Argo CD drops every field from its diff that its field manager does not own.
        map.metadata
            .managed_fields
            .clone_from(&attempted.metadata.managed_fields);
    }

    let patch = patch_between(&attempted, &map);
    Ok(Mutation { patch, warning })
}

async fn admit_deploy(
    admission: &Admission,
    request: &AdmissionRequest<'_>,
    stored: &ConfigMap,
    deploy: Box<NewDeploy<'_>>,
) -> Result<Admitted, Denial> {
    let client = &admission.lookup.client;
    let api = Api::<ConfigMap>::namespaced(client.clone(), &request.namespace);
    let (surroundings, is_genuine) = tokio::join!(observe(admission, request, &deploy), is_genuine(&api, stored));
    let owner = deploy.owner;
    let mut merged = deploy.merge(surroundings, Timestamp::now());
    if is_genuine
        && let Some(question) = merged.question_for_nodes()
        && let Some(verdict) = Box::pin(nodes::check_deploy(admission, owner, &question)).await
        && let Err(cause) = merged.follow_verdict(verdict)
    {
        refusals::remember(&admission.lookup, request, &cause).await;
        let name = &request.name;
        return Err(Denial::forbidden(format!(
            "Confman refuses the new content of ConfigMap {name}: {cause}"
        )));
    }
    if let Some((shared, copy)) = merged.needed_copy()
        && let Some(denial) = Box::pin(find_denial_of_copy(
            Writer::new(client, &request.namespace),
            shared,
            &copy,
        ))
        .await
    {
        merged.give_up_canary(format!("a copy of it cannot be created: {denial}"));
    }
    if is_genuine && !request.dry_run {
        let (namespace, name) = (request.namespace.clone(), request.name.clone());
        tokio::spawn(deploy_copies::refresh_soon(client.clone(), namespace, name));
    }
    Ok(merged.admit())
}

/// Whether the review's old object has the UID of the real `ConfigMap`.
///
/// Anyone can call the webhook with an invented review. A caller who does not know the UID must learn nothing of the
/// namespace's rules, so the nodes are not asked.
async fn is_genuine(api: &Api<ConfigMap>, stored: &ConfigMap) -> bool {
    let found = timeout(STEP_TIMEOUT, api.get_metadata(&stored.name_any())).await;
    matches!(found, Ok(Ok(map)) if map.uid() == stored.uid())
}

/// Reads what decides on a canary, or returns why there can be none.
async fn observe(
    admission: &Admission,
    request: &AdmissionRequest<'_>,
    deploy: &NewDeploy<'_>,
) -> Result<Surroundings, String> {
    deploy.check_follows_nodes()?;
    timeout(
        STEP_TIMEOUT,
        Box::pin(read_surroundings(&admission.lookup, &request.namespace)),
    )
    .await
    .unwrap_or_else(|_| Err("its workloads could not be listed in time".to_owned()))
}

async fn read_surroundings(lookup: &ApiServerLookup, namespace: &str) -> Result<Surroundings, String> {
    let client = &lookup.client;
    let leases = Api::<Lease>::namespaced(client.clone(), &lookup.own_namespace);
    let namespaces = Api::<Namespace>::all(client.clone());
    let read = tokio::try_join!(
        leases.get_opt(lease::NAME),
        namespaces.get_metadata(namespace),
        users::list(client, namespace),
    );
    match read {
        Ok((lease, namespace, users)) => Ok(Surroundings {
            users,
            is_operator_running: lease.is_some_and(|lease| lease::has_holder(&lease, Timestamp::now())),
            has_canary_label: namespace
                .labels()
                .get(CANARY_LABEL)
                .is_some_and(|value| value == "true"),
        }),
        Err(error) if is_forbidden(&error) => Err(format!(
            "admission may not read it or its workloads, and so has checked no rule either. Allow it: kubectl -n \
             {namespace} create rolebinding confman-deploys --clusterrole=confman-deploys \
             --serviceaccount={}:confman-admission",
            lookup.own_namespace
        )),
        Err(error) => Err(format!("its workloads could not be listed: {error}")),
    }
}

/// Creates the copy `name` of `shared` in a dry run, and returns the message with which a quota or policy denies that.
async fn find_denial_of_copy(writer: Writer, shared: &ConfigMap, name: &str) -> Option<String> {
    let write = plan_copy(shared, name, None);
    match timeout(STEP_TIMEOUT, writer.dry_run().write_copy(write, shared)).await {
        Ok(Err(kube::Error::Api(status))) if status.code != 409 => Some(status.message),
        Ok(_) | Err(_) => None,
    }
}

fn patch_between(attempted: &ConfigMap, admitted: &ConfigMap) -> Vec<PatchOp> {
    let before = json!(attempted);
    let after = json!(admitted);
    let changed = MUTABLE_PATHS
        .into_iter()
        .filter(|path| before.pointer(path) != after.pointer(path));
    let operations = changed.map(|path| match after.pointer(path) {
        Some(value) => PatchOp::set(path, value.clone()),
        None => PatchOp::remove(path.to_owned()),
    });
    operations.collect()
}
