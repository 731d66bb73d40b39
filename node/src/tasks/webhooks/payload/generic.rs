//! Confman's own payload: `type`, `timestamp` and `data`, as Standard Webhooks 1.0 recommends.

use serde_json::{Map, Value, json};

use super::{EventDetails, approvers};

pub(super) fn render_body(details: &EventDetails) -> Value {
    let EventDetails {
        event,
        event_id,
        time,
        cluster_id,
        namespace,
        key,
        keys,
        version,
        request_id,
        state,
        is_unreviewed,
        actor,
        digest,
        cause,
        reason: _,
        changes,
        pull_requests,
        ending,
    } = details;

    let pulls = pull_requests.iter().map(|pull| {
        json!({
            "url": pull.url,
            "repository": pull.repository,
            "number": pull.number,
            "commit": pull.commit,
            "approvers": approvers(pull),
        })
    });

    let lines = changes
        .iter()
        .map(|change| json!(format!("{}: {}", change.key, change.summary)));

    let data = [
        ("eventId", Some(json!(event_id))),
        ("clusterId", Some(json!(cluster_id))),
        ("namespace", Some(json!(namespace))),
        ("key", key.as_ref().map(|key| json!(key))),
        ("keys", keys.map(|keys| json!(keys))),
        ("version", version.map(|version| json!(version))),
        ("revision", ending.map(|ending| json!(ending.revision))),
        ("requestId", request_id.as_ref().map(|id| json!(id))),
        ("state", state.as_ref().map(|state| json!(state))),
        ("unreviewed", is_unreviewed.then_some(Value::Bool(true))),
        ("actor", Some(json!(actor))),
        ("digest", digest.as_ref().map(|digest| json!(digest))),
        ("cause", cause.as_ref().map(|cause| json!(cause))),
        ("changes", (!changes.is_empty()).then(|| lines.collect())),
        ("pullRequests", (!pull_requests.is_empty()).then(|| pulls.collect())),
    ];
    let data = data
        .into_iter()
        .filter_map(|(name, value)| Some((name.to_owned(), value?)));

    let payload_type = match ending {
        Some(ending) => format!("confman.{}", ending.kind),
        None => event.payload_type().to_owned(),
    };
    json!({
        "type": payload_type,
        "timestamp": time,
        "data": data.collect::<Map<_, _>>(),
    })
}
