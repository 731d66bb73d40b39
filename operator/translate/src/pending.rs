//! A pending governance change as a status shows it.

use confman_api::loosening::Loosening;
use confman_api::projection::PendingGovernance;
use confman_crds::PendingGovernance as Shown;

use crate::text::cut;

/// Most bytes of what gets looser that a status has room for.
const LOOSENS_MAX: usize = 1024;

/// Whether a status names only a part of what gets looser.
pub fn is_cut(pending: &Shown) -> bool {
    // A character that does not fit as a whole is left out.
    pending.loosens.ends_with(Loosening::MORE) || pending.loosens.len() > LOOSENS_MAX - char::MAX.len_utf8()
}

/// What waits, as a status shows it.
pub fn shown(pending: &PendingGovernance) -> Shown {
    Shown {
        request_id: pending.request_id.to_string(),
        digest: pending.digest.to_string(),
        requested_by: pending.requested_by.clone(),
        loosens: cut(&pending.loosens, LOOSENS_MAX),
        approved_by: pending.approved_by.iter().map(ToString::to_string).collect(),
    }
}
