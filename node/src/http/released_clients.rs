//! Adapts the API to the typed clients of releases up to 0.4, which reject what they do not know and erase it when they
//! write. Handlers see only today's API.
//!
//! [`MEMBERS`] says which release added a member to an object, and [`PLACES`] where responses have that object. The
//! router hides newer members in responses, and `write::begin` puts their stored values back into updates.

use std::sync::LazyLock;

use axum::body::{Body, to_bytes};
use bytes::Bytes;
use confman_api::problem::{Problem, ProblemType};
use confman_api::routes::RouteId;
use confman_core::audit::AuditEvent;
use confman_core::cluster_version::Feature;
use confman_core::ids::NamespacePath;
use confman_core::outcome::Rejection;
use http::header::USER_AGENT;
use http::{HeaderMap, Response};
use serde_json::{Map, Value, json};

use super::App;
use super::extract::context::RequestContext;
use super::response::reply;

/// A release. Clients ignore what they do not know from 0.5 on, so later releases need no variant.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum Release {
    V1,
    V2,
    V3,
    V4,
    Current,
}

/// An object that released clients parse strictly.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Object {
    Settings,
    Governance,
    Identity,
}

/// Ends the path of a member that changes the meaning of an approver rule. Such a rule is hidden and restored whole, since
/// it would otherwise turn into a rule for people.
const MACHINE_RULES: &str = "approvers[machines]";

/// The first release that knows a member, its object, and its path in that object. `*` stands for each item of a list.
const MEMBERS: &[(Release, Object, &[&str])] = &[
    (Release::V4, Object::Governance, &["workflow", "autoUndo"]),
    (
        Release::V4,
        Object::Governance,
        &["workflow", "pullRequests", "valuesPath"],
    ),
    (Release::V4, Object::Governance, &["historyRetention", "allCopies"]),
    (Release::V4, Object::Identity, &["forges", "*", "bots"]),
    (Release::V4, Object::Identity, &["forges", "*", "teams"]),
    (Release::Current, Object::Identity, &["owner"]),
    (Release::Current, Object::Governance, &["workflow", MACHINE_RULES]),
    (Release::Current, Object::Settings, &["rollout"]),
    (Release::Current, Object::Settings, &["rollouts"]),
    (Release::Current, Object::Settings, &["watch"]),
    (Release::Current, Object::Settings, &["safeguardsDigest"]),
];

/// The routes whose response has an object, or some of its members, and the path to it.
const PLACES: &[(&[RouteId], Object, &[&str])] = &[
    (&[RouteId::ReadNamespace], Object::Settings, &["settings"]),
    (&[RouteId::ReadNamespace], Object::Governance, &["effective"]),
    (&[RouteId::ReadNamespace], Object::Governance, &[]),
    (
        &[RouteId::ListNamespaces],
        Object::Settings,
        &["items", "*", "settings"],
    ),
    (
        &[RouteId::ListNamespaces],
        Object::Governance,
        &["items", "*", "effective"],
    ),
    (&[RouteId::ReadIdentity, RouteId::WriteIdentity], Object::Identity, &[]),
    // The request's list of loosenings still tells a reviewer what is hidden.
    (
        &[
            RouteId::ReadPublishRequest,
            RouteId::DecidePublishRequest,
            RouteId::DismissApproval,
        ],
        Object::Settings,
        &["governance", "settings", "settings"],
    ),
];

/// By route, whether it is among the [`PLACES`]. Reads of values are not, and must not pay for this layer.
static HAS_MEMBERS: LazyLock<[bool; 256]> = LazyLock::new(|| {
    let mut has_members = [false; 256];
    for route in PLACES.iter().flat_map(|(routes, ..)| *routes) {
        has_members[usize::from(*route as u8)] = true;
    }
    has_members
});

impl Release {
    /// The release of the client that sent `headers`.
    pub(super) fn of(headers: &HeaderMap) -> Self {
        // The client of 0.1.0 sends no `User-Agent`. Neither do some other programs, which must lose nothing that 0.4 showed.
        let Some(agent) = headers.get(USER_AGENT) else {
            return Self::V4;
        };
        match agent.as_bytes().strip_prefix(b"confman-client/0.") {
            Some([b'1', b'.', ..]) => Self::V1,
            Some([b'2', b'.', ..]) => Self::V2,
            Some([b'3', b'.', ..]) => Self::V3,
            Some([b'4', b'.', ..]) => Self::V4,
            Some(_) | None => Self::Current,
        }
    }

