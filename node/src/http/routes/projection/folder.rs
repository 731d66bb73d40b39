//! The folder of nested keys that a projection renders. Inside it, keys go by their names without the folder.

use confman_api::problem::Problem;
use confman_api::projection::OmittedKey;
use confman_core::entry::Version;
use confman_core::ids::ConfigKey;
use confman_core::setting_name::FOLDER_SEPARATOR;
use confman_core::value::ConfigValue;

use crate::http::extract::context::bad_parameter;

/// The default is the whole namespace.
#[derive(Clone, Default)]
pub(super) struct Folder {
    /// The folder's name and the separator.
    pub(super) prefix: Option<ConfigKey>,
}

impl Folder {
    pub(super) fn parse(name: &str) -> Result<Self, Problem> {
        let is_allowed = |byte: u8| byte.is_ascii_alphanumeric() || matches!(byte, b'-' | b'.' | b'_');
        let prefix = ConfigKey::parse(&format!("{name}{FOLDER_SEPARATOR}")).ok();
        if prefix.is_none() || name.is_empty() || !name.bytes().all(is_allowed) {
            return Err(bad_parameter(
                "folder",
                "must be 1 to 251 characters of A-Z, a-z, 0-9, -, _ and .",
            ));
        }
        Ok(Self { prefix })
    }

    fn prefix_text(&self) -> &str {
        self.prefix.as_ref().map_or("", ConfigKey::as_str)
    }

    /// Returns `key` without the folder, or `None` if that leaves no valid key.
    pub(super) fn inner_key(&self, key: &ConfigKey) -> Option<ConfigKey> {
        ConfigKey::parse(key.as_str().strip_prefix(self.prefix_text())?).ok()
    }

    /// Reverses [`Self::inner_key`].
    pub(super) fn full_key(&self, inner: &ConfigKey) -> ConfigKey {
        ConfigKey::parse(&[self.prefix_text(), inner.as_str()].concat()).unwrap_or_else(|_| inner.clone())
    }

    /// Returns the values of `versions` under their inner keys, and the keys that have none, such as `web/..`.
    pub(super) fn entries(&self, versions: Vec<Version>) -> (Vec<(ConfigKey, ConfigValue)>, Vec<OmittedKey>) {
        let (mut entries, mut nameless) = (Vec::new(), Vec::new());
        for Version { key, value, .. } in versions {
            if let Some(inner) = self.inner_key(&key) {
                entries.extend(value.map(|value| (inner, value)));
            } else {
                let message = format!("the key {} has no valid name without its folder", key.shown());
                nameless.push(OmittedKey { key, message });
            }
        }
        (entries, nameless)
    }
}
