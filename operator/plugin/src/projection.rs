//! Relates the files of a projection with the format `keys` to the keys of its namespace.

use confman_api::ids::ConfigKey;
use confman_crds::{ConfigNamespace, Projection};

use crate::failure::{Failure, FailureKind};

pub(crate) fn find<'o>(object: &'o ConfigNamespace, config_map: &str) -> Option<&'o Projection> {
    let mut projections = object.spec.projections.iter();
    projections.find(|projection| projection.config_map_name == config_map)
}

pub(crate) fn key_of(projection: &Projection, file: &str) -> Result<ConfigKey, Failure> {
    let name = format!("{}{file}", key_prefix(projection));
    ConfigKey::parse_typed(&name)
        .map_err(|error| FailureKind::Usage.with_message(format!("{name}: {error}.\nRename that entry")))
}

/// Whether the name of `key` makes it a file of the projection.
pub(crate) fn covers(projection: &Projection, key: &ConfigKey) -> bool {
    let (shown, prefix) = (key.shown(), key_prefix(projection));
    let Some(file) = shown.strip_prefix(prefix.as_str()) else {
        return false;
    };
    let is_file_name = file
        .bytes()
        .all(|byte| byte.is_ascii_alphanumeric() || b"-._".contains(&byte));
    is_file_name && (projection.files.is_empty() || projection.files.iter().any(|listed| listed == file))
}

fn key_prefix(projection: &Projection) -> String {
    projection
        .folder
        .as_ref()
        .map(|folder| format!("{folder}/"))
        .unwrap_or_default()
}
