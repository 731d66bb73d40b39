//! Roles, actions, and the permission table that maps one to the other.

use std::fmt;

use serde::{Deserialize, Serialize};
use strum::VariantArray;

/// A principal's role in a config namespace. Roles are additive; there are no deny rules.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, strum::Display, VariantArray)]
#[serde(rename_all = "camelCase")]
#[strum(serialize_all = "camelCase")]
pub enum Role {
    /// Reads published values. A machine with this very role also reads secrets.
    Viewer,
    /// Viewer rights, plus reading secrets, which no stronger role includes. See `secret_access::may_read_secrets`.
    SecretReader,
    /// Viewer rights, plus editing drafts and submitting requests.
    Editor,
    /// Editor rights, plus approving, rejecting, publishing and rolling back.
    Publisher,
    /// Publisher rights, plus managing roles, schema and workflow, and deleting the namespace.
    Admin,
}

impl Role {
    /// All roles, ordered from the weakest to the strongest.
    pub const ALL: [Self; 5] = *Self::VARIANTS.as_array().expect("one per variant");
}

/// An operation that requires a role.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize, VariantArray)]
#[serde(rename_all = "camelCase")]
pub enum Action {
    /// Read published values, requests and audit.
    ReadPublished,
    ReadDrafts,
    EditDraft,
    Submit,
    Review,
    /// Publish, or write directly where approval is not required.
    Publish,
    Rollback,
    /// Change roles, schema, workflow or inheritance.
    Govern,
    DeleteNamespace,
}

impl Action {
    pub const ALL: [Self; 9] = *Self::VARIANTS.as_array().expect("one per variant");

    pub(crate) const fn minimum_role(self) -> Role {
        match self {
            Self::ReadPublished => Role::Viewer,
            Self::ReadDrafts | Self::EditDraft | Self::Submit => Role::Editor,
            Self::Review | Self::Publish | Self::Rollback => Role::Publisher,
            Self::Govern | Self::DeleteNamespace => Role::Admin,
        }
    }
}

// Deserialized through `String`, not as an enum, so that the error for an invalid subject can name its role.
// Clients recognise the role of a newer node by the `unknown_variant` error.
impl<'de> Deserialize<'de> for Role {
    fn deserialize<D: serde::Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
        const NAMES: &[&str] = &["viewer", "secretReader", "editor", "publisher", "admin"];
        let text = String::deserialize(deserializer)?;
        Self::try_from(text.clone()).map_err(|_| serde::de::Error::unknown_variant(&text, NAMES))
    }
}

impl TryFrom<String> for Role {
    type Error = String;

    fn try_from(text: String) -> Result<Self, String> {
        let found = Self::ALL.into_iter().find(|role| role.to_string() == text);
        let names = "viewer, secretReader, editor, publisher and admin";
        found.ok_or_else(|| format!("{text:?} is no role: there are {names}"))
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

/// Returns whether `role` is strong enough to perform `action`.
pub fn allows(role: Role, action: Action) -> bool {
    role >= action.minimum_role()
}
