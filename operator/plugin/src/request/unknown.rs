//! Finds the options and changes of a request that come from a newer release. The plugin cannot show them, so it does not
//! approve, publish or amend such a request.

use std::collections::BTreeSet;

use confman_api::internal::Operation;
use confman_api::tolerant;
use confman_crds::{PublishRequest, PublishRequestSpec};
use serde_json::{Value, json};

use crate::client::connection::Connection;
use crate::failure::{Failure, FailureKind};
use crate::output::print_notice;
use crate::text::{comma_separated, sanitize};

/// Fails if the request `name` has any `unknown` content.
pub(crate) fn refuse(name: &str, unknown: &BTreeSet<String>) -> Result<(), Failure> {
    if unknown.is_empty() {
        return Ok(());
    }
    let paths = sanitize(&comma_separated(
        unknown.iter().map(|path| path.trim_start_matches('/')),
    ));
    Err(FailureKind::Rejected.with_message(format!(
        "{name} has publishing options or changes that this plugin cannot show: {paths}.\nUpgrade kubectl-confman, or \
         use the console that the nodes serve"
    )))
}

/// Tells the reader of request `name` that it is not shown in full, if so.
pub(crate) fn warn(name: &str, unknown: &BTreeSet<String>) {
    if let Err(failure) = refuse(name, unknown) {
        print_notice(&format!("warning: {}", failure.message));
    }
}

/// Returns the paths of the unknown fields in the spec of a `PublishRequest`. The object is read as plain JSON, because
/// the Rust type would drop those fields.
pub(crate) async fn in_object(connection: &Connection, name: &str) -> Result<BTreeSet<String>, Failure> {
    let json = connection.recall_json::<PublishRequest>(name).await?;
    let json = json.ok_or_else(|| connection.missing::<PublishRequest>(name))?;
    let unknown = serde_json::from_str::<Value>(&json).and_then(|object| in_spec(&object["spec"]));
    unknown.map_err(|error| FailureKind::Runtime.with_message(format!("{name}: {error}")))
}

fn in_spec(json: &Value) -> serde_json::Result<BTreeSet<String>> {
    let decoded = tolerant::decode::<PublishRequestSpec>(&serde_json::to_vec(json)?)?;
    let mut unknown = decoded.unknown;
    // The requester's stamp is not part of the change.
    unknown.retain(|path| !path.starts_with("/requestedBy/"));
    let operations = decoded.value.changes.iter().map(|change| &change.operation);
    for operation in operations.chain([&decoded.value.operation]) {
        if !operation.is_empty() && serde_json::from_value::<Operation>(json!(operation)).is_err() {
            unknown.insert("/operation".to_owned());
        }
    }
    Ok(unknown)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn unknown_term_or_operation_is_refused_by_name() {
        let check = |member: &str, value: &str| {
            let mut spec =
                json!({"namespaceRef": {"name": "shop"}, "key": "k", "operation": "Put", "value": {"any": 1}});
            spec[member] = json!(value);
            refuse("r", &in_spec(&spec).expect("a spec"))
        };
        assert_eq!(check("undoWindow", "1h"), Ok(()));
        for (member, value) in [("repeatEvery", "1h"), ("operation", "Rename")] {
            let message = check(member, value).expect_err("a refusal").message;
            assert!(
                message.contains(&format!("cannot show: {member}.\nUpgrade")),
                "{message}"
            );
        }
    }
}
