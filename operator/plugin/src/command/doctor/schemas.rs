//! Lists the schemas that check less than they say: those that keep an earlier meaning until they are bound again, and
//! those with a keyword that never applies.

use confman_api::namespace::SchemaBinding;
use confman_api::namespaces::NamespaceView;
use confman_api::warning::Warning;

use super::finding::Finding;
use crate::client::nodes::NodeConnection;
use crate::concurrent;

pub(super) const CHECK_NAME: &str = "schemas";

pub(super) async fn check(nodes: &NodeConnection, namespaces: &[NamespaceView]) -> Vec<Finding> {
    let bound = namespaces.iter().filter(|it| it.settings.governance.schema.is_some());
    // A listing does not compile schemas, so it lacks their warnings.
    let views = concurrent::all(bound.clone().map(|it| nodes.client.get_namespace(&it.path))).await;
    let mut findings = Vec::new();
    for (listed, view) in bound.zip(views) {
        match view {
            Ok(namespace) => findings.extend(namespace.iter().flat_map(check_namespace)),
            Err(_) => findings.push(Finding::skipped(CHECK_NAME, format!("{} cannot be read", listed.path))),
        }
    }
    if findings.is_empty() {
        findings.push(Finding::ok(
            CHECK_NAME,
            "the nodes report no schema that must be corrected or bound again",
        ));
    }
    findings
}

fn check_namespace(namespace: &NamespaceView) -> Vec<Finding> {
    let mut findings = Vec::new();
    for warning in namespace.effective.iter().flat_map(|effective| &effective.warnings) {
        // The API has no field for the advice, which ends the message.
        let (problem, advice) = warning
            .message
            .rsplit_once("; ")
            .unwrap_or((&warning.message, "correct the schema"));
        let fix = match warning.code.as_str() {
            Warning::OLD_SCHEMA_BINDING => format!("{advice}: {}. Another admin approves that", how_to_bind(namespace)),
            Warning::INEFFECTIVE_KEYWORD => advice.to_owned(),
            _ => continue,
        };
        findings.push(Finding::warning(CHECK_NAME, format!("{}: {problem}", namespace.path)).with_fix(fix));
    }
    findings
}

fn how_to_bind(namespace: &NamespaceView) -> String {
    let bind = match &namespace.managed_by {
        Some(claim) => format!("update spec.schema in the manifest of ConfigNamespace {claim}"),
        None => format!("send it with PUT /api/v1/namespaces{}:schema", namespace.path),
    };
    match &namespace.settings.governance.schema {
        Some(SchemaBinding::Stored(stored)) => format!(
            "store a new revision with PUT /api/v1/schemas{}, then {bind}",
            stored.path
        ),
        Some(SchemaBinding::Inline(_)) | None => bind,
    }
}

#[cfg(test)]
mod tests {
    use confman_api::namespace::Governance;
    use confman_schema::CompiledSchema;
    use serde_json::json;

    use super::*;

    #[test]
    fn old_binding_is_listed_with_the_way_to_bind_again() {
        let warning = CompiledSchema::old_binding_warning("db/dsn is not covered");
        let time = "2026-01-02T03:04:05.000Z";
        let view = json!({"path": "/shop", "settings": {"governance": Governance::inherited()}, "revision": 1,
            "createdAt": time, "createdBy": "user:ada", "updatedAt": time, "updatedBy": "user:ada",
            "effective": {"workflow": {"requireApproval": true, "minApprovers": 1}, "inheritsFrom": [], "warnings": [warning]}});
        let namespace: NamespaceView = serde_json::from_value(view).expect("a namespace");
        let findings = json!(check_namespace(&namespace));
        assert_eq!(
            findings[0]["message"],
            "/shop: db/dsn is not covered, because the schema was bound before cluster version 5"
        );
        let fix = findings[0]["fix"].as_str().expect("a fix");
        assert!(fix.contains("PUT /api/v1/namespaces/shop:schema"), "{fix}");
    }
}
