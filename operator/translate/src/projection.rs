//! The projections of a `ConfigNamespace` as the nodes know them.

use std::collections::{BTreeMap, BTreeSet};

use confman_api::namespace::SOAK_LABEL;
use confman_api::projection::{ProjectionFormat, formats_label};
use confman_crds::{DotenvDialect, Projection, ProjectionFormat as Format};

use super::FieldError;
use super::rollout::longest_soak;

/// What the nodes call the format and dialect of `projection`.
pub fn format(projection: &Projection) -> ProjectionFormat {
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

/// The labels that tell the nodes which formats to warn about, and how long rollouts soak. Labels, because nodes and clients of version 0.1 refuse unknown
/// settings.
pub(crate) fn labels(projections: &[Projection]) -> Result<BTreeMap<String, String>, FieldError> {
    let mut formats = BTreeMap::<_, BTreeSet<_>>::new();
    for projection in projections {
        let label = formats_label(projection.effective.unwrap_or(false));
        formats.entry(label).or_default().insert(format(projection).name());
    }
    let labels = formats.into_iter();
    let labels = labels.map(|(label, names)| (label.to_owned(), Vec::from_iter(names).join(",")));
    let soak = longest_soak(projections)?.map(|soak| (SOAK_LABEL.to_owned(), soak.to_string()));
    Ok(labels.chain(soak).collect())
}