    /// The release in whose form to respond. Settings that are read during an upgrade may be written back through a
    /// node of release 0.4, which is as strict as its clients.
    pub(super) fn for_response(app: &App, ctx: &RequestContext) -> Self {
        if !HAS_MEMBERS[usize::from(ctx.route.id as u8)] {
            return Self::Current;
        }
        let client = Self::of(ctx.headers());
        let is_settings = ctx.route.id == RouteId::ReadNamespace;
        if is_settings && app.reader.state().cluster_version() < Feature::RolloutSettings.version() {
            return client.min(Self::V4);
        }
        client
    }

    /// The paths in `object` of the members that this release does not know.
    fn unknown_members(self, object: Object) -> Vec<Vec<&'static str>> {
        let mut paths = Vec::new();
        for &(since, owner, path) in MEMBERS {
            if since <= self {
                continue;
            }
            if owner == object {
                paths.push(path.to_vec());
            } else if owner == Object::Governance && object == Object::Settings {
                paths.push([&["governance"][..], path].concat());
            }
        }
        paths
    }

    /// Drops a rejection that this release cannot parse. Its client still shows the problem's detail.
    pub(super) fn hide_rejection(self, problem: &mut Problem) {
        let came_with_v4 = matches!(
            problem.rejection.as_deref(),
            Some(Rejection::RolloutRefused { .. } | Rejection::VersionErased { .. } | Rejection::ValueInUse { .. })
        );
        if came_with_v4 && self < Self::V4 {
            problem.rejection = None;
        }
    }

    /// Removes the members that this release does not know from a response of `route`.
    pub(super) async fn hide_members(
        self,
        route: RouteId,
        response: Response<Body>,
    ) -> Result<Response<Body>, Problem> {
        let mut paths = Vec::new();
        for &(routes, object, place) in PLACES {
            if routes.contains(&route) {
                for member in self.unknown_members(object) {
                    paths.push([place, member.as_slice()].concat());
                }
            }
        }
        if paths.is_empty() {
            return Ok(response);
        }
        let (head, body) = response.into_parts();
        let bytes = to_bytes(body, usize::MAX).await;
        let bytes = bytes.map_err(|error| Problem::new(ProblemType::Internal, error.to_string()))?;
        if !may_need_edit(&bytes, &paths) {
            return Ok(Response::from_parts(head, Body::from(bytes)));
        }
        let bytes = edit_json(bytes, |json| {
            for path in &paths {
                remove(json, path);
            }
            replace_erased_places(json);
        })?;
        Ok(Response::from_parts(head, Body::from(bytes)))
    }

    /// Adds the stored members that this release does not know to the `body` of an update. Call it after checking the
    /// login's proof and fingerprinting the request, since both cover the bytes that the client sent.
    pub(super) async fn keep_members(
        self,
        app: &App,
        route: RouteId,
        namespace: &NamespacePath,
        body: Bytes,
    ) -> Result<Bytes, Problem> {
        if !matches!(route, RouteId::WriteIdentity | RouteId::WriteNamespace) {
            return Ok(body);
        }
        app.read_barrier().await?;
        let state = app.reader.state();
        if route == RouteId::WriteIdentity {
            let stored = state.cluster().map_or(Value::Null, |cluster| json!(cluster.identity));
            return edit_json(body, |json| {
                for path in self.unknown_members(Object::Identity) {
                    restore(json, &stored, &path);
                }
            });
        }
        let stored = state
            .namespace(namespace)
            .map_or(Value::Null, |found| json!(found.settings));
        edit_json(body, |json| self.restore_settings(json, &stored))
    }

    /// `body` has either all settings, or one member of them or of their governance, such as `workflow`.
    fn restore_settings(self, body: &mut Value, stored: &Value) {
        let is_whole = body.get("governance").is_some();
        for path in self.unknown_members(Object::Settings) {
            match path.as_slice() {
                _ if is_whole => restore(body, stored, &path),
                // An update of one member leaves the other members unchanged, so they need no restoring.
                [_] | ["governance", _] => {}
                ["governance", rest @ ..] => restore(body, &stored["governance"], rest),
                rest => restore(body, stored, rest),
            }
        }
    }
}

