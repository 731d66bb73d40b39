//! The note on a `ConfigMap` whose content lacks an edit, for whoever reads that `ConfigMap`.

use k8s_openapi::apimachinery::pkg::apis::meta::v1::ObjectMeta;

use super::{Deploy, Obstacle, Phase};
use crate::text::escape_unprintable;

/// Says in plain text that the content lacks an edit. Removing it discards that edit.
pub const PENDING_ANNOTATION: &str = "confman.io/pending-edit";
const MAX_KEYS_IN_MESSAGE: usize = 5;

/// Words [`PENDING_ANNOTATION`].
pub(super) fn describe_pending_edit(pending: &Deploy, map: &ObjectMeta) -> String {
    let [namespace, name] = [&map.namespace, &map.name].map(|it| it.as_deref().unwrap_or_default());
    let keys = list_keys(&pending.edit.keys().cloned().collect::<Vec<_>>());
    let state = match &pending.phase {
        Phase::Undone(cause) | Phase::Waiting(Some(Obstacle::Refusal(cause))) => format!("was undone: {cause:.300}"),
        Phase::Updating => "is held back until the pods of the old template are gone".to_owned(),
        Phase::Waiting(_) | Phase::RollingOut => "is held back until it has passed its canary".to_owned(),
    };
    let way_out = if pending.phase == Phase::Updating {
        "To take it back, roll the release back".to_owned()
    } else {
        format!(
            "Discard it until the next deploy with `kubectl -n {namespace} annotate configmap {name} {PENDING_ANNOTATION}-`"
        )
    };
    escape_unprintable(&format!(
        "An edit of {keys} {}. This ConfigMap has the content from before it. Show the edit with `kubectl -n {namespace} get \
         configmap {} -o yaml`. {way_out}",
        state.replace('`', "'"),
        pending.copy_name(name)
    ))
}

/// Names the first of `keys`.
pub fn list_keys(keys: &[String]) -> String {
    let shown = keys.iter().take(MAX_KEYS_IN_MESSAGE);
    let mut names: Vec<_> = shown.map(|key| format!("{key:.253}")).collect();
    names.extend((keys.len() > MAX_KEYS_IN_MESSAGE).then(|| "more".to_owned()));
    names.join(", ")
}
