//! Reads the entries of a `ConfigMap` manifest as keys.

use base64::Engine as _;
use base64::engine::general_purpose::STANDARD;

use crate::message::Message;
use crate::tree::{Members, Node, Value};

/// Returns the `kind` of a manifest, if it belongs to Kubernetes' core API group.
pub(crate) fn manifest_kind(document: &Node) -> Option<&str> {
    let field = |name| document.member(name)?.value.scalar_text();
    field("kind").filter(|_| field("apiVersion") == Some("v1"))
}

/// Returns the entries of the manifest's `data` and `binaryData`. Fails if `document` is not a `ConfigMap`.
pub(crate) fn read_members(document: &Node) -> Result<Members, Message> {
    if manifest_kind(document) != Some("ConfigMap") {
        let text = "expected the manifest of one ConfigMap; for a Secret, submit references with --secret-ref";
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
            let value = if field == "data" {
                Value::Text(text.to_owned())
            } else {
                let bytes = STANDARD.decode(text.split_whitespace().collect::<String>());
                Value::Bytes(bytes.map_err(|_| error("the value is not base64"))?)
            };
            members.push((name.clone(), Node::new(node.line, value)));
        }
    }
    Ok(members)
}
