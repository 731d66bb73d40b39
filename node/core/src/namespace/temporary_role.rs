//! Roles with an end date, and the time by which they are judged.
//!
//! A temporary role stays in the settings after its end, so that they still equal the manifest that lists it. Whoever
//! hands a namespace to the role checks says which time counts, with `ConfigNamespace::judged_by`.

use serde::{Deserialize, Serialize};

use crate::access::Role;
use crate::ids::Timestamp;
use crate::principal::Principal;

/// A role that ends by itself. Granting or extending it needs the same approvals as a role without an end.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(rename_all = "camelCase", deny_unknown_fields)]
#[cfg_attr(feature = "openapi", derive(utoipa::ToSchema))]
pub struct TemporaryRole {
    /// The role: `viewer`, `secretReader`, `editor`, `publisher` or `admin`.
    #[cfg_attr(feature = "openapi", schema(value_type = String, example = "editor"))]
    pub role: Role,
    /// Who gets it, such as `user:carl`.
    #[cfg_attr(feature = "openapi", schema(value_type = String))]
    pub subject: Principal,
    /// When it ends. From then on, the entry grants nothing.
    #[cfg_attr(feature = "openapi", schema(value_type = String, format = DateTime))]
    pub until: Timestamp,
}

impl TemporaryRole {
    pub fn has_ended(&self, time: Timestamp) -> bool {
        self.until <= time
    }
}

/// The time by which a namespace's temporary roles are judged. It is not stored, and no part of the namespace's value.
#[derive(Clone, Copy, Debug, Default)]
pub enum RoleClock {
    /// No temporary role counts.
    #[default]
    Unset,
    /// The time of the log entry that is being applied.
    Log(Timestamp),
    /// A node's own clock, for reads. Apply must never see it.
    Node(fn() -> Timestamp),
}

impl PartialEq for RoleClock {
    fn eq(&self, _: &Self) -> bool {
        true
    }
}

impl Eq for RoleClock {}