/// Whether audit listings must leave out comments, whose action the client does not know. The query has to skip them,
/// so that its pages stay full.
pub(super) fn hides_comments(headers: &HeaderMap) -> bool {
    Release::of(headers) < Release::V3
}

/// Whether the client may be a plugin up to 0.5, which submits the plan of a revert without its values.
pub(super) fn drops_planned_values(headers: &HeaderMap) -> bool {
    let Some(agent) = headers.get(USER_AGENT) else {
        return false;
    };
    Release::of(headers) < Release::Current || agent.as_bytes().starts_with(b"confman-client/0.5.")
}

/// Whether responses have `delivery`, `actions` and `unreached`. Handlers ask beforehand, because removing these from a
/// finished response would encode its JSON again, and could change how values are written.
pub(super) fn shows_delivery(headers: &HeaderMap) -> bool {
    Release::of(headers) == Release::Current
}

/// Removes `change.restsOn` and `change.undoes` from a page of audit events if the client would fail on them. [`PLACES`]
/// cannot list the audit routes, because they also stream exports.
pub(super) fn hide_audit_members(headers: &HeaderMap, events: &mut [AuditEvent]) {
    if Release::of(headers) == Release::Current {
        return;
    }
    for change in events.iter_mut().filter_map(|event| event.change.as_mut()) {
        change.rests_on = None;
        change.undoes = None;
    }
}

/// Whether a response mentions an erasure or the first member of any of the `paths`. A request that changes values has
/// neither, and searching it is much cheaper than parsing it.
fn may_need_edit(response: &[u8], paths: &[Vec<&str>]) -> bool {
    let text = std::str::from_utf8(response).unwrap_or_default();
    let mut names: Vec<&str> = paths.iter().filter_map(|path| path.first().copied()).collect();
    names.dedup();
    text.contains("erasure") || names.into_iter().any(|name| name == "*" || text.contains(name))
}

/// Replaces an erasure's targets with a placeholder if one is a `place`, which release 0.4 cannot decode. Given an
/// empty list, that release's plugin would approve the request without showing a plan. Planning the placeholder fails,
/// so the plugin can list and reject the request, but not approve it.
fn replace_erased_places(request: &mut Value) {
    if let Some(Value::Array(targets)) = request.pointer_mut("/erasure/targets")
        && targets.iter().any(|target| target["kind"] == "place")
    {
        *targets = vec![json!({"kind": "event", "id": "(places that need a client of 0.5 or later)"})];
    }
}

/// Returns the very same bytes if they are not JSON or `edit` changes nothing, so that values keep their spelling.
fn edit_json(bytes: Bytes, edit: impl FnOnce(&mut Value)) -> Result<Bytes, Problem> {
    let Ok(original) = serde_json::from_slice::<Value>(&bytes) else {
        return Ok(bytes);
    };
    let mut edited = original.clone();
    edit(&mut edited);
    if edited == original {
        return Ok(bytes);
    }
    reply::to_json(&edited).map(Bytes::from)
}

fn remove(json: &mut Value, path: &[&str]) {
    match (json, path) {
        (Value::Array(items), ["*", rest @ ..]) => {
            for item in items {
                remove(item, rest);
            }
        }
        (Value::Object(workflow), [MACHINE_RULES]) => remove_machine_rules(workflow),
        (Value::Object(members), [name]) => {
            members.remove(*name);
        }
        (Value::Object(members), [name, rest @ ..]) => {
            if let Some(member) = members.get_mut(*name) {
                remove(member, rest);
            }
        }
        _ => {}
    }
}

