//! Warns about reads that fail although the effective view has the key, so that the diff does not show it.

use confman_core::effect::{Effect, KeyEffect};
use confman_core::ids::NamespacePath;
use confman_core::publish_request::PublishRequest;
use confman_core::snapshot::Snapshot;
use confman_core::warning::Warning;

use super::super::MayRead;
use super::summarise_names;

pub(super) fn request_warnings<V: Snapshot>(
    view: &V,
    request: &PublishRequest,
    effect: &Effect,
    may_read: MayRead<'_>,
) -> Vec<Warning> {
    let mut warnings = Vec::new();
    for change in request.effective_changes() {
        let Some(own) = effect.own_view().key(change.key) else {
            continue;
        };
        warnings.extend(own_key_warning(&request.namespace, own));
        if own.before().is_none() && own.after().is_some() {
            warnings.extend(hidden_key_warning(view, effect, own, may_read));
        }
    }
    warnings
}

fn own_key_warning(namespace: &NamespacePath, change: &KeyEffect) -> Option<Warning> {
    let ancestor = &change.after()?.namespace;
    if change.before()?.namespace != *namespace || ancestor == namespace {
        return None;
    }
    let path = namespace.join(change.key());
    let message = format!(
        "readers of /api/v1/config{path} will get 404, and projections without effective: true lose the key. Only the \
         effective view inherits it from {ancestor}"
    );
    Some(Warning::new(Warning::OWN_KEY_REMOVED, change.key(), message))
}

fn hidden_key_warning<V: Snapshot>(
    view: &V,
    effect: &Effect,
    change: &KeyEffect,
    may_read: MayRead<'_>,
) -> Option<Warning> {
    let key = change.key();
    let heirs = effect
        .descendants()
        .iter()
        .filter(|heir| heir.key(key).is_some_and(|it| it.after().is_some()));
    let paths = heirs.filter_map(|heir| NamespacePath::parse(&heir.path().join(key)).ok());
    let hiding = paths.filter(|path| view.namespaces().contains_key(path));
    let name = |path: NamespacePath| {
        if may_read(&path) {
            path.to_string()
        } else {
            "one below".to_owned()
        }
    };
    let names = summarise_names(hiding.map(name));
    let message = format!(
        "a namespace has the path of this key where it is inherited, so a read of that path does not get the value: {names}. \
         Choose another name"
    );
    (!names.is_empty()).then(|| Warning::new(Warning::HIDDEN_BY_NAMESPACE, key, message))
}
