//! Keeps the settings that only a newer node knows when the client replaces a document with `PUT`.
//!
//! The client reads the document first. Whatever decoding loses of it is put back into the caller's version.

use reqwest::Method;
use serde::Serialize;
use serde::de::{DeserializeOwned, Error as _};
use serde_json::Value;

use super::transport::ClientRequest;
use super::{Client, ClientError};
use crate::tolerant;

impl Client {
    /// Builds the `PUT` that replaces the document at `path`. `pointer` locates the document in the response to a `GET`.
    pub(super) async fn replacement<T: Serialize + DeserializeOwned>(
        &self,
        path: String,
        pointer: &str,
        wanted: &T,
    ) -> Result<ClientRequest, ClientError> {
        let response = match Box::pin(self.get::<Value>(format!("{path}?consistency=linearizable"))).await {
            Ok(response) => Some(response),
            Err(error) if error.is_transient() => return Err(error),
            // The document does not exist, or the caller has no access to it. The node's answer to the write says which.
            Err(_) => None,
        };
        let Some(current) = response.as_ref().and_then(|response| response.pointer(pointer)) else {
            return self.json_request(Method::PUT, path, wanted);
        };
        match with_unknown(current, wanted) {
            Ok(Some(body)) => self.json_request(Method::PUT, path, &body),
            Ok(None) => self.json_request(Method::PUT, path, wanted),
            Err(error) => Err(ClientError::Unreadable(error.to_string())),
        }
    }
}

/// Returns `wanted` with the unknown parts of `current`, or `None` if there are none.
fn with_unknown<T: Serialize + DeserializeOwned>(current: &Value, wanted: &T) -> serde_json::Result<Option<Value>> {
    let known = tolerant::decode::<T>(&serde_json::to_vec(current)?)?;
    if known.unknown.is_empty() {
        return Ok(None);
    }
    let mut body = serde_json::to_value(wanted)?;
    restore(current, &serde_json::to_value(known.value)?, &mut body)?;
    Ok(Some(body))
}

/// Adds to `wanted` what `current` has and its decoded form `known` lacks. If the caller removed a member, the unknown
/// settings inside that member are not restored.
fn restore(current: &Value, known: &Value, wanted: &mut Value) -> serde_json::Result<()> {
    if current == known {
        return Ok(());
    }
    if *wanted == *known {
        wanted.clone_from(current);
        return Ok(());
    }
    if let (Some(current), Some(wanted)) = (current.as_object(), wanted.as_object_mut()) {
        for (name, value) in current {
            if let Some(member) = wanted.get_mut(name) {
                restore(value, &known[name], member)?;
            } else if known.get(name).is_none() {
                wanted.insert(name.clone(), value.clone());
            }
        }
    }
    if let (Some(current), Some(wanted)) = (current.as_array(), wanted.as_array_mut()) {
        restore_list(current, known.as_array().map_or_default(Vec::as_slice), wanted)?;
    }
    Ok(())
}

/// Matches elements by name or content, and fails rather than guess which element an unknown setting belongs to.
fn restore_list(current: &[Value], known: &[Value], wanted: &mut [Value]) -> serde_json::Result<()> {
    let would_erase =
        || serde_json::Error::custom("this update would erase settings of a newer release; upgrade the client");
    if current.len() != known.len() {
        return Err(would_erase());
    }
    let has_new_elements = wanted.iter().any(|element| !known.contains(element));
    for (current, known) in current.iter().zip(known) {
        match wanted.iter_mut().find(|element| identity(element) == identity(known)) {
            Some(element) => restore(current, known, element)?,
            None if has_new_elements && current != known => return Err(would_erase()),
            None => {}
        }
    }
    Ok(())
}

fn identity(element: &Value) -> &Value {
    element.get("name").unwrap_or(element)
}

#[cfg(test)]
mod tests {
    use confman_core::namespace::{NamespaceSettings, SettingsDocument};
    use serde_json::json;

    use super::*;

    #[test]
    fn edit_keeps_unknown_members_values_and_roles() {
        let current = json!({"description": "old", "quota": 3, "governance": {
            "roles": {"admin": ["user:ada"], "auditor": ["user:eve"]},
            "workflow": {"requireApproval": true, "minApprovers": 1, "publish": "nightly", "quorum": 2},
            "freeze": {"reason": "sale", "except": "ops"}}});
        let mut wanted: NamespaceSettings = tolerant::from_slice(current.to_string().as_bytes()).expect("settings");
        wanted.governance.freeze = None;
        wanted.governance.workflow.as_mut().expect("a workflow").min_approvers = 2;

        let body = with_unknown(&current, &wanted).expect("no conflict").expect("a body");

        let governance = &body["governance"];
        assert_eq!(body["quota"], 3);
        assert_eq!(governance["roles"], current["governance"]["roles"]);
        assert_eq!(
            governance["workflow"],
            json!({"requireApproval": true, "minApprovers": 2, "publish": "nightly", "quorum": 2})
        );
        assert_eq!(governance["freeze"], Value::Null);
    }

    #[test]
    fn rollout_is_sent_only_as_a_field() {
        let rollout = json!({"stages": [{"name": "canary", "zones": 2}]});
        let current = json!({"quota": 3, "governance": {}, "rollout": rollout});
        let shown: SettingsDocument = tolerant::from_slice(current.to_string().as_bytes()).expect("settings");
        let mut wanted = shown.into_shown();
        let send = |wanted: &NamespaceSettings| {
            let body = with_unknown(&current, &SettingsDocument::for_request(wanted));
            let body = body.expect("no conflict").expect("a body");
            assert!(!body.to_string().contains("safeguards"), "{body}");
            body
        };

        assert_eq!(send(&wanted)["rollout"], rollout);
        wanted.labels.clear();
        assert_eq!(send(&wanted)["rollout"], Value::Null);
    }

    #[test]
    fn stored_form_of_the_settings_keeps_the_rollout_field() {
        let current = json!({"governance": {}, "rollout": {"stages": [{"name": "canary"}]}});
        let mut wanted: NamespaceSettings = tolerant::from_slice(current.to_string().as_bytes()).expect("settings");
        wanted.description = Some("Cards".to_owned());

        let body = with_unknown(&current, &wanted).expect("no conflict").expect("a body");

        assert_eq!(body["rollout"], current["rollout"]);
    }

    #[test]
    fn list_elements_are_matched_by_name_or_refused() {
        let current = json!([{"name": "a", "retries": 1}, {"name": "b", "retries": 2}]);
        let known = json!([{"name": "a"}, {"name": "b"}]);
        let update = |mut wanted: Value| restore(&current, &known, &mut wanted).ok().map(|()| wanted);
        assert_eq!(
            update(json!([{"name": "b"}])),
            Some(json!([{"name": "b", "retries": 2}]))
        );
        assert_eq!(
            update(json!([{"name": "b", "url": "u"}, {"name": "a"}])),
            Some(json!([{"name": "b", "url": "u", "retries": 2}, {"name": "a", "retries": 1}]))
        );
        assert_eq!(update(json!([{"name": "a"}, {"name": "renamed"}])), None);
    }
}
