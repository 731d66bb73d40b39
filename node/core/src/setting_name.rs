//! Decides when two names are the same setting. `final`, approver rules and the read protocols all ask here.
//!
//! Confman's own keys differ by every byte, but a client may merge several keys, and the members of their values, into
//! one setting.

use crate::identity::glob_matches;
use crate::ids::NamespacePath;
pub use crate::ids::nested::{FOLDER_SEPARATOR, show_keys, to_shown, to_stored};

/// Converts a Consul folder to its namespace. Spring Cloud Consul writes an application's profile as `orders,prod`.
pub fn parse_folder(folder: &str) -> Option<NamespacePath> {
    let path = folder.trim_end_matches('/').replace(',', "/").to_ascii_lowercase();
    NamespacePath::parse(&format!("/{path}")).ok()
}

/// How a family of clients compares names.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Naming {
    /// Relaxed binding: `maxSize`, `max-size` and `max_size` are one name. `.`, `[index]` and Consul's folders nest.
    Spring,
    /// Case is ignored. `:` and Consul's folders nest.
    DotNet,
}

/// A normalized name, which is equal for all spellings of a setting under one [`Naming`].
#[derive(Clone, Debug)]
pub struct SettingName {
    /// The normalized elements of the name, each followed by a line feed.
    elements: String,
    /// The length of `elements` before the first `[index]`.
    list_start: Option<usize>,
}

impl SettingName {
    pub fn parse(naming: Naming, text: &str) -> Self {
        match naming {
            Naming::Spring => Self::parse_relaxed(text, false),
            Naming::DotNet => Self {
                elements: text.to_uppercase().replace(FOLDER_SEPARATOR, ":").replace(':', "\n") + "\n",
                list_start: None,
            },
        }
    }

    fn parse_relaxed(text: &str, is_pattern: bool) -> Self {
        // Spring Cloud Consul joins folders with dots.
        let joined = (!text.is_ascii()).then(|| text.replace(FOLDER_SEPARATOR, "."));
        let mut rest = joined.as_deref().unwrap_or(text);
        let (mut elements, mut list_start) = (String::with_capacity(rest.len() + 1), None);
        while !rest.is_empty() {
            if let Some((inner, after)) = rest.strip_prefix('[').and_then(|it| it.split_once(']')) {
                if !inner.is_empty() && inner.bytes().all(|byte| byte.is_ascii_digit()) {
                    list_start.get_or_insert(elements.len());
                }
                elements.extend([inner, "\n"]);
                rest = after;
                continue;
            }
            let end = match rest.find(['.', '[']) {
                Some(0) if rest.starts_with('[') => rest.len(),
                end => end.unwrap_or(rest.len()),
            };
            let (element, after) = rest.split_at(end);
            if element.contains(|it: char| it.is_ascii_alphanumeric()) {
                let kept = element
                    .chars()
                    .filter(|it| it.is_ascii_alphanumeric() || (is_pattern && *it == '*'));
                elements.extend(kept.map(|it| it.to_ascii_lowercase()).chain(['\n']));
            } else if !element.is_empty() {
                elements.extend([element, "\n"]);
            }
            rest = after.strip_prefix('.').unwrap_or(after);
        }
        Self { elements, list_start }
    }

    pub fn as_str(&self) -> &str {
        &self.elements
    }

    pub const fn is_in_list(&self) -> bool {
        self.list_start.is_some()
    }

    /// Returns what a source overrides by having this name: the outermost list, such as `a` for `a[0].b`, or else the
    /// name itself.
    pub fn override_unit(&self) -> &str {
        let end = self.list_start.unwrap_or(self.elements.len());
        self.elements.get(..end).unwrap_or_default()
    }

    /// Returns every prefix of the name: `a`, `a.b` and `a.b.c` for `a.b.c`.
    pub fn prefixes(&self) -> impl Iterator<Item = &str> {
        let ends = self.elements.match_indices('\n');
        ends.filter_map(|(end, _)| self.elements.get(..=end))
    }
}

/// A name or a pattern as written, and as approver rules compare it: by Spring's naming, with and without nesting at
/// `:`. That covers whatever any [`Naming`] merges.
pub struct Spellings<'a> {
    text: &'a str,
    relaxed: Vec<SettingName>,
}

impl<'a> Spellings<'a> {
    pub fn of_name(text: &'a str) -> Self {
        Self::new(text, false)
    }

    /// A pattern that is not supported, but was stored earlier, matches only as it is written.
    pub fn of_pattern(text: &'a str) -> Self {
        match explain_unsupported_pattern(text) {
            Some(_) => Self::literal(text),
            None => Self::new(text, true),
        }
    }

