//! Warns about reads that fail although the effective view has the key, so that the diff does not show it.

use confman_core::effect::{Effect, KeyEffect};
use confman_core::ids::{ConfigKey, NamespacePath};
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
    let mut warnings = Vec::from_iter(own_keys_warning(request, effect));
    let added = effect
        .own_view()
        .keys()
        .filter(|change| change.before().is_none() && change.after().is_some());
    warnings.extend(added.filter_map(|change| hidden_key_warning(view, effect, change, may_read)));
    warnings
}

/// One warning names all such keys, so that a clean-up of overrides does not push out other warnings.
fn own_keys_warning(request: &PublishRequest, effect: &Effect) -> Option<Warning> {
    let is_inherited = |key: &&ConfigKey| effect.own_view().key(key).and_then(KeyEffect::after).is_some();
    let deletions = request.effective_changes().filter(|change| change.value.is_none());
    let keys: Vec<_> = deletions.map(|change| change.key).filter(is_inherited).collect();
    let paths = summarise_names(keys.iter().map(|key| request.namespace.join(key)));
    let message = format!(
        "this removes an override. Applications that read inherited values get the inherited one. Those that read only \
         this namespace's own keys, such as a projection without effective: true, get no value at all for {paths}"
    );
    Some(Warning::new(Warning::OWN_KEY_REMOVED, keys.first()?, message))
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
         Choose another name, since such a namespace cannot be created again while the key exists"
    );
    (!names.is_empty()).then(|| Warning::new(Warning::HIDDEN_BY_NAMESPACE, key, message))
}
