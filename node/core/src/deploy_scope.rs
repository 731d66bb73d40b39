//! The setting that names the keys which deploys may change. It is not inherited.

use std::collections::{BTreeMap, BTreeSet};

use serde::{Deserialize, Serialize};

use crate::ids::ConfigKey;
use crate::loosening::Loosening;
use crate::setting_name::FOLDER_SEPARATOR;
use crate::stored_text::{self, StoredText};

/// The label that holds [`DeployScopes`] as JSON. Volumes, log entries and signed digests have them in this form. The name is
/// longer than any other label's may be, so nobody can have set it before it needed approval.
pub const DEPLOYS_LABEL: &str = "confman.io/config-maps-whose-deploys-are-published-without-review";

const MAX_LABEL_BYTES: usize = 64 * 1024;

/// The keys of one `ConfigMap`. At least one field is set.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields, default)]
pub struct DeployScope {
    #[serde(skip_serializing_if = "Option::is_none")]
    pub folder: Option<String>,
    /// Empty for all files of the folder.
    #[serde(skip_serializing_if = "BTreeSet::is_empty")]
    pub files: BTreeSet<String>,
}

impl DeployScope {
    /// What all its keys begin with.
    pub fn prefix(&self) -> String {
        let folder = self.folder.as_ref();
        folder.map_or_else(String::new, |folder| format!("{folder}{FOLDER_SEPARATOR}"))
    }

    pub fn covers(&self, key: &ConfigKey) -> bool {
        key.as_str().strip_prefix(&self.prefix()).is_some_and(|name| {
            let file = name.replace(FOLDER_SEPARATOR, "__").replace(':', "__");
            self.files.is_empty() || self.files.contains(&file)
        })
    }

    pub(crate) fn includes(&self, other: &Self) -> bool {
        let has_files = self.files.is_empty() || (!other.files.is_empty() && other.files.is_subset(&self.files));
        self.folder == other.folder && has_files
    }
}

/// The `ConfigMap`s that accept deploys, by name.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct DeployScopes(pub BTreeMap<String, DeployScope>);

impl DeployScopes {
    /// Parses the text of [`DEPLOYS_LABEL`], or says what is wrong with it.
    pub fn parse(text: &str) -> Result<Self, String> {
        Self::read(text).map_err(String::from)
    }

    pub(crate) fn read(text: &str) -> Result<Self, StoredText> {
        if text.len() > MAX_LABEL_BYTES {
            return Err(stored_text::deploy_label_too_long(MAX_LABEL_BYTES));
        }
        let scopes: Self = serde_json::from_str(text)
            .map_err(|error| stored_text::label_lists_no_config_maps(DEPLOYS_LABEL, &error))?;
        let is_allowed = |byte: u8| byte.is_ascii_alphanumeric() || matches!(byte, b'-' | b'.');
        for (name, scope) in &scopes.0 {
            if !(1..=253).contains(&name.len()) || !name.bytes().all(is_allowed) {
                return Err(stored_text::label_has_invalid_name(DEPLOYS_LABEL));
            }
            if *scope == DeployScope::default() {
                return Err(stored_text::deploys_need_scope(name));
            }
        }
        Ok(scopes)
    }

    pub fn from_labels(labels: &BTreeMap<String, String>) -> Self {
        let text = labels.get(DEPLOYS_LABEL);
        text.and_then(|text| Self::parse(text).ok()).unwrap_or_default()
    }

    pub(crate) fn find_loosenings(&self, next: &Self) -> Vec<Loosening> {
        let mut loosenings = Vec::new();
        for (name, scope) in &next.0 {
            let what = match self.0.get(name) {
                Some(before) if before.includes(scope) => continue,
                Some(_) => stored_text::deploys_widened(name),
                None => stored_text::deploys_accepted(name),
            };
            loosenings.push(Loosening::with_content(what, scope));
        }
        loosenings
    }
}
