//! Relates the entries of a projection to the keys of its namespace.

mod content;
pub(crate) mod plan;

use confman_api::ids::ConfigKey;
use confman_crds::{ConfigNamespace, Projection};
use confman_formats::write::Layout;
use confman_translate::projection::projection_format;
use confman_validate::projection_layout;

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

/// Returns the name of the file, member, property or variable for `key`; `None` if `projection` leaves it out.
fn entry_name(siblings: &[Projection], projection: &Projection, key: &ConfigKey) -> Option<String> {
    let inner = inner_key(projection, key)?;
    let Some(layout) = layout(projection) else {
        return Some(inner.as_str().to_owned());
    };
    let name = layout.name_for_key(&inner).ok()?;
    let is_left_to_sibling = projection.folder.is_none()
        && siblings
            .iter()
            .any(|sibling| sibling.folder.is_some() && inner_key(sibling, key).is_some());
    let is_listed = projection.files.is_empty() || projection.files.contains(&name);
    (layout != Layout::Files || (is_listed && !is_left_to_sibling)).then_some(name)
}

fn layout(projection: &Projection) -> Option<Layout> {
    projection_layout(projection_format(projection))
}

/// Returns `key` without the projection's folder; `None` if it is outside.
fn inner_key(projection: &Projection, key: &ConfigKey) -> Option<ConfigKey> {
    ConfigKey::parse_typed(key.shown().strip_prefix(key_prefix(projection).as_str())?).ok()
}

fn key_prefix(projection: &Projection) -> String {
    projection.folder.as_ref().map_or_default(|folder| format!("{folder}/"))
}
