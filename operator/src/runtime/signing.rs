//! Turns the stamps that an object stores into stamps that its cluster accepts.

use confman_api::client::OperatorClient;
use confman_api::internal::{RegisterStampKey, ReviewOf, ReviewRequest, StampKey};
use confman_api::stamp::{GovernanceStatement, Signed, Statement};
use confman_translate::mac::mac_of;
use confman_translate::text::cut;
use kube::{Resource, ResourceExt as _};

use super::context::Context;
use super::guards::NOT_ENFORCED;
use crate::error::Error;
use crate::node_client::verdict::{Verdict, verdict};
use crate::signing_api::SignRequest;
use crate::stamp_keys;

/// Reason of a condition: admission does not answer, or cannot sign for now.
pub(crate) const ADMISSION_UNAVAILABLE: &str = "AdmissionUnavailable";
const MAX_CAUSE_BYTES: usize = 700;

/// Gets signatures for the stamps of one object.
pub(crate) struct Signing<'a> {
    context: &'a Context,
    courier: &'a OperatorClient,
    resource: String,
    namespace: String,
    name: String,
}

impl<'a> Signing<'a> {
    /// For `object`, whose cluster `courier` speaks with.
    pub(crate) fn of<K: Resource<DynamicType = ()>>(
        object: &K,
        courier: &'a OperatorClient,
        context: &'a Context,
    ) -> Self {
        Self {
            context,
            courier,
            resource: K::plural(&()).into_owned(),
            namespace: object.namespace().unwrap_or_default(),
            name: object.name_any(),
        }
    }

    /// Puts a signature into `stamp`, by a key that the cluster knows.
    ///
    /// # Errors
    /// [`Error::Unsigned`] while admission cannot sign.
    pub(crate) async fn sign<S: Statement>(&self, stamp: &mut Signed<S>) -> Result<Verdict<()>, Error> {
        if let Some(message) = self.context.guards.wrong_in(&self.namespace) {
            let reason = NOT_ENFORCED;
            return Err(Error::Unsigned { reason, message });
        }
        // Release 0.1 stored signatures. Nodes know a governance stamp by its signature, so that is never replaced; the others are
        // once their key is retired.
        let is_signed = mac_of(stamp).is_none();
        if is_signed && S::KIND == GovernanceStatement::KIND {
            return Ok(Verdict::Accepted(()));
        }
        let known = self.courier.stamp_keys().await;
        let known = known.map_err(Error::node("list the stamp keys"))?;
        let is_retired = |key: &StampKey| key.key_id == stamp.key_id && stamp_keys::has_ended(key);
        if is_signed && !known.iter().any(is_retired) {
            return Ok(Verdict::Accepted(()));
        }
        let request = SignRequest {
            resource: self.resource.clone(),
            namespace: self.namespace.clone(),
            name: self.name.clone(),
            mac: stamp.signature.clone(),
        };
        let answer = self.context.admission.sign(&request).await;
        let response = match answer.map_err(|error| unavailable(&error))? {
            Verdict::Accepted(response) => response,
            Verdict::Refused(reason, message) => return Ok(Verdict::Refused(reason, message)),
        };
        // After an upgrade a new key signs at once, perhaps before the cluster's controller has registered it.
        for key in stamp_keys::learnable(response.vouchers, &known) {
            let answer = self.courier.register_stamp_key(&RegisterStampKey { key }).await;
            // If the key is refused, so is the stamp, which says more.
            verdict(answer, "register a stamp key")?;
        }
        (stamp.key_id, stamp.signature) = (response.key_id, response.signature);
        Ok(Verdict::Accepted(()))
    }

    /// The same for the stamp of a review.
    pub(crate) async fn sign_review(&self, command: &mut ReviewRequest) -> Result<Verdict<()>, Error> {
        match &mut command.review {
            ReviewOf::Stamped(stamp) => self.sign(stamp.as_mut()).await,
            ReviewOf::Authenticated(_) => Ok(Verdict::Accepted(())),
        }
    }
}

fn unavailable(error: &anyhow::Error) -> Error {
    let cause = cut(&format!("{error:#}"), MAX_CAUSE_BYTES);
    Error::Unsigned {
        reason: ADMISSION_UNAVAILABLE,
        message: format!(
            "waiting for admission to sign; check that the pods of confman-admission run and that network policies let the \
             operator reach them: {cause}"
        ),
    }
}
