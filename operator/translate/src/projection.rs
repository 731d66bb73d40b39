//! Converts the projections of a `ConfigNamespace` to the output formats and namespace labels that the nodes use.

use std::collections::{BTreeMap, BTreeSet};

use confman_api::canonical_json::canonical_json;
use confman_api::deploy::{DEPLOYS_LABEL, DeployScope, DeployScopes};
use confman_api::ids::ConfigKey;
use confman_api::namespace::SOAK_LABEL;
use confman_api::projection::{ProjectionFormat, formats_label};
use confman_api::rollout_settings::{MAX_ROLLOUT_SETTINGS_BYTES, SAFEGUARDS_LABEL};
use confman_api::setting_name::to_stored;
use confman_crds::{ConfigNamespaceSpec, DotenvDialect, Projection, ProjectionFormat as Format};

use super::FieldError;
use super::rollout::longest_soak;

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
/// which rollout settings apply. These are labels rather than settings, because volumes and the digests in
/// stored stamps have them as labels.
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
    let rollout_settings = Some(super::reader_rollout::rollout_settings(spec)?).filter(|it| !it.is_empty());
    let rollout_settings = rollout_settings.map(|it| (SAFEGUARDS_LABEL.to_owned(), canonical_json(&it)));
    if let Some((_, text)) = &rollout_settings
        && text.len() > MAX_ROLLOUT_SETTINGS_BYTES
    {
        let detail = format!(
            "rollouts and watch take {} bytes, the limit is {MAX_ROLLOUT_SETTINGS_BYTES}; use recording rules for long queries",
            text.len()
        );
        return Err(FieldError::new("spec", detail));
    }
    Ok(labels
        .chain(soak)
        .chain(rollout_settings)
        .chain(deploys_label(projections)?)
        .collect())
}

fn deploys_label(projections: &[Projection]) -> Result<Option<(String, String)>, FieldError> {
    let mut scopes = DeployScopes::default();
    for (position, projection) in projections.iter().enumerate() {
        if projection.accept_deploys == Some(true) {
            let field = format!("spec.projections[{position}].acceptDeploys");
            let scope = deploy_scope(projection).map_err(|detail| FieldError::new(field.as_str(), detail))?;
            scopes.0.insert(projection.config_map_name.clone(), scope);
        }
    }
    if scopes.0.is_empty() {
        return Ok(None);
    }
    let text = canonical_json(&scopes);
    DeployScopes::parse(&text).map_err(|detail| FieldError::new("spec.projections", detail))?;
    Ok(Some((DEPLOYS_LABEL.to_owned(), text)))
}

fn deploy_scope(projection: &Projection) -> Result<DeployScope, &'static str> {
    if projection.format != Format::Keys {
        return Err("needs format: keys, so that each file is one key");
    }
    if projection.folder.is_none() && projection.files.is_empty() {
        return Err("needs folder or files, which limit the keys that a deploy can change");
    }
    if projection.rollout.is_some() {
        return Err("cannot be combined with the projection's rollout; use spec.rollout");
    }
    if projection.effective == Some(true) {
        return Err(
            "cannot be combined with effective, since a deploy cannot remove an inherited file; set effective: false",
        );
    }
    Ok(DeployScope {
        folder: projection.folder.clone(),
        files: projection.files.iter().cloned().collect(),
    })
}

/// Whether deploys write `key` through one of `projections`.
pub fn is_deployed(projections: &[Projection], key: &str) -> bool {
    let accepting = projections.iter().filter(|it| it.accept_deploys == Some(true));
    let mut scopes = accepting.filter_map(|projection| deploy_scope(projection).ok());
    ConfigKey::parse(&to_stored(key)).is_ok_and(|key| scopes.any(|scope| scope.covers(&key)))
}

#[cfg(test)]
mod tests {
    use serde_json::{Value, json};

    use super::*;

    fn label_with(field: &str, value: Value) -> Result<Option<String>, FieldError> {
        let mut projection = json!({"configMapName": "web", "format": "keys", "folder": "web", "acceptDeploys": true});
        projection[field] = value;
        let label = deploys_label(&[serde_json::from_value(projection).expect("a projection")])?;
        Ok(label.map(|(_, text)| text))
    }

    #[test]
    fn accepted_deploys_need_own_keys_in_a_folder_or_list() {
        let expected = r#"{"web":{"files":["a"],"folder":"web"}}"#;
        assert_eq!(label_with("files", json!(["a"])), Ok(Some(expected.to_owned())));
        assert_eq!(label_with("acceptDeploys", json!(false)), Ok(None));
        for (field, value) in [
            ("format", json!("json")),
            ("folder", Value::Null),
            ("effective", json!(true)),
        ] {
            assert!(label_with(field, value).expect_err(field).to_string().contains(field));
        }
    }
}
