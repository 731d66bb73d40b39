//! Types of the routes that show which encryption keys are in use, and re-encrypt values with the current one.

use confman_core::ids::NamespacePath;
use garde::Validate;
use serde::{Deserialize, Serialize};
use utoipa::ToSchema;

/// The encryption keys, and how many stored values of a subtree need each.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
#[serde(rename_all = "camelCase")]
pub struct EncryptionKeysView {
    /// The keys of the answering node, in file order, then those that values need but the node lacks.
    pub items: Vec<EncryptionKeyView>,
    /// Values that are stored in plain text although a schema marks their key as encrypted.
    pub plain: KeyUsageView,
    /// True while a re-encryption of this subtree, or of a part of it, is running.
    pub reencrypting: bool,
}

/// One encryption key.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
#[serde(rename_all = "camelCase")]
pub struct EncryptionKeyView {
    /// The name on its line of the key file.
    pub name: String,
    /// True for the key that encrypts new values.
    pub current: bool,
    /// False if the answering node does not have the key, and so cannot decrypt its values.
    pub loaded: bool,
    /// The values that it has encrypted.
    pub usage: KeyUsageView,
}

/// A number of stored values.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
#[serde(rename_all = "camelCase")]
pub struct KeyUsageView {
    /// In versions, live ones included.
    pub versions: u64,
    /// In requests, drafts and the stored responses for retries.
    pub other_copies: u64,
}

/// Starts a re-encryption.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, ToSchema, Validate)]
#[serde(rename_all = "camelCase", deny_unknown_fields)]
#[garde(allow_unvalidated)]
pub struct ReencryptionBody {
    /// The namespace to re-encrypt, with its descendants.
    #[schema(value_type = String, example = "/")]
    pub namespace: NamespacePath,
}
