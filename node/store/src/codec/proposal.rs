//! Protobuf conversions for proposals. Each command has its own field tag.

use bytes::Bytes;
use confman_core::idempotency::Idempotency;
use confman_core::proposal::{Command, Proposal, RegisterStampKey};

use super::command::{review_body, submit_body, withdrawal_body};
use super::field::{decode_optional_digest, decode_time, unknown_variant_error};
use super::proto::proposal_body::Command as CommandBody;
use super::proto::{DocumentBody, ProposalBody};
use super::put_entry::put_entry_body;
use super::writer::{Encode, Writer, fields};
use super::{CodecError, Kind, Record, check_envelope, decode, encode};
use crate::model::EncodedProposal;

impl EncodedProposal {
    pub fn encode(proposal: &Proposal) -> Self {
        Self::from_verified(encode(proposal).into())
    }

    /// Wraps bytes from a peer after checking their envelope. Does not decode the command.
    ///
    /// # Errors
    /// If the bytes are corrupt, are not a proposal, or need a newer cluster version.
    pub fn from_bytes(bytes: Bytes) -> Result<Self, CodecError> {
        check_envelope(Kind::Proposal, &bytes)?;
        Ok(Self::from_verified(bytes))
    }

    /// Decodes the proposal.
    ///
    /// # Errors
    /// If the bytes are not a valid proposal. For a committed entry this must stop the node, because skipping the entry
    /// would make replicas diverge.
    pub fn decode(&self) -> Result<Proposal, CodecError> {
        decode(self.as_bytes().clone())
    }
}

impl Record for Proposal {
    const KIND: Kind = Kind::Proposal;
    type Body = ProposalBody;

    fn to_body(&self) -> impl Encode {
        let Self {
            proposed_at,
            trace_id,
            idempotency,
            command,
        } = self;
        let command = prepare_command(command);
        fields(move |out| {
            out.time(1, *proposed_at);
            out.optional_text(2, trace_id.as_deref());
            out.optional_digest(3, idempotency.map(|idempotency| idempotency.key));
            out.optional_digest(4, idempotency.map(|idempotency| idempotency.fingerprint));
            match (&command, out) {
                (PreparedCommand::Direct(field, body), out) => out.message(*field, &**body),
                (PreparedCommand::Generated(body), Writer::Measure(length)) => *length += body.encoded_len(),
                (PreparedCommand::Generated(body), Writer::Append(bytes)) => body.encode(&mut **bytes),
            }
        })
    }

    fn from_body(body: ProposalBody) -> Result<Self, CodecError> {
        // Protobuf decodes an unknown command as a missing one. The envelope's cluster version check should already
        // have rejected such a proposal.
        let command = body.command.ok_or_else(|| unknown_variant_error("command", 0))?;
        let key = decode_optional_digest(body.idempotency_key.as_deref(), "proposal.idempotencyKey")?;
        let fingerprint = decode_optional_digest(body.fingerprint.as_deref(), "proposal.fingerprint")?;
        let idempotency = key
            .zip(fingerprint)
            .map(|(key, fingerprint)| Idempotency { key, fingerprint });
        Ok(Self {
            proposed_at: decode_time(body.proposed_at),
            trace_id: body.trace_id.map(Into::into),
            idempotency,
            command: command.try_into()?,
        })
    }

    /// `RaiseClusterVersion` needs its target version, so a member that does not support that version stops on the entry.
    fn min_cluster_version(&self) -> u16 {
        if let Command::RaiseClusterVersion(raise) = &self.command {
            return raise.to;
        }
        self.command.min_cluster_version()
    }
}

/// A command that is ready to be written.
#[allow(clippy::large_enum_variant, reason = "short-lived")]
enum PreparedCommand<'c> {
    Generated(CommandBody),
    /// The number of the command's field in `ProposalBody`, and its body.
    Direct(u32, Box<dyn Encode + 'c>),
}

