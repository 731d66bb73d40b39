//! What an erasure is for. A [sweep](crate::sweep) carries it out.
//!
//! An erasure removes a value or a text, such as a leaked password, from the stored history. An admin names *targets*,
//! and the request stores what they contain as digests, by which the sweep also finds copies. A *place* is a target
//! that means only one part of one stored record, without its copies.

use std::collections::{BTreeMap, BTreeSet};

use serde::{Deserialize, Serialize};

use crate::digest::Digest;
use crate::ids::{ConfigKey, NamespacePath, RequestId};
use crate::stored_text::{self, StoredText, marks};
use crate::sweep_record::RowId;

#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(
    tag = "kind",
    rename_all = "camelCase",
    rename_all_fields = "camelCase",
    deny_unknown_fields
)]
pub enum ErasureTarget {
    Version {
        namespace: NamespacePath,
        #[serde(deserialize_with = "ConfigKey::deserialize_typed")]
        key: ConfigKey,
        version: u64,
    },
    /// The values of a closed request, or that of one of its keys.
    Values {
        request_id: RequestId,
        #[serde(default, skip_serializing_if = "Option::is_none")]
        #[serde(deserialize_with = "ConfigKey::deserialize_typed_option")]
        key: Option<ConfigKey>,
    },
    Reason {
        request_id: RequestId,
    },
    Comment {
        request_id: RequestId,
        number: u64,
    },
    /// The comment on a decision. `index` counts the request's steps from 0.
    Step {
        request_id: RequestId,
        index: usize,
    },
    /// The comment of an audit event, and the descriptions that it has changed.
    Event {
        id: String,
    },
    /// One place that a search has found. It stands for no copies, so the erasure needs no digest of what is there.
    Place {
        row: RowId,
        part: Part,
    },
}

/// Names a value or text of a row, in a way that stays valid while the row gains others.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub enum Part {
    Value(ConfigKey),
    /// The value of a draft at this revision, so that a draft that was rewritten since is not deleted.
    Draft(u64),
    Reason,
    Comment,
    Step(usize),
    Undo,
    /// Why a temporary change cannot start or end.
    Failure,
    /// Why the change with this log index has failed in a rollout.
    RolloutFailure(u64),
    /// A text in the settings that an event has replaced.
    Old(SettingsText),
    /// A text in the settings that an event has written, or that a request asks for.
    New(SettingsText),
}

/// Free text in the settings of a namespace or a key.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub enum SettingsText {
    Description,
    DisplayName,
    /// All tags of a key. They are sorted, so erasing a single one would move the others.
    Tags,
    /// The values of all labels of a namespace.
    Labels,
}

impl SettingsText {
    fn name(self) -> StoredText {
        match self {
            Self::Description => stored_text::description(),
            Self::DisplayName => stored_text::display_name(),
            Self::Tags => stored_text::tags(),
            Self::Labels => stored_text::labels(),
        }
    }
}

impl Part {
    pub(crate) const fn is_in_settings(&self) -> bool {
        matches!(self, Self::Old(_) | Self::New(_))
    }

    fn describe_in(&self, id: &RowId) -> StoredText {
        let row = id.describe();
        match self {
            Self::Value(key) if !matches!(id, RowId::Version(..)) => stored_text::value_in(key, &row),
            Self::Comment if !matches!(id, RowId::Comment(..)) => stored_text::comment_of(&row),
            Self::Value(_) | Self::Draft(_) | Self::Comment => row,
            Self::Reason => stored_text::reason_of(&row),
            Self::Step(index) => stored_text::comment_on_step(*index, &row),
            Self::Old(text) => stored_text::old_text_in(&text.name(), &row),
            Self::New(text) => stored_text::new_text_in(&text.name(), &row),
            Self::Undo => stored_text::comment_on_undo(&row),
            Self::Failure | Self::RolloutFailure(_) => stored_text::cause_of_failure_in(&row),
        }
    }
}

impl ErasureTarget {
    pub(crate) const fn is_place(&self) -> bool {
        matches!(self, Self::Place { .. })
    }

    pub(crate) fn describe(&self) -> StoredText {
        match self {
            Self::Version {
                namespace,
                key,
                version,
            } => stored_text::version_of(*version, &namespace.join(key)),
            Self::Values { request_id, key: None } => stored_text::values_of(&stored_text::request_row(request_id)),
            Self::Values {
                request_id,
                key: Some(key),
            } => stored_text::value_in(key, &stored_text::request_row(request_id)),
            Self::Reason { request_id } => stored_text::reason_of(&stored_text::request_row(request_id)),
            Self::Comment { request_id, number } => stored_text::comment_on(*number, request_id),
            Self::Step { request_id, index } => {
                stored_text::comment_on_step(*index, &stored_text::request_row(request_id))
            }
            Self::Event { id } => stored_text::comment_of(&stored_text::audit_event(id)),
            Self::Place { row, part } => part.describe_in(row),
        }
    }
}

impl std::fmt::Display for ErasureTarget {
    fn fmt(&self, formatter: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        self.describe().fmt(formatter)
    }
}

/// The subject of a request to erase. It names values and texts by digest or place, so that it is no copy itself.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase", deny_unknown_fields)]
pub struct Erasure {
    pub targets: Vec<ErasureTarget>,
    pub summary: String,
    /// By digest, where the targets have each value.
    pub(crate) values: BTreeMap<Digest, BTreeSet<(NamespacePath, ConfigKey)>>,
    pub(crate) texts: Vec<ErasedText>,
}

#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase", deny_unknown_fields)]
pub(crate) struct ErasedText {
    pub(crate) digest: Digest,
    pub(crate) request_id: Option<RequestId>,
}

pub(crate) fn text_digest(text: &str) -> Digest {
    Digest::of(text.as_bytes())
}

/// Whether `text` has the form of what an erasure leaves.
pub(crate) fn looks_like_marker(text: &str) -> bool {
    let rest = ["[erased by pr-", "[erased in evt_"]
        .iter()
        .find_map(|start| text.strip_prefix(start));
    let number = rest.and_then(|rest| rest.strip_suffix(']'));
    number.is_some_and(|number| number.bytes().all(|byte| byte.is_ascii_digit() || byte == b'_'))
}

impl Erasure {
    pub(crate) const MAX_TARGETS: usize = 32;
    /// The limit if every target is a place.
    pub const MAX_PLACES: usize = 256;

    /// The audit log's comment, and the node's on the request, once every copy is erased.
    pub const FINISHED: &str = marks::ERASURE_FINISHED;
}
