//! Finds the sensitive keys of a change. A view flags only keys that have a value, so the nodes are asked about new ones
//! in a dry run. Only they can read every schema that applies.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use confman_api::change_set::ChangeSetBody;
use confman_api::client::ClientError;
use confman_api::ids::ConfigKey;
use confman_api::value::{ConfigValue, ValueType};

use crate::change::proposal::Proposal;
use crate::change::value::RequestArgs;
use crate::change::view::EffectiveView;
use crate::failure::{Failure, FailureKind};

#[derive(Default)]
pub(crate) struct SensitiveKeys {
    pub(crate) marked: BTreeSet<ConfigKey>,
    /// The new keys, if the dry run failed. Any of them may be sensitive.
    pub(crate) unknown: BTreeSet<ConfigKey>,
    /// Why the dry run failed, unless the caller only lacks the right to ask.
    failure: Option<Failure>,
}

impl SensitiveKeys {
    pub(crate) async fn find(
        view: &EffectiveView,
        changes: &BTreeMap<ConfigKey, Option<ConfigValue>>,
        args: &RequestArgs,
    ) -> Result<Self, Failure> {
        let mut found = Self::default();
        for key in changes.keys() {
            let Some(live) = view.values.get(key) else {
                found.unknown.insert(key.clone());
                continue;
            };
            if live.sensitive {
                found.marked.insert(key.clone());
            }
        }
        if found.unknown.is_empty() {
            return Ok(found);
        }
        let proposal = Proposal::Values(view, changes);
        let mut body = proposal.to_body(args)?;
        // An object names its co-authors as Kubernetes users, which the HTTP API does not take.
        body.on_behalf_of.clear();
        // A command asks this for its preview, and again before it submits.
        let question =
            serde_json::to_string(&body).map_err(|error| FailureKind::Runtime.with_message(error.to_string()))?;
        let ask = Box::pin(find_in_dry_run(view, &body));
        match view.sensitive_keys.get(&question, ask).await {
            Ok(keys) => {
                found.marked.extend(keys);
                found.unknown.clear();
            }
            // A Kubernetes user who may submit can have a credential for the nodes that only reads.
            Err(error)
                if error
                    .problem()
                    .is_some_and(|problem| matches!(problem.status, 401 | 403 | 404)) => {}
            Err(error) => found.failure = Some(view.nodes.to_failure(&proposal.action(), &error)),
        }
        Ok(found)
    }
}

async fn find_in_dry_run(view: &EffectiveView, body: &ChangeSetBody) -> Result<Vec<ConfigKey>, Arc<ClientError>> {
    let plan = view.nodes.client.plan_change_set(body).await.map_err(Arc::new)?;
    let sensitive = plan.key_changes().into_iter().filter(|change| change.sensitive);
    Ok(sensitive.map(|change| change.key).collect())
}

/// Fails if an object with several values would show a sensitive one. The cluster rejects such an object too, but only
/// after Kubernetes has stored it.
pub(crate) async fn check_object(proposal: &Proposal<'_>, args: &RequestArgs) -> Result<(), Failure> {
    let Proposal::Values(view, changes) = *proposal else {
        return Ok(());
    };
    let sensitive = SensitiveKeys::find(view, changes, args).await?;
    for key in &sensitive.marked {
        if let Some(Some(value)) = changes.get(key)
            && value.value_type() != ValueType::SecretRef
        {
            return Err(FailureKind::Rejected.with_message(format!(
                "{} is sensitive, and a request object would show it; leave it out, and use `submit --draft`",
                key.shown()
            )));
        }
    }
    sensitive.failure.map_or(Ok(()), Err)
}