/// Copies the member at `path` from `stored`, unless the client removed its parent. Items of lists match by `name`.
fn restore(json: &mut Value, stored: &Value, path: &[&str]) {
    match (json, path) {
        (Value::Array(items), ["*", rest @ ..]) => {
            for item in items {
                let mut candidates = stored.as_array().into_iter().flatten();
                if let Some(same) = candidates.find(|candidate| candidate.get("name") == item.get("name")) {
                    restore(item, same, rest);
                }
            }
        }
        (Value::Object(workflow), [MACHINE_RULES]) => restore_machine_rules(workflow, stored),
        (Value::Object(members), [name]) => {
            if let Some(value) = stored.get(*name) {
                members.entry(*name).or_insert_with(|| value.clone());
            }
        }
        (Value::Object(members), [name, rest @ ..]) => {
            if let Some(member) = members.get_mut(*name) {
                restore(member, &stored[*name], rest);
            }
        }
        _ => {}
    }
}

fn remove_machine_rules(workflow: &mut Map<String, Value>) {
    if let Some(Value::Array(rules)) = workflow.get_mut("approvers") {
        rules.retain(|rule| rule["machines"] != true);
        if rules.is_empty() {
            workflow.remove("approvers");
        }
    }
}

/// Puts each rule back at its position, so that writing back what was read changes nothing.
fn restore_machine_rules(workflow: &mut Map<String, Value>, stored: &Value) {
    let mut sent = workflow
        .get("approvers")
        .and_then(Value::as_array)
        .into_iter()
        .flatten();
    // A program without a `User-Agent` may well know these rules.
    if sent.any(|rule| rule.get("machines").is_some()) {
        return;
    }
    let stored = stored["approvers"].as_array().into_iter().flatten();
    for (position, rule) in stored.enumerate().filter(|(_, rule)| rule["machines"] == true) {
        if let Value::Array(rules) = workflow.entry("approvers").or_insert_with(|| json!([])) {
            rules.insert(position.min(rules.len()), rule.clone());
        }
    }
}

#[cfg(test)]
mod tests {
    use http::HeaderValue;

    use super::*;

    #[test]
    fn only_typed_clients_up_to_0_4_are_adapted() {
        for (agent, release) in [
            ("confman-client/0.1.0", Release::V1),
            ("confman-client/0.4.2", Release::V4),
            ("confman-client/0.5.0", Release::Current),
            ("confman-client/0.10.0", Release::Current),
            ("curl/0.4.0", Release::Current),
        ] {
            let headers = HeaderMap::from_iter([(USER_AGENT, HeaderValue::from_static(agent))]);
            assert_eq!(Release::of(&headers), release, "{agent}");
        }
    }

    #[tokio::test]
    async fn erasure_of_places_stays_an_erasure_that_0_4_can_decode() {
        for (kind, expected) in [("place", "event"), ("version", "version")] {
            let response = reply::json(&json!({"erasure": {"targets": [{"kind": kind}]}})).expect("a response");
            let adapted = Release::V4.hide_members(RouteId::ReadPublishRequest, response).await;
            let bytes = to_bytes(adapted.expect("a response").into_body(), usize::MAX).await;
            let request: Value = serde_json::from_slice(&bytes.expect("a body")).expect("JSON");
            assert_eq!(request["erasure"]["targets"][0]["kind"], expected);
        }
    }

    #[test]
    fn members_of_list_items_are_restored_by_name() {
        let path = ["forges", "*", "bots"];
        let stored = json!({"forges": [{"name": "old", "bots": ["a"]}, {"name": "kept", "bots": ["b"]}]});
        let sent = json!({"forges": [{"name": "kept"}, {"name": "new"}]});
        let mut body = sent.clone();
        restore(&mut body, &stored, &path);
        assert_eq!(
            body,
            json!({"forges": [{"name": "kept", "bots": ["b"]}, {"name": "new"}]})
        );
        remove(&mut body, &path);
        assert_eq!(body, sent);
    }

    #[test]
    fn part_gets_back_only_its_own_members() {
        let stored = json!({"governance": {"workflow": {"autoUndo": true}, "historyRetention": {"allCopies": true}}});
        for (mut body, expected) in [
            (json!({"workflow": {}}), json!({"workflow": {"autoUndo": true}})),
            (json!({"workflow": null}), json!({"workflow": null})),
            (json!({"roles": {}}), json!({"roles": {}})),
        ] {
            Release::V3.restore_settings(&mut body, &stored);
            assert_eq!(body, expected);
        }
    }
}
