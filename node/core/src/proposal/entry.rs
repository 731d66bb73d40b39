//! Commands about keys: their values, their drafts, and what is said of them.

use serde::{Deserialize, Serialize};

use crate::digest::Digest;
use crate::entry::EntryMeta;
use crate::ids::{ConfigKey, NamespacePath};
use crate::principal::Actor;
use crate::value::ConfigValue;
use crate::verdict::Verdict;

/// Direct write of one key by an authenticated caller.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase", deny_unknown_fields)]
pub struct PutEntry {
    /// Who writes.
    pub actor: Actor,
    /// Config namespace of the key.
    pub namespace: NamespacePath,
    /// The key.
    pub key: ConfigKey,
    /// The new value.
    pub value: ConfigValue,
    /// What the caller saw.
    pub expected: Precondition,
    /// What the schemas say about it; none where none holds.
    #[serde(default)]
    pub verdict: Option<Verdict>,
}

/// What must hold of the present value or row for a write to happen (RFC 9110, section 13.1).
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub enum Precondition {
    /// Nothing.
    #[default]
    Any,
    /// There is one (`If-Match: *`).
    Present,
    /// There is none (`If-None-Match: *`).
    Absent,
    /// It has this digest (`If-Match`).
    Digest(Digest),
}

/// Direct deletion of one key by an authenticated caller.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase", deny_unknown_fields)]
pub struct DeleteEntry {
    /// Who deletes.
    pub actor: Actor,
    /// Config namespace of the key.
    pub namespace: NamespacePath,
    /// The key.
    pub key: ConfigKey,
    /// What the caller saw.
    pub expected: Precondition,
    /// What the schemas say about it; none where none holds.
    #[serde(default)]
    pub verdict: Option<Verdict>,
}

/// Writes the draft of one key.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase", deny_unknown_fields)]
pub struct PutDraft {
    /// Who writes.
    pub actor: Actor,
    /// Config namespace of the key.
    pub namespace: NamespacePath,
    /// The key.
    pub key: ConfigKey,
    /// The value; may break the schema, but is sealed where the schema asks for it.
    pub value: ConfigValue,
    /// What the caller saw.
    pub expected: Precondition,
    /// What the schemas say about it: only the rules count; none where none holds.
    #[serde(default)]
    pub verdict: Option<Verdict>,
}

/// Throws the draft of one key away.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase", deny_unknown_fields)]
pub struct DeleteDraft {
    /// Who.
    pub actor: Actor,
    /// Config namespace of the key.
    pub namespace: NamespacePath,
    /// The key.
    pub key: ConfigKey,
    /// What the caller saw.
    pub expected: Precondition,
}

/// Goes back to a retained version.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase", deny_unknown_fields)]
pub struct RollBackEntry {
    /// Who.
    pub actor: Actor,
    /// Config namespace of the key.
    pub namespace: NamespacePath,
    /// The key.
    pub key: ConfigKey,
    /// The version to go back to.
    pub to_version: u64,
    /// Why, at most 2 KiB.
    #[serde(default)]
    pub comment: Option<String>,
    /// What the schemas say about it; none where none holds.
    #[serde(default)]
    pub verdict: Option<Verdict>,
}

/// Says something about a key beside its value. Clearing `final` or a pin becomes a request.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase", deny_unknown_fields)]
pub struct DescribeEntry {
    /// Who.
    pub actor: Actor,
    /// Config namespace of the key.
    pub namespace: NamespacePath,
    /// The key; it has or had a version.
    pub key: ConfigKey,
    /// All that is said about it.
    pub meta: EntryMeta,
    /// What must hold of what was said before, by its canonical digest; there is always something, if only that nothing is said.
    pub expected: Precondition,
    /// The leader's validation of a change of `final`, from cluster version 3 on.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub verdict: Option<Verdict>,
}

/// Notes that a live value is older than its schema allows. Once a version: a repeat, or another live version, changes
/// nothing. What the schema says is for the proposing leader to know.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase", deny_unknown_fields)]
pub struct NoteRotation {
    /// Config namespace of the key.
    pub namespace: NamespacePath,
    /// The key.
    pub key: ConfigKey,
    /// The version that is live and too old.
    pub version: u64,
}
