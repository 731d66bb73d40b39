//! Tells people what has become of a deploy, or what would.

use confman_crds::{DeployState, DeployStatus};
use jiff::Timestamp;
use k8s_openapi::api::core::v1::ConfigMap;
use k8s_openapi::apimachinery::pkg::apis::meta::v1::ObjectMeta;

use super::edits::{IGNORED_ANNOTATION, read_ignored_changes};
use super::note::list_keys;
use super::{Deploy, Deploys, Obstacle, Phase, Update};
use crate::config_map::{consents_to, import_command};
use crate::text::escape_unprintable;

/// What a deploy would make of a `ConfigMap` that accepts it.
#[derive(Clone, Debug)]
pub struct DeployPreview {
    pub map: ConfigMap,
    /// The keys in which it conflicts with changes that were made through Confman.
    pub conflicts: Vec<String>,
}

/// Merges what the manifest `rendered` has changed since the last deploy into `stored`.
pub fn preview_deploy(stored: &ConfigMap, rendered: &ConfigMap) -> DeployPreview {
    let Ok(mut deploys) = Deploys::read(stored) else {
        // Admission lets it through as it is.
        return DeployPreview {
            map: rendered.clone(),
            conflicts: Vec::new(),
        };
    };
    let update = Update {
        config_map: stored.metadata.name.clone().unwrap_or_default(),
        manifest: deploys.learn(rendered),
        hand_edit: None,
        is_repeat: false,
        is_by_deployer: true,
        lists_keys: true,
    };
    let (deploy, conflicts) = deploys.prepare(&update, None, Timestamp::UNIX_EPOCH);
    let mut map = stored.clone();
    deploys.fill_with(&deploy, &mut map);
    DeployPreview {
        map,
        conflicts: [conflicts.replaced, conflicts.kept].concat(),
    }
}

/// Returns `None` if the last deploy of an adopted `ConfigMap` is in effect and recorded.
pub fn deploy_status(metadata: &ObjectMeta) -> Option<DeployStatus> {
    let name = metadata.name.as_deref().unwrap_or_default();
    let namespace = metadata.namespace.as_deref().unwrap_or_default();
    let import = import_command(namespace, consents_to(metadata)?, name);
    let dismiss = format!("Dismiss it with `kubectl -n {namespace} annotate configmap {name} {IGNORED_ANNOTATION}-`");
    let ignored = read_ignored_changes(metadata).map(|changes| changes.into_keys().collect::<Vec<_>>());
    let (state, message) = match (Deploys::decode(metadata), ignored) {
        (Err(unreadable), _) => (DeployState::Refused, unreadable.describe(metadata)),
        (Ok(deploys), Some(keys)) if keys.is_empty() => {
            let (state, predicate) = describe(&deploys?, &import)?;
            (state, format!("the deploy of ConfigMap {name} {predicate}"))
        }
        (Ok(_), Some(keys)) => {
            let message = format!(
                "a deploy or edit of ConfigMap {name} has changed {}, which was ignored. {dismiss}, or submit it for \
                 review: {import}",
                list_keys(&keys)
            );
            (DeployState::Ignored, message)
        }
        (Ok(_), None) => {
            let message = format!("the record of an ignored edit of ConfigMap {name} cannot be read. {dismiss}");
            (DeployState::Ignored, message)
        }
    };
    Some(DeployStatus {
        config_map_name: name.to_owned(),
        state,
        message: escape_unprintable(&message),
    })
}

fn describe(deploys: &Deploys, import: &str) -> Option<(DeployState, String)> {
    let (state, text) = describe_progress(deploys, import)?;
    let Some(block) = &deploys.block else {
        return Some((state, text));
    };
    let (cause, end) = (&block.cause, block.end().strftime("%H:%M:%S UTC"));
    Some((
        state,
        format!("is blocked: {cause:.1000}. If that lasts, it passes at {end}"),
    ))
}

fn describe_progress(deploys: &Deploys, import: &str) -> Option<(DeployState, String)> {
    if let Some(pending) = &deploys.pending {
        return Some(describe_pending(pending));
    }
    if deploys.restarting_since.is_some() {
        return Some((
            DeployState::RollingOut,
            "is in effect, and the pods restart for it".to_owned(),
        ));
    }
    if !deploys.has_unrecorded() {
        return deploys.is_baking().then(|| {
            (
                DeployState::RollingOut,
                "has passed its canary, and is baking".to_owned(),
            )
        });
    }
    Some(match &deploys.obstacle {
        None => (
            DeployState::Unrecorded,
            "is in effect, and not in the history yet".to_owned(),
        ),
        Some(Obstacle::Temporary(cause)) => (
            DeployState::Unrecorded,
            format!("is in effect, and will enter the history later: {cause:.1000}"),
        ),
        Some(Obstacle::Refusal(cause)) => (
            DeployState::Refused,
            format!(
                "is in effect, but cannot be published: {cause:.1000}. Deploy a fix, or submit it for review: {import}"
            ),
        ),
    })
}

fn describe_pending(pending: &Deploy) -> (DeployState, String) {
    match &pending.phase {
        Phase::Waiting(None) => (
            DeployState::Pending,
            "gets a canary unless a pod template changes too".to_owned(),
        ),
        Phase::Waiting(Some(Obstacle::Temporary(cause))) => (DeployState::Pending, format!("waits: {cause:.1000}")),
        Phase::Waiting(Some(Obstacle::Refusal(cause))) => (
            DeployState::Undone,
            format!("cannot be published: {cause:.1000}. Deploy a fix, or roll it back"),
        ),
        Phase::RollingOut => (
            DeployState::RollingOut,
            "is published, and must pass its canary".to_owned(),
        ),
        Phase::Updating => (
            DeployState::Updating,
            "reaches the pods of its new template as Kubernetes creates them. If they fail, roll the deploy back"
                .to_owned(),
        ),
        Phase::Undone(cause) => (
            DeployState::Undone,
            format!(
                "was undone: {cause:.1000}. Fix or revert the edit in Git. It is tried again once the pod template or \
                 another file of its workloads changes"
            ),
        ),
    }
}