    pub(crate) const fn literal(text: &'a str) -> Self {
        Self {
            text,
            relaxed: Vec::new(),
        }
    }

    fn new(text: &'a str, is_pattern: bool) -> Self {
        let nested = text.contains(':').then(|| text.replace(':', "."));
        let forms = [text].into_iter().chain(nested.as_deref());
        Self {
            text,
            relaxed: forms.map(|it| SettingName::parse_relaxed(it, is_pattern)).collect(),
        }
    }

    /// Returns the normalized forms, by which names can be indexed. Names that share one are the same setting.
    pub fn into_normalized(self) -> Vec<SettingName> {
        self.relaxed
    }

    /// Returns whether this pattern matches a spelling of `name`, or of an object or list that `name` is a part of.
    pub fn matches(&self, name: &Spellings<'_>) -> bool {
        let matches_relaxed = |pattern: &SettingName| {
            let mut prefixes = name.relaxed.iter().flat_map(SettingName::prefixes);
            prefixes.any(|prefix| glob_matches(pattern.as_str(), prefix))
        };
        glob_matches(self.text, name.text) || self.relaxed.iter().any(matches_relaxed)
    }
}

/// Returns why `pattern` does not mean what its author probably intended.
pub(crate) fn explain_unsupported_pattern(pattern: &str) -> Option<String> {
    let mut classes = pattern.split('[').skip(1).filter_map(|rest| rest.split_once(']'));
    let is_class = |inner: &str| inner.starts_with(['!', '^']) || matches!(inner.as_bytes(), [_, b'-', _]);
    let cause = if pattern.contains(['{', '}', '|', '(', ')']) {
        "alternatives are not supported; list each pattern separately"
    } else if pattern.contains([',', ';']) || pattern.contains("* ") {
        "it looks like several patterns; list each one separately"
    } else if pattern.contains(['?', '^', '\\', '+']) || pattern.ends_with('$') || classes.any(|(it, _)| is_class(it)) {
        "the only wildcard is *, which matches any text"
    } else if pattern.starts_with('!') {
        "a pattern cannot be negated"
    } else if pattern.trim() != pattern {
        "no key begins or ends with a space"
    } else {
        return None;
    };
    Some(format!("{pattern:?} is not supported: {cause}"))
}

#[cfg(test)]
mod tests {
    use super::*;

    fn matches(pattern: &str, name: &str) -> bool {
        Spellings::of_pattern(pattern).matches(&Spellings::of_name(name))
    }

    #[test]
    fn pattern_matches_every_spelling() {
        for name in [
            "db.url",
            "DB.URL",
            "Db:Url",
            "d-b.url",
            "db[url]",
            "db¦url",
            "db.pool.size",
        ] {
            assert!(
                matches("db.*", name) && matches("Db:*", name) && matches("db¦*", name),
                "{name}"
            );
        }
        for (pattern, name) in [
            ("pool.max-size", "pool.maxSize"),
            ("hosts", "hosts[0]"),
            ("db", "db:url"),
        ] {
            assert!(matches(pattern, name), "{pattern} {name}");
        }
    }

    #[test]
    fn pattern_does_not_match_other_settings() {
        for (pattern, name) in [
            ("db.*", "dbx.url"),
            ("db.*", "db"),
            ("db.*", "my.db.url"),
            ("db.url", "db.urls"),
            ("_*", "rate"),
            ("ключ*", "rate"),
        ] {
            assert!(!matches(pattern, name), "{pattern} {name}");
        }
    }

    #[test]
    fn unsupported_pattern_is_explained_and_matches_only_as_written() {
        for pattern in [
            "db.{url,user}",
            "db.url?",
            "mq.*, db.*",
            "^db",
            "db.[a-z]*",
            "!db.url",
            "db.url ",
        ] {
            assert!(explain_unsupported_pattern(pattern).is_some(), "{pattern}");
            assert!(!matches(pattern, "db.url") && matches(pattern, pattern), "{pattern}");
        }
        for pattern in [
            "*",
            "db.*",
            "hosts[*]",
            "hosts[0].name",
            "Logging:*",
            "my key",
            "$schema",
        ] {
            assert_eq!(explain_unsupported_pattern(pattern), None);
        }
    }

    #[test]
    fn dotnet_ignores_case_but_not_punctuation() {
        let name = |text| SettingName::parse(Naming::DotNet, text).elements;
        assert_eq!(name("Db:Host"), name("db:HOST"));
        assert_ne!(name("db:max-size"), name("db:maxsize"));
        assert_ne!(name("db.host"), name("db:host"));
    }
}
