//! The verdicts on effective views that the leader attaches from cluster version 3. Without one, no key becomes final.

use confman_core::apply::Transition;
use confman_core::effect::{Edit, Effect};
use confman_core::idempotency::Idempotency;
use confman_core::outcome::Rejection;
use confman_core::proposal::Command;
use confman_core::verdict::{ReadSet, Verdict};
use serde_json::json;

use crate::world::{World, lineage};

/// The verdict for the option `viewed`: the leader has found the views of `effect` valid.
pub fn verdict_on_views(world: &World, effect: Result<Option<Effect>, impl std::fmt::Debug>) -> Verdict {
    let effect = effect.expect("memory is always readable").expect("an effect");
    let fingerprint = effect.fingerprint(&world.state, &ReadSet::default());
    let views = json!({"fingerprint": fingerprint.expect("memory is always readable"), "read": {}});
    Verdict {
        views: Some(serde_json::from_value(views).expect("validated views")),
        ..Verdict::default()
    }
}

/// Adds the leader's verdict to a change of a key's metadata, a request over HTTP or a review, or else returns `None`.
fn with_verdict(world: &World, mut command: Command) -> Option<Command> {
    let state = &world.state;
    if let Command::DescribeEntry(it) = &mut command {
        let edit = Edit::Final(&it.key, it.meta.is_final);
        let effect = Effect::compute(state, &lineage(state, &it.namespace), &edit);
        it.verdict = Some(verdict_on_views(world, effect));
    } else if let Command::ApproveRequest(it) | Command::PublishApproved(it) = &mut command {
        let request = world.request(it.request_id.as_str())?;
        let effect = request.compute_effect(state, &lineage(state, &request.namespace));
        it.verdict = Some(verdict_on_views(world, effect));
    } else if let Command::OpenRequest(it) = &mut command {
        let changes: Vec<_> = it.spec.changes().collect();
        let edit = Edit::Values(
            changes
                .iter()
                .map(|change| (&change.key, change.value.as_ref()))
                .collect(),
        );
        let effect = Effect::compute(state, &lineage(state, &it.namespace), &edit);
        it.verdict = Some(verdict_on_views(world, effect));
    } else {
        return None;
    }
    Some(command)
}

impl World {
    /// Proposes `command`, and again with a verdict if it needs one.
    pub fn propose_validated(&mut self, command: Command, idempotency: Option<Idempotency>) -> Transition {
        let applied = self.propose_idempotent(command.clone(), idempotency);
        if applied.result == Err(Rejection::VerdictOutdated)
            && let Some(command) = with_verdict(self, command)
        {
            return self.propose_idempotent(command, idempotency);
        }
        applied
    }
}
