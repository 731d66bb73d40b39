//! Which request headers mean something to each route.

use crate::routes::operation::IDEMPOTENCY_HEADERS;
use crate::routes::{Route, RouteId};

/// What `If-Match` is compared with, where it is.
pub(super) fn if_match(route: &Route) -> Option<(&'static str, &'static str)> {
    let about = if route.id == RouteId::WriteConfig {
        "digest in quotes that the live value must have"
    } else {
        "what is there must have this entity tag"
    };
    route.is_conditional().then_some(("If-Match", about))
}

/// `If-None-Match` of a write, where there is one: not to replace what somebody else has just made.
pub(super) fn if_none_match(route: &Route) -> Option<(&'static str, &'static str)> {
    let creates = matches!(
        route.id,
        RouteId::WriteConfig | RouteId::WriteDraft | RouteId::WriteNamespace | RouteId::WriteSchema
    );
    creates.then_some(("If-None-Match", "`*`: only if there is nothing yet"))
}

/// Headers of the answer where the route succeeds, and what they say.
pub(super) fn response_headers(route: &Route) -> impl Iterator<Item = (&'static str, &'static str)> {
    use RouteId as Id;
    let is_one_of = |ids: &[RouteId]| ids.contains(&route.id);
    let reads = route.query.iter().any(|parameter| parameter.name == "consistency");
    let writes = route.id == Id::IssueKey || route.id.operation().headers == IDEMPOTENCY_HEADERS;
    let values = is_one_of(&[Id::ReadConfig, Id::Effective]);
    let has_etag = is_one_of(&[Id::EffectiveRoot, Id::ReadDraft, Id::WriteDraft, Id::WriteConfig])
        || is_one_of(&[Id::ReadNamespace, Id::WriteNamespace, Id::CreateNamespace])
        || is_one_of(&[Id::ReadSchema, Id::WriteSchema]);
    let has_location = is_one_of(&[Id::OpenPublishRequest, Id::CreateNamespace, Id::IssueKey]);
    let headers = [
        (reads, "Confman-Index", "log index that the answer has seen at least"),
        (
            writes,
            "Confman-Index",
            "log index of the write: what to read with consistency=index=N",
        ),
        (
            reads,
            "Confman-Age-Ms",
            "how long ago this was known to be the newest state",
        ),
        (values || has_etag, "ETag", "entity tag, for If-Match and If-None-Match"),
        (
            values || route.id == Id::WriteConfig,
            "Confman-Version",
            "of a key: number of the version",
        ),
        (
            route.id == Id::ReadConfig,
            "Confman-Rotation-Due",
            "of a key: since when its value should have been replaced",
        ),
        (
            values,
            "Confman-Deprecated",
            "of a deprecated key: what to use instead, percent-encoded where it is not ASCII",
        ),
        (has_location, "Location", "path of what was made"),
    ];
    headers
        .into_iter()
        .filter_map(|(applies, name, about)| applies.then_some((name, about)))
}
