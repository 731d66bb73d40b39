//! Says what must change in the team's repository for a `ConfigMap` to be adopted.

use confman_api::ids::ConfigKey;
use confman_api::setting_name::FOLDER_SEPARATOR;
use confman_crds::ADOPT_ANNOTATION;
use confman_translate::adoption;
use confman_translate::config_map::standing::Marks;
use k8s_openapi::api::core::v1::ConfigMap;
use kube::ResourceExt as _;

use crate::command::onboard::input::Input;
use crate::command::onboard::observe::State;
use crate::command::onboard::sources::{reason_to_keep, reason_to_skip};
use crate::command::onboard::write::is_applied_by_argo_cd;

const HELM_HOOK_ANNOTATION: &str = "helm.sh/hook";
/// Kustomize writes a hash in hexadecimal, and replaces the digits that could spell words.
const HASH_ALPHABET: &str = "2456789bcdfghkmt";
const HASH_LENGTH: usize = 10;

/// Returns why `map` cannot be adopted, and the changes after which it can.
pub(super) fn obstacle(input: &Input, state: &State, map: &ConfigMap) -> Option<String> {
    let (name, namespace) = (map.name_any(), &input.namespace);
    if let Some(why) = reason_to_keep(state, map) {
        return Some(format!(
            "{why}. To manage its values here, add a copy under another name to the repository, and use that in the \
             workload"
        ));
    }

    let mut found = Vec::from_iter(reason_to_skip(input, map));
    if let Some(other) = Marks::of(&map.metadata).consent.filter(|owner| *owner != input.name) {
        found.push(format!(
            "it is promised to ConfigNamespace {other}. Remove its annotation {ADOPT_ANNOTATION}"
        ));
    }

    if let Some(generator) = generator_name(&name) {
        found.push(format!(
            "Kustomize renames it with each change. Add this option in kustomization.yaml, and deploy:\n  \
             configMapGenerator:\n  - name: {generator}  # without any namePrefix or nameSuffix\n    options:\n      \
             disableNameSuffixHash: true"
        ));
    }
    if map.immutable == Some(true) {
        found.push(format!(
            "it is immutable. Remove `immutable: true` from its manifest. Then delete it and deploy at once, since no \
             pod can start in between:\n  kubectl -n {namespace} delete configmap {name}"
        ));
    }
    if map.annotations().contains_key(HELM_HOOK_ANNOTATION) {
        found.push(format!(
            "it is a Helm hook, which each deploy deletes. Remove the annotations helm.sh/hook, helm.sh/hook-weight \
             and helm.sh/hook-delete-policy from its template. Then delete it and deploy at once:\n  kubectl -n \
             {namespace} delete configmap {name}"
        ));
    }

    let limit = ConfigKey::MAX_BYTES - FOLDER_SEPARATOR.len();
    if let Some(key) = adoption::entries(map)
        .into_keys()
        .find(|key| name.len() + key.len() > limit)
    {
        found.push(format!(
            "its name and its key {key} have more than {limit} bytes together. Shorten either in the manifests, and \
             deploy"
        ));
    }

    (!found.is_empty()).then(|| found.join("\nAlso, "))
}

/// Returns `name` without the hash suffix of Kustomize; `None` if it has none.
fn generator_name(name: &str) -> Option<&str> {
    let (generator, suffix) = name.rsplit_once('-')?;
    let is_hash = suffix.len() == HASH_LENGTH && suffix.chars().all(|letter| HASH_ALPHABET.contains(letter));
    is_hash.then_some(generator)
}

/// Returns the setting without which Argo CD would keep trying to restore the content of `maps`.
pub(super) fn argo_cd_setting(maps: &[&ConfigMap]) -> Option<String> {
    let mut entries = Vec::new();
    for &map in maps {
        if is_applied_by_argo_cd(map) {
            let name = map.name_any();
            entries.push(format!(
                "    - {{kind: ConfigMap, name: {name}, jsonPointers: [/data, /binaryData]}}"
            ));
        }
    }
    (!entries.is_empty()).then(|| {
        format!(
            "Argo CD would see published values as out of sync. While the ConfigMaps are in Git, add this to their \
             Application:\n  spec:\n    ignoreDifferences:\n{}\nArgo CD then starts no sync for an edit of their \
             content in Git, so Confman notices it only at the next sync",
            entries.join("\n")
        )
    })
}
