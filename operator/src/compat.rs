//! The public module paths of release 0.1.0.

#![expect(missing_docs, reason = "re-exports only")]

pub use confman_translate::{self as translate, text as printable};

pub use crate::cli::check;
pub use crate::controllers::namespace as config_namespace;
pub use crate::node_client::answers;
pub use crate::runtime::{
    backoff, conditions, guards, lease, patch as report, rate_limit as allowance, service_accounts, watches,
};
pub use crate::tasks::{expiry, follow, sweep};
pub use crate::telemetry::{logs, metrics, server as observe_port};

pub mod args {
    pub use crate::admission::args::AdmissionArgs;
    pub use crate::cli::args::*;
    pub use crate::runtime::args::RunArgs;
}

pub mod confman_cluster {
    pub use crate::controllers::cluster::*;
    pub use crate::runtime::caches::{applied, unreachable as silence};
    pub use crate::{certificates, names};
}

pub mod context {
    pub use confman_translate::text::cut;

    pub use crate::error::{Error, is_forbidden, is_outage, with_causes};
    pub use crate::names::FIELD_MANAGER;
    pub use crate::runtime::context::*;
}

pub mod courier {
    pub use crate::error::CourierError;
    pub use crate::node_client::courier::*;
}

pub mod debug {
    pub use crate::runtime::caches::reconciles::Looks;
    pub use crate::runtime::debug::router;
}

pub mod governance {
    pub use confman_translate::pending::is_cut;

    pub use crate::controllers::governance::*;

    pub fn shown(pending: &confman_api::projection::PendingGovernance) -> confman_crds::PendingGovernance {
        confman_translate::pending::shown(pending, &[], &[])
    }

    pub async fn relay(
        object: (&str, Option<i64>),
        reviews: &[confman_crds::Review],
        pending: &confman_api::projection::PendingGovernance,
        to: (&confman_api::client::OperatorClient, &crate::answers::Answers),
    ) -> Result<Vec<confman_crds::RefusedReview>, crate::error::Error> {
        relay_reviews(object, reviews, pending, to, None).await
    }
}

pub mod hex {
    pub use ::hex::encode;
}

pub mod known {
    pub use crate::runtime::caches::stores::Stores as Known;
}

pub mod publish_request {
    pub use confman_translate::changes;

    pub use crate::controllers::request::*;
    pub use crate::runtime::caches::{revisions as news, settled};
    pub use crate::runtime::request_queue as turns;
}

pub mod reach {
    pub use crate::node_client::verdict::*;
    pub use crate::runtime::reach::*;
}

pub mod remembered {
    pub use crate::uid_map::{Forget, UidMap as Remembered};
}

pub mod run {
    pub use crate::cli::run::*;
    pub use crate::runtime::signal::stop_on_signal;
}

pub mod seen {
    pub use crate::runtime::caches::request_summary::{
        ReferenceSummary as SeenReference, RequestSummary as SeenRequest, SpecSummary as SeenSpec,
        StatusSummary as SeenStatus, StepSummary as SeenStep,
    };
}

impl metrics::Standing {
    #[doc(hidden)]
    pub const ALL: [Self; 3] = [Self::Ready, Self::Pending, Self::Stalled];
}
