//! Lists the members, actions, states and terms that the rules understand. Anything else can only be hashed.

use serde_json::Value;

const ACTIONS: &str = "cluster.initialised stamp-key.registered namespace.created namespace.updated \
    namespace.released request.submitted request.approved request.rejected request.withdrawn \
    request.superseded config.published config.unreviewed config.rolled-back draft.updated \
    draft.deleted namespace.deleted entry.described schema.stored identity.updated \
    cluster.governed api-key.issued api-key.revoked rotation.due cluster.recovered \
    request.commented";

/// Returns the members of the object at `path`, or the values of the enumeration there, separated by spaces.
fn known_words(path: &str) -> Option<&'static str> {
    Some(match path {
        "" => "id position seq time action actor resource change workflow comment traceId previousHash hash",
        ".action" => ACTIONS,
        ".position" => "term index",
        ".actor" => "principal login groups stampKeyId ip",
        ".resource" => "namespace key",
        ".change" => "previousVersion newVersion previousDigest newDigest restsOn undoes",
        ".workflow" => {
            "requestId state digest operation baseVersion toVersion requiredApprovals contributors setSize setPosition \
             terms pullRequest"
        }
        ".workflow.state" => "PendingReview Approved Published Rejected Withdrawn Superseded",
        ".workflow.operation" => "Put Delete Rollback Govern",
        ".workflow.terms" => "autoUndo availableFor expiresAfter publishAt standby undoWindow urgent",
        ".workflow.pullRequest" => {
            "forge repository repositoryId number url commit mergeCommit mergedAt contributors hasHumanAuthor approvals"
        }
        ".workflow.pullRequest.approvals" => "principal login groups",
        _ => return None,
    })
}

/// Whether everything in `value` is known. `path` is its place in an event, and empty for the event itself.
pub(super) fn is_known(path: &str, value: &Value) -> bool {
    let Some(words) = known_words(path) else {
        return true;
    };
    let is_listed = |word: &str| words.split(' ').any(|known| known == word);
    match value {
        Value::Object(members) => members
            .iter()
            .all(|(name, member)| is_listed(name) && is_known(&format!("{path}.{name}"), member)),
        Value::Array(items) => items.iter().all(|item| is_known(path, item)),
        Value::String(word) => is_listed(word),
        Value::Null | Value::Bool(_) | Value::Number(_) => true,
    }
}
