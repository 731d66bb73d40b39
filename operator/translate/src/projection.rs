//! Converts the projections of a `ConfigNamespace` to the output formats and namespace labels that the nodes use.

use std::collections::{BTreeMap, BTreeSet};

use confman_api::canonical_json::canonical_json;
use confman_api::namespace::SOAK_LABEL;
use confman_api::projection::{ProjectionFormat, formats_label};
use confman_api::safeguards::{MAX_SAFEGUARDS_BYTES, SAFEGUARDS_LABEL};
use confman_crds::{ConfigNamespaceSpec, DotenvDialect, Projection, ProjectionFormat as Format};

use super::FieldError;
use super::rollout::longest_soak;
pub use crate::compat::projection::*;

pub fn projection_format(projection: &Projection) -> ProjectionFormat {
    match (projection.format, projection.dialect) {
        (Format::Keys, _) => ProjectionFormat::Keys,
        (Format::Json, _) => ProjectionFormat::Json,
        (Format::Yaml, _) => ProjectionFormat::Yaml,
        (Format::Dotenv, None | Some(DotenvDialect::Sh)) => ProjectionFormat::Dotenv,
        (Format::Dotenv, Some(DotenvDialect::Docker)) => ProjectionFormat::DotenvDocker,
        (Format::Dotenv, Some(DotenvDialect::Node)) => ProjectionFormat::DotenvNode,
        (Format::Properties, _) => ProjectionFormat::Properties,
    }
}

/// Builds the namespace labels from which the nodes learn which formats to warn about, how long rollouts soak, and
/// which safeguards apply. These are labels rather than settings, because released nodes and clients reject unknown
/// settings.
pub(crate) fn build_labels(spec: &ConfigNamespaceSpec) -> Result<BTreeMap<String, String>, FieldError> {
    let projections = &spec.projections;
    let mut formats = BTreeMap::<_, BTreeSet<_>>::new();
    for projection in projections {
        let label = formats_label(projection.effective.unwrap_or(false));
        let name = projection_format(projection).name();
        formats.entry(label).or_default().insert(name);
    }
    let labels = formats.into_iter();
    let labels = labels.map(|(label, names)| (label.to_owned(), Vec::from_iter(names).join(",")));
    let soak = longest_soak(projections)?.map(|soak| (SOAK_LABEL.to_owned(), soak.to_string()));
    let safeguards = Some(super::reader_rollout::safeguards(spec)?).filter(|it| !it.is_empty());
    let safeguards = safeguards.map(|it| (SAFEGUARDS_LABEL.to_owned(), canonical_json(&it)));
    if let Some((_, text)) = &safeguards
        && text.len() > MAX_SAFEGUARDS_BYTES
    {
        let detail = format!(
            "rollouts and watch take {} bytes, the limit is {MAX_SAFEGUARDS_BYTES}; use recording rules for long queries",
            text.len()
        );
        return Err(FieldError::new("spec", detail));
    }
    Ok(labels.chain(soak).chain(safeguards).collect())
}
