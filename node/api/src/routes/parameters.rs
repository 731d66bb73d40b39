//! The query parameters of each route. The node rejects any other parameter, and the `OpenAPI` document shows these
//! descriptions.

/// A query parameter.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Parameter {
    /// The name in the query string.
    pub name: &'static str,
    /// Description of the accepted values, for the `OpenAPI` document.
    pub about: &'static str,
}

const fn parameter(name: &'static str, about: &'static str) -> Parameter {
    Parameter { name, about }
}

pub(super) const NONE: &[Parameter] = &[];
const CONSISTENCY: Parameter = parameter(
    "consistency",
    "stale (default), linearizable, or index=N: at least log index N",
);
const MAX_AGE: Parameter = parameter(
    "maxAge",
    "a duration such as 500ms or 5s: fails if the node's state is older",
);
const LIMIT: Parameter = parameter("limit", "maximum number of items per page");
const CURSOR: Parameter = parameter(
    "cursor",
    "nextCursor of the previous page; the rest of the query must be unchanged",
);
const WAIT: Parameter = parameter(
    "wait",
    "long poll of 1ms to 60s: responds as soon as something changes after index, or with 304 on timeout",
);
const INDEX: Parameter = parameter("index", "with wait: Confman-Index of the last response");
/// Parameters for reading under `/config`. `version` applies to a key; the filters and paging apply to a namespace.
const FAILURES: Parameter = parameter(
    "failures",
    "for a namespace: true to add failure to each value that has failed in a rollout, or repeats one that has",
);
pub(super) const READ_CONFIG_PARAMS: &[Parameter] = &[
    CONSISTENCY,
    MAX_AGE,
    WAIT,
    INDEX,
    parameter("version", "for a key: a retained version instead of the live one"),
    parameter("prefix", "for a namespace: only keys with this prefix"),
    parameter("recursive", "for a namespace: true to include its descendants"),
    parameter("values", "for a namespace: true to include the values"),
    FAILURES,
    LIMIT,
    CURSOR,
];
pub(super) const READ_AUDIT_PARAMS: &[Parameter] = &[
    CONSISTENCY,
    MAX_AGE,
    parameter("order", "newest (default) or oldest first"),
    parameter(
        "after",
        "with order=oldest: only events after this event ID or log index, up to Confman-Index; not for an export",
    ),
    parameter(
        "actor",
        "only events of this principal, e.g. user:ada, and the pull requests that they approved",
    ),
    parameter("key", "only events of this key, and of the change sets that have it"),
    parameter("action", "only this action, e.g. config.published"),
    parameter("kind", "only events with this detail.kind, e.g. rollout.failed"),
    parameter(
        "exceptions",
        "true for only the changes that no second person approved, with the reason in detail.exception",
    ),
    parameter("request", "only events of this publish request"),
    parameter("from", "only events at or after this time (RFC 3339)"),
    parameter("to", "only events before this time (RFC 3339)"),
    parameter(
        "values",
        "true to add actor.type, settings, change.previousValue and change.newValue, except secrets; not for an export",
    ),
    parameter(
        "detail",
        "true to add detail, which says what each event records; not for an export",
    ),
    parameter("erased", "for an export: accepted, and has no effect"),
    parameter("full", "for an export: accepted, and has no effect"),
    parameter("allTimes", "for an export: accepted, and has no effect"),
    parameter("allRequests", "for an export: accepted, and has no effect"),
    LIMIT,
    CURSOR,
];
pub(super) const SINGLE_READ_PARAMS: &[Parameter] = &[CONSISTENCY, MAX_AGE];
pub(super) const PAGED_READ_PARAMS: &[Parameter] = &[CONSISTENCY, MAX_AGE, LIMIT, CURSOR];
pub(super) const LIST_NAMESPACES_PARAMS: &[Parameter] = &[
    CONSISTENCY,
    MAX_AGE,
    parameter("namespace", "only this namespace and those below it, by default /"),
    LIMIT,
    CURSOR,
];
pub(super) const COMMENTS_PARAMS: &[Parameter] = &[
    CONSISTENCY,
    MAX_AGE,
    LIMIT,
    CURSOR,
    parameter(
        "allRevisions",
        "true: the comments on every revision of the request, revision by revision",
    ),
];
pub(super) const REVISIONS_PARAMS: &[Parameter] = &[
    CONSISTENCY,
    MAX_AGE,
    parameter(
        "since",
        "the ID of an earlier revision; default: the last that the caller reviewed or commented on, or else the previous one",
    ),
];
const SECRETS: Parameter = parameter(
    "secrets",
    "masked: leave out the value of every key that is, or was stored as, sensitive or encrypted",
);
pub(super) const READ_DRAFTS_PARAMS: &[Parameter] = &[CONSISTENCY, MAX_AGE, LIMIT, CURSOR, SECRETS];
pub(super) const READ_VIEW_PARAMS: &[Parameter] = &[
    CONSISTENCY,
    MAX_AGE,
    WAIT,
    INDEX,
    LIMIT,
    CURSOR,
    parameter(
        "plain",
        "true: the whole view as one JSON or YAML object of keys and values, with nested keys nested",
    ),
    parameter(
        "permanent",
        "true: the published values without temporary changes, to prepare an edit",
    ),
    FAILURES,
    parameter(
        "request",
        "the ID of an open request here or in an ancestor: the permanent values as they would be after it",
    ),
    parameter(
        "dialect",
        "for text/x-dotenv: sh (default), docker (also for kustomize) or node",
    ),
    parameter(
        "partial",
        "for text/x-dotenv: true to replace each key that cannot be rendered by a comment, instead of 406",
    ),
    SECRETS,
];
pub(super) const VERIFY_AUDIT_PARAMS: &[Parameter] = &[CONSISTENCY, MAX_AGE, CURSOR];
const VALUE_TYPE: Parameter = parameter(
    "type",
    "secret-ref: the body, as text/plain, is a reference to an external secret",
);
pub(super) const WRITE_VALUE_PARAMS: &[Parameter] = &[VALUE_TYPE];
pub(super) const WRITE_DRAFT_PARAMS: &[Parameter] = &[
    VALUE_TYPE,
    parameter("deleted", "true, with an empty body: the draft deletes the key"),
    parameter(
        "expectedVersion",
        "the live version that the draft is based on, 0 for none; submitting it fails if that has changed",
    ),
];
pub(super) const WRITE_NAMESPACE_PARAMS: &[Parameter] = &[parameter(
    "dryRun",
    "true reports the violations, warnings and losses of access that the write would cause, and changes nothing",
)];
pub(super) const DELETE_NAMESPACE_PARAMS: &[Parameter] = &[
    parameter(
        "recursive",
        "true requests the deletion with all values, descendants, roles and the API keys that are scoped to it",
    ),
    parameter(
        "dryRun",
        "with `recursive`: true returns a `SubtreeView` with status 200, without requesting anything",
    ),
    parameter(
        "digest",
        "with `recursive`: the `digest` of the dry run, which must still hold",
    ),
];
const DRY_RUN_DIGEST: Parameter = parameter(
    "digest",
    "the `digest` of a `DryRunView`: fails with 412 if the action would now do anything else",
);
pub(super) const ACTION_PARAMS: &[Parameter] = &[
    parameter(
        "dryRun",
        "true returns a `DryRunView` with status 200, and changes nothing",
    ),
    DRY_RUN_DIGEST,
];
pub(super) const SUBMIT_PARAMS: &[Parameter] = &[
    parameter(
        "dryRun",
        "true validates the request and returns it with status 200 and its `review`, without submitting it",
    ),
    parameter("readers", "with `dryRun`: true returns a `DryRunView` instead"),
    DRY_RUN_DIGEST,
];
pub(super) const ERASE_PARAMS: &[Parameter] = &[parameter(
    "dryRun",
    "true lists the copies with status 200, without requesting anything",
)];
pub(super) const ENCRYPTION_KEYS_PARAMS: &[Parameter] = &[
    CONSISTENCY,
    MAX_AGE,
    parameter("namespace", "the subtree to count, by default /"),
];
pub(super) const PARSE_PARAMS: &[Parameter] = &[
    parameter("fileName", "name of the file, which determines its format"),
    parameter(
        "format",
        "dotenv, properties, json, yaml, toml, ini, consul, configmap, or raw: the whole file as one key",
    ),
    parameter("charset", "encoding of a file without a byte-order mark"),
    parameter(
        "document",
        "numbers of the documents to merge, starting at 1, such as 1,3",
    ),
    parameter("key", "make the whole file the value of this key"),
    parameter("flatten", "separator that joins nested names"),
    parameter("arrays", "with flatten: keep (default), brackets or index"),
    parameter(
        "prefix",
        "the Consul folder to read, or the start to remove from Azure's names",
    ),
    parameter(
        "label",
        "the label to read from an Azure export; empty for the keys without one",
    ),
    parameter(
        "duplicates",
        "first or last: which value to keep when a name is repeated",
    ),
    parameter(
        "numbers",
        "text, number or octal: how to read ambiguous numbers such as 1.10 and 0644",
    ),
    parameter("booleans", "text or boolean: how to read yes, no, on and off in YAML"),
    parameter(
        "quotes",
        "keep or strip: quotes and trailing comments in INI, dotenv and properties values",
    ),
    parameter("credentials", "allow or skip: values that look like credentials"),
    parameter(
        "namespace",
        "the namespace that the file is for: keeps its keys' types, and deletes the leftover items of flattened lists",
    ),
];
pub(super) const WATCH_PARAMS: &[Parameter] = &[
    parameter("recursive", "true to include descendant namespaces"),
    parameter(
        "from",
        "log index or event ID to start after; the Last-Event-ID header takes precedence. Default: now",
    ),
    parameter(
        "types",
        "values (default), workflow and governance, separated by commas",
    ),
    parameter("values", "true to include the published values"),
];
pub(super) const READ_SCHEMA_PARAMS: &[Parameter] = &[
    CONSISTENCY,
    MAX_AGE,
    parameter("revision", "the revision to read; by default the latest"),
];
/// Parameters for reading under `/history`. `from` and `to` apply to `KEY:diff`; `values` and paging apply to a key.
pub(super) const READ_HISTORY_PARAMS: &[Parameter] = &[
    CONSISTENCY,
    MAX_AGE,
    parameter(
        "values",
        "for a key: true to include the values, except those of sensitive versions",
    ),
    LIMIT,
    CURSOR,
    parameter(
        "from",
        "for KEY:diff: the older version, 0 for no value; by default the previous one",
    ),
    parameter("to", "for KEY:diff: the newer version; by default the live one"),
    SECRETS,
];
pub(super) const LIST_REQUESTS_PARAMS: &[Parameter] = &[
    CONSISTENCY,
    MAX_AGE,
    parameter("namespace", "only requests in this namespace and its descendants"),
    parameter(
        "state",
        "PendingReview, Approved, Published, Rejected, Withdrawn or Superseded; open for the first two; active for active activations",
    ),
    parameter(
        "submitter",
        "only requests submitted by this principal, such as user:ada",
    ),
    parameter(
        "waiting-for",
        "me: only requests that the caller can approve or publish now; author: only their own that need attention",
    ),
    parameter(
        "q",
        "only requests that have each of these words in their ID, name, namespace, keys, reason or requester",
    ),
    parameter("keys", "true to include changedKeys"),
    LIMIT,
    CURSOR,
];
pub(super) const REQUESTS_BY_STATE_PARAMS: &[Parameter] = &[
    parameter(
        "state",
        "PendingReview, Approved, Published, Rejected, Withdrawn or Superseded",
    ),
    parameter("after", "the next field of the previous page"),
    LIMIT,
];
const NAMESPACE: Parameter = parameter("namespace", "path of the namespace");
pub(super) const DEPLOY_PARAMS: &[Parameter] = &[NAMESPACE, parameter("id", "the ID of the deploy")];
pub(super) const NAMESPACE_STATUS_PARAMS: &[Parameter] = &[NAMESPACE];
pub(super) const NAMESPACES_BY_OBJECT_PARAMS: &[Parameter] = &[
    NAMESPACE,
    parameter(
        "object",
        "also the namespaces that this object has claimed, given as KUBERNETES_NAMESPACE/NAME",
    ),
];
pub(super) const PROJECTION_PARAMS: &[Parameter] = &[
    NAMESPACE,
    parameter(
        "format",
        "keys, json, yaml, dotenv, dotenv-docker, dotenv-node or properties",
    ),
    parameter("effective", "true to include inherited values"),
    parameter(
        "folder",
        "renders only the nested keys below this folder, without its name",
    ),
    parameter(
        "revision",
        "renders a stage of the namespace's rollout; null unless that has this revision",
    ),
    parameter(
        "changes",
        "with revision: log indexes of the stage's changes, comma-separated",
    ),
];
pub(super) const PUBLICATIONS_PARAMS: &[Parameter] = &[
    NAMESPACE,
    parameter("effective", "true to include inherited values"),
    parameter("after", "only entries with a higher log index"),
    parameter(
        "keysOf",
        "only entries that changed a key of the publish request with this ID",
    ),
    parameter("upTo", "only entries up to this log index"),
];
pub(super) const READINESS_PARAMS: &[Parameter] = &[parameter(
    "level",
    "local (default), or linearizable to also require a quorum",
)];
pub(super) const READERS_PARAMS: &[Parameter] = &[
    parameter("descendants", "true to include the readers of descendant namespaces"),
    parameter(
        "request",
        "ID of an open publish request in the namespace: only the readers that its change would reach",
    ),
];
pub(super) const SPRING_FILE_PARAMS: &[Parameter] = &[parameter(
    "resolvePlaceholders",
    "false (default); clients resolve placeholders themselves",
)];

