//! The warnings about a spec that both admission and offline validation give.

use confman_api::ids::Timestamp;
use confman_crds::{ConfigNamespaceSpec, PublishRequestSpec};

use super::has_large_number;

/// Warns about a freeze that has ended by `now`.
pub fn expired_freeze(spec: &ConfigNamespaceSpec, now: Timestamp) -> Option<String> {
    let until = Timestamp::parse(spec.freeze.as_ref()?.until.as_ref()?).ok()?;
    (until <= now).then(|| format!("spec.freeze.until: {until} is in the past, so this freezes nothing"))
}

/// Warns about a number so large that the API server may round it.
pub fn rounded_number(spec: &PublishRequestSpec) -> Option<&'static str> {
    const WARNING: &str = "spec.value: it has a number over 9007199254740992, which the API server may have rounded before \
                           anybody saw it; give the value as `json` where each digit counts";
    let change_values = spec.changes.iter().flat_map(|change| &change.value);
    spec.value
        .iter()
        .chain(change_values)
        .any(has_large_number)
        .then_some(WARNING)
}
