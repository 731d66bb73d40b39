//! Object storage clients, configured from the environment. Building one sends no request.

use std::sync::Arc;

use object_store::ObjectStore;
use object_store::aws::AmazonS3Builder;
use object_store::azure::{AzureConfigKey, MicrosoftAzureBuilder};
use object_store::gcp::GoogleCloudStorageBuilder;

use crate::egress::EgressProxy;

type ClientResult = object_store::Result<Arc<dyn ObjectStore>>;

/// Builds a client from the authority (bucket) part of a backup URL.
pub(super) type BuildClient = fn(&str, Option<&EgressProxy>) -> ClientResult;

pub(super) fn build_s3(bucket: &str, proxy: Option<&EgressProxy>) -> ClientResult {
    // Some S3-compatible stores lack DeleteObjects, which the client would use even for a single object.
    let mut builder = AmazonS3Builder::from_env().with_disable_bulk_delete(true);
    if let Some(proxy) = proxy {
        builder = builder
            .with_proxy_url(proxy.url())
            .with_proxy_excludes(proxy.no_proxy());
    }
    Ok(Arc::new(builder.with_bucket_name(bucket).build()?))
}

pub(super) fn build_gcs(bucket: &str, proxy: Option<&EgressProxy>) -> ClientResult {
    let mut builder = GoogleCloudStorageBuilder::from_env().with_disable_bulk_delete(true);
    if let Some(proxy) = proxy {
        builder = builder
            .with_proxy_url(proxy.url())
            .with_proxy_excludes(proxy.no_proxy());
    }
    Ok(Arc::new(builder.with_bucket_name(bucket).build()?))
}

/// Builds an Azure client. `container` is `CONTAINER@ACCOUNT.blob.core.windows.net`, or `CONTAINER` with the account in
/// the environment.
pub(super) fn build_azure(container: &str, proxy: Option<&EgressProxy>) -> ClientResult {
    let mut builder = MicrosoftAzureBuilder::from_env().with_url(format!("az://{container}"));
    // AKS injects the host with a trailing slash, and the client appends another.
    if let Some(host) = builder.get_config_value(&AzureConfigKey::AuthorityHost) {
        builder = builder.with_authority_host(host.trim_end_matches('/'));
    }
    if let Some(proxy) = proxy {
        builder = builder
            .with_proxy_url(proxy.url())
            .with_proxy_excludes(proxy.no_proxy());
    }
    Ok(Arc::new(builder.build()?))
}
