//! Creates, withdraws and deletes the requests of a `ConfigSet`.

use confman_api::client::OperatorClient;
use confman_api::ids::RequestId;
use confman_api::internal::{Outcome, RequestState, WithdrawCause, WithdrawRequest};
use confman_crds::{CONFIG_SET_LABEL, PublishRequest};
use kube::api::{DeleteParams, PostParams, Preconditions};
use kube::{Api, Resource as _, ResourceExt as _};

use super::model::{Child, Observed, Plan, Stage};
use crate::error::Error;
use crate::node_client::verdict::{Verdict, verdict};
use crate::runtime::context::Context;

/// Does it. Returns the keys of requests that were published before they could be withdrawn.
pub(super) async fn execute(
    plan: &Plan,
    observed: &Observed,
    courier: Option<&OperatorClient>,
    context: &Context,
) -> Result<Vec<String>, Error> {
    let mut published = Vec::new();
    let Some(courier) = courier else {
        return Ok(published);
    };
    let api = context.api::<PublishRequest>(&observed.set.namespace().unwrap_or_default());
    for child in &plan.withdraw {
        match withdraw(child, courier).await? {
            Some(keys) => published.extend(keys),
            None => delete(&api, child).await?,
        }
    }
    for child in &plan.delete {
        delete(&api, child).await?;
    }
    if let (Stage::Create, Some(wanted)) = (&plan.stage, &observed.wanted) {
        let mut request = wanted.clone();
        request.metadata.owner_references = observed.set.controller_owner_ref(&()).map(|owner| vec![owner]);
        // The UID, since a name may be too long for a label.
        let uid = observed.set.uid().unwrap_or_default();
        request.labels_mut().insert(CONFIG_SET_LABEL.to_owned(), uid);
        let created = api.create(&PostParams::default(), &request).await;
        created.map_err(Error::kubernetes("create the PublishRequest"))?;
    }
    Ok(published)
}

/// The keys that the request has changed, if it is published already.
async fn withdraw(child: &Child, courier: &OperatorClient) -> Result<Option<Vec<String>>, Error> {
    let command = WithdrawRequest {
        request_id: RequestId::parse(&child.uid).map_err(|_| Error::Incomplete("usable uid"))?,
        cause: WithdrawCause::ObjectDeleted,
    };
    // A request that the cluster does not know is refused.
    let Verdict::Accepted(recorded) = verdict(courier.withdraw(&command).await, "withdraw a request")? else {
        return Ok(None);
    };
    let Outcome::Request(request) = recorded.outcome else {
        return Ok(None);
    };
    let keys = request.effective_changes().map(|change| change.key.to_string());
    Ok((request.state == RequestState::Published).then(|| keys.collect()))
}

async fn delete(api: &Api<PublishRequest>, child: &Child) -> Result<(), Error> {
    let params = DeleteParams::default().preconditions(Preconditions {
        uid: Some(child.uid.clone()),
        resource_version: None,
    });
    match api.delete(&child.name, &params).await {
        Ok(_) => Ok(()),
        Err(kube::Error::Api(answer)) if [404, 409].contains(&answer.code) => Ok(()),
        Err(error) => Err(Error::kubernetes("delete a PublishRequest")(error)),
    }
}
