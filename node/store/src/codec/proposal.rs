//! Protobuf conversions for proposals. Each command has its own field tag.

use bytes::Bytes;
use confman_core::idempotency::Idempotency;
use confman_core::proposal::{Command, Proposal, RegisterStampKey};

use super::field::{decode_optional_digest, decode_time, encode_digest, unknown_variant_error};
use super::proto::proposal_body::Command as CommandBody;
use super::proto::{DocumentBody, ProposalBody};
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

    fn to_body(&self) -> ProposalBody {
        let Self {
            proposed_at,
            trace_id,
            idempotency,
            command,
        } = self;
        ProposalBody {
            proposed_at: proposed_at.as_millis(),
            trace_id: trace_id.clone(),
            idempotency_key: idempotency.map(|idempotency| encode_digest(idempotency.key)),
            fingerprint: idempotency.map(|idempotency| encode_digest(idempotency.fingerprint)),
            command: Some(command.into()),
        }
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
            trace_id: body.trace_id,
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

impl From<&Command> for CommandBody {
    fn from(command: &Command) -> Self {
        match command {
            Command::InitialiseCluster(command) => Self::InitialiseCluster(command.into()),
            Command::RegisterStampKey(RegisterStampKey { key }) => Self::RegisterStampKey(key.into()),
            Command::DeclareNamespace(command) => Self::DeclareNamespace(Box::new(command.into())),
            Command::ReleaseNamespace(command) => Self::ReleaseNamespace(command.into()),
            Command::SubmitRequest(command) => Self::SubmitRequest(Box::new(command.into())),
            Command::ApproveRequest(command) => Self::ApproveRequest(command.into()),
            Command::RejectRequest(command) => Self::RejectRequest(command.into()),
            Command::WithdrawRequest(command) => Self::WithdrawRequest(command.into()),
            Command::PutEntry(command) => Self::PutEntry(Box::new(command.into())),
            Command::DeleteEntry(command) => Self::DeleteEntry(DocumentBody::from_value(command)),
            Command::PutDraft(command) => Self::PutDraft(DocumentBody::from_value(command)),
            Command::DeleteDraft(command) => Self::DeleteDraft(DocumentBody::from_value(command)),
            Command::AddComment(command) => Self::AddComment(DocumentBody::from_value(command)),
            Command::MoveRollout(command) => Self::MoveRollout(DocumentBody::from_value(command)),
            Command::DecideRollout(command) => Self::DecideRollout(DocumentBody::from_value(command)),
            Command::ActivateStandby(command) => Self::ActivateStandby(DocumentBody::from_value(command)),
            Command::RequestErasure(command) => Self::RequestErasure(DocumentBody::from_value(command)),
            Command::DecideErasure(command) => Self::DecideErasure(DocumentBody::from_value(command)),
            Command::StartReencryption(command) => Self::StartReencryption(DocumentBody::from_value(command)),
            Command::SweepRows(command) => Self::SweepRows(DocumentBody::from_value(command)),
            Command::FinishSweep(command) => Self::FinishSweep(DocumentBody::from_value(command)),
            Command::PublishDeploy(command) => Self::PublishDeploy(DocumentBody::from_value(command)),
            Command::RecordManagedKeys(command) => Self::RecordManagedKeys(DocumentBody::from_value(command)),
            Command::WithdrawDeploy(command) => Self::WithdrawDeploy(DocumentBody::from_value(command)),
            Command::UndoWrite(command) => Self::UndoWrite(DocumentBody::from_value(command)),
            Command::DismissApproval(command) => Self::DismissApproval(DocumentBody::from_value(command)),
            Command::RecoverAdmins(command) => Self::RecoverAdmins(DocumentBody::from_value(command)),
            Command::OpenRequest(command) => Self::OpenRequest(DocumentBody::from_value(command)),
            Command::RollBackEntry(command) => Self::RollBackEntry(DocumentBody::from_value(command)),
            Command::PutNamespace(command) => Self::PutNamespace(DocumentBody::from_value(command)),
            Command::DeleteNamespace(command) => Self::DeleteNamespace(DocumentBody::from_value(command)),
            Command::DescribeEntry(command) => Self::DescribeEntry(DocumentBody::from_value(command)),
            Command::PutSchema(command) => Self::PutSchema(DocumentBody::from_value(command)),
            Command::DeleteSchema(command) => Self::DeleteSchema(DocumentBody::from_value(command)),
            Command::SetIdentity(command) => Self::SetIdentity(DocumentBody::from_value(command)),
            Command::RetireStampKey(command) => Self::RetireStampKey(DocumentBody::from_value(command)),
            Command::ResetTime(command) => Self::ResetTime(DocumentBody::from_value(command)),
            Command::AddStampKey(command) => Self::AddStampKey(DocumentBody::from_value(command)),
            Command::IssueApiKey(command) => Self::IssueApiKey(DocumentBody::from_value(command)),
            Command::RevokeApiKey(command) => Self::RevokeApiKey(DocumentBody::from_value(command)),
            Command::RecordDelivery(command) => Self::RecordDelivery(DocumentBody::from_value(command)),
            Command::PublishApproved(command) => Self::PublishApproved(command.into()),
            Command::NoteRotation(command) => Self::NoteRotation(DocumentBody::from_value(command)),
            Command::RecoverCluster(command) => Self::RecoverCluster(DocumentBody::from_value(command)),
            Command::CompareReplicas(command) => Self::CompareReplicas(DocumentBody::from_value(command)),
            Command::RaiseClusterVersion(command) => Self::RaiseClusterVersion(DocumentBody::from_value(command)),
            Command::GovernCluster(command) => Self::GovernCluster(DocumentBody::from_value(command)),
            Command::PublishWaiting(command) => Self::PublishHeld(DocumentBody::from_value(command)),
            Command::VerifyPullRequests(command) => Self::VerifyPullRequests(DocumentBody::from_value(command)),
            Command::ReportPullRequestCheck(command) => Self::ReportPullRequestCheck(DocumentBody::from_value(command)),
            Command::UndoRequest(command) => Self::UndoRequest(command.into()),
            Command::UndoRollout(command) => Self::UndoRollout(DocumentBody::from_value(command)),
            #[cfg(feature = "next-version")]
            Command::NextPutEntry(command) => Self::NextPutEntry(Box::new(command.into())),
        }
    }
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