/// A parameter that another protocol's clients send, and that means nothing to Confman.
const fn ignored(name: &'static str) -> Parameter {
    parameter(name, "ignored")
}

pub(super) const CONSUL_STATUS_PARAMS: &[Parameter] = &[
    ignored("token"),
    ignored("dc"),
    ignored("ns"),
    ignored("partition"),
    ignored("stale"),
    ignored("consistent"),
    ignored("pretty"),
    ignored("wait"),
];
pub(super) const CONSUL_PARAMS: &[Parameter] = &[
    parameter("recurse", "read every key with the prefix"),
    parameter("keys", "list only the names of the keys with the prefix"),
    parameter("separator", "with keys: cut each name after this text"),
    parameter("raw", "return only the value"),
    parameter("index", "block until X-Consul-Index is higher"),
    parameter("wait", "with index: how long to block"),
    parameter("consistent", "read linearizably"),
    parameter("token", "an API key or token"),
    ignored("stale"),
    ignored("max_stale"),
    ignored("cached"),
    ignored("dc"),
    ignored("ns"),
    ignored("partition"),
    ignored("near"),
    ignored("pretty"),
];
pub(super) const AZURE_KEY_PARAMS: &[Parameter] = &[
    parameter("label", "a child namespace; by default the root itself"),
    ignored("api-version"),
    ignored("$select"),
    ignored("$Select"),
];
pub(super) const AZURE_LIST_PARAMS: &[Parameter] = &[
    parameter("key", "up to five keys, each optionally ending with *"),
    parameter(
        "label",
        "up to five child namespaces, each optionally ending with *; %00 is the root itself",
    ),
    parameter("after", "from the link to the next page"),
    parameter("After", "alias of after"),
    ignored("api-version"),
    ignored("$select"),
    ignored("$Select"),
];
pub(super) const ACTIVITY_PARAMS: &[Parameter] = &[
    CONSISTENCY,
    MAX_AGE,
    parameter("from", "only changes at or after this time (RFC 3339)"),
    parameter("to", "only changes before this time (RFC 3339)"),
    parameter("key", "only the changes of this key"),
    parameter("author", "only the changes of this author, e.g. user:ada or ada"),
    LIMIT,
    CURSOR,
];
pub(super) const SEARCH_PARAMS: &[Parameter] = &[
    CONSISTENCY,
    MAX_AGE,
    parameter(
        "q",
        "required: part of a key or value, 1 to 256 characters; case is ignored",
    ),
    LIMIT,
    CURSOR,
];

#[cfg(test)]
mod tests {
    use confman_core::publish_request::RequestState;

    use super::*;

    #[test]
    fn internal_state_parameter_lists_every_state() {
        for state in RequestState::ALL {
            assert!(
                REQUESTS_BY_STATE_PARAMS[0].about.contains(&state.to_string()),
                "{state}"
            );
        }
    }
}
