//! Reads what `export --request` writes: an effective view as the nodes say it would be after an open request.

use confman_api::client::ClientError;
use confman_api::effective::EffectiveValueView;
use confman_api::ids::{ConfigKey, NamespacePath};
use confman_api::publish_request::PublishRequestView;
use confman_api::reading::Consistency;
use confman_api::warning::Warning;

use crate::backend::{self, Backend, Target, http_api};
use crate::client::connection::Options;
use crate::client::nodes::{NodeConnection, collect_pages};
use crate::failure::{Failure, FailureKind};
use crate::output::{print_notice, warnings};
use crate::request::{check_reviewed_digest, named};
use crate::text::shown_path;

/// What to read.
pub(super) struct Preview<'a> {
    /// The request's name or ID.
    pub(super) request: &'a str,
    pub(super) digest: Option<&'a str>,
    /// `None` stands for the request's own namespace.
    pub(super) namespace: Option<&'a str>,
    pub(super) key: Option<&'a ConfigKey>,
    pub(super) masks_secrets: bool,
}

impl Preview<'_> {
    pub(super) async fn read(&self, options: &Options) -> Result<(NamespacePath, Vec<EffectiveValueView>), Failure> {
        let backend = Backend::select(options, Target::Request(self.request)).await?;
        let (nodes, request) = Box::pin(find_request(&backend, self.request)).await?;
        check_reviewed_digest(self.request, self.digest, &request.digest.to_string())?;
        let path = match self.namespace {
            Some(name) if name.starts_with('/') => backend::parse_namespace(name)?,
            Some(name) => backend.locate(Some(name)).await?.as_namespace()?,
            None => request.namespace.clone(),
        };

        // A name can be used again, but an ID always stands for the same values.
        let (id, masks) = (&request.id, self.masks_secrets);
        let values = match self.key {
            Some(key) => nodes
                .client
                .get_value_after_request(&path, key, id, masks)
                .await
                .map(|found| found.into_iter().collect()),
            None => {
                collect_pages(async |paging| nodes.client.list_values_after_request(&path, id, masks, &paging).await)
                    .await
            }
        };
        let mut values: Vec<_> = values.map_err(|error| self.to_failure(&nodes, &path, &error))?;

        if let Some(key) = self.key.filter(|_| values.is_empty()) {
            let message = format!(
                "{} has no value after {}, or you hold no role there",
                shown_path(&path, key),
                self.request
            );
            return Err(FailureKind::NotFound.with_message(message));
        }

        let marked = Box::pin(add_failures(&nodes, &path, &mut values)).await;
        marked.map_err(|error| nodes.to_failure(&format!("read {path}"), &error))?;

        let mut repeated = request.warnings;
        repeated.retain(|warning| warning.code == Warning::FAILED_BEFORE);
        warnings::print_all(&warnings::from_response(&repeated));
        print_notice(&format!(
            "note: this is {path} after {}; decide on it with --digest {}",
            self.request, request.digest
        ));
        warnings::print_all(&named::failure_warnings(&nodes, &values).await);
        Ok((path, values))
    }

    fn to_failure(&self, nodes: &NodeConnection, path: &NamespacePath, error: &ClientError) -> Failure {
        let mut failure = nodes.to_failure(&format!("read {path} after {}", self.request), error);
        failure
            .message
            .push_str(match error.problem().map(|problem| problem.status) {
                Some(400) => ".\n--request needs the request's namespace or a descendant",
                Some(403) if self.key.is_none() => {
                    ".\n--key exports one key, and --mask-secrets the view without secrets"
                }
                Some(_) | None => "",
            });
        failure
    }
}

/// Marks the failed ones among the `values` that the request leaves as they are. It reads no secret.
async fn add_failures(
    nodes: &NodeConnection,
    path: &NamespacePath,
    values: &mut [EffectiveValueView],
) -> Result<(), ClientError> {
    let listed = collect_pages(async |paging| nodes.client.list_values_with_failures(path, true, &paging).await).await;
    for failed in listed?.into_iter().filter(|value| value.failure.is_some()) {
        if let Some(value) = values.iter_mut().find(|value| value.key == failed.key)
            && value.origin == failed.origin
            && value.version == failed.version
        {
            value.failure = failed.failure;
        }
    }
    Ok(())
}

async fn find_request(backend: &Backend, name: &str) -> Result<(NodeConnection, PublishRequestView), Failure> {
    if let Some((nodes, request)) = Box::pin(backend.find_outside_kubernetes(name)).await? {
        return Ok((up_to_date(nodes), request));
    }
    let (nodes, id) = Box::pin(backend.nodes_of_request(name)).await?;
    let nodes = up_to_date(nodes);
    let request = http_api::get_request(&nodes, &id).await?;
    Ok((nodes, request))
}

/// A decision follows from the export, so a lagging node must not report the request or a key as missing.
fn up_to_date(mut nodes: NodeConnection) -> NodeConnection {
    nodes.client = nodes.client.with_consistency(Consistency::Linearizable);
    nodes
}
