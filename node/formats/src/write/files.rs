//! Writes one file per key, with names that are valid in a `ConfigMap`.
//!
//! `Logging:LogLevel` becomes `Logging__LogLevel`, which .NET reads from files and from the environment, and
//! `routes[0].id` becomes `routes.0.id`, which Spring binds to the same list item.

use confman_core::ids::ConfigKey;
use confman_core::value::ConfigValue;

use super::{Entry, Layout, RenderError, RenderOutput, normalize_separators};

const MAX_NAME_BYTES: usize = 253;

/// Returns the name and value of each file, in the order given.
pub fn render<'e>(entries: impl IntoIterator<Item = Entry<'e>>) -> RenderOutput<Vec<(String, &'e ConfigValue)>> {
    let (mut output, mut omitted) = (Vec::new(), Vec::new());
    for named in Layout::Files.assign_names(entries) {
        match named {
            Ok((name, (_, value))) => output.push((name, value)),
            Err(error) => omitted.push(error),
        }
    }
    RenderOutput { output, omitted }
}

pub(super) fn file_name(key: &ConfigKey) -> Result<String, RenderError> {
    let name = normalize_separators(key.as_str(), '.');
    let is_allowed = |byte: u8| byte.is_ascii_alphanumeric() || matches!(byte, b'-' | b'_' | b'.');
    let reason = if !name.bytes().all(is_allowed) {
        "has a character other than A-Z, a-z, 0-9, -, _ and ., which a ConfigMap key cannot have"
    } else if name == "." || name.starts_with("..") {
        "would be named . or begin with two dots, which a ConfigMap key cannot"
    } else if name.len() > MAX_NAME_BYTES {
        "would be longer than the 253 bytes of a ConfigMap key"
    } else {
        return Ok(name);
    };
    let key = key.clone();
    Err(RenderError::InvalidName { key, reason })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn names_follow_spring_dotnet_and_config_map_rules() {
        let too_long = "a:".repeat(100);
        for (key, expected) in [
            ("app.yaml", Some("app.yaml")),
            (".env", Some(".env")),
            ("Logging:LogLevel:Default", Some("Logging__LogLevel__Default")),
            ("routes[0].id", Some("routes.0.id")),
            ("grid[0][1]", Some("grid.0.1")),
            ("$schema", None),
            ("two words", None),
            ("Größe", None),
            ("..data", None),
            ("[]", None),
            (&too_long, None),
        ] {
            let key = ConfigKey::parse(key).expect("a key");
            assert_eq!(file_name(&key).ok().as_deref(), expected, "{key}");
        }
    }
}
