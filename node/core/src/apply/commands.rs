//! Dispatches each `Command` to its handler. Every handler has its own file.

mod access;
mod cluster;
mod entry;
mod namespace;
mod request;
mod rollout;
mod sweep;

use crate::proposal::Command;
use crate::state::StateView;

pub(super) use self::namespace::declare_namespace::apply_as as declare_namespace_as;
pub(super) use self::request::submit_request::apply_as as submit_request_as;
use super::StateUpdate;
use super::context::{ApplyResult, Context};

pub(super) fn dispatch<V: StateView>(context: &Context<'_, V>, command: &Command) -> ApplyResult<StateUpdate, V> {
    match command {
        Command::InitialiseCluster(command) => cluster::initialise_cluster::apply(context, command),
        Command::RegisterStampKey(command) => access::register_stamp_key::apply(context, command),
        Command::RetireStampKey(command) => access::retire_stamp_key::apply(context, command),
        Command::DeclareNamespace(command) => namespace::declare_namespace::apply(context, command),
        Command::ReleaseNamespace(command) => namespace::release_namespace::apply(context, command),
        Command::SubmitRequest(command) => request::submit_request::apply(context, command),
        Command::ApproveRequest(command) => request::approve_request::apply(context, command),
        Command::RejectRequest(command) => request::reject_request::apply(context, command),
        Command::WithdrawRequest(command) => request::withdraw_request::apply(context, command),
        Command::PutEntry(command) => entry::put_entry::apply(context, command),
        Command::DeleteEntry(command) => entry::delete_entry::apply(context, command),
        Command::PutDraft(command) => entry::put_draft::apply(context, command),
        Command::DeleteDraft(command) => entry::delete_draft::apply(context, command),
        Command::OpenRequest(command) => request::open_request::apply(context, command),
        Command::PublishApproved(command) => request::publish_approved::apply(context, command),
        Command::PublishWaiting(command) => request::publish_waiting::apply(context, command),
        Command::UndoRequest(command) => request::undo_request::apply(context, command),
        Command::UndoRollout(command) => request::undo_rollout::apply(context, command),
        Command::VerifyPullRequests(command) => request::verify_pull_requests::apply(context, command),
        Command::ActivateStandby(command) => request::activate_standby::apply(context, command),
        Command::DismissApproval(command) => request::dismiss_approval::apply(context, command),
        Command::ResetTime(command) => cluster::reset_time::apply(context, command),
        Command::RecoverAdmins(command) => cluster::recover_admins::apply(context, command),
        Command::MoveRollout(command) => rollout::move_rollout::apply(context, command),
        Command::DecideRollout(command) => rollout::decide_rollout::apply(context, command),
        Command::PublishDeploy(command) => entry::publish_deploy::apply(context, command),
        Command::WithdrawDeploy(command) => rollout::withdraw_deploy::apply(context, command),
        Command::UndoWrite(command) => rollout::undo_write::apply(context, command),
        Command::RequestErasure(command) => sweep::request_erasure::apply(context, command),
        Command::DecideErasure(command) => sweep::decide_erasure::apply(context, command),
        Command::StartReencryption(command) => sweep::start_reencryption::apply(context, command),
        Command::SweepRows(command) => sweep::sweep_rows::apply(context, command),
        Command::FinishSweep(command) => sweep::finish_sweep::apply(context, command),
        Command::AddComment(command) => request::add_comment::apply(context, command),
        Command::ReportPullRequestCheck(command) => request::report_pull_request_check::apply(context, command),
        Command::RollBackEntry(command) => entry::roll_back_entry::apply(context, command),
        Command::PutNamespace(command) => namespace::put_namespace::apply(context, command),
        Command::DeleteNamespace(command) => namespace::delete_namespace::apply(context, command),
        Command::DescribeEntry(command) => entry::update_entry_metadata::apply(context, command),
        Command::PutSchema(command) => namespace::put_schema::apply(context, command),
        Command::DeleteSchema(command) => namespace::delete_schema::apply(context, command),
        Command::SetIdentity(command) => access::set_identity::apply(context, command),
        Command::GovernCluster(command) => cluster::govern_cluster::apply(context, command),
        Command::AddStampKey(command) => access::add_stamp_key::apply(context, command),
        Command::IssueApiKey(command) => access::issue_api_key::apply(context, command),
        Command::RevokeApiKey(command) => access::revoke_api_key::apply(context, command),
        Command::RecordDelivery(command) => namespace::record_delivery::apply(context, command),
        Command::RecordManagedKeys(command) => namespace::record_managed_keys::apply(context, command),
        Command::RecordManualChange(command) => namespace::record_manual_change::apply(context, command),
        Command::NoteRotation(command) => entry::mark_rotation_due::apply(context, command),
        Command::RecoverCluster(command) => cluster::recover_cluster::apply(context, command),
        Command::CompareReplicas(_) => cluster::compare_replicas::apply(context),
        Command::RaiseClusterVersion(command) => cluster::raise_cluster_version::apply(context, *command),
        #[cfg(feature = "next-version")]
        Command::NextPutEntry(command) => entry::put_entry::apply(context, command),
    }
}