fn direct<'c>(field: u32, body: impl Encode + 'c) -> PreparedCommand<'c> {
    PreparedCommand::Direct(field, Box::new(body))
}

fn prepare_command(command: &Command) -> PreparedCommand<'_> {
    use CommandBody as Body;

    PreparedCommand::Generated(match command {
        Command::InitialiseCluster(command) => Body::InitialiseCluster(command.into()),
        Command::RegisterStampKey(RegisterStampKey { key }) => Body::RegisterStampKey(key.into()),
        Command::DeclareNamespace(command) => Body::DeclareNamespace(Box::new(command.into())),
        Command::ReleaseNamespace(command) => Body::ReleaseNamespace(command.into()),
        Command::SubmitRequest(command) => return direct(20, submit_body(command)),
        Command::ApproveRequest(command) => return direct(21, review_body(command)),
        Command::RejectRequest(command) => return direct(22, review_body(command)),
        Command::WithdrawRequest(command) => return direct(23, withdrawal_body(command)),
        Command::PutEntry(command) => return direct(24, put_entry_body(command)),
        Command::DeleteEntry(command) => Body::DeleteEntry(DocumentBody::from_value(command)),
        Command::PutDraft(command) => Body::PutDraft(DocumentBody::from_value(command)),
        Command::DeleteDraft(command) => Body::DeleteDraft(DocumentBody::from_value(command)),
        Command::AddComment(command) => Body::AddComment(DocumentBody::from_value(command)),
        Command::MoveRollout(command) => Body::MoveRollout(DocumentBody::from_value(command)),
        Command::DecideRollout(command) => Body::DecideRollout(DocumentBody::from_value(command)),
        Command::ActivateStandby(command) => Body::ActivateStandby(DocumentBody::from_value(command)),
        Command::RequestErasure(command) => Body::RequestErasure(DocumentBody::from_value(command)),
        Command::DecideErasure(command) => Body::DecideErasure(DocumentBody::from_value(command)),
        Command::StartReencryption(command) => Body::StartReencryption(DocumentBody::from_value(command)),
        Command::SweepRows(command) => Body::SweepRows(DocumentBody::from_value(command)),
        Command::FinishSweep(command) => Body::FinishSweep(DocumentBody::from_value(command)),
        Command::PublishDeploy(command) => Body::PublishDeploy(DocumentBody::from_value(command)),
        Command::RecordManualChange(command) => Body::RecordManualChange(DocumentBody::from_value(command)),
        Command::RecordManagedKeys(command) => Body::RecordManagedKeys(DocumentBody::from_value(command)),
        Command::WithdrawDeploy(command) => Body::WithdrawDeploy(DocumentBody::from_value(command)),
        Command::UndoWrite(command) => Body::UndoWrite(DocumentBody::from_value(command)),
        Command::DismissApproval(command) => Body::DismissApproval(DocumentBody::from_value(command)),
        Command::RecoverAdmins(command) => Body::RecoverAdmins(DocumentBody::from_value(command)),
        Command::OpenRequest(command) => Body::OpenRequest(DocumentBody::from_value(command)),
        Command::RollBackEntry(command) => Body::RollBackEntry(DocumentBody::from_value(command)),
        Command::PutNamespace(command) => Body::PutNamespace(DocumentBody::from_value(command)),
        Command::DeleteNamespace(command) => Body::DeleteNamespace(DocumentBody::from_value(command)),
        Command::DescribeEntry(command) => Body::DescribeEntry(DocumentBody::from_value(command)),
        Command::PutSchema(command) => Body::PutSchema(DocumentBody::from_value(command)),
        Command::DeleteSchema(command) => Body::DeleteSchema(DocumentBody::from_value(command)),
        Command::SetIdentity(command) => Body::SetIdentity(DocumentBody::from_value(command)),
        Command::RetireStampKey(command) => Body::RetireStampKey(DocumentBody::from_value(command)),
        Command::ResetTime(command) => Body::ResetTime(DocumentBody::from_value(command)),
        Command::AddStampKey(command) => Body::AddStampKey(DocumentBody::from_value(command)),
        Command::IssueApiKey(command) => Body::IssueApiKey(DocumentBody::from_value(command)),
        Command::RevokeApiKey(command) => Body::RevokeApiKey(DocumentBody::from_value(command)),
        Command::RecordDelivery(command) => Body::RecordDelivery(DocumentBody::from_value(command)),
        Command::PublishApproved(command) => return direct(38, review_body(command)),
        Command::NoteRotation(command) => Body::NoteRotation(DocumentBody::from_value(command)),
        Command::RecoverCluster(command) => Body::RecoverCluster(DocumentBody::from_value(command)),
        Command::CompareReplicas(command) => Body::CompareReplicas(DocumentBody::from_value(command)),
        Command::RaiseClusterVersion(command) => Body::RaiseClusterVersion(DocumentBody::from_value(command)),
        Command::GovernCluster(command) => Body::GovernCluster(DocumentBody::from_value(command)),
        Command::PublishWaiting(command) => Body::PublishHeld(DocumentBody::from_value(command)),
        Command::VerifyPullRequests(command) => Body::VerifyPullRequests(DocumentBody::from_value(command)),
        Command::ReportPullRequestCheck(command) => Body::ReportPullRequestCheck(DocumentBody::from_value(command)),
        Command::UndoRequest(command) => return direct(47, review_body(command)),
        Command::UndoRollout(command) => Body::UndoRollout(DocumentBody::from_value(command)),
        #[cfg(feature = "next-version")]
        Command::NextPutEntry(command) => return direct(1000, put_entry_body(command)),
    })
}

