//! Words the actions that the nodes offer to the caller. Which actions are open is decided only by the nodes.

use confman_api::delivery::{ActionKind, ActionNeeds, ActionView};

use super::suggestion::{KUBECTL_CONFMAN, prefix_without_namespace, shell_quote};
use crate::text::sanitize;

/// Returns two lines: what the action does and who else it needs, then its command.
pub(crate) fn describe(action: &ActionView, has_kubernetes: bool) -> String {
    format!(
        "{} ({}{}):\n  {}\n",
        sanitize(&purpose(action)),
        needs(action),
        conditions(action, has_kubernetes),
        command(action, has_kubernetes)
    )
}

/// Returns what a revert needs besides its approvals.
fn conditions(action: &ActionView, has_kubernetes: bool) -> String {
    let mut text = String::new();
    if action.urgent {
        text.push_str("; only admins can take it past a freeze");
    }
    if action.action == ActionKind::Revert && !has_kubernetes && action.object.is_some() {
        text.push_str("; without Kubernetes, workflow.channels must include http");
    }
    text
}

/// Adapts the command that the nodes suggest to the caller, and adds the caller's global options, such as `--context`.
///
/// `has_kubernetes` is false if it has to work without Kubernetes. `action.namespace` is a Confman path, whereas `-n`
/// takes a Kubernetes namespace. The API gives the arguments only as one text.
fn command(action: &ActionView, has_kubernetes: bool) -> String {
    let arguments = action.command.trim_start_matches("kubectl confman ");
    if let (Some(id), Some(name)) = (&action.request, &action.request_name)
        && matches!(action.action, ActionKind::Activate | ActionKind::Deactivate)
        && action.object.is_none()
    {
        // A standby change is shown by name: `activate id-1 --end` becomes `activate off --end --in /shop`. Unlike the
        // ID, the name can also mean a standby change of another namespace, hence `--in`.
        let by_name = arguments.replacen(id.as_str(), &shell_quote(name), 1);
        let within = shell_quote(action.namespace.as_str());
        return format!("{KUBECTL_CONFMAN} {} --in {within}", sanitize(&by_name));
    }
    let Some(object) = &action.object else {
        // The command names no Kubernetes object, as in `undo id-1`, so its arguments stay as they are.
        return format!("{KUBECTL_CONFMAN} {}", sanitize(arguments));
    };
    // The command names an object, as in `undo limit-2000 -n shop`, so the caller's own `-n` is left out. Without
    // Kubernetes, there is no Kubernetes namespace to choose: it becomes `undo limit-2000`.
    let arguments = match action.name().filter(|_| !has_kubernetes) {
        Some(name) => arguments.replacen(&format!("{} -n {}", object.name, object.kubernetes_namespace), name, 1),
        None => arguments.to_owned(),
    };
    format!("{} {}", prefix_without_namespace(), sanitize(&arguments))
}

pub(crate) fn needs(action: &ActionView) -> String {
    match (action.needs, action.approvals) {
        (ActionNeeds::Nobody, _) => "needs nobody else".to_owned(),
        (ActionNeeds::SecondPublisher, _) => "needs a second reviewer".to_owned(),
        (ActionNeeds::Approvals, Some(1)) => "needs 1 approval".to_owned(),
        (ActionNeeds::Approvals, Some(count)) => format!("needs {count} approvals"),
        (ActionNeeds::Approvals, None) => "needs approval".to_owned(),
        (ActionNeeds::Unknown, _) => "may need others".to_owned(),
    }
}

fn purpose(action: &ActionView) -> String {
    let name = action.name().unwrap_or("it");
    match action.action {
        ActionKind::Approve => format!("To approve {name}"),
        ActionKind::Publish => format!("To publish {name}"),
        ActionKind::Reject => format!("To reject {name}"),
        ActionKind::Withdraw => format!("To withdraw {name}"),
        ActionKind::Activate => format!("To activate {name}"),
        ActionKind::Deactivate => format!("To deactivate {name}"),
        ActionKind::Undo => format!("To restore the values from before {name} now"),
        ActionKind::Abort => format!("To take {name} from the applications, though it stays published"),
        ActionKind::Revert => format!("To request the values from before {name}"),
        ActionKind::Promote => format!("To move {name} on"),
        ActionKind::Retry => format!("To roll {name} out again"),
        ActionKind::Unknown => "Also possible".to_owned(),
    }
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;
    use crate::output::suggestion::with_namespace;

    #[tokio::test]
    async fn namespace_of_the_request_replaces_that_of_the_caller() {
        let action = json!({"action": "undo", "namespace": "/shop", "needs": "nobody",
            "object": {"name": "limit-2000", "kubernetesNamespace": "shop"},
            "command": "kubectl confman undo limit-2000 -n shop"});
        let action: ActionView = serde_json::from_value(action).expect("an action");
        let printed = with_namespace("other".to_owned(), async { command(&action, true) }).await;
        assert_eq!(printed, action.command);
    }

    #[test]
    fn command_names_no_kubernetes_namespace_without_kubernetes() {
        let action = json!({"action": "undo", "namespace": "/shop", "request": "id-1", "needs": "nobody",
            "requestName": "limit-2000", "object": {"name": "limit-2000", "kubernetesNamespace": "shop"},
            "command": "kubectl confman undo limit-2000 -n shop"});
        let action: ActionView = serde_json::from_value(action).expect("an action");
        assert_eq!(command(&action, true), action.command);
        assert_eq!(command(&action, false), "kubectl confman undo limit-2000");
    }

    #[test]
    fn revert_in_a_descendant_keeps_its_options_without_kubernetes() {
        let action = json!({"action": "revert", "namespace": "/shop/eu", "request": "id-1", "needs": "approvals",
            "urgent": true, "object": {"name": "limit", "kubernetesNamespace": "shop"},
            "command": "kubectl confman revert limit -n shop --in /shop/eu --urgent"});
        let action: ActionView = serde_json::from_value(action).expect("an action");
        assert_eq!(
            command(&action, false),
            "kubectl confman revert id-1 --in /shop/eu --urgent"
        );
    }

    #[test]
    fn activation_names_the_request_and_its_namespace() {
        let action = json!({"action": "deactivate", "namespace": "/shop", "request": "id-1", "requestName": "off",
            "needs": "nobody", "command": "kubectl confman activate id-1 --end"});
        let mut action: ActionView = serde_json::from_value(action).expect("an action");
        assert_eq!(command(&action, true), "kubectl confman activate off --end --in /shop");
        action.request_name = None;
        assert_eq!(command(&action, true), action.command);
    }

    #[test]
    fn revert_names_the_freeze_and_the_channel() {
        let action = json!({"action": "revert", "namespace": "/shop", "request": "id-1", "needs": "approvals",
            "urgent": true, "object": {"name": "limit-2000", "kubernetesNamespace": "shop"},
            "command": "kubectl confman revert limit-2000 -n shop --urgent"});
        let action: ActionView = serde_json::from_value(action).expect("an action");
        let text = describe(&action, false);
        for part in ["freeze", "workflow.channels", "revert id-1 --urgent"] {
            assert!(text.contains(part), "{text}");
        }
        assert!(!describe(&action, true).contains("workflow.channels"));
    }
}
