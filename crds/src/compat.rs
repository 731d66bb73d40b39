//! Names from earlier releases, kept so that dependent crates still compile. Nothing in this workspace uses them.

#![allow(
    missing_docs,
    clippy::pedantic,
    clippy::wrong_self_convention,
    reason = "released signatures"
)]

pub(crate) mod root {
    pub use crate::{
        GOVERNANCE_STAMP_ANNOTATION as GOVERNANCE_STAMP, PROJECTION_DIGEST_ANNOTATION as PROJECTION_DIGEST,
        PROJECTION_LABEL as PROJECTION, PROJECTION_OWNER_ANNOTATION as PROJECTION_OF,
        PROJECTION_REVISION_ANNOTATION as PROJECTION_REVISION, PublishingOptions as Terms,
        RESTAMP_VALUE as STAMP_AGAIN, RESUBMIT_ANNOTATION as RESUBMIT, ROLLOUT_OPT_IN_ANNOTATION as ROLLOUT_OPT_IN,
        ROLLOUT_RESTART_ANNOTATION as ROLLOUT_RESTART,
    };
}
pub(crate) mod manifest {
    pub use crate::manifest::{generate_all as all, generate_crds as definitions};
}

#[deprecated = "renamed; use the item that it forwards to"]
mod methods {
    use crate::{KeyChange, NamespaceRef, PublishRequestSpec};

    impl PublishRequestSpec {
        pub fn of_changes(namespace_ref: NamespaceRef, changes: Vec<KeyChange>) -> Self {
            Self::from_changes(namespace_ref, changes)
        }
    }
}
