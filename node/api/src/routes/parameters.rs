//! What the routes take in their query.

/// A query parameter.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Parameter {
    /// Name.
    pub name: &'static str,
    /// Accepted values.
    pub about: &'static str,
}

pub(super) const NONE: &[Parameter] = &[];
const CONSISTENCY: Parameter = Parameter {
    name: "consistency",
    about: "stale (default), linearizable, or index=N: at least log index N",
};
const MAX_AGE: Parameter = Parameter {
    name: "maxAge",
    about: "500ms or 5s: refuse to answer from a state that is older",
};
const LIMIT: Parameter = Parameter {
    name: "limit",
    about: "items on a page",
};
const CURSOR: Parameter = Parameter {
    name: "cursor",
    about: "nextCursor of the page before, with otherwise the same query",
};
const WAIT: Parameter = Parameter {
    name: "wait",
    about: "1ms to 60s, with index: answer as soon as something has changed after it; 304 if nothing has",
};
const INDEX: Parameter = Parameter {
    name: "index",
    about: "with wait: Confman-Index of the last answer",
};
/// For keys: `version`. For namespaces: the rest.
pub(super) const READ_CONFIG: &[Parameter] = &[
    CONSISTENCY,
    MAX_AGE,
    WAIT,
    INDEX,
    Parameter {
        name: "version",
        about: "of a key: a retained version instead of the live one",
    },
    Parameter {
        name: "prefix",
        about: "of a namespace: only keys that begin with it",
    },
    Parameter {
        name: "recursive",
        about: "of a namespace: true to include the namespaces below it",
    },
    Parameter {
        name: "values",
        about: "of a namespace: true to include the values",
    },
    LIMIT,
    CURSOR,
];
pub(super) const READ_AUDIT: &[Parameter] = &[
    CONSISTENCY,
    MAX_AGE,
    Parameter {
        name: "order",
        about: "newest (default) or oldest first",
    },
    Parameter {
        name: "actor",
        about: "only events of this principal, e.g. user:ada",
    },
    Parameter {
        name: "key",
        about: "only events of this key",
    },
    Parameter {
        name: "action",
        about: "only this action, e.g. config.published",
    },
    Parameter {
        name: "request",
        about: "only events of this publish request",
    },
    Parameter {
        name: "from",
        about: "only events at or after this time (RFC 3339)",
    },
    Parameter {
        name: "to",
        about: "only events before this time (RFC 3339)",
    },
    Parameter {
        name: "values",
        about: "true to add actor.type, change.previousValue and change.newValue, except secrets; not for an export",
    },
    LIMIT,
    CURSOR,
];
pub(super) const READ_ONE: &[Parameter] = &[CONSISTENCY, MAX_AGE];
pub(super) const PAGED: &[Parameter] = &[CONSISTENCY, MAX_AGE, LIMIT, CURSOR];
pub(super) const READ_VIEW: &[Parameter] = &[
    CONSISTENCY,
    MAX_AGE,
    WAIT,
    INDEX,
    LIMIT,
    CURSOR,
    Parameter {
        name: "dialect",
        about: "of text/x-dotenv: sh (default), docker (also for kustomize) or node",
    },
    Parameter {
        name: "partial",
        about: "of text/x-dotenv: true to leave out the keys that cannot be rendered, each with a comment, instead of 406",
    },
];
pub(super) const VERIFY_AUDIT: &[Parameter] = &[CONSISTENCY, MAX_AGE, CURSOR];
pub(super) const WRITE_VALUE: &[Parameter] = &[Parameter {
    name: "type",
    about: "secret-ref: the body, as text/plain, is the address of a secret",
}];
pub(super) const DRY_RUN: &[Parameter] = &[Parameter {
    name: "dryRun",
    about: "of `:schema`: true only reports what the schema would break",
}];
pub(super) const SUBMIT: &[Parameter] = &[Parameter {
    name: "dryRun",
    about: "true validates the request and returns it with status 200 and its `review`, without submitting it",
}];
pub(super) const PARSE: &[Parameter] = &[
    Parameter {
        name: "fileName",
        about: "name of the file, which tells its format",
    },
    Parameter {
        name: "format",
        about: "dotenv, properties, json, yaml, toml, ini, consul, configmap, or raw: the whole file as one key",
    },
    Parameter {
        name: "charset",
        about: "encoding of a file without a byte-order mark",
    },
    Parameter {
        name: "document",
        about: "the documents to merge, from 1, such as 1,3",
    },
    Parameter {
        name: "key",
        about: "make the whole file the value of this key",
    },
    Parameter {
        name: "flatten",
        about: "separator that joins nested names",
    },
    Parameter {
        name: "arrays",
        about: "with flatten: keep (default), brackets or index",
    },
    Parameter {
        name: "prefix",
        about: "the Consul folder to read",
    },
    Parameter {
        name: "duplicates",
        about: "first or last: which value of a repeated name counts",
    },
    Parameter {
        name: "numbers",
        about: "text or number: what 1.10 is",
    },
    Parameter {
        name: "booleans",
        about: "text or boolean: what yes and off are in YAML",
    },
    Parameter {
        name: "quotes",
        about: "keep or strip: quotes and trailing comments in INI, dotenv and properties values",
    },
    Parameter {
        name: "credentials",
        about: "allow or skip: values that look like credentials",
    },
];
pub(super) const WATCH: &[Parameter] = &[
    Parameter {
        name: "recursive",
        about: "true to include the namespaces below it",
    },
    Parameter {
        name: "from",
        about: "log index, or id of an event: begin after it; the header Last-Event-ID wins. Without: from now on",
    },
    Parameter {
        name: "types",
        about: "values (default), workflow and governance, separated by commas",
    },
    Parameter {
        name: "values",
        about: "true to include the values that went live",
    },
];
pub(super) const READ_SCHEMA: &[Parameter] = &[
    CONSISTENCY,
    MAX_AGE,
    Parameter {
        name: "revision",
        about: "a revision instead of the last one",
    },
];
/// For `KEY:diff`: `from` and `to`. For keys: the rest.
pub(super) const READ_HISTORY: &[Parameter] = &[
    CONSISTENCY,
    MAX_AGE,
    Parameter {
        name: "values",
        about: "of a key: true to include the values; those of sensitive versions never are",
    },
    LIMIT,
    CURSOR,
    Parameter {
        name: "from",
        about: "of KEY:diff: the earlier version, 0 for no value; by default the one before",
    },
    Parameter {
        name: "to",
        about: "of KEY:diff: the later version; by default the live one",
    },
];
pub(super) const LIST_REQUESTS: &[Parameter] = &[
    CONSISTENCY,
    MAX_AGE,
    Parameter {
        name: "namespace",
        about: "only those of this namespace and the ones below it",
    },
    Parameter {
        name: "state",
        about: "PendingReview, Approved, Published, Rejected, Withdrawn or Superseded",
    },
    Parameter {
        name: "submitter",
        about: "only those that this principal asked for, such as user:ada",
    },
    Parameter {
        name: "waiting-for",
        about: "me: only those that the caller can approve, or publish, now",
    },
    LIMIT,
    CURSOR,
];
pub(super) const BY_STATE: &[Parameter] = &[
    Parameter {
        name: "state",
        about: "PendingReview, Published, Rejected, Withdrawn or Superseded",
    },
    Parameter {
        name: "after",
        about: "next of the page before",
    },
    LIMIT,
];
const NAMESPACE: Parameter = Parameter {
    name: "namespace",
    about: "its path",
};
pub(super) const NAMESPACE_STATUS: &[Parameter] = &[NAMESPACE];
pub(super) const BY_OBJECT: &[Parameter] = &[
    NAMESPACE,
    Parameter {
        name: "object",
        about: "also what this object has claimed: its Kubernetes namespace, a slash, its name",
    },
];
pub(super) const PROJECTION: &[Parameter] = &[
    NAMESPACE,
    Parameter {
        name: "format",
        about: "keys, json, yaml, dotenv, dotenv-docker, dotenv-node or properties",
    },
    Parameter {
        name: "effective",
        about: "true to include what the namespace inherits",
    },
];
pub(super) const PUBLICATIONS: &[Parameter] = &[
    NAMESPACE,
    Parameter {
        name: "effective",
        about: "true to include what the namespace inherits",
    },
    Parameter {
        name: "after",
        about: "only entries with a higher log index",
    },
    Parameter {
        name: "keysOf",
        about: "only entries that changed a key of the publish request with this ID",
    },
    Parameter {
        name: "upTo",
        about: "only entries up to this log index",
    },
];
pub(super) const READY: &[Parameter] = &[Parameter {
    name: "level",
    about: "local (default) or linearizable: with a quorum",
}];
