//! The query parameters of each route. The node rejects any other, and the `OpenAPI` document shows these descriptions.

/// A query parameter.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Parameter {
    /// The name in the query string.
    pub name: &'static str,
    /// Description of the accepted values, for the `OpenAPI` document.
    pub about: &'static str,
}

pub(super) const NONE: &[Parameter] = &[];
const CONSISTENCY: Parameter = Parameter {
    name: "consistency",
    about: "stale (default), linearizable, or index=N: at least log index N",
};
const MAX_AGE: Parameter = Parameter {
    name: "maxAge",
    about: "a duration such as 500ms or 5s: fails if the node's state is older",
};
const LIMIT: Parameter = Parameter {
    name: "limit",
    about: "maximum number of items per page",
};
const CURSOR: Parameter = Parameter {
    name: "cursor",
    about: "nextCursor of the previous page; the rest of the query must be unchanged",
};
const WAIT: Parameter = Parameter {
    name: "wait",
    about: "long poll of 1ms to 60s: responds as soon as something changes after index, or with 304 on timeout",
};
const INDEX: Parameter = Parameter {
    name: "index",
    about: "with wait: Confman-Index of the last response",
};
/// `version` applies to keys; the filters and paging apply to namespaces.
pub(super) const READ_CONFIG: &[Parameter] = &[
    CONSISTENCY,
    MAX_AGE,
    WAIT,
    INDEX,
    Parameter {
        name: "version",
        about: "for a key: a retained version instead of the live one",
    },
    Parameter {
        name: "prefix",
        about: "for a namespace: only keys with this prefix",
    },
    Parameter {
        name: "recursive",
        about: "for a namespace: true to include its descendants",
    },
    Parameter {
        name: "values",
        about: "for a namespace: true to include the values",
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
        about: "for text/x-dotenv: sh (default), docker (also for kustomize) or node",
    },
    Parameter {
        name: "partial",
        about: "for text/x-dotenv: true to replace each key that cannot be rendered by a comment, instead of 406",
    },
];
pub(super) const VERIFY_AUDIT: &[Parameter] = &[CONSISTENCY, MAX_AGE, CURSOR];
pub(super) const WRITE_VALUE: &[Parameter] = &[Parameter {
    name: "type",
    about: "secret-ref: the body, as text/plain, is a reference to an external secret",
}];
pub(super) const DRY_RUN: &[Parameter] = &[Parameter {
    name: "dryRun",
    about: "for `:schema`: true reports the violations that the schema would cause, and changes nothing",
}];
pub(super) const SUBMIT: &[Parameter] = &[Parameter {
    name: "dryRun",
    about: "true validates the request and returns it with status 200 and its `review`, without submitting it",
}];
pub(super) const PARSE: &[Parameter] = &[
    Parameter {
        name: "fileName",
        about: "name of the file, which determines its format",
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
        about: "numbers of the documents to merge, starting at 1, such as 1,3",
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
        about: "first or last: which value to keep when a name is repeated",
    },
    Parameter {
        name: "numbers",
        about: "text or number: how to read ambiguous numbers such as 1.10",
    },
    Parameter {
        name: "booleans",
        about: "text or boolean: how to read yes, no, on and off in YAML",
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
        about: "true to include descendant namespaces",
    },
    Parameter {
        name: "from",
        about: "log index or event ID to start after; the Last-Event-ID header takes precedence. Default: now",
    },
    Parameter {
        name: "types",
        about: "values (default), workflow and governance, separated by commas",
    },
    Parameter {
        name: "values",
        about: "true to include the published values",
    },
];
pub(super) const READ_SCHEMA: &[Parameter] = &[
    CONSISTENCY,
    MAX_AGE,
    Parameter {
        name: "revision",
        about: "the revision to read; by default the latest",
    },
];
/// `from` and `to` apply to `KEY:diff`; `values` and paging apply to keys.
pub(super) const READ_HISTORY: &[Parameter] = &[
    CONSISTENCY,
    MAX_AGE,
    Parameter {
        name: "values",
        about: "for a key: true to include the values, except those of sensitive versions",
    },
    LIMIT,
    CURSOR,
    Parameter {
        name: "from",
        about: "for KEY:diff: the older version, 0 for no value; by default the previous one",
    },
    Parameter {
        name: "to",
        about: "for KEY:diff: the newer version; by default the live one",
    },
];
pub(super) const LIST_REQUESTS: &[Parameter] = &[
    CONSISTENCY,
    MAX_AGE,
    Parameter {
        name: "namespace",
        about: "only requests in this namespace and its descendants",
    },
    Parameter {
        name: "state",
        about: "PendingReview, Approved, Published, Rejected, Withdrawn or Superseded",
    },
    Parameter {
        name: "submitter",
        about: "only requests submitted by this principal, such as user:ada",
    },
    Parameter {
        name: "waiting-for",
        about: "me: only requests that the caller can approve or publish now",
    },
    LIMIT,
    CURSOR,
];
pub(super) const BY_STATE: &[Parameter] = &[
    Parameter {
        name: "state",
        about: "PendingReview, Approved, Published, Rejected, Withdrawn or Superseded",
    },
    Parameter {
        name: "after",
        about: "the next field of the previous page",
    },
    LIMIT,
];
const NAMESPACE: Parameter = Parameter {
    name: "namespace",
    about: "path of the namespace",
};
pub(super) const NAMESPACE_STATUS: &[Parameter] = &[NAMESPACE];
pub(super) const BY_OBJECT: &[Parameter] = &[
    NAMESPACE,
    Parameter {
        name: "object",
        about: "also the namespaces that this object has claimed, given as KUBERNETES_NAMESPACE/NAME",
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
        about: "true to include inherited values",
    },
];
pub(super) const PUBLICATIONS: &[Parameter] = &[
    NAMESPACE,
    Parameter {
        name: "effective",
        about: "true to include inherited values",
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
    about: "local (default), or linearizable to also require a quorum",
}];

#[cfg(test)]
mod tests {
    use confman_core::publish_request::RequestState;

    use super::*;

    #[test]
    fn internal_state_parameter_lists_every_state() {
        for state in RequestState::ALL {
            assert!(BY_STATE[0].about.contains(&state.to_string()), "{state}");
        }
    }
}
