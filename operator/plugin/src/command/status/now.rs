//! The first part of `status`: what is going on now, worst first, each with the caller's next action.

use confman_api::delivery::{NowItem, NowKind, NowView};

use crate::client::nodes::NodeConnection;
use crate::output::table::{BOLD, ERROR, WARNING};
use crate::output::{actions, log_time, print_notice};
use crate::request::waiting::to_line;
use crate::text::{sanitize, shown_keys};

/// A failure is only a warning, so that the cluster's health is still shown. With `shows_health`, that part reports
/// the log's time.
pub(super) async fn fetch(nodes: &NodeConnection, shows_health: bool) -> Option<NowView> {
    match nodes.client.now().await {
        Ok(view) => {
            if view.truncated {
                print_notice("warning: more may be going on than is listed under Now");
            }
            if !shows_health && let Some((problem, fix)) = log_time::describe_ahead(view.log_time_ahead_seconds) {
                print_notice(&format!("warning: {problem}; {fix}"));
            }
            Some(view)
        }
        Err(error) => {
            print_notice(&sanitize(&format!(
                "warning: cannot read what is going on now: {error}"
            )));
            None
        }
    }
}

pub(super) fn render(items: &[NowItem], has_kubernetes: bool) -> Option<String> {
    let listed: String = items.iter().map(|item| render_item(item, has_kubernetes)).collect();
    (!items.is_empty()).then(|| format!("{BOLD}Now:{BOLD:#}\n{listed}"))
}

fn render_item(item: &NowItem, has_kubernetes: bool) -> String {
    let mut facts = vec![item.namespace.to_string(), shown_keys(&item.keys)];
    facts.extend(item.who.as_ref().map(|who| format!("by {who}")));
    facts.extend(item.until.map(|end| format!("until {end}")));
    facts.extend(item.name().map(str::to_owned));
    facts.retain(|fact| !fact.is_empty());
    let style = if matches!(item.kind, NowKind::Failure | NowKind::Deploy) {
        ERROR
    } else {
        WARNING
    };
    let kind = format!("{:?}", item.kind);
    let mut lines = vec![
        format!("  {style}{kind:<11}{style:#}{}", to_line(&facts.join("   "))),
        format!("{:13}{}", "", to_line(&item.message)),
    ];
    if let Some(action) = &item.action {
        let described = actions::describe(action, has_kubernetes);
        lines.extend(described.lines().map(|line| format!("{:13}{line}", "")));
    } else if let Some(command) = details_command(item) {
        lines.push(format!("{:13}For details: {command}", ""));
    }
    lines.join("\n") + "\n"
}

/// The nodes find actions only for the first items of a long backlog.
fn details_command(item: &NowItem) -> Option<String> {
    match item.name() {
        Some(name) if item.kind != NowKind::Rollout => Some(format!("kubectl confman review {}", sanitize(name))),
        Some(_) | None => matches!(item.kind, NowKind::Rollout | NowKind::Failure)
            .then(|| format!("kubectl confman rollout status {}", item.namespace)),
    }
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    #[test]
    fn item_without_an_action_leads_to_its_details() {
        for (kind, request, ending) in [
            ("rollout", Some("pr-7"), "kubectl confman rollout status /shop\n"),
            ("failure", None, "kubectl confman rollout status /shop\n"),
            ("temporary", Some("pr-7"), "kubectl confman review pr-7\n"),
            ("freeze", None, "sale\n"),
        ] {
            let item = json!({"kind": kind, "namespace": "/shop", "request": request, "keys": [], "message": "sale"});
            let text = render_item(&serde_json::from_value(item).expect("an item"), false);
            assert!(text.ends_with(ending), "{text}");
        }
    }
}
