//! Prints what applications get from an undo or an activation, by the nodes' dry run. A request's own diff does not tell
//! that while one of its keys has a temporary value or is in a rollout.

use confman_api::activity::ActivityValue;
use confman_api::audit::OmissionReason;
use confman_api::client::ClientError;
use confman_api::dry_run::{AudienceView, DryRunView, ServedKeyView};

use crate::optional;
use crate::output::print_notice;
use crate::text::sanitize;

/// What a warning says is missing.
pub(crate) const SUBJECT: &str = "what applications will get";
const MAX_KEYS: usize = 20;
/// A longer value is named by its version.
const MAX_VALUE_BYTES: usize = 60;

/// A dry run that fails must not stand in the way of its action, which reports a refusal itself.
pub(crate) async fn print(dry_run: impl Future<Output = Result<DryRunView, ClientError>>) {
    let planned = Box::pin(async { optional::answer_or_warn(SUBJECT, dry_run.await) });
    if let Some(view) = optional::in_time(SUBJECT, planned).await {
        for audience in view.applications.iter().filter(|it| !it.keys.is_empty()) {
            let peers = view.applications.iter();
            let has_peers = peers.filter(|it| it.namespace == audience.namespace).count() > 1;
            print_notice(&sanitize(&render(audience, has_peers)));
        }
    }
}

fn render(audience: &AudienceView, has_peers: bool) -> String {
    let (path, stages) = (&audience.namespace, audience.stages.join(" or "));
    let who = if audience.uses_config_map {
        "ConfigMap users"
    } else {
        "applications"
    };
    let heading = match (stages.is_empty(), has_peers) {
        (false, _) => format!("The {who} of {path} in stage {stages} get:"),
        (true, true) => format!("The other {who} of {path} get:"),
        (true, false) => format!("The {who} of {path} get:"),
    };
    let mut lines = vec![heading];
    lines.extend(audience.keys.iter().take(MAX_KEYS).map(render_key));
    let more = audience.keys.len().saturating_sub(MAX_KEYS) + audience.more_keys;
    lines.extend((more > 0).then(|| format!("  and {more} more")));
    lines.join("\n")
}

fn render_key(served: &ServedKeyView) -> String {
    let (key, after) = (served.key.shown(), render_value(served.after.as_ref()));
    if served.is_unchanged {
        format!("  {key}: stays {after}")
    } else {
        format!("  {key}: {} → {after}", render_value(served.before.as_ref()))
    }
}

fn render_value(side: Option<&ActivityValue>) -> String {
    let Some(side) = side else {
        return "(none)".to_owned();
    };
    match &side.value {
        Some(json) if json.get().len() <= MAX_VALUE_BYTES => json.get().to_owned(),
        None if side.omitted == Some(OmissionReason::Secret) => "(secret)".to_owned(),
        Some(_) | None => format!("(version {} in {})", side.version, side.namespace),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn audience_lists_changed_kept_and_secret_values() {
        let json = r#"{"namespace": "/shop", "stages": ["canary"], "usesConfigMap": false, "isWithheld": false,
            "moreKeys": 0, "keys": [
                {"key": "level", "isUnchanged": false, "after": {"namespace": "/shop", "version": 3, "value": "debug"}},
                {"key": "pin", "isUnchanged": true, "after": {"namespace": "/shop", "version": 1, "omitted": "secret"}}]}"#;
        let audience = serde_json::from_str(json).expect("an audience");
        assert_eq!(
            render(&audience, true),
            "The applications of /shop in stage canary get:\n  level: (none) → \"debug\"\n  pin: stays (secret)"
        );
    }
}
