//! Describes a `ConfigNamespace` whose projections' rollouts or watch the nodes have not taken over. Only its status
//! tells why.

use confman_crds::{ConfigNamespace, DELIVERED};

use super::report::line;
use crate::client::connection::{Connection, Options};
use crate::failure::{Failure, FailureKind};
use crate::objects::conditions;
use crate::output::suggestion::KUBECTL_CONFMAN;

/// Returns the `ConfigNamespace` if it has a projection rollout or a watch.
pub(super) async fn find(options: &Options, name: &str) -> Result<Option<ConfigNamespace>, Failure> {
    let connection = Connection::open(options)?;
    let object = connection.get_config_namespace(name).await?;
    let spec = &object.spec;
    let has_one = spec.watch.is_some() || spec.projections.iter().any(|projection| projection.rollout.is_some());
    Ok(has_one.then_some(object))
}

pub(super) fn print(options: &Options, object: &ConfigNamespace, is_decision: bool) -> Result<(), Failure> {
    let name = object.metadata.name.as_deref().unwrap_or_default();
    if is_decision {
        return Err(FailureKind::Usage.with_message(format!(
            "the nodes do not run the rollout of ConfigNamespace {name} yet.\n\
             `{KUBECTL_CONFMAN} rollout status {name}` says why"
        )));
    }
    options.output.print(object, || render(object))
}

fn render(object: &ConfigNamespace) -> String {
    let status = object.status.as_ref();
    let delivered = status.and_then(|status| conditions::find(&status.conditions, DELIVERED));
    let delivered = delivered.map_or_else(
        || "not reported yet".to_owned(),
        |it| format!("{} ({}): {}", it.status, it.reason, it.message),
    );
    [
        line(&format!("Namespace: {}", object.spec.path)),
        line("State:     the nodes do not run this rollout yet"),
        line(&format!("Delivered: {delivered}")),
    ]
    .concat()
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    #[test]
    fn status_shows_what_the_handover_waits_for() {
        let condition = json!({"type": DELIVERED, "status": "False", "reason": "RolloutBlocked",
            "message": "revert\nor accept", "lastTransitionTime": "2026-01-02T03:04:05Z"});
        let object = json!({"metadata": {"name": "shop"}, "spec": {"clusterRef": {"name": "demo"}, "path": "/shop"},
            "status": {"conditions": [condition]}});
        let text = render(&serde_json::from_value(object).expect("a namespace"));
        assert!(
            text.ends_with("Delivered: False (RolloutBlocked): revert or accept\n"),
            "{text}"
        );
    }
}
