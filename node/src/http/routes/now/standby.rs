//! Lists the standby changes that people cannot rely on, and shows the activations of one name as one switch.

use confman_api::delivery::{ActionKind, NowItem, NowKind};
use confman_core::publish_request::{PublishRequest, StandbyProblem};
use confman_core::state::StateView as _;
use confman_store::{ReadError, SnapshotView};
use confman_views::actions::offer;

use super::{Collector, MAX_KEYS, request_item};
use crate::time::now;

impl Collector<'_, '_> {
    pub(super) fn add_standby_problems(&mut self) -> Result<(), ReadError> {
        let view = self.view;
        let mut items = Vec::new();
        for root in self.subtrees.roots() {
            for id in view.standby_ids_in_subtree(root) {
                let standby = view.request(&id)?.filter(|standby| self.may_read(&standby.namespace));
                items.extend(standby.as_ref().and_then(problem_item));
            }
        }
        items.sort_by_key(|item| (item.kind, item.until));
        for mut item in self.limit(items) {
            self.names.add_to(&mut item.message);
            self.found.items.push(item);
        }
        Ok(())
    }
}

fn problem_item(standby: &PublishRequest) -> Option<NowItem> {
    let problem = standby.standby_problem(now())?;
    let (kind, until) = match problem {
        StandbyProblem::Invalid(_) | StandbyProblem::BackInReview => (NowKind::Failure, None),
        StandbyProblem::Lapsing(end) => (NowKind::Temporary, Some(end)),
    };
    Some(NowItem {
        message: format!("{}: {problem}", standby.options.standby?),
        until,
        ..request_item(kind, standby)
    })
}

/// Adds another `activation` of the same name to `switch`, whose action then ends them all.
pub(super) fn merge_activation(
    view: &SnapshotView<'_>,
    switch: &mut NowItem,
    activation: &PublishRequest,
) -> Result<(), ReadError> {
    switch.until = switch.until.max(activation.expires_at());
    for key in activation.keys() {
        if switch.keys.len() < MAX_KEYS && !switch.keys.contains(key) {
            switch.keys.push(key.clone());
        }
    }
    if switch
        .action
        .as_ref()
        .is_some_and(|offered| offered.action == ActionKind::Deactivate)
        && let Some(id) = activation.activates()
        && let Some(standby) = view.request(id)?
    {
        switch.action = Some(offer(ActionKind::Deactivate, &standby));
    }
    Ok(())
}
