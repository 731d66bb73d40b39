//! Points out a key that no schema names, but that is spelt almost like one that a schema does. It is only a hint, so a
//! schema that cannot be read is skipped.

use confman_api::ids::NamespacePath;
use confman_api::namespace::SchemaBinding;
use confman_api::setting_name::to_shown;
use serde_json::Value;

use crate::client::connection::Connection;
use crate::client::location::ConfigLocation;
use crate::client::nodes::NodeConnection;
use crate::output::print_notice;
use crate::text::sanitize;

/// Shorter names, such as `host` and `post`, often differ by one letter on purpose.
const MIN_LETTERS_FOR_TYPO: usize = 5;

/// Checks the key against the schemas of its namespace and of the ancestors.
pub(crate) async fn check_on_nodes(nodes: &NodeConnection, location: &ConfigLocation) {
    let (Some(key), Ok(Some(namespace))) = (&location.key, nodes.client.get_namespace(&location.namespace).await)
    else {
        return;
    };
    let mut paths = namespace
        .effective
        .map(|effective| effective.inherits_from)
        .unwrap_or_default();
    paths.insert(0, location.namespace.clone());
    let mut schemas = Vec::new();
    for path in &paths {
        schemas.extend(read_schema(nodes, path).await);
    }
    print_hint(key.as_str(), &schemas);
}

/// Checks `key` against the inline schema of a `ConfigNamespace`, without connecting to a node.
pub(crate) async fn check_in_object(connection: &Connection, namespace: &str, key: &str) {
    if let Ok(object) = connection.get_config_namespace(namespace).await
        && let Some(schema) = object.spec.schema.and_then(|schema| schema.inline)
    {
        print_hint(key, &[schema]);
    }
}

async fn read_schema(nodes: &NodeConnection, path: &NamespacePath) -> Option<String> {
    match nodes.client.get_schema_binding(path).await.ok()??.schema? {
        SchemaBinding::Inline(text) => Some(text),
        SchemaBinding::Stored(reference) => {
            let stored = nodes.client.get_schema(&reference.path, Some(reference.revision)).await;
            Some(stored.ok()??.schema.get().to_owned())
        }
    }
}

fn print_hint(key: &str, schemas: &[String]) {
    let key = to_shown(key);
    if let Some(meant) = find_meant(&key, schemas) {
        print_notice(&sanitize(&format!(
            "note: the schema does not name {key}; did you mean {meant}?"
        )));
    }
}

fn find_meant(key: &str, schemas: &[String]) -> Option<String> {
    let mut names: Vec<String> = Vec::new();
    for text in schemas {
        let schema: Value = serde_json::from_str(text).unwrap_or_default();
        if let Some(properties) = schema["properties"].as_object() {
            names.extend(properties.keys().map(|name| to_shown(name).into_owned()));
        }
    }
    if names.iter().any(|name| name == key) {
        return None;
    }
    names.into_iter().find(|name| is_alike(&letters(name), &letters(key)))
}

/// Drops the case and the separators.
fn letters(name: &str) -> Vec<char> {
    name.to_lowercase()
        .chars()
        .filter(|letter| letter.is_alphanumeric())
        .collect()
}

/// Returns whether at most one letter was added, left out or replaced.
fn is_alike(left: &[char], right: &[char]) -> bool {
    let longest = left.len().max(right.len());
    let same_start = left.iter().zip(right).take_while(|(one, other)| one == other).count();
    let from_end = left[same_start..].iter().rev().zip(right[same_start..].iter().rev());
    let same_end = from_end.take_while(|(one, other)| one == other).count();
    longest - same_start - same_end <= usize::from(longest >= MIN_LETTERS_FOR_TYPO)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_near_misses_get_a_hint() {
        let schemas = [r#"{"properties": {"rate-limit": {}, "host": {}}}"#.to_owned()];
        for key in ["ratelimit", "RATE_LIMIT", "rate-limt", "rate-limits", "rate-limet"] {
            assert_eq!(find_meant(key, &schemas).as_deref(), Some("rate-limit"), "{key}");
        }
        for key in ["rate-limit", "rate", "post", "-"] {
            assert_eq!(find_meant(key, &schemas), None, "{key}");
        }
    }
}
