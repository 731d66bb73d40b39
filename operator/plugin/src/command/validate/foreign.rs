//! Tells the files and objects of other tools that do not matter from those that may hide a Confman object.

use std::path::Path;

use confman_formats::config_set::objects::Object;
use serde_json::Value;

use super::finding::{Finding, Severity};
use super::manifest::escape_token;
use crate::files::search::{API_VERSION_PREFIX, mentions_our_api};

const OUR_KINDS: [&str; 4] = ["ConfigSet", "ConfigNamespace", "PublishRequest", "ConfmanCluster"];
/// Twice the data that Kubernetes allows in a `ConfigMap`.
const MAX_FOREIGN_DOCUMENT_BYTES: usize = 2 * 1024 * 1024;
/// Where Flux and Argo CD take Kustomize patches.
const PATCH_POINTERS: [&str; 3] = ["/spec/patches", "/spec/postRenderers", "/spec/source/kustomize/patches"];

/// A parsed document takes many times its size in memory, so only those that can matter are parsed.
pub(super) fn is_worth_parsing(document: &str) -> bool {
    if document.len() > MAX_FOREIGN_DOCUMENT_BYTES {
        return mentions_our_api(document.as_bytes()).unwrap_or(true);
    }
    document.contains("confman") || document.contains("ConfigMap") || mentions_our_kind(document)
}

fn mentions_our_kind(text: &str) -> bool {
    OUR_KINDS.into_iter().any(|kind| text.contains(kind))
}

/// Returns whether a document that cannot be parsed seems to be of one of Confman's kinds.
pub(super) fn has_our_kind(document: &str) -> bool {
    let mut kinds = document.lines().filter_map(|line| line.strip_prefix("kind:"));
    kinds.any(|kind| OUR_KINDS.contains(&kind.trim().trim_matches(['"', '\''])))
}

/// Names a kustomization or a Helm chart, whose objects exist only once it is rendered.
pub(super) fn unrendered(file: &str, text: &str) -> Option<Finding> {
    let is_flux = |line: &str| line.starts_with("apiVersion:") && line.contains("fluxcd.io/");
    let (what, command) = match Path::new(file).file_name()?.to_str()? {
        "kustomization.yaml" | "kustomization.yml" | "Kustomization" if !text.lines().any(is_flux) => {
            ("kustomization", "kubectl kustomize")
        }
        "Chart.yaml" => ("Helm chart", "helm template"),
        _ => return None,
    };
    let message =
        format!("this {what} is not rendered, so its result is not checked; pass the output of `{command}` instead");
    Some(Finding::in_file(Severity::Skipped, file, 1, message))
}

/// Names an object of another API group that has one of Confman's kinds, patches one, or has one inside.
pub(super) fn unchecked_object(file: &str, object: &Object) -> Option<Finding> {
    let json = &object.json;
    let kind = json["kind"].as_str().unwrap_or_default();
    let (severity, pointer, message) = if OUR_KINDS.iter().any(|ours| ours.eq_ignore_ascii_case(kind)) {
        let severity = if object.has_confman_fields() {
            Severity::Skipped
        } else {
            Severity::Unknown
        };
        let api_version = json["apiVersion"].as_str().unwrap_or("missing");
        let message =
            format!("it is not checked, because its apiVersion is {api_version}; Confman's is confman.io/v1alpha1");
        (severity, "/apiVersion".to_owned(), message)
    } else if let Some(pointer) = find_our_patches(json) {
        let message = "its patches of Confman objects are not checked; pass the manifests that it renders instead";
        (Severity::Skipped, pointer.to_owned(), message.to_owned())
    } else {
        let message = "a Confman object inside another document is not checked; pass it as a document of its own, or \
                       pass the rendered manifests";
        (Severity::Skipped, find_our_object(json)?, message.to_owned())
    };
    let name = json["metadata"]["name"].as_str().unwrap_or_default();
    Some(Finding {
        template: object.template.clone(),
        object: (!kind.is_empty()).then(|| format!("{kind} {name}")),
        ..Finding::in_file(severity, file, object.line(&pointer, None), message)
    })
}

fn find_our_patches(json: &Value) -> Option<&'static str> {
    PATCH_POINTERS.into_iter().find(|pointer| {
        json.pointer(pointer)
            .is_some_and(|patches| mentions_our_kind(&patches.to_string()))
    })
}

/// Returns the pointer to the first Confman object in `json`, such as one among a chart's `extraObjects`. A reference to
/// an object has no `spec`.
fn find_our_object(json: &Value) -> Option<String> {
    let below = |token: String, inner: &Value| Some(format!("/{token}{}", find_our_object(inner)?));
    match json {
        Value::Object(members) => {
            let has_our_api = json["apiVersion"]
                .as_str()
                .is_some_and(|version| version.starts_with(API_VERSION_PREFIX));
            if has_our_api && members.contains_key("spec") {
                return Some(String::new());
            }
            members
                .iter()
                .find_map(|(name, inner)| below(escape_token(name), inner))
        }
        Value::Array(items) => items
            .iter()
            .enumerate()
            .find_map(|(index, item)| below(index.to_string(), item)),
        Value::String(text) => (text.contains(API_VERSION_PREFIX) && has_our_kind(text)).then(String::new),
        Value::Null | Value::Bool(_) | Value::Number(_) => None,
    }
}
