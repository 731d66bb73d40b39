//! Names from earlier releases, kept so that dependent crates still compile. Nothing in this workspace uses them.

#![allow(
    missing_docs,
    clippy::pedantic,
    clippy::wrong_self_convention,
    reason = "released signatures"
)]

pub(crate) mod changes {
    pub use crate::changes::{
        invert as inverse, is_truncated as is_cut, render_between as whole, render_for_status as text,
        render_full as all,
    };
}
pub(crate) mod config_set {
    pub use crate::config_set::{
        WriteEffect as Written, build_request as request, classify_write as written, desired_values as desired,
        implied_request_spec as pending, overwritten_keys as overwritten, request_digest as digest_of,
    };
    pub use confman_api::config_set::request_name;
    use confman_api::ids::Timestamp;
    use confman_crds::{ConfigSet, ConfigSetSpec};

    pub fn expired_schedule(_stored: &ConfigSet, spec: &ConfigSetSpec, now: Timestamp) -> Option<Timestamp> {
        crate::config_set::past_schedule(spec, now)
    }
}
pub(crate) mod root {
    pub use crate::{
        cluster_defaults as defaults, convert_workflow as workflow, namespace_path as path,
        namespace_settings as settings, nesting_depth as depth, parse_decision as decision, parse_subjects as subjects,
        secret_file_name as secret_file, to_requested_by as requested_by, to_review_stamp as review_stamp,
        to_signed_review as signed_review,
    };
}
pub(crate) mod pending {
    pub use crate::pending::{accepted_approvals as accepted, is_truncated as is_cut, to_status as shown};
}
pub(crate) mod projection {
    pub use crate::projection::projection_format as format;
}
pub(crate) mod terms {
    pub use crate::terms::{describe_undo as undone, effective_terms as in_force, from_request as of_request};
    use confman_api::publish_request::{PublishRequestView, PublishingOptions};
    pub fn of_view(view: &PublishRequestView) -> PublishingOptions {
        view.terms()
    }
}
pub(crate) mod text {
    pub use crate::text::{escape_unprintable as printable, truncate as cut};
}
pub(crate) mod mac {
    pub use crate::mac::parse_governance_stamp as governance_stamp;
}
pub(crate) mod rollout {
    pub use crate::rollout::resolve_stages as stages;
}
