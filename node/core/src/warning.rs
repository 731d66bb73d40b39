//! Warnings about a change, as plain data. The parsers and renderers that find them run in the node, never in apply.

use serde::{Deserialize, Serialize};

use crate::ids::ConfigKey;
use crate::setting_name::show_keys;

/// A likely mistake in the change of one key.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "openapi", derive(utoipa::ToSchema))]
pub struct Warning {
    /// Warning code: `InvalidSyntax`, `TypeChanged`, `NotRenderable`, `UnprotectedDescendant`, `UndoViolatesSchema`,
    /// `PlainSecret`, `SecretInDescendant`, `OverriddenByFinal`, `AutoUndoWithoutTrigger`, `UndoWindowTooShort`,
    /// `MixedList`, `InvalidReference`, `FailedBefore`, `ReplacesTemporary`, `ReplacesActivation`, `WasTemporary`,
    /// `ReplacesUnfinished`, `DisarmsStandby`, `OtherSpelling`, `SimilarKey`, `OwnKeyRemoved`,
    /// `HiddenByNamespace`, `NotReverted` or `TooManyWarnings`.
    /// Later versions may add codes.
    #[cfg_attr(feature = "openapi", schema(example = "InvalidSyntax"))]
    pub code: String,
    /// The key that the warning is about.
    #[cfg_attr(feature = "openapi", schema(value_type = String))]
    pub key: ConfigKey,
    /// Human-readable description.
    // Never contains a secret's value.
    pub message: String,
}

