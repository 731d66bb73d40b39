//! Types of the routes that erase values and texts from the history.

use confman_core::ids::{ConfigKey, NamespacePath, RequestId};
use confman_core::publish_request::PublishRequest;
use confman_core::value::ConfigValue;
use garde::Validate;
use serde::{Deserialize, Serialize};
use utoipa::ToSchema;

pub use confman_core::sweep::ErasureTarget;

/// The start of the comment that the nodes add to an erasure's request when they have carried it out.
pub const FINISHED: &str = confman_core::sweep::Erasure::FINISHED;

/// What no erasure can remove, as sentences for the person who asks for one.
pub const BEYOND_REACH: [&str; 7] = [
    "Rotate the secret: whoever could read it may have kept it.",
    "Backups and audit exports from before the erasure keep it, as do removed volumes and the before-recovery-* folders of a recovery.",
    "ConfigSets keep it, as do Events until they expire, and the backups of etcd. The operator deletes finished PublishRequests, except those of Argo CD, Flux or Helm, and unpublished ones from `kubectl apply`.",
    "Git, pull requests, webhook receivers, log collectors and the applications that read it keep it.",
    "Digests and hashes stay, so a short or common value or text can be confirmed by guessing.",
    "A current description, tag or label stays: change it first. Other settings, such as schemas and the reasons of freezes, are not searched.",
    "It may be in more places. `kubectl confman erase --stdin` finds the values and texts that contain it; run that afterwards. Masked values are not searched: name each such version.",
];

/// Asks a second admin to erase every copy of some values or texts.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, ToSchema, Validate)]
#[serde(rename_all = "camelCase", deny_unknown_fields)]
#[garde(allow_unvalidated)]
pub struct ErasureBody {
    /// The namespace whose admins decide. The targets must be in it or below it, and only copies there are erased.
    #[schema(value_type = String, example = "/shop")]
    pub namespace: NamespacePath,
    /// 1 to 32 objects, each with a `kind`: `version` (`namespace`, `key`, `version`), `values` (`requestId`, optional
    /// `key`), `reason` (`requestId`), `comment` (`requestId`, `number`), `step` (`requestId`, `index`) or `event` (`id`).
    /// Or up to 256 of the kind `place`, as a search returns them.
    #[schema(value_type = Vec<Object>)]
    pub targets: Vec<ErasureTarget>,
}

/// Asks where a text was pasted. The node neither stores nor logs it.
#[derive(Clone, Serialize, Deserialize, ToSchema, Validate)]
#[serde(rename_all = "camelCase", deny_unknown_fields)]
#[garde(allow_unvalidated)]
pub struct ErasureSearchBody {
    /// The search covers what an erasure within this namespace reaches, and the caller can read unmasked.
    #[schema(value_type = String, example = "/shop")]
    pub namespace: NamespacePath,
    /// 4 to 16,384 bytes. Case matters; JSON escapes in what is stored do not.
    pub text: String,
}

impl std::fmt::Debug for ErasureSearchBody {
    fn fmt(&self, formatter: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        formatter
            .debug_struct("ErasureSearchBody")
            .field("namespace", &self.namespace)
            .finish_non_exhaustive()
    }
}

/// The places that contain a text.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
#[serde(rename_all = "camelCase")]
pub struct ErasureSearchView {
    /// The first 256 places, to send as the `targets` of an `ErasureBody`.
    #[schema(value_type = Vec<Object>)]
    pub targets: Vec<ErasureTarget>,
    /// True if there are more. Erase these, and search again.
    pub truncated: bool,
}

/// An erasure that was requested, or that a dry run has planned.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
#[serde(rename_all = "camelCase")]
pub struct ErasureView {
    /// The request that a second admin must approve; absent in a dry run.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schema(value_type = Option<String>)]
    pub request_id: Option<RequestId>,
    /// In a dry run, the first 1,000 copies in the namespaces that the caller may read.
    #[serde(default)]
    pub copies: Vec<CopyView>,
    /// True if there are more copies than are listed. They are erased too.
    #[serde(default)]
    pub truncated: bool,
    /// What the erasure cannot remove, and what to do about that.
    pub beyond_reach: Vec<String>,
}

/// A place where Confman stores what is to be erased.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
#[serde(rename_all = "camelCase")]
pub struct CopyView {
    /// The namespace that it belongs to.
    #[schema(value_type = String)]
    pub namespace: NamespacePath,
    /// Such as `version 3 of db.password` or `request pr-12`.
    pub place: String,
    /// The publish request, if the place is one.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schema(value_type = Option<String>)]
    pub request: Option<RequestId>,
    /// Why it would stay, and how to change that; absent if it would be erased.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub kept: Option<String>,
}

/// What erasures and retention have to do with a request.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
#[serde(rename_all = "camelCase", default)]
pub struct RequestErasureView {
    /// If the request is an erasure, what it erases, as in `ErasureBody`.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    #[schema(value_type = Vec<Object>)]
    pub targets: Vec<ErasureTarget>,
    /// The keys whose values an erasure or retention has removed from the request.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    #[schema(value_type = Vec<String>)]
    pub erased_keys: Vec<ConfigKey>,
    /// True if retention alone has removed them, so that nothing speaks against submitting them again.
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    pub expired: bool,
}

impl RequestErasureView {
    pub(crate) fn from_request(request: &PublishRequest) -> Option<Self> {
        let erased = || {
            request
                .changes()
                .filter(|it| it.value.is_some_and(ConfigValue::is_erased))
        };
        let view = Self {
            targets: request.erasure().map_or_default(|it| it.targets.clone()),
            erased_keys: erased().map(|it| it.key.clone()).collect(),
            expired: erased().next().is_some() && erased().all(|it| it.value.is_some_and(ConfigValue::is_expired)),
        };
        (view != Self::default()).then_some(view)
    }
}
