//! What kubectl and the API server check besides the JSON Schema of a kind. Where client-side and server-side apply
//! differ, the latter counts.

mod cel;
mod crd;
mod metadata;

use confman_formats::SyntaxError;
use confman_formats::config_set::objects::{Document, Object, Retyped};
use serde::de::IgnoredAny;

pub(super) use self::crd::check_update;
use super::finding::{Finding, Severity};
use super::manifest::Manifest;

/// Returns the objects of `document` if kubectl can read it. Its parser is a port of libyaml, as is `serde_yaml`'s.
pub(super) fn read_objects(document: &Document<'_>) -> Result<Vec<Object>, SyntaxError> {
    let objects = document.objects()?;
    if !document.is_json
        && let Err(error) = serde_yaml::from_str::<IgnoredAny>(document.text)
    {
        let line = error.location().map_or(1, |location| location.line());
        let written = document.text.lines().nth(line.saturating_sub(1)).unwrap_or_default();
        let advice = if written.contains('\t') {
            "; replace the tab with spaces"
        } else {
            ""
        };
        // The parser counts lines from the start of the document, not of the file.
        let error = error.to_string();
        let cause = error.split(" at line ").next().unwrap_or_default();
        return Err(SyntaxError {
            line: document.lines_before + line,
            message: format!("kubectl cannot read this YAML: {cause}{advice}"),
        });
    }
    Ok(objects)
}

/// Checks `manifest` as a new object, after its schema and admission.
pub(super) fn check(manifest: &Manifest) -> Vec<Finding> {
    let mut findings = metadata::check(manifest);
    findings.extend(crd::check_create(manifest));
    findings.extend(retyping_warnings(manifest));
    findings
}

/// The warnings never quote a value, which may be a secret.
fn retyping_warnings(manifest: &Manifest) -> Vec<Finding> {
    let mut findings = Vec::new();
    for (pointer, retyped) in manifest.object.retyped() {
        let message = match retyped {
            Retyped::Key => "Kubernetes reads the unquoted key as a boolean or number, and renames it; quote it",
            // The CRD fixes the type of every other field.
            Retyped::Boolean | Retyped::Number if !is_in_config_value(pointer) => continue,
            Retyped::Boolean => "Kubernetes reads this as a boolean; quote it if it is text, or write true or false",
            Retyped::Number => {
                "Kubernetes reads this as a number, and rewrites its digits; quote it if it is text, or write the plain decimal"
            }
        };
        findings.push(manifest.at_field(Severity::Warning, pointer, message));
    }
    findings
}

fn is_in_config_value(pointer: &str) -> bool {
    let path: Vec<_> = pointer.split('/').skip(1).collect();
    matches!(
        path.as_slice(),
        ["spec", "values" | "value", ..] | ["spec", "changes", _, "value", ..]
    )
}