impl Warning {
    /// The value of a `.json`, `.yaml`, `.yml`, `.toml` or XML key does not parse in that format.
    pub const INVALID_SYNTAX: &str = "InvalidSyntax";
    /// The value has another type than the one it replaces or overrides.
    pub const TYPE_CHANGED: &str = "TypeChanged";
    /// A projection or the dotenv view would leave a key out.
    pub const NOT_RENDERABLE: &str = "NotRenderable";
    /// The change reaches a descendant that would require more approvals or is frozen, but has no `protectInherited`.
    pub const UNPROTECTED_DESCENDANT: &str = "UnprotectedDescendant";
    /// The undo or expiry of the change would violate a schema.
    pub const UNDO_VIOLATES_SCHEMA: &str = "UndoViolatesSchema";
    /// A value is stored in plain text, although a schema marks its key as encrypted.
    pub const PLAIN_SECRET: &str = "PlainSecret";
    /// The key is a secret only because of a descendant's schema.
    pub const SECRET_IN_DESCENDANT: &str = "SecretInDescendant";
    /// Spring clients will not get the value, because an ancestor has it as final under another spelling.
    pub const OVERRIDDEN_BY_FINAL: &str = "OverriddenByFinal";
    /// The request adds a setting that another key has in another spelling.
    pub const OTHER_SPELLING: &str = "OtherSpelling";
    /// The request adds a key whose name is one letter from that of another, or from one that a schema names.
    pub const SIMILAR_KEY: &str = "SimilarKey";
    /// A deletion leaves the effective view with an inherited value, and takes the key from readers of own keys.
    pub const OWN_KEY_REMOVED: &str = "OwnKeyRemoved";
    /// A descendant's path is that of the new key in another descendant, whose readers therefore cannot get it by path.
    pub const HIDDEN_BY_NAMESPACE: &str = "HiddenByNamespace";
    /// The request sets `autoUndo`, but no rollout or watch would detect a failure.
    pub const AUTO_UNDO_WITHOUT_TRIGGER: &str = "AutoUndoWithoutTrigger";
    /// The value repeats all or part of a change that has failed, or that the operator has just undone.
    pub const FAILED_BEFORE: &str = "FailedBefore";
    /// The change ends a temporary value, covers it, or makes it permanent.
    pub const REPLACES_TEMPORARY: &str = "ReplacesTemporary";
    /// Like [`Self::REPLACES_TEMPORARY`], for the value of an active standby change.
    pub const REPLACES_ACTIVATION: &str = "ReplacesActivation";
    /// The change keeps nothing of an earlier one that has not finished its rollout.
    pub const REPLACES_UNFINISHED: &str = "ReplacesUnfinished";
    /// After the change, a standby change cannot be activated, or no longer reaches a namespace.
    pub const DISARMS_STANDBY: &str = "DisarmsStandby";
    /// A descendant's temporary override keeps its readers from testing the change in a rollout.
    pub const HIDDEN_BY_OVERRIDE: &str = "HiddenByOverride";
    /// A revert leaves part of the request that it takes back.
    pub const NOT_REVERTED: &str = "NotReverted";
    /// By the node's clock, an activation ends sooner than was asked.
    pub const ENDS_EARLY: &str = "EndsEarly";
    /// A rollback publishes a temporary version for good.
    pub const WAS_TEMPORARY: &str = "WasTemporary";
    /// The undo window ends before the rollout or watch does.
    pub const UNDO_WINDOW_TOO_SHORT: &str = "UndoWindowTooShort";
    /// A flattened list is shorter than the inherited one, so the effective view has items of both.
    pub const MIXED_LIST: &str = "MixedList";
    /// A `keyvault://` value does not name a vault and a secret.
    pub const INVALID_REFERENCE: &str = "InvalidReference";
    /// Descendants inherit a `keyvault://` value, and their .NET applications fail to start without access to the vault.
    pub const INHERITED_REFERENCE: &str = "InheritedReference";
    /// After a change of settings, the people with roles cannot meet a rule. The warning's key names the setting.
    pub const UNMEETABLE_RULE: &str = "UnmeetableRule";
    /// A namespace stops inheriting roles, and someone loses one by that. The warning's key names the setting.
    pub const ROLES_LOST: &str = "RolesLost";
    /// A change of settings withdrew an open request for the same settings.
    pub const REQUEST_WITHDRAWN: &str = "RequestWithdrawn";
    /// A keyword of a schema never applies, or does not apply to the type of a key's value.
    pub const INEFFECTIVE_KEYWORD: &str = "IneffectiveKeyword";
    /// A schema makes an existing key secret, which takes it out of projections.
    pub const BECOMES_SECRET: &str = "BecomesSecret";
    /// A schema would check more if it were bound again.
    pub const OLD_SCHEMA_BINDING: &str = "OldSchemaBinding";
    /// A namespace has keys in the Consul folder of a namespace below it, or a change hands that folder over.
    pub const SHARED_FOLDER: &str = "SharedFolder";
    /// A protected descendant that requires approval inherits the keys that accept deploys, so those are denied.
    pub const DEPLOYS_BLOCKED: &str = "DeploysBlocked";
    /// Like [`Self::DEPLOYS_BLOCKED`], from the moment that review is turned on.
    pub const DEPLOYS_BLOCKED_BY_REVIEW: &str = "DeploysBlockedByReview";
    /// A `ConfigMap` accepts deploys without the approval of an ancestor's admin that turning that on would need today.
    pub const UNAPPROVED_DEPLOYS: &str = "UnapprovedDeploys";
    /// A placeholder for the warnings that were left out.
    pub const TOO_MANY: &str = "TooManyWarnings";

    /// Maximum warnings per change, including [`Self::TOO_MANY`].
    pub const MAX_LISTED: usize = 50;
    pub const MAX_MESSAGE_BYTES: usize = 1024;
    const MAX_IN_SUMMARY: usize = 3;

    /// Creates a warning whose `message` has slashes in nested keys, and is truncated to [`Self::MAX_MESSAGE_BYTES`].
    pub fn new(code: &str, key: &ConfigKey, message: String) -> Self {
        let mut message = show_keys(message);
        message.truncate(message.floor_char_boundary(Self::MAX_MESSAGE_BYTES));
        Self {
            code: code.to_owned(),
            key: key.clone(),
            message,
        }
    }

    /// Joins the first few warnings into one line.
    pub fn summarize(warnings: &[Self]) -> String {
        let first = warnings.iter().take(Self::MAX_IN_SUMMARY);
        let first: Vec<_> = first.map(|it| format!("{}: {}", it.key, it.message)).collect();
        let more = if warnings.len() > first.len() { "; and more" } else { "" };
        first.join("; ") + more
    }
}
