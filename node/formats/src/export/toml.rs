//! Writes TOML: objects become tables, and arrays go on one line.

use serde_json::{Map, Value};

use super::ExportError;
use crate::resolve::to_json_string;

/// Renders `document` as TOML. Fails if it contains a null, which TOML cannot express.
pub fn to_toml(document: &Map<String, Value>) -> Result<String, ExportError> {
    let mut out = String::new();
    write_table(document, "", &mut out)?;
    Ok(out.trim_start().to_owned())
}

/// Writes the members of one table. `path` is its header followed by a dot, or empty at the top level.
fn write_table(members: &Map<String, Value>, path: &str, out: &mut String) -> Result<(), ExportError> {
    for (name, value) in members.iter().filter(|(_, value)| !value.is_object()) {
        let null_error = || ExportError::new(&format!("{path}{name}"), "TOML has no null");
        out.extend([
            &render_key(name),
            " = ",
            &render_inline(value).ok_or_else(null_error)?,
            "\n",
        ]);
    }
    for (name, value) in members {
        if let Value::Object(inner) = value {
            let header = format!("{path}{}", render_key(name));
            if inner.is_empty() || !inner.values().all(Value::is_object) {
                out.extend(["\n[", &header, "]\n"]);
            }
            write_table(inner, &format!("{header}."), out)?;
        }
    }
    Ok(())
}

/// Renders `value` on one line, or returns `None` if it contains a null.
fn render_inline(value: &Value) -> Option<String> {
    Some(match value {
        Value::Null => return None,
        Value::Bool(value) => value.to_string(),
        // TOML integers are signed 64-bit, so write a larger one as a float.
        Value::Number(number) if number.is_u64() && !number.is_i64() => format!("{number}.0"),
        Value::Number(number) => number.to_string(),
        Value::String(text) => render_string(text),
        Value::Array(items) => format!(
            "[{}]",
            items.iter().map(render_inline).collect::<Option<Vec<_>>>()?.join(", ")
        ),
        Value::Object(members) => {
            let members = members.iter();
            let members =
                members.map(|(name, value)| Some(format!("{} = {}", render_key(name), render_inline(value)?)));
            format!("{{{}}}", members.collect::<Option<Vec<_>>>()?.join(", "))
        }
    })
}

fn render_key(name: &str) -> String {
    let is_allowed = |byte: u8| byte.is_ascii_alphanumeric() || b"_-".contains(&byte);
    let is_bare = !name.is_empty() && name.bytes().all(is_allowed);
    if is_bare { name.to_owned() } else { render_string(name) }
}

/// Renders a TOML string, which is the same as a JSON string except that DEL must also be escaped.
fn render_string(text: &str) -> String {
    to_json_string(text).replace('\u{7f}', "\\u007f")
}
