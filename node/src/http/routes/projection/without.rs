//! Leaves failed or deferred changes out of a projection, so that later changes do not carry them to pods.
//!
//! The operator of 0.9 asks for this in a rollout that the ledger has not adopted yet.

use std::collections::BTreeSet;

use confman_api::problem::{Problem, ProblemType};
use confman_core::ids::NamespacePath;
use confman_core::rollout::EarlierValues;
use confman_core::state::StateView as _;
use confman_core::unsettled::History;
use confman_store::{ReadError, SnapshotView};

use crate::http::extract::context::storage_problem;
use crate::http::routes::written::written_at;
use crate::validate::Validator;

/// Extends `served` so that the view of `namespace` over `layers` lacks the log entries at `indexes`. A key that has been
/// published since keeps its later value. The inner error says why there is no such view.
pub(super) fn leave_out(
    view: &SnapshotView<'_>,
    validator: &Validator,
    (namespace, layers): (&NamespacePath, &[NamespacePath]),
    served: Option<EarlierValues>,
    indexes: &BTreeSet<u64>,
) -> Result<Result<EarlierValues, Problem>, ReadError> {
    let refuse = |why: String| {
        let detail =
            format!("a change that has failed or is not proven yet is withheld, and {why}; revert or retry it");
        Ok(Err(Problem::new(ProblemType::NotAcceptable, detail)))
    };

    let mut earlier = served.clone().unwrap_or_default();
    let mut history = History::new(view);
    for (index, layer) in indexes
        .iter()
        .rev()
        .flat_map(|index| layers.iter().map(move |it| (*index, it)))
    {
        for (key, number) in written_at(view, layer, index)? {
            let last = view.entry(layer, &key)?.map(|entry| entry.last_version);
            let current = earlier.version(layer, &key).or(last).unwrap_or(0);
            // The end of a later change writes the failed value again, under a new number.
            if current != number && history.at(layer, &key, current)?.original != number {
                continue;
            }

            // The version before it may be a temporary one that has ended since.
            let beneath = history.at(layer, &key, number - 1)?.number;
            let previous = match view.version(layer, &key, beneath)? {
                Some(previous) if previous.is_erased() => {
                    return refuse(format!("the value that {key} had before was erased"));
                }
                Some(previous) => previous.value.map_or(0, |_| previous.number),
                None if beneath == 0 => 0,
                None => return refuse(format!("retention has dropped the value that {key} had before")),
            };
            earlier.set_version(layer, key, previous);
        }
    }

    match validator.first_new_violation(view, namespace, served, earlier.clone()) {
        Ok(Some(violation)) => refuse(format!(
            "the later changes would violate the schema without it: {violation}"
        )),
        Ok(None) => Ok(Ok(earlier)),
        Err(error) => Ok(Err(storage_problem(&error))),
    }
}
