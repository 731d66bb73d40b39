//! Derives the problem responses of each route for the `OpenAPI` document, from its parameters, access level and
//! method.

use std::collections::BTreeMap;

use utoipa::openapi::schema::AllOfBuilder;
use utoipa::openapi::{ContentBuilder, ObjectBuilder, Ref, Response, ResponseBuilder, Type};

use crate::problem::{PROBLEM_JSON, ProblemType};
use crate::routes::{Access, Method, Route, RouteId};

/// Problems that any route can return: an invalid parameter, oversized headers, a timeout or an internal error.
const COMMON_PROBLEMS: &[ProblemType] = &[
    ProblemType::InvalidParameter,
    ProblemType::RequestTimeout,
    ProblemType::HeaderTooLarge,
    ProblemType::Internal,
];
const AUTHENTICATION_PROBLEMS: &[ProblemType] = &[
    ProblemType::Unauthorized,
    ProblemType::Forbidden,
    ProblemType::RateLimited,
    ProblemType::IssuerUnavailable,
    ProblemType::Overloaded,
];
/// Problems of routes with a path parameter.
const PATH_PROBLEMS: &[ProblemType] = &[ProblemType::InvalidPath, ProblemType::NotFound];
/// Problems of reads that may wait until the node's state is recent enough.
const CONSISTENCY_PROBLEMS: &[ProblemType] = &[ProblemType::NoLeader, ProblemType::TooStale];
/// Problems of routes that negotiate the response format through `Accept`.
const NEGOTIATION_PROBLEMS: &[ProblemType] = &[ProblemType::NotAcceptable];
const MAX_AGE_PROBLEMS: &[ProblemType] = &[ProblemType::TooStale];
/// Problems of writes: an invalid body, a rejection by the state machine, or a failure to commit.
const WRITE_PROBLEMS: &[ProblemType] = &[
    ProblemType::InvalidBody,
    ProblemType::NotFound,
    ProblemType::SelfApproval,
    ProblemType::InvalidStamp,
    ProblemType::Conflict,
    ProblemType::ApprovalRequired,
    ProblemType::DigestMismatch,
    ProblemType::ManagedByKubernetes,
    ProblemType::Superseded,
    ProblemType::PreconditionFailed,
    ProblemType::TooLarge,
    ProblemType::UnsupportedMediaType,
    ProblemType::ValidationFailed,
    ProblemType::IdempotencyKeyReused,
    ProblemType::NoLeader,
    ProblemType::NotInitialised,
    ProblemType::OutcomeUnknown,
    ProblemType::StorageFull,
];

/// Returns the problem types that the document lists for `route`, in declaration order.
pub(super) fn problem_types(route: &Route) -> Vec<ProblemType> {
    let is_write = route.method != Method::Get;
    let has_parameter = |name: &str| route.query.iter().any(|parameter| parameter.name == name);
    let is_watch = route.pattern.starts_with("/api/v1/watch");
    let is_reader_list = route.pattern.starts_with("/api/v1/readers");
    let is_rollout = route.pattern.starts_with("/api/v1/rollouts");
    let is_authorized_read = route.access == Access::Known && !is_write && has_parameter("consistency");
    let negotiates = !is_write && has_content_negotiation(route) || is_watch || route.is_spring();
    let is_adapter = route.is_spring() || ["/v1/kv", "/azure/"].iter().any(|it| route.pattern.starts_with(it));
    let serves_applications = !is_write && (has_content_negotiation(route) || is_adapter);
    let sets = [
        (true, COMMON_PROBLEMS),
        (
            route.access != Access::Open || matches!(route.id, RouteId::AdmitDeploy | RouteId::AdmitSecrets),
            AUTHENTICATION_PROBLEMS,
        ),
        (route.pattern.contains('{'), PATH_PROBLEMS),
        (
            has_parameter("consistency") || is_watch || is_reader_list || is_rollout,
            CONSISTENCY_PROBLEMS,
        ),
        (has_parameter("maxAge"), MAX_AGE_PROBLEMS),
        // Anything that the caller may not read is reported as not found, even the root.
        (
            is_authorized_read || is_reader_list || is_rollout,
            &[ProblemType::NotFound],
        ),
        (serves_applications, &[ProblemType::AwaitingValues]),
        (negotiates, NEGOTIATION_PROBLEMS),
        (is_write, WRITE_PROBLEMS),
    ];
    let sets = sets.iter().filter(|(applies, _)| *applies);
    let mut types: Vec<_> = sets.flat_map(|(_, types)| types.iter().copied()).collect();
    types.sort_unstable();
    types.dedup();
    types
}

fn has_content_negotiation(route: &Route) -> bool {
    ["/api/v1/config", "/api/v1/effective"]
        .iter()
        .any(|prefix| route.pattern.starts_with(prefix))
}

fn problem_types_by_status(route: &Route) -> BTreeMap<u16, Vec<ProblemType>> {
    let mut by_status: BTreeMap<u16, Vec<ProblemType>> = BTreeMap::new();
    for kind in problem_types(route) {
        by_status.entry(kind.status()).or_default().push(kind);
    }
    by_status
}

/// Returns each error status of `route` with a reference to one of the [`response_components`].
pub(super) fn response_refs(route: &Route) -> impl Iterator<Item = (String, Ref)> {
    let named = |(status, types): (u16, Vec<_>)| (status.to_string(), Ref::from_response_name(component_name(&types)));
    problem_types_by_status(route).into_iter().map(named)
}

/// Returns every problem response that a route of the public port refers to.
pub(super) fn response_components() -> BTreeMap<String, Response> {
    let types = super::documented_routes().flat_map(|route| problem_types_by_status(route).into_values());
    types
        .map(|types| (component_name(&types), problem_response(&types)))
        .collect()
}

fn component_name(types: &[ProblemType]) -> String {
    let names: Vec<_> = types.iter().map(|kind| kind.name()).collect();
    names.join(".")
}

fn problem_response(types: &[ProblemType]) -> Response {
    let uris = types.iter().map(|kind| kind.uri());
    let uris = ObjectBuilder::new().schema_type(Type::String).enum_values(Some(uris));
    let schema = AllOfBuilder::new()
        .item(Ref::from_schema_name("Problem"))
        .item(ObjectBuilder::new().property("type", uris));
    let titles: Vec<_> = types
        .iter()
        .map(|kind| format!("`{}`: {}", kind.name(), kind.title()))
        .collect();
    ResponseBuilder::new()
        .description(titles.join("; "))
        .content(PROBLEM_JSON, ContentBuilder::new().schema(Some(schema)).build())
        .build()
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::routes::ROUTES;

    #[test]
    fn every_problem_type_is_listed_by_some_route() {
        let listed: Vec<_> = ROUTES.iter().flat_map(problem_types).collect();
        // Only returned for requests that match no route.
        let no_route = ProblemType::MethodNotAllowed;
        for kind in ProblemType::ALL.iter().filter(|kind| **kind != no_route) {
            assert!(listed.contains(kind), "{} is listed at no route", kind.name());
        }
    }

    #[test]
    fn open_read_lists_only_common_problems() {
        let health = ROUTES.iter().find(|route| route.pattern == "/health");
        assert_eq!(problem_types(health.expect("a route")), COMMON_PROBLEMS);
    }
}
