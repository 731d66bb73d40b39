//! Exchanges the MAC in a stored stamp for a signature from admission, so that the cluster accepts the stamp.

use confman_api::client::OperatorClient;
use confman_api::internal::{RegisterStampKey, ReviewRequest, ReviewSource, StampKey};
use confman_api::stamp::{GovernanceStatement, Signed, Statement};
use confman_translate::mac::mac_of;
use confman_translate::text::truncate;
use kube::{Resource, ResourceExt as _};

use super::context::Context;
use crate::error::Error;
use crate::node_client::command_result::{CommandResult, classify_response};
use crate::signing_api::{SignRequest, SignResponse};
use crate::stamp_keys;

/// Condition reason: admission is unreachable or temporarily cannot sign.
pub(crate) const ADMISSION_UNAVAILABLE: &str = "AdmissionUnavailable";
const MAX_CAUSE_BYTES: usize = 700;

/// Obtains signatures from admission for the stamps of one object.
pub(crate) struct StampSigner<'a> {
    context: &'a Context,
    client: &'a OperatorClient,
    resource: String,
    namespace: String,
    name: String,
}

impl<'a> StampSigner<'a> {
    /// Creates a signer for the stamps of `object`. `client` must be connected to that object's cluster.
    pub(crate) fn new<K: Resource<DynamicType = ()>>(
        object: &K,
        client: &'a OperatorClient,
        context: &'a Context,
    ) -> Self {
        Self {
            context,
            client,
            resource: K::plural(&()).into_owned(),
            namespace: object.namespace().unwrap_or_default(),
            name: object.name_any(),
        }
    }

    /// Replaces the MAC in `stamp` with a signature, and registers the signing key with the cluster if it is new.
    ///
    /// # Errors
    /// [`Error::Unsigned`] while admission cannot sign.
    pub(crate) async fn sign<S: Statement>(&self, stamp: &mut Signed<S>) -> Result<CommandResult<()>, Error> {
        if mac_of(stamp).is_none() && !self.needs_new_signature(stamp).await? {
            self.require_enforced().await?;
            return Ok(CommandResult::Accepted(()));
        }
        let (cluster_keys, signed) = tokio::join!(self.list_cluster_keys(), self.ask_admission(&stamp.signature));
        let response = match signed? {
            CommandResult::Accepted(response) => response,
            CommandResult::Refused(reason, message) => return Ok(CommandResult::Refused(reason, message)),
        };
        // After an upgrade a new key signs immediately, possibly before the cluster controller has registered it.
        for key in stamp_keys::registrable_vouchers(response.vouchers, &cluster_keys?) {
            let result = self.client.register_stamp_key(&RegisterStampKey { key }).await;
            // Ignore a rejected key: the stamp will then be rejected too, with a more useful message.
            classify_response(result, "register a stamp key")?;
        }
        (stamp.key_id, stamp.signature) = (response.key_id, response.signature);
        Ok(CommandResult::Accepted(()))
    }

    /// Release 0.1 stored signatures instead of MACs. Such a signature is kept on a governance stamp, because nodes
    /// identify the stamp by it. Other stamps are signed again once their key is retired.
    async fn needs_new_signature<S: Statement>(&self, stamp: &Signed<S>) -> Result<bool, Error> {
        if S::KIND == GovernanceStatement::KIND {
            return Ok(false);
        }
        let is_retired = |key: &StampKey| key.key_id == stamp.key_id && stamp_keys::is_expired(key);
        Ok(self.list_cluster_keys().await?.iter().any(is_retired))
    }

    async fn list_cluster_keys(&self) -> Result<Vec<StampKey>, Error> {
        let listed = self.client.list_stamp_keys().await;
        listed.map_err(Error::node("list the stamp keys"))
    }

    /// Admission checks the admission policies before it signs. That takes a request for each, so the operator repeats
    /// the check only if it knows of a violation, or admission fails.
    async fn ask_admission(&self, mac: &[u8]) -> Result<CommandResult<SignResponse>, Error> {
        if self.context.guards.violation_in(&self.namespace).is_some() {
            self.require_enforced().await?;
        }
        let request = SignRequest {
            resource: self.resource.clone(),
            namespace: self.namespace.clone(),
            name: self.name.clone(),
            mac: mac.to_vec(),
        };
        match self.context.admission.sign(&request).await {
            Ok(result) => Ok(result),
            Err(error) => {
                self.require_enforced().await?;
                Err(admission_unavailable_error(&error))
            }
        }
    }

    async fn require_enforced(&self) -> Result<(), Error> {
        let Context { guards, client, .. } = self.context;
        guards.require_enforced(client, &self.namespace).await
    }

    /// Like `sign`, for the stamp of a review. Does nothing for a review without a stamp.
    pub(crate) async fn sign_review(&self, command: &mut ReviewRequest) -> Result<CommandResult<()>, Error> {
        match &mut command.review {
            ReviewSource::Stamped(stamp) => self.sign(stamp.as_mut()).await,
            ReviewSource::Authenticated(_) => Ok(CommandResult::Accepted(())),
        }
    }
}

fn admission_unavailable_error(error: &anyhow::Error) -> Error {
    let cause = truncate(&format!("{error:#}"), MAX_CAUSE_BYTES);
    Error::Unsigned {
        reason: ADMISSION_UNAVAILABLE,
        message: format!(
            "waiting for admission to sign; check that the pods of confman-admission run and that network policies let the \
             operator reach them: {cause}"
        ),
    }
}
