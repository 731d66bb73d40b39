//! Tells whether a view can be read as dotenv over HTTP today. Nodes do not record who reads which format, so a view
//! that renders counts as read that way.

use std::collections::BTreeMap;

use confman_api::limits;
use confman_core::entry::Version;
use confman_core::ids::{ConfigKey, NamespacePath};
use confman_core::snapshot::Snapshot;
use confman_formats::write::Layout;
use confman_formats::write::dotenv::Dialect;

/// What an HTTP reader gets without naming a dialect.
pub(super) const DOTENV_VIEW: Layout = Layout::Dotenv(Dialect::Sh);

const PAGE_KEYS: usize = 500;

/// `layers` are the namespaces that provide the view's values, nearest first.
pub(super) fn renders_as_dotenv<V: Snapshot>(view: &V, layers: &[NamespacePath]) -> Result<bool, V::Error> {
    let mut owners = BTreeMap::new();
    for layer in layers {
        let mut after = None;
        loop {
            let mut renders = true;
            after = view.visit_live_page(layer, after.as_ref(), PAGE_KEYS, |version| {
                renders &= add_variable(&mut owners, &version);
            })?;
            if !renders || owners.len() > limits::VIEW_KEYS.value {
                return Ok(false);
            }
            if after.is_none() {
                break;
            }
        }
    }
    Ok(true)
}

/// Returns false if `version` cannot be rendered beside the keys in `owners`, which are listed by variable name.
fn add_variable(owners: &mut BTreeMap<String, ConfigKey>, version: &Version) -> bool {
    let key = &version.key;
    let Ok(name) = DOTENV_VIEW.name_for_key(key) else {
        return false;
    };
    if let Some(owner) = owners.insert(name, key.clone()) {
        // A nearer namespace overrides the key, or another key has its name.
        return owner == *key;
    }
    let plain = version.value.as_ref().filter(|value| !value.is_encrypted());
    plain.is_none_or(|value| DOTENV_VIEW.check_value(key, value).is_ok())
}
