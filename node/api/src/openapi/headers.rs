//! Describes the precondition headers and the response headers of each route for the `OpenAPI` document.

use crate::routes::operation::IDEMPOTENCY_HEADERS;
use crate::routes::{Route, RouteId};

/// Returns the name and description of `If-Match`, if the route supports it.
pub(super) fn if_match_header(route: &Route) -> Option<(&'static str, &'static str)> {
    let description = if route.id == RouteId::WriteConfig {
        "write only if the live value has this digest, in quotes"
    } else {
        "write only if the resource has this entity tag"
    };
    route.is_conditional().then_some(("If-Match", description))
}

/// Returns the name and description of `If-None-Match`, if the route supports create-only writes.
pub(super) fn if_none_match_header(route: &Route) -> Option<(&'static str, &'static str)> {
    let supports_create_only = matches!(
        route.id,
        RouteId::WriteConfig | RouteId::WriteDraft | RouteId::WriteNamespace | RouteId::WriteSchema
    );
    supports_create_only.then_some(("If-None-Match", "`*`: write only if the resource does not exist yet"))
}

/// Returns the names and descriptions of the headers in the route's successful response.
pub(super) fn response_headers(route: &Route) -> impl Iterator<Item = (&'static str, &'static str)> {
    use RouteId as Id;
    let is_one_of = |ids: &[RouteId]| ids.contains(&route.id);
    let is_read = route.query.iter().any(|parameter| parameter.name == "consistency");
    let is_write = route.id == Id::IssueKey || route.id.operation().headers == IDEMPOTENCY_HEADERS;
    let returns_value = is_one_of(&[Id::ReadConfig, Id::Effective]);
    let has_etag = is_one_of(&[Id::EffectiveRoot, Id::ReadDraft, Id::WriteDraft, Id::WriteConfig])
        || is_one_of(&[Id::ReadNamespace, Id::WriteNamespace, Id::CreateNamespace])
        || is_one_of(&[Id::ReadSchema, Id::WriteSchema]);
    let has_location = is_one_of(&[Id::OpenPublishRequest, Id::CreateNamespace, Id::IssueKey]);
    let is_staged = is_one_of(&[Id::ListRoot, Id::ReadConfig, Id::EffectiveRoot, Id::Effective]);

    let headers = [
        (
            is_staged,
            "Confman-View",
            "with a rollout: live, canary or held. Send it as live to get the published values",
        ),
        (
            is_staged,
            "Confman-Held-Changes",
            "with a rollout: how many published changes some applications do not get yet",
        ),
        (
            is_read,
            "Confman-Index",
            "the response reflects the log at least up to this index",
        ),
        (
            is_write,
            "Confman-Index",
            "log index of the write; pass it as consistency=index=N to read your own write",
        ),
        (
            is_read,
            "Confman-Age-Ms",
            "milliseconds since the node last knew that its state was current",
        ),
        (
            returns_value || has_etag,
            "ETag",
            "entity tag, for If-Match and If-None-Match",
        ),
        (
            returns_value || route.id == Id::WriteConfig,
            "Confman-Version",
            "for a key: the version number",
        ),
        (
            route.id == Id::ReadConfig,
            "Confman-Rotation-Due",
            "for a key: the time since which its value is due for rotation",
        ),
        (
            returns_value,
            "Confman-Deprecated",
            "for a deprecated key: what to use instead, with non-ASCII characters percent-encoded",
        ),
        (
            is_one_of(&[Id::AuditRoot, Id::Audit, Id::AdminAuditRoot, Id::AdminAudit]),
            "Confman-Cluster-Id",
            "the cluster that the event IDs belong to; it changes with a recovery",
        ),
        (has_location, "Location", "path of the created resource"),
    ];

    headers
        .into_iter()
        .filter_map(|(applies, name, description)| applies.then_some((name, description)))
}
