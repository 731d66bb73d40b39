//! Roles, actions, and the one table that says which role may do what.

use std::fmt;

use serde::{Deserialize, Serialize};
use strum::VariantArray;

/// What a principal holds in a config namespace. Roles only add up; there is no denial.
// Read as text, not as an enum: only then can a wrong subject be reported with the role that it was given.
#[derive(
    Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize, strum::Display, VariantArray,
)]
#[serde(rename_all = "camelCase", try_from = "String")]
#[strum(serialize_all = "kebab-case")]
pub enum Role {
    /// Reads published values.
    Viewer,
    /// Also drafts and submits.
    Editor,
    /// Also approves, rejects, publishes and rolls back.
    Publisher,
    /// Also manages roles, schema and workflow, and deletes the namespace.
    Admin,
}

impl Role {
    /// Every role, weakest first.
    pub const ALL: [Self; 4] = *Self::VARIANTS.as_array().expect("one per variant");
}

/// What is attempted.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize, VariantArray)]
#[serde(rename_all = "camelCase")]
pub enum Action {
    /// Read published values, requests and audit.
    ReadPublished,
    /// Read drafts.
    ReadDrafts,
    /// Create or edit a draft.
    EditDraft,
    /// Submit a change for review.
    Submit,
    /// Approve or reject.
    Review,
    /// Publish, or write directly where approval is not required.
    Publish,
    /// Roll back to an earlier version.
    Rollback,
    /// Change roles, schema, workflow or inheritance.
    Govern,
    /// Delete the namespace.
    DeleteNamespace,
}

impl Action {
    /// Every action, in the order of the table.
    pub const ALL: [Self; 9] = *Self::VARIANTS.as_array().expect("one per variant");

    /// The weakest role that may do it; stronger roles may too.
    pub const fn least_role(self) -> Role {
        match self {
            Self::ReadPublished => Role::Viewer,
            Self::ReadDrafts | Self::EditDraft | Self::Submit => Role::Editor,
            Self::Review | Self::Publish | Self::Rollback => Role::Publisher,
            Self::Govern | Self::DeleteNamespace => Role::Admin,
        }
    }
}

impl TryFrom<String> for Role {
    type Error = String;

    fn try_from(text: String) -> Result<Self, String> {
        let found = Self::ALL.into_iter().find(|role| role.to_string() == text);
        found.ok_or_else(|| format!("{text:?} is no role: there are viewer, editor, publisher and admin"))
    }
}

impl fmt::Display for Action {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        formatter.write_str(match self {
            Self::ReadPublished => "read published values",
            Self::ReadDrafts => "read drafts",
            Self::EditDraft => "edit drafts",
            Self::Submit => "submit changes",
            Self::Review => "review changes",
            Self::Publish => "publish",
            Self::Rollback => "roll back",
            Self::Govern => "change governance",
            Self::DeleteNamespace => "delete the namespace",
        })
    }
}

/// The permission table: may `role` do `action`?
pub fn allows(role: Role, action: Action) -> bool {
    role >= action.least_role()
}