impl TryFrom<CommandBody> for Command {
    type Error = CodecError;
    fn try_from(body: CommandBody) -> Result<Self, CodecError> {
        Ok(match body {
            CommandBody::InitialiseCluster(body) => Self::InitialiseCluster(body.try_into()?),
            CommandBody::RegisterStampKey(body) => Self::RegisterStampKey(RegisterStampKey { key: body.try_into()? }),
            CommandBody::DeclareNamespace(body) => Self::DeclareNamespace((*body).try_into()?),
            CommandBody::ReleaseNamespace(body) => Self::ReleaseNamespace(body.try_into()?),
            CommandBody::SubmitRequest(body) => Self::SubmitRequest((*body).try_into()?),
            CommandBody::ApproveRequest(body) => Self::ApproveRequest(body.try_into()?),
            CommandBody::RejectRequest(body) => Self::RejectRequest(body.try_into()?),
            CommandBody::WithdrawRequest(body) => Self::WithdrawRequest(body.try_into()?),
            CommandBody::PutEntry(body) => Self::PutEntry((*body).try_into()?),
            CommandBody::DeleteEntry(body) => Self::DeleteEntry(body.read("command.deleteEntry")?),
            CommandBody::PutDraft(body) => Self::PutDraft(body.read("command.putDraft")?),
            CommandBody::DeleteDraft(body) => Self::DeleteDraft(body.read("command.deleteDraft")?),
            CommandBody::AddComment(body) => Self::AddComment(body.read("command.addComment")?),
            CommandBody::MoveRollout(body) => Self::MoveRollout(body.read("command.moveRollout")?),
            CommandBody::DecideRollout(body) => Self::DecideRollout(body.read("command.decideRollout")?),
            CommandBody::ActivateStandby(body) => Self::ActivateStandby(body.read("command.activateStandby")?),
            CommandBody::RequestErasure(body) => Self::RequestErasure(body.read("command.requestErasure")?),
            CommandBody::DecideErasure(body) => Self::DecideErasure(body.read("command.decideErasure")?),
            CommandBody::StartReencryption(body) => Self::StartReencryption(body.read("command.startReencryption")?),
            CommandBody::SweepRows(body) => Self::SweepRows(body.read("command.sweepRows")?),
            CommandBody::FinishSweep(body) => Self::FinishSweep(body.read("command.finishSweep")?),
            CommandBody::PublishDeploy(body) => Self::PublishDeploy(body.read("command.publishDeploy")?),
            CommandBody::RecordManualChange(body) => Self::RecordManualChange(body.read("command.recordManualChange")?),
            CommandBody::RecordManagedKeys(body) => Self::RecordManagedKeys(body.read("command.recordManagedKeys")?),
            CommandBody::WithdrawDeploy(body) => Self::WithdrawDeploy(body.read("command.withdrawDeploy")?),
            CommandBody::UndoWrite(body) => Self::UndoWrite(body.read("command.undoWrite")?),
            CommandBody::DismissApproval(body) => Self::DismissApproval(body.read("command.dismissApproval")?),
            CommandBody::RecoverAdmins(body) => Self::RecoverAdmins(body.read("command.recoverAdmins")?),
            CommandBody::OpenRequest(body) => Self::OpenRequest(body.read("command.openRequest")?),
            CommandBody::RollBackEntry(body) => Self::RollBackEntry(body.read("command.rollBackEntry")?),
            CommandBody::PutNamespace(body) => Self::PutNamespace(body.read("command.putNamespace")?),
            CommandBody::DeleteNamespace(body) => Self::DeleteNamespace(body.read("command.deleteNamespace")?),
            CommandBody::DescribeEntry(body) => Self::DescribeEntry(body.read("command.describeEntry")?),
            CommandBody::PutSchema(body) => Self::PutSchema(body.read("command.putSchema")?),
            CommandBody::DeleteSchema(body) => Self::DeleteSchema(body.read("command.deleteSchema")?),
            CommandBody::SetIdentity(body) => Self::SetIdentity(body.read("command.setIdentity")?),
            CommandBody::RetireStampKey(body) => Self::RetireStampKey(body.read("command.retireStampKey")?),
            CommandBody::ResetTime(body) => Self::ResetTime(body.read("command.resetTime")?),
            CommandBody::AddStampKey(body) => Self::AddStampKey(body.read("command.addStampKey")?),
            CommandBody::IssueApiKey(body) => Self::IssueApiKey(body.read("command.issueApiKey")?),
            CommandBody::RevokeApiKey(body) => Self::RevokeApiKey(body.read("command.revokeApiKey")?),
            CommandBody::RecordDelivery(body) => Self::RecordDelivery(body.read("command.recordDelivery")?),
            CommandBody::PublishApproved(body) => Self::PublishApproved(body.try_into()?),
            CommandBody::NoteRotation(body) => Self::NoteRotation(body.read("command.noteRotation")?),
            CommandBody::RecoverCluster(body) => Self::RecoverCluster(body.read("command.recoverCluster")?),
            CommandBody::CompareReplicas(body) => Self::CompareReplicas(body.read("command.compareReplicas")?),
            CommandBody::GovernCluster(body) => Self::GovernCluster(body.read("command.governCluster")?),
            CommandBody::PublishHeld(body) => Self::PublishWaiting(body.read("command.publishHeld")?),
            CommandBody::VerifyPullRequests(body) => Self::VerifyPullRequests(body.read("command.verifyPullRequests")?),
            CommandBody::ReportPullRequestCheck(body) => {
                Self::ReportPullRequestCheck(body.read("command.reportPullRequestCheck")?)
            }
            CommandBody::UndoRequest(body) => Self::UndoRequest(body.try_into()?),
            CommandBody::UndoRollout(body) => Self::UndoRollout(body.read("command.undoRollout")?),
            CommandBody::RaiseClusterVersion(body) => {
                Self::RaiseClusterVersion(body.read("command.raiseClusterVersion")?)
            }
            #[cfg(feature = "next-version")]
            CommandBody::NextPutEntry(body) => Self::NextPutEntry((*body).try_into()?),
        })
    }
}
