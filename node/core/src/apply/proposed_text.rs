//! Lists the texts of people, the operator and the leader that apply may store. They are in the log, so every release
//! reads the same.

use crate::api_key::ApiKeyRecord;
use crate::proposal::{
    ActivateStandby, AddComment, AuthenticatedReview, DecideRollout, DismissApproval, FailedRollout, PublishWaiting,
    RecoverAdmins, RollBackEntry, RolloutOutcome, RolloutStep, UndoWrite, WithdrawDeploy,
};
use crate::publish_request::{PublishRequest, RequestSpec};
use crate::stamp::ReviewStatement;
use crate::stored_text::{HasComment, HasText};

macro_rules! texts {
    ($($type:ident.$field:ident),+) => {$(
        impl HasText for $type {
            fn text(&self) -> &str {
                &self.$field
            }
        }
    )+};
}

macro_rules! comments {
    ($($type:ident.$field:ident),+) => {$(
        impl HasComment for $type {
            fn comment(&self) -> Option<&str> {
                self.$field.as_deref()
            }
        }
    )+};
}

texts!(
    AddComment.text,
    ApiKeyRecord.name,
    FailedRollout.cause,
    RecoverAdmins.reason,
    RolloutOutcome.detail,
    UndoWrite.cause,
    WithdrawDeploy.cause
);

comments!(
    ActivateStandby.comment,
    AuthenticatedReview.comment,
    DecideRollout.comment,
    DismissApproval.comment,
    PublishWaiting.refusal,
    RequestSpec.reason,
    ReviewStatement.comment,
    RollBackEntry.comment
);

impl HasComment for PublishRequest {
    fn comment(&self) -> Option<&str> {
        self.reason()
    }
}

impl HasText for RolloutStep {
    fn text(&self) -> &str {
        let (Self::Fail { cause } | Self::Blame { cause, .. } | Self::Requeue { cause }) = self else {
            return "";
        };
        cause
    }
}
