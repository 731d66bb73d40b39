//! All limits of the HTTP API in one table. The node enforces them, and the docs and the `OpenAPI` document list them.

use std::fmt::Write as _;
use std::time::Duration;

use confman_core::backlog;
use confman_core::comment::Comment;
use confman_core::effect::MAX_DESCENDANTS;
use confman_core::ids::{ConfigKey, NamespacePath};
use confman_core::publish_request::RequestSpec;
use confman_core::schema::MAX_SCHEMA_BYTES_V2;
use confman_core::value::ConfigValue;

/// A named limit of the HTTP API.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Limit {
    /// The stable name by which error responses and the docs refer to the limit.
    pub name: &'static str,
    /// The limit, in `unit`.
    pub value: usize,
    /// Unit of the value, such as `bytes` or `ms`.
    pub unit: &'static str,
    /// The description shown in the docs.
    pub about: &'static str,
}

impl Limit {
    /// Formats the value and unit as error responses show them, such as `1048576 bytes`.
    pub fn format_value(&self) -> String {
        format!("{} {}", self.value, self.unit)
    }

    /// Returns the value as a duration. Only meaningful if the unit is `ms`.
    pub const fn duration(&self) -> Duration {
        Duration::from_millis(self.value as u64)
    }
}

macro_rules! limits {
    ($($constant:ident = $name:literal, $value:expr, $unit:literal, $about:literal;)+) => {
        $(#[doc = $about] pub const $constant: Limit = Limit {
            name: $name, value: $value, unit: $unit, about: $about,
        };)+

        /// All limits, in the order of the docs.
        pub const ALL: &[Limit] = &[$($constant,)+];
    };
}

