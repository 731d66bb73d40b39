//! Serves the folders that are not namespaces. Their keys are in the nearest namespace above, with
//! [`FOLDER_SEPARATOR`] for each slash, so one view holds a whole tree.
//!
//! For example, without a namespace `/shop/db`, the path `shop/db/url` is the key `db¦url` of `/shop`. Moving a query
//! makes such an ancestor its namespace, and moves the rest of the folder to the start of its key pattern.

use confman_core::access::Action;
use confman_core::entry::Version;
use confman_core::folder_owner::Keeper;
use confman_core::ids::{ConfigKey, NamespacePath};
use confman_core::setting_name::{FOLDER_SEPARATOR, parse_folder};

use super::KvQuery;
use crate::auth::access::{Namespaces, is_allowed};
use crate::auth::caller::AuthenticatedCaller;
use crate::http::routes::adapter::NamePattern;

impl KvQuery {
    /// Moves a query for a missing namespace to the nearest one above it, if the caller may read that.
    pub(super) fn move_to_holder(&mut self, namespaces: &Namespaces, caller: &AuthenticatedCaller) {
        let ends = self.folder.rmatch_indices('/').map(|(slash, _)| slash + 1);
        let holder = ends
            .chain([0])
            .filter_map(|end| Some((parse_folder(&self.folder[..end])?, end)))
            .find(|(holder, _)| namespaces.contains_key(holder))
            .filter(|(holder, _)| is_allowed(namespaces, caller, Action::ReadPublished, holder));
        if let Some((holder, end)) = holder {
            let subfolders = self.folder.split_off(end);
            self.pattern.text.insert_str(0, &subfolders);
            self.missing = Some(std::mem::replace(&mut self.namespace, holder));
        }
    }

    /// Moves the query for `path` to the ancestor that has not handed its folder over.
    pub(super) fn move_to_keeper(&mut self, keeper: Keeper, path: &str) {
        self.folder.truncate(keeper.folder_length);
        path.get(keeper.folder_length..)
            .unwrap_or_default()
            .clone_into(&mut self.pattern.text);
        self.missing = Some(std::mem::replace(&mut self.namespace, keeper.namespace));
    }

    /// The outermost missing namespace that would answer this query if it existed. Deleting it must raise the index.
    pub(super) fn outermost_missing(&self) -> Option<NamespacePath> {
        let Some(missing) = &self.missing else {
            return self.possible_child();
        };
        let first = self.pattern.text.split('/').next().unwrap_or_default();
        parse_folder(&format!("{}{first}", self.folder)).or_else(|| Some(missing.clone()))
    }

    /// The pattern for the names under which the keys are stored.
    pub(super) fn stored_pattern(&self) -> NamePattern {
        NamePattern {
            text: self.pattern.text.replace('/', FOLDER_SEPARATOR),
            is_prefix: self.pattern.is_prefix,
        }
    }

    /// Returns Consul's name for a selected `key`, cut after the first `separator` that follows the prefix. It begins
    /// with the path as the client spelled it.
    pub(super) fn full_name(&self, key: &ConfigKey, separator: &str) -> String {
        let (folder, prefix) = (&self.folder, &self.pattern.text);
        // One character stands for each slash.
        let rest: String = key.as_str().chars().skip(prefix.chars().count()).collect();
        let rest = rest.replace(FOLDER_SEPARATOR, "/");
        match rest.split_once(separator).filter(|_| !separator.is_empty()) {
            Some((first, _)) => format!("{folder}{prefix}{first}{separator}"),
            None => format!("{folder}{prefix}{rest}"),
        }
    }

    /// Lists the distinct [full names](Self::full_name) of `versions`, in Consul's order.
    pub(super) fn key_names(&self, separator: &str, versions: &[Version]) -> Vec<String> {
        let names = versions.iter().map(|version| self.full_name(&version.key, separator));
        let mut names: Vec<_> = names.collect();
        names.sort_unstable();
        names.dedup();
        names
    }
}
