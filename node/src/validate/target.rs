//! Finds the namespace against which a command is validated, and whose share of the validation threads it uses.

use confman_core::ids::{NamespacePath, RequestId};
use confman_core::proposal::Command;
use confman_core::state::StateView as _;

use super::Validator;

impl Validator {
    /// Returns `None` if `command` names no namespace, or if that cannot be read.
    #[expect(
        clippy::wildcard_enum_match_arm,
        reason = "the other commands have one share together"
    )]
    pub(crate) fn namespace_of(&self, command: &Command) -> Option<NamespacePath> {
        match command {
            Command::PutEntry(put) => Some(put.namespace.clone()),
            Command::PutDraft(draft) => Some(draft.namespace.clone()),
            Command::DeleteEntry(delete) => Some(delete.namespace.clone()),
            Command::RollBackEntry(rollback) => Some(rollback.namespace.clone()),
            Command::DescribeEntry(describe) => Some(describe.namespace.clone()),
            Command::OpenRequest(open) => Some(open.namespace.clone()),
            Command::PublishDeploy(deploy) => Some(deploy.namespace.clone()),
            Command::WithdrawDeploy(withdrawal) => Some(withdrawal.namespace.clone()),
            Command::UndoWrite(undo) => Some(undo.namespace.clone()),
            Command::MoveRollout(step) => Some(step.namespace.clone()),
            Command::DecideRollout(decide) => Some(decide.namespace.clone()),
            Command::DeclareNamespace(declare) => Some(declare.path.clone()),
            Command::PutNamespace(put) => Some(put.path.clone()),
            Command::SubmitRequest(submit) => {
                let object = &submit.requester.statement;
                let claimed = self
                    .state
                    .read(|view| view.claimed_path(&object.kubernetes_namespace, &submit.spec.namespace_ref));
                claimed.ok().flatten()
            }
            Command::ApproveRequest(review) | Command::PublishApproved(review) | Command::UndoRequest(review) => {
                self.namespace_of_request(&review.request_id)
            }
            Command::ActivateStandby(activate) => self.namespace_of_request(&activate.request_id),
            Command::PublishWaiting(publish) => self.namespace_of_request(&publish.request_id),
            Command::VerifyPullRequests(verify) => self.namespace_of_request(&verify.request_id),
            Command::UndoRollout(undo) => self.namespace_of_request(&undo.request_id),
            _ => None,
        }
    }

    fn namespace_of_request(&self, id: &RequestId) -> Option<NamespacePath> {
        let request = self.state.read(|view| view.request(id)).ok().flatten()?;
        Some(request.namespace)
    }
}
