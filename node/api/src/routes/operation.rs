//! The headers, bodies and responses that rows of the route table declare for the `OpenAPI` document.

/// Names of request headers, each with its description.
pub(crate) type Headers = &'static [(&'static str, &'static str)];
/// Names of schemas: exactly one of them applies. Empty for any JSON.
pub(crate) type Schemas = &'static [&'static str];
/// Description and schema of a 202 response.
type AcceptedResponse = Option<(&'static str, &'static str)>;

/// What a route takes and returns.
pub(crate) struct Operation {
    /// Request headers, except the preconditions of writes.
    pub(crate) headers: Headers,
    pub(crate) body: Body,
    pub(crate) success: Success,
    /// The response when the change needs approval.
    pub(crate) accepted: AcceptedResponse,
}

impl Operation {
    pub(super) const DEFAULT: Self = Self {
        headers: &[],
        body: Body::None,
        success: Success::Json("the document", &[]),
        accepted: None,
    };
}

/// A request body.
#[derive(Clone, Copy)]
pub(crate) enum Body {
    None,
    Json(Schemas),
    /// JSON of this schema, or no body.
    Optional(&'static str),
    /// A value as JSON, text or bytes.
    Value,
    /// The bytes of a file.
    File,
}

/// A successful response; the status is 200 unless the name says otherwise.
#[derive(Clone, Copy)]
pub(crate) enum Success {
    Json(&'static str, Schemas),
    /// A listing of the first schema, in JSON or YAML. The others are what else the path can name, in JSON only.
    Listing(&'static str, Schemas),
    Created(&'static str, &'static str),
    NoContent,
    ValueOrPage,
    ViewOrValue,
    Audit,
    Events,
}

pub(super) const PENDING_REQUEST: AcceptedResponse = Some(("the request that others decide", "PublishRequestView"));
pub(super) const PENDING_GOVERNANCE: AcceptedResponse =
    Some(("it loosens governance, so others decide", "PendingView"));

pub(crate) const IDEMPOTENCY_HEADERS: Headers = &[(
    "Idempotency-Key",
    "names this write: sent again within a day, it is done once and answered the same",
)];
pub(super) const VALUE_HEADERS: Headers = &[
    (
        "Accept",
        "application/json (default) or application/yaml; of a key also text/plain or application/octet-stream. A listing \
         is JSON unless YAML is preferred",
    ),
    (
        "If-None-Match",
        "digest in quotes: 304 while the live value still has it",
    ),
];
pub(super) const LISTING_HEADERS: Headers = &[(
    "Accept",
    "a listing is application/json unless application/yaml is preferred",
)];
pub(super) const VIEW_HEADERS: Headers = &[
    (
        "Accept",
        "application/json (default) or application/yaml; of a namespace also text/x-dotenv or \
         text/x-java-properties; of a key also text/plain or application/octet-stream",
    ),
    (
        "If-None-Match",
        "entity tag of the last answer: 304 while it still holds",
    ),
];
pub(super) const AUDIT_HEADERS: Headers = &[(
    "Accept",
    "application/json (default) or application/yaml: a page; application/x-ndjson or application/jsonl: an export \
     of the whole chain, oldest first, with stubs for what is not shown",
)];
pub(super) const WATCH_HEADERS: Headers = &[("Last-Event-ID", "id of the last event that was seen: go on after it")];
