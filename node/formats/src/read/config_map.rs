//! Reads the entries of a `ConfigMap` manifest as keys.

use base64::Engine as _;
use base64::engine::general_purpose::STANDARD;

use crate::message::{Message, Report, excerpt};
use crate::tree::{Members, Node, Value};

/// Returns the `kind` of a manifest, if it belongs to Kubernetes' core API group.
pub(crate) fn manifest_kind(document: &Node) -> Option<&str> {
    let field = |name| document.member(name)?.value.scalar_text();
    field("kind").filter(|_| field("apiVersion") == Some("v1"))
}

pub(super) fn object_name(document: &Node) -> Option<&str> {
    document.member("metadata")?.member("name")?.value.scalar_text()
}

/// Returns a warning if `document`, whose members are about to become keys, is a Kubernetes object.
pub(crate) fn check_other_kind(document: &Node) -> Option<Message> {
    document.member("apiVersion")?;
    let kind = excerpt(document.member("kind")?.value.scalar_text()?);
    let name = excerpt(object_name(document)?);
    let text = format!("{kind} {name} is not a ConfigMap, so its fields, such as apiVersion and kind, become keys");
    Some(Message::warning(text).at_line(document.line).suggest_raw())
}

/// Returns the entries of the manifest's `data` and `binaryData`. Fails if its `kind` is not `ConfigMap`.
pub(crate) fn read_members(document: &Node, kind: &str, report: &mut Report) -> Result<Members, Message> {
    if kind != "ConfigMap" {
        let text = "expected the manifest of a ConfigMap, or a file with only a List of them; for a Secret, submit \
                    references with --secret-ref";
        return Err(Message::error(text).at_line(document.line));
    }
    let mut members = Members::new();
    for field in ["data", "binaryData"] {
        let Some(Value::Map(entries)) = document.member(field).map(|node| &node.value) else {
            continue;
        };
        for (name, node) in entries {
            let error = |text| Message::error(text).at_line(node.line).for_key(name);
            let text = node.value.scalar_text();
            let text = text.ok_or_else(|| error("the value must be a string"))?;
            if matches!(node.value, Value::Number(_) | Value::Bool(_) | Value::YamlBool(..)) {
                let warning = Message::warning("read as text, but Kubernetes reads a number or a boolean; quote it");
                report.add(warning.at_line(node.line).for_key(name));
            }
            let entry = if field == "data" {
                Node::new(node.line, Value::Text(text.to_owned())).with_text_line(node.text_line)
            } else {
                let bytes = STANDARD.decode(text.split_whitespace().collect::<String>());
                Node::new(
                    node.line,
                    Value::Bytes(bytes.map_err(|_| error("the value is not base64"))?),
                )
            };
            members.push((name.clone(), entry));
        }
    }
    Ok(members)
}