limits! {
    PATH = "path", NamespacePath::MAX_BYTES, "bytes", "Longest path of a config namespace.";
    PATH_SEGMENTS = "path-segments", NamespacePath::MAX_SEGMENTS, "segments", "Most segments of a path.";
    KEY = "key", ConfigKey::MAX_BYTES, "bytes", "Longest key.";
    VALUE = "value", ConfigValue::MAX_BYTES, "bytes", "Largest value in canonical form.";
    COMMENT = "comment", Comment::MAX_BYTES, "bytes", "Longest comment on a publish request.";
    REQUEST_COMMENTS = "request-comments", Comment::MAX_PER_REQUEST, "comments", "Most comments on a publish request; the second half is reserved for people.";
    AUTHOR_COMMENTS = "author-comments", Comment::MAX_PER_AUTHOR, "comments", "Most comments by one author on a publish request.";
    REQUEST_KEYS = "request-keys", RequestSpec::MAX_KEYS, "keys", "Most keys of a publish request.";
    REQUEST_BYTES = "request-bytes", RequestSpec::MAX_CHANGE_SET_BYTES, "bytes", "Most bytes of all values of a publish request, drafts included.";
    QUEUED_CHANGES = "queued-changes", backlog::MAX_QUEUED_CHANGES, "changes", "Permanent changes of one namespace in its rollout at which new ones are refused. Merged changes count as one.";
    QUEUED_VALUES = "queued-values", backlog::MAX_QUEUED_VALUES, "values", "Values in a namespace's queued changes at which new changes are refused.";
    TEMPORARY_VALUES = "temporary-values", backlog::MAX_TEMPORARY_VALUES, "values", "Temporary values of one namespace at which new ones are refused. Open requests count; activations do not.";
    STANDBY_CHANGES = "standby-changes", backlog::MAX_STANDBY_CHANGES, "changes", "Most standby changes of one namespace, including those in review.";
    DESCENDANTS = "descendants", MAX_DESCENDANTS, "namespaces", "Most namespaces that may inherit from a namespace whose values are changed.";
    VALIDATION_TIMEOUT = "validation-time", 5_000, "ms", "How much CPU time validating a change against its descendants' schemas may take.";
    RESTORE_EVENTS_SCANNED = "restore-walk", 100_000, "events", "Most audit events that a namespace and its descendants may have after the time of a restore point.";
    VALUE_DEPTH = "value-depth", ConfigValue::MAX_DEPTH, "levels", "Deepest nesting of JSON in a body.";
    SCHEMA = "schema", MAX_SCHEMA_BYTES_V2, "bytes", "Largest schema.";
    BODY = "body", 2 * 1024 * 1024, "bytes", "Largest body of a request; a value in base64 fits.";
    BODY_BYTES_IN_FLIGHT = "bodies", 16 * 1024 * 1024, "bytes", "Most bytes of all bodies over 4 KiB in flight: 1/64 of `--memory-limit`. A single principal may use up to half. Other requests wait up to 10 seconds.";
    BODY_TIMEOUT = "body-time", 30_000, "ms", "Timeout for receiving a request body.";
    HEADER = "header", 16 * 1024, "bytes", "Largest header of a request, all lines together.";
    HEADER_LINES = "header-lines", 64, "lines", "Most header lines of a request.";
    HEADER_TIMEOUT = "header-time", 30_000, "ms", "Timeout for receiving request headers. An idle connection is closed after one to two times this.";
    REQUEST_TIMEOUT = "request-time", 60_000, "ms", "Request timeout, including the body and the response.";
    SCAN_TIMEOUT = "scan-time", 600_000, "ms", "Added to the request timeout for an erasure's dry run and for counting values by encryption key, which read the whole history.";
    LEADER_WAIT_TIMEOUT = "leader-wait", 3_000, "ms", "How long a write or a linearizable read waits for a leader.";
    WRITE_TIMEOUT = "write-time", 10_000, "ms", "How long a write waits for its commit before its outcome is unknown.";
    INDEX_WAIT_TIMEOUT = "index-wait", 10_000, "ms", "How long a read with `consistency=index=N` waits for N.";
    CONNECTIONS = "connections", 4_096, "connections", "Most open connections per port, excluding those that carry a watch (`--max-connections`). An address that is not a proxy may hold as many as remain free, so at most half.";
    CONCURRENT_REQUESTS = "requests", 2_048, "requests", "Most concurrent requests per port, at most three quarters of them from one address. The same number may also be in a long wait, at most half of them from one address.";
    STREAMS_PER_CONNECTION = "streams", 256, "requests", "Most concurrent requests per connection (HTTP/2).";
    LONG_POLL_WAIT = "long-poll", 60_000, "ms", "Longest `wait` of a read, in addition to the request timeout. The node answers after 55 s, before a proxy gives up.";
    WATCHES = "watches", 16_384, "watches", "Most concurrent streams and long polls per node (`--max-watches`); 16 per MiB if the memory limit is under 1 GiB.";
    WATCHES_PER_PRINCIPAL = "watches-of-one", WATCHES.value / 4 * 3, "watches", "Most streams and long polls of one principal: three quarters of `watches` (`--max-watches-per-principal`).";
    WATCH_VALUE = "watch-value", 64 * 1024, "bytes", "Largest value that a stream carries; larger ones must be fetched separately.";
    HEARTBEAT_INTERVAL = "heartbeat", 15_000, "ms", "Heartbeat interval of an idle stream.";
    STALL_TIMEOUT = "standstill", 60_000, "ms", "Timeout for a slow client that reads nothing of a response, or under 16 KiB of one of several concurrent responses (HTTP/2).";
    PENDING_WRITES = "writes", 4_096, "writes", "Most writes waiting to commit per node.";
    PAGE_SIZE = "page", 1_000, "items", "Most items on a page.";
    DEFAULT_PAGE_SIZE = "page-default", 100, "items", "Default page size.";
    VIEW_KEYS = "view", 10_000, "keys", "Most keys of an effective view in one response. Only JSON with metadata is paginated.";
    PROJECTION = "projection", 1024 * 1024, "bytes", "Most bytes of the files in one `ConfigMap` (the Kubernetes limit).";
    VIEW_BYTES = "view-bytes", 4 * 1024 * 1024, "bytes", "Most bytes of values in an effective view that is not paginated.";
    SPRING_NAMES = "spring-names", 32, "names", "Most applications, and most profiles, in one Spring request.";
    REQUESTS_SCANNED = "requests-looked-at", 1_000, "requests",
        "Most publish requests scanned for one page of their list.";
    CURSOR = "cursor", 2_048, "bytes", "Longest cursor.";
    AUDIT_EVENTS_SCANNED = "audit-walk", 10_000, "events", "Most audit events scanned for one page; it may be empty and have a cursor.";
    AUDIT_PAGE_VALUE_BYTES = "audit-values", 4 * 1024 * 1024, "bytes", "Bytes of values at which an audit page with `values=true` ends; its last event may exceed this.";
    AUDIT_EVENTS_VERIFIED = "audit-verify", 100_000, "events", "Most audit events verified by one call of `audit:verify`.";
    CONCURRENT_AUDIT_SCANS = "audit-walks", 4, "walks", "Concurrent audit exports and verifications per node; others wait.";
    AUDIT_LINE = "audit-line", 1024 * 1024, "bytes", "Longest line of an audit export that is verified.";
    IMPORT_FILE = "import-file", 2 * 1024 * 1024, "bytes", "Largest file that `kubectl confman import` or `POST /parse` reads.";
    IMPORT_DEPTH = "import-depth", ConfigValue::MAX_DEPTH, "levels", "Deepest nesting of an imported file.";
    IMPORT_VALUES = "import-values", 200_000, "values", "Most values in an imported file, nested ones included.";
    IMPORT_ALIASES = "import-aliases", 4 * 1024 * 1024, "bytes", "Most bytes that the YAML anchors and aliases of an imported file copy; each value counts as 32 bytes plus its text.";
    CONCURRENT_PARSES = "parses", 2, "files", "Files that a node parses at once; others wait up to 3 seconds.";
    API_KEY = "api-key", 256, "bytes", "Longest API key.";
    API_KEYS = "api-keys", 10_000, "keys", "Most API keys that a node loads from files.";
    TOKEN = "token", 14 * 1024, "bytes", "Longest bearer token.";
    GROUPS = "groups", 200, "groups", "Most groups of a login.";
    LOGIN_FAILURES = "login-failures", 20, "failures",
        "Failed logins of an address before its invalid credentials get 429 (`--login-failures`); one more is forgiven each 3 seconds.";
    CORRELATION_ID = "correlation-id", 128, "bytes", "Longest X-Correlation-Id.";
    MEMBERS = "members", 7, "members", "Most members of a cluster.";
}

/// Renders all limits as a Markdown table for the docs.
///
/// # Panics
/// Never: writing to a string does not fail.
pub fn markdown_table() -> String {
    let mut text = String::from("| Limit | Value | Description |\n|---|---|---|\n");
    for limit in ALL {
        let row = writeln!(
            text,
            "| `{}` | {} | {} |",
            limit.name,
            limit.format_value(),
            limit.about
        );
        row.expect("writing to a string does not fail");
    }
    text
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn limit_names_are_unique() {
        let mut names: Vec<_> = ALL.iter().map(|limit| limit.name).collect();
        names.sort_unstable();
        names.dedup();
        assert_eq!(names.len(), ALL.len());
    }

    #[test]
    fn largest_value_in_base64_fits_body_limit() {
        assert!(VALUE.value.div_ceil(3) * 4 + 1024 <= BODY.value);
    }
}
