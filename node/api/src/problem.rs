//! Error responses. Every failure is an RFC 9457 `application/problem+json` document with a stable type.

use confman_core::ids::ConfigKey;
use confman_core::outcome::Rejection;
use confman_core::schema::Violation;
use confman_core::setting_name::show_keys;
use confman_core::value::ValueError;
use confman_core::warning::Warning;
use serde::{Deserialize, Serialize};
use utoipa::ToSchema;
use utoipa::openapi::schema::{ObjectBuilder, SchemaType, Type};

use crate::limits;
use crate::merge::ConflictedFile;

/// Media type of a problem.
pub const PROBLEM_JSON: &str = "application/problem+json";

const TYPE_PREFIX: &str = "https://confman.io/problems/";

macro_rules! problem_types {
    ($($(#[$doc:meta])* $variant:ident = $name:literal, $status:literal, $title:literal;)+) => {
        /// Stable type of a problem; its URI is `https://confman.io/problems/NAME`, its page `docs/problems/NAME.md`.
        #[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
        pub enum ProblemType {
            $($(#[$doc])* $variant,)+
        }

        impl ProblemType {
            /// All problem types, in declaration order.
            pub const ALL: &[Self] = &[$(Self::$variant,)+];

            /// Returns the last segment of the type's URI.
            pub const fn name(self) -> &'static str {
                match self { $(Self::$variant => $name,)+ }
            }

            /// Returns the type's full URI.
            pub const fn uri(self) -> &'static str {
                match self { $(Self::$variant => concat!("https://confman.io/problems/", $name),)+ }
            }

            /// Returns the HTTP status code.
            pub const fn status(self) -> u16 {
                match self { $(Self::$variant => $status,)+ }
            }

            /// Returns the title, which is the same for every occurrence.
            pub const fn title(self) -> &'static str {
                match self { $(Self::$variant => $title,)+ }
            }
        }
    };
}

problem_types! {
    /// The path is not a valid namespace, key or ID.
    InvalidPath = "invalid-path", 400, "The path is not valid";
    /// The request body is malformed or not valid for the route.
    InvalidBody = "invalid-body", 400, "The body is not valid";
    /// A query parameter or header is not valid.
    InvalidParameter = "invalid-parameter", 400, "A parameter is not valid";
    /// Credentials are missing or not valid.
    Unauthorized = "unauthorized", 401, "Credentials are missing or not valid";
    /// The caller lacks permission.
    Forbidden = "forbidden", 403, "Permission denied";
    /// The requester cannot review their own change.
    SelfApproval = "self-approval", 403, "Self-approval is not allowed";
    /// A stamp is not valid for this action.
    InvalidStamp = "invalid-stamp", 403, "The stamp is not valid";
    /// The resource does not exist, or the caller may not read it.
    NotFound = "not-found", 404, "Not found";
    /// The route does not support this method.
    MethodNotAllowed = "method-not-allowed", 405, "Method not allowed";
    /// None of the accepted media types can be produced.
    NotAcceptable = "not-acceptable", 406, "No acceptable representation";
    /// The request did not arrive in time.
    RequestTimeout = "request-timeout", 408, "Request timeout";
    /// The current state does not allow the request.
    Conflict = "conflict", 409, "The request conflicts with the current state";
    /// The namespace does not allow direct writes; submit a publish request.
    ApprovalRequired = "approval-required", 409, "Approval is required";
    /// The reviewed digest differs from the digest of the request.
    DigestMismatch = "digest-mismatch", 409, "The reviewed digest does not match";
    /// A Kubernetes object manages the resource; change that object instead.
    ManagedByKubernetes = "managed-by-kubernetes", 409, "The resource is managed by Kubernetes";
    /// The live version has changed since the request was submitted.
    Superseded = "superseded", 409, "The request was superseded";
    /// The precondition, such as `If-Match`, was not met.
    PreconditionFailed = "precondition-failed", 412, "Precondition failed";
    /// A size limit was exceeded.
    TooLarge = "too-large", 413, "A size limit was exceeded";
    /// The route does not accept the body's media type.
    UnsupportedMediaType = "unsupported-media-type", 415, "The media type is not supported";
    /// The `Idempotency-Key` was already used for a different write.
    IdempotencyKeyReused = "idempotency-key-reused", 409, "The idempotency key was used for a different request";
    /// The request is well-formed, but its content violates a schema or another rule.
    ValidationFailed = "validation-failed", 422, "Validation failed";
    /// The caller sends too many requests, at once or over time.
    RateLimited = "rate-limited", 429, "Too many requests";
    /// The request's header is too large.
    HeaderTooLarge = "header-too-large", 431, "The header is too large";
    /// An internal error of the node.
    Internal = "internal", 500, "Internal server error";
    /// A new namespace lacks some of the values that its `ConfigSet`s and those of its ancestors list.
    AwaitingValues = "awaiting-values", 503, "The first values are not published yet";
    /// The signing keys of the token's issuer cannot be fetched right now; the token may be valid.
    IssuerUnavailable = "issuer-unavailable", 503, "The issuer of the token cannot be reached";
    /// No leader was available before the request's deadline; nothing was written.
    NoLeader = "no-leader", 503, "The cluster has no leader";
    /// The cluster is not bootstrapped, or its cluster version has not reached the lowest that this release serves.
    NotInitialised = "not-initialised", 503, "The cluster is not initialised";
    /// Too many requests at once; nothing was written.
    Overloaded = "overloaded", 503, "The node is overloaded";
    /// The node's state is older than the read allows.
    TooStale = "too-stale", 503, "The state of this node is stale";
    /// The write may or may not have been applied. Read the state to find out, or retry with the same idempotency key.
    OutcomeUnknown = "outcome-unknown", 504, "The outcome is not known";
    /// The volume is (almost) full; nothing was written.
    StorageFull = "storage-full", 507, "The storage is full";
}

impl ProblemType {
    /// Returns the type with this URI, or `None` if it is unknown.
    pub fn from_uri(uri: &str) -> Option<Self> {
        let name = uri.strip_prefix(TYPE_PREFIX)?;
        Self::ALL.iter().copied().find(|candidate| candidate.name() == name)
    }

    /// Maps a rejection by the state machine to its problem type.
    pub const fn for_rejection(rejection: &Rejection) -> Self {
        match rejection {
            Rejection::ClusterNotInitialised => Self::NotInitialised,
            Rejection::InvalidField { .. } => Self::InvalidBody,
            Rejection::InvalidStamp { .. }
            | Rejection::UnknownStampKey { .. }
            | Rejection::StampKeyExpired { .. }
            | Rejection::StampReplayed
            | Rejection::WrongDecision { .. } => Self::InvalidStamp,

            Rejection::ClusterAlreadyInitialised { .. }
            | Rejection::NewerClusterVersion { .. }
            | Rejection::StaleGovernanceStamp
            | Rejection::NamespaceDeleted { .. }
            | Rejection::PathClaimed { .. }
            | Rejection::NameTaken { .. }
            | Rejection::RequestIdReused { .. }
            | Rejection::RequestNotPending { .. }
            | Rejection::AlreadyReviewed { .. }
            | Rejection::NamespaceNotEmpty { .. }
            | Rejection::FinalKey { .. }
            | Rejection::VersionErased { .. }
            | Rejection::ValueInUse { .. }
            | Rejection::SchemaInUse { .. }
            | Rejection::VerdictOutdated
            | Rejection::NotEnoughApprovals { .. }
            | Rejection::ApiKeyNameTaken { .. }
            | Rejection::Frozen { .. }
            | Rejection::UndoUnavailable { .. }
            | Rejection::RolloutRefused { .. }
            | Rejection::NotCoveredByPullRequests { .. }
            | Rejection::VersionMismatch { .. } => Self::Conflict,

            Rejection::LooseningNeedsApproval { .. } | Rejection::ApprovalRequired { .. } => Self::ApprovalRequired,
            Rejection::BelowFloor { .. }
            | Rejection::ValidationFailed { .. }
            | Rejection::WarningsDenied { .. }
            | Rejection::BreaksReaders { .. }
            | Rejection::PlainSecretInObject { .. }
            | Rejection::NotSealed { .. } => Self::ValidationFailed,
            Rejection::IdempotencyKeyReused => Self::IdempotencyKeyReused,

            Rejection::NotDelegated { .. }
            | Rejection::Forbidden { .. }
            | Rejection::NotHuman { .. }
            | Rejection::NotRequester { .. }
            | Rejection::UnmappedIdentity { .. }
            | Rejection::ChannelClosed { .. }
            | Rejection::KeyNotAccepted { .. } => Self::Forbidden,
            Rejection::ManagedByKubernetes { .. } => Self::ManagedByKubernetes,

            Rejection::NamespaceNotFound { .. }
            | Rejection::DraftNotFound { .. }
            | Rejection::KeyNotFound { .. }
            | Rejection::KeyInherited { .. }
            | Rejection::VersionNotFound { .. }
            | Rejection::SchemaNotFound { .. }
            | Rejection::ApiKeyNotFound { .. }
            | Rejection::RequestNotFound { .. } => Self::NotFound,

            Rejection::SelfApproval { .. } => Self::SelfApproval,
            Rejection::DigestMismatch { .. } => Self::DigestMismatch,
            Rejection::PreconditionFailed | Rejection::RevisionMismatch { .. } => Self::PreconditionFailed,
        }
    }
}

/// An error response, as defined by RFC 9457, with additional members.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
#[serde(rename_all = "camelCase")]
pub struct Problem {
    /// Stable URI of the problem type: `https://confman.io/problems/NAME`.
    #[serde(rename = "type")]
    pub type_uri: String,
    /// Short summary, which is the same for every occurrence of the type.
    pub title: String,
    /// The HTTP status code.
    pub status: u16,
    /// What went wrong in this occurrence, and how to fix it.
    pub detail: String,
    /// Path of the request.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub instance: Option<String>,
    /// W3C trace ID of the request, for finding it in the logs.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub trace_id: Option<String>,
    /// The invalid field, parameter, header or part of the path.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub field: Option<String>,
    /// The limit that was exceeded, or the required format.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub limit: Option<String>,
    /// The schema violations, each with its JSON pointer and keyword.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    #[schema(value_type = Vec<Object>)]
    pub violations: Vec<Violation>,
    /// In the dry run of a publish request, the secrets among the keys that have violations.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    #[schema(value_type = Vec<String>)]
    pub secret_keys: Vec<ConfigKey>,
    /// The warnings that caused the rejection: those that break readers, or that `workflow.warnings: deny` refuses.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub warnings: Vec<Warning>,
    /// The files that keep a revert from being merged. Send them back as `resolved`, without the conflict markers.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub conflicts: Vec<ConflictedFile>,
    /// Seconds to wait before retrying; also sent in the `Retry-After` header.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub retry_after: Option<u64>,
    /// The structured rejection, if the state machine rejected the request.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schema(schema_with = rejection_schema)]
    pub rejection: Option<Box<Rejection>>,
}

fn rejection_schema() -> ObjectBuilder {
    let description = "The structured rejection, if the state machine rejected the request. One without details is \
                       only its name.";
    ObjectBuilder::new()
        .schema_type(SchemaType::from_iter([Type::Object, Type::String, Type::Null]))
        .description(Some(description))
}

impl Problem {
    /// Creates a problem of type `kind`, with no optional members. Nested keys in `detail` get slashes.
    pub fn new(kind: ProblemType, detail: impl Into<String>) -> Self {
        Self {
            type_uri: kind.uri().to_owned(),
            title: kind.title().to_owned(),
            status: kind.status(),
            detail: show_keys(detail.into()),
            instance: None,
            trace_id: None,
            field: None,
            limit: None,
            violations: Vec::new(),
            secret_keys: Vec::new(),
            warnings: Vec::new(),
            conflicts: Vec::new(),
            retry_after: None,
            rejection: None,
        }
    }

    /// Creates the response to a value that cannot be parsed, or exceeds a limit.
    pub fn from_value_error(error: &ValueError) -> Self {
        let problem = |kind| Self::new(kind, error.to_string()).field("value");
        match error {
            ValueError::TooLarge { .. } => problem(ProblemType::TooLarge).limit(limits::VALUE.format_value()),
            ValueError::TooDeep { .. } => problem(ProblemType::InvalidBody).limit(limits::VALUE_DEPTH.format_value()),
            ValueError::Malformed(_)
            | ValueError::InexactNumber(_)
            | ValueError::DuplicateMember(_)
            | ValueError::BadReference { .. }
            | ValueError::BadBase64(_) => problem(ProblemType::InvalidBody),
        }
    }

    /// Creates the response to a command that the state machine rejected.
    pub fn from_rejection(rejection: Rejection) -> Self {
        let mut problem = Self::new(ProblemType::for_rejection(&rejection), rejection.to_string());
        if let Rejection::InvalidField { field, .. } | Rejection::BelowFloor { field, .. } = &rejection {
            problem.field = Some(field.clone());
        }
        if let Rejection::ValidationFailed { violations } = &rejection {
            for mut violation in violations.iter().cloned() {
                violation.message = show_keys(violation.message);
                problem.violations.push(violation);
            }
        }
        if let Rejection::WarningsDenied { warnings } | Rejection::BreaksReaders { warnings } = &rejection {
            problem.warnings.clone_from(warnings);
        }
        problem.rejection = Some(Box::new(rejection));
        problem
    }

    /// Sets `field`, which names the invalid field, parameter or header.
    #[must_use]
    pub fn field(mut self, field: impl Into<String>) -> Self {
        self.field = Some(field.into());
        self
    }

    /// Sets `limit`, which tells the caller the limit that was exceeded or the format that was expected.
    #[must_use]
    pub fn limit(mut self, limit: impl Into<String>) -> Self {
        self.limit = Some(limit.into());
        self
    }

    /// Sets the number of seconds to wait before retrying.
    #[must_use]
    pub fn retry_after(mut self, seconds: u64) -> Self {
        self.retry_after = Some(seconds);
        self
    }

    /// Returns the problem's type, or `None` if this version does not know it.
    pub fn kind(&self) -> Option<ProblemType> {
        ProblemType::from_uri(&self.type_uri)
    }

    /// Whether a node of any release wrote this problem, and not a proxy.
    #[cfg(feature = "client")]
    pub(crate) fn is_from_confman(&self) -> bool {
        self.type_uri.starts_with(TYPE_PREFIX)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn every_problem_type_round_trips_through_uri() {
        for kind in ProblemType::ALL {
            assert_eq!(ProblemType::from_uri(kind.uri()), Some(*kind));
            assert!((400..600).contains(&kind.status()), "{}", kind.name());
        }
    }

    /// The problem URIs link to these pages.
    #[test]
    fn every_problem_type_has_matching_docs_page() {
        let dir = std::path::Path::new("../../docs/problems");
        let index = std::fs::read_to_string(dir.join("README.md")).expect("docs/problems has an index");
        for kind in ProblemType::ALL {
            let (name, status) = (kind.name(), kind.status());
            let page = std::fs::read_to_string(dir.join(format!("{name}.md"))).unwrap_or_default();
            let lines: Vec<_> = page.lines().collect();
            let described = format!("{}. Type: `{}`", kind.title(), kind.uri());
            assert_eq!(
                lines.get(..3),
                Some([format!("# `{name}` ({status})").as_str(), "", &described].as_slice()),
                "docs/problems/{name}.md"
            );
            for heading in ["## What happened", "## Typical causes", "## What to do"] {
                assert!(lines.contains(&heading), "docs/problems/{name}.md has no {heading:?}");
            }
            let row = format!("| {status} | [`{name}`]({name}.md): ");
            assert!(index.contains(&row), "docs/problems/README.md has no row {row:?}");
        }
    }

    #[test]
    fn approval_required_problem_names_the_way_out() {
        let namespace = confman_core::ids::NamespacePath::root();
        let problem = Problem::from_rejection(Rejection::ApprovalRequired {
            namespace,
            cause: String::new(),
        });
        let expected = "/ requires approval; submit a publish request";
        assert_eq!(problem.detail, expected);
    }

    #[test]
    fn rejection_round_trips_through_json() {
        let rejection = Rejection::InvalidField {
            field: "spec.reason".to_owned(),
            detail: "3000 bytes, the limit is 2048".to_owned(),
        };
        let problem = Problem::from_rejection(rejection);
        let text = serde_json::to_string(&problem).expect("a problem serialises");
        let back: Problem = serde_json::from_str(&text).expect("and parses");
        assert_eq!(back, problem);
        assert_eq!(back.field.as_deref(), Some("spec.reason"));
        assert_eq!(back.kind(), Some(ProblemType::InvalidBody));
    }
}
