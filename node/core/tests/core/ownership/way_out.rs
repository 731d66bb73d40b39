//! Finds out whether a cluster is locked, by letting people try.

use super::cast::{DEV, Login, PROD, RESCUERS};
use super::script::Script;

const RECOVERY_SECONDS: i64 = 3 * 24 * 3600;

/// Returns whether one of `admins`, with the approvals of the others, can grant a role on `/`, take the workflow of a
/// namespace away, and publish values.
pub(super) fn can_repair_and_publish(script: &mut Script, admins: &[Login]) -> bool {
    for requester in admins {
        let number = script.next_number();
        let actions = [
            format!("patches / roles.viewer=[\"user:probe-{number}\"]"),
            format!("patches {PROD} workflow=null"),
            format!("asks {PROD}/probe{number}"),
            format!("asks {DEV}/probe{number}"),
        ];
        if actions
            .iter()
            .all(|action| push_through(script, requester, action, admins))
        {
            return true;
        }
    }
    false
}

/// Returns whether the documented recovery helps: one successor for an owner, and otherwise two new root admins.
pub(super) fn can_recover(script: &mut Script, is_review_on: bool) -> bool {
    let rescuers = if is_review_on { RESCUERS } else { &RESCUERS[..1] };
    let names: Vec<&str> = rescuers.iter().map(|login| login.holder).collect();
    script.run(&format!("node recovers {}", names.join(",")));
    let Some(id) = script.opened_request() else {
        return false;
    };
    let due = script.now() + RECOVERY_SECONDS;
    script.run(&format!("at {due} leader triggers {id}"));
    can_repair_and_publish(script, rescuers)
}

/// Returns whether `action` takes effect, at once or when the other `admins` approve it.
fn push_through(script: &mut Script, requester: &Login, action: &str, admins: &[Login]) -> bool {
    let outcome = script.run(&format!("{requester} {action}"));
    let Some(id) = script.opened_request() else {
        return outcome.starts_with("declared");
    };
    if script.run(&format!("leader triggers {id}")).starts_with("Published") {
        return true;
    }
    for approver in admins.iter().filter(|admin| admin.holder != requester.holder) {
        if script
            .run(&format!("{approver} approves {id} http"))
            .starts_with("Published")
        {
            return true;
        }
    }
    false
}
