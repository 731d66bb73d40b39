//! Reads a `ConfigSet` manifest and its Kustomize patches, or Helm values files, as data, and computes what the cluster
//! would be asked to publish.
//!
//! The result decides what a pull request approves. So wherever the outcome in Kustomize or Helm is in doubt, this is
//! an error rather than a guess. Nothing is run, and no reference to another file is followed.

mod document;
mod helm;
mod kubectl_syntax;
pub mod objects;
mod overlay;
mod spec;
#[cfg(test)]
mod tests;

use confman_core::pull_request::Manifest;

pub use self::document::{ManifestError, ManifestFile};
use self::document::{is_config_set, metadata, read_file};
pub use self::helm::render_helm_values;
use self::overlay::Overlay;
use crate::export::Values;
use crate::tree::Value;

/// The fields of a `ConfigSet`'s spec. The plugin's test `manifests` compares them with the CRD.
const SPEC_FIELDS: &str = "namespaceRef values jsonValues secretRefs binaryValues reason onBehalfOf prune undoWindow \
                           autoUndo publishAt urgent expiresAfter standby availableFor edit";

/// Returns the values that the `spec` of a `ConfigSet` lists, or says which field is unknown or invalid.
pub fn read_values(spec: &serde_json::Value) -> Result<Values, String> {
    let mut fields = spec.as_object().into_iter().flat_map(serde_json::Map::keys);
    if let Some(unknown) = fields.find(|field| SPEC_FIELDS.split(' ').all(|known| known != *field)) {
        return Err(format!("spec.{} is not a field of a ConfigSet", unknown.escape_debug()));
    }
    spec::convert_values(spec).map_err(|(path, reason)| format!("spec.{} {reason}", path.join(".").escape_debug()))
}

/// Finds the `ConfigSet` in the first of `files`, and applies the others to it in order. Each of those holds
/// `ConfigSet` patches or is a kustomization.
///
/// `name` selects among several `ConfigSet` objects. If there is none, the result is the default manifest.
pub fn render(files: &[ManifestFile<'_>], name: Option<&str>) -> Result<Manifest, ManifestError> {
    let Some((first, patches)) = files.split_first() else {
        return Ok(Manifest::default());
    };
    let (source, documents) = read_file(first)?;
    if let [document] = documents.as_slice()
        && matches!(document.value, Value::Map(_))
        && document.member("apiVersion").is_none()
    {
        let reason = "this is not a Kubernetes manifest; for Helm values files, set workflow.pullRequests.valuesPath";
        return Err(source.at(document).error(reason));
    }
    let is_selected = |found: Option<&str>| name.is_none() || found == name;
    let sets = documents.iter().filter(|document| is_config_set(document));
    let mut sets = sets.filter(|set| is_selected(metadata(set, "name")));
    let Some(set) = sets.next() else {
        return Ok(Manifest::default());
    };
    if let Some(second) = sets.next() {
        let reason = match name {
            Some(_) => "a second ConfigSet has the same name; move it to another file",
            None => "the file has several ConfigSets; select one with workflow.pullRequests.configSet",
        };
        return Err(source.at(second).error(reason));
    }
    Overlay::new(source, set, patches)?.render()
}
