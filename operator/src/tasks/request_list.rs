//! Reads all `PublishRequest` objects of a cluster, including the archived ones, one page at a time.

use confman_api::client::OperatorClient;
use confman_api::ids::RequestId;
use confman_api::internal::PublishRequestView;
use confman_crds::{PublishRequest, PublishRequestStatus};
use futures::{Stream, TryStreamExt as _, future, stream};
use k8s_openapi::apimachinery::pkg::apis::meta::v1::ListMeta;
use kube::ResourceExt as _;
use kube::api::ListParams;
use serde::Deserialize;
use serde_json::value::RawValue;

use crate::error::Error;
use crate::names::ClusterNames;
use crate::runtime::caches::request_summary::RequestSummary;
use crate::runtime::context::Context;

/// The most objects in a page. The client lowers it if they are large.
const PAGE_SIZE: u32 = 500;

/// The objects stay raw, so that one that cannot be parsed does not break the list.
#[derive(Deserialize)]
struct Page {
    metadata: ListMeta,
    items: Vec<Box<RawValue>>,
}

#[derive(Deserialize)]
struct WithStatus {
    status: PublishRequestStatus,
}

/// Lists each request that has a status and may belong to `cluster`.
pub(super) fn of_cluster<'a>(
    context: &'a Context,
    cluster: &'a ClusterNames,
) -> impl Stream<Item = Result<(RequestSummary, PublishRequestStatus), Error>> + 'a {
    let first = Some(ListParams::default().limit(PAGE_SIZE));
    let pages = stream::try_unfold(first, move |params| async move {
        let Some(params) = params else {
            return Ok::<_, Error>(None);
        };
        let Page { metadata, items } = read_page(&params, context).await?;
        let token = metadata.continue_.filter(|token| !token.is_empty());
        let next = token.map(|token| params.continue_token(&token));
        Ok(Some((stream::iter(items.into_iter().map(Ok)), next)))
    });

    pages.try_flatten().try_filter_map(move |text| {
        let parsed = parse(&text).filter(|(request, _)| context.stores.may_target(request, cluster));
        future::ready(Ok(parsed))
    })
}

async fn read_page(params: &ListParams, context: &Context) -> Result<Page, Error> {
    let api = context.watched_api::<PublishRequest>(&context.client);
    let request = kube::core::Request::new(api.resource_url()).list(params);
    let request = request.map_err(|_| Error::Incomplete("usable continue token"))?;
    match context.client.request(request).await {
        // The snapshot expired during a slow pass. The API server then offers to go on with the present objects.
        Err(kube::Error::Api(status))
            if status.code == 410
                && let Some(metadata) = status.metadata.clone().filter(|it| it.continue_.is_some()) =>
        {
            let items = Vec::new();
            Ok(Page { metadata, items })
        }
        page => page.map_err(Error::kubernetes("list the PublishRequests")),
    }
}

fn parse(text: &RawValue) -> Option<(RequestSummary, PublishRequestStatus)> {
    let WithStatus { status } = serde_json::from_str(text.get()).ok()?;
    Some((serde_json::from_str(text.get()).ok()?, status))
}

/// Returns the nodes' view of `request`, if they have it.
pub(super) async fn read_view(
    request: &RequestSummary,
    client: &OperatorClient,
) -> Result<Option<PublishRequestView>, Error> {
    let id = RequestId::parse(&request.uid().unwrap_or_default()).map_err(|_| Error::Incomplete("usable uid"))?;
    let view = client.get_publish_request(&id).await;
    view.map_err(Error::node("read a finished request"))
}
