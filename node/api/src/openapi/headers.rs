//! Which request headers mean something to each route.

use crate::routes::operation::IDEMPOTENT;
use crate::routes::{Route, RouteId};

/// What `If-Match` is compared with, where it is.
pub(super) fn precondition(route: &Route) -> Option<(&'static str, &'static str)> {
    let about = if route.id == RouteId::WriteConfig {
        "digest in quotes that the live value must have"
    } else {
        "what is there must have this entity tag"
    };
    route.is_conditional().then_some(("If-Match", about))
}

/// `If-None-Match` of a write, where there is one: not to replace what somebody else has just made.
pub(super) fn absence(route: &Route) -> Option<(&'static str, &'static str)> {
    let creates = matches!(
        route.id,
        RouteId::WriteConfig | RouteId::WriteDraft | RouteId::WriteNamespace | RouteId::WriteSchema
    );
    creates.then_some(("If-None-Match", "`*`: only if there is nothing yet"))
}

/// Headers of the answer where the route succeeds, and what they say.
pub(super) fn answered(route: &Route) -> impl Iterator<Item = (&'static str, &'static str)> {
    use RouteId as Id;
    let of = |ids: &[RouteId]| ids.contains(&route.id);
    let reads = route.query.iter().any(|parameter| parameter.name == "consistency");
    let writes = route.id == Id::IssueKey || route.id.operation().headers == IDEMPOTENT;
    let values = of(&[Id::ReadConfig, Id::Effective]);
    let tagged = of(&[Id::EffectiveRoot, Id::ReadDraft, Id::WriteDraft, Id::WriteConfig])
        || of(&[Id::ReadNamespace, Id::WriteNamespace, Id::CreateNamespace])
        || of(&[Id::ReadSchema, Id::WriteSchema]);
    let located = of(&[Id::OpenPublishRequest, Id::CreateNamespace, Id::IssueKey]);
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
        (values || tagged, "ETag", "entity tag, for If-Match and If-None-Match"),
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
        (located, "Location", "path of what was made"),
    ];
    headers
        .into_iter()
        .filter_map(|(applies, name, about)| applies.then_some((name, about)))
}
