//! Writes the copy of a `ConfigMap` for a canary, a deploy or a backup. Sidecars and deployers find `ConfigMap`s by label, so
//! a copy gets only those labels of its original that an admission policy demands.

use std::collections::BTreeMap;

use k8s_openapi::api::core::v1::ConfigMap;
use kube::api::PostParams;
use kube::{Api, ResourceExt as _};

use crate::error::is_rbac_denial;

type Labels = BTreeMap<String, String>;

/// Labels, and domains of labels, by which Confman or a deployer takes an object for its own.
const TRACKING_LABELS: [&str; 3] = ["app.kubernetes.io/instance", "app.kubernetes.io/managed-by", "heritage"];
const TRACKING_DOMAINS: [&str; 6] = [
    "confman.io",
    "argoproj.io",
    "fluxcd.io",
    "helm.sh",
    "kapp.k14s.io",
    "applyset.kubernetes.io",
];

/// Creates `copy`, or replaces it if it has a resource version. If that is denied, it adds the labels that it needs.
pub(super) async fn write(
    api: &Api<ConfigMap>,
    copy: &ConfigMap,
    original_labels: &Labels,
    params: &PostParams,
) -> kube::Result<ConfigMap> {
    match write_with(api, copy, &Labels::new(), params).await {
        Err(error) if is_denial(&error) && !original_labels.is_empty() => {
            let demanded = Box::pin(find_demanded(api, copy, original_labels)).await?;
            write_with(api, copy, &demanded, params).await
        }
        result => result,
    }
}

/// Finds a subset of `labels` with which `copy` is admitted and from which none can be left out, with a dry run for each.
async fn find_demanded(api: &Api<ConfigMap>, copy: &ConfigMap, labels: &Labels) -> kube::Result<Labels> {
    let dry_run = PostParams {
        dry_run: true,
        ..PostParams::default()
    };
    let mut admitted = labels.clone();
    admitted.retain(|name, _| !is_tracking(name));
    if let Err(error) = write_with(api, copy, &admitted, &dry_run).await {
        if !is_denial(&error) || admitted == *labels {
            return Err(error);
        }
        write_with(api, copy, labels, &dry_run).await?;
        admitted.clone_from(labels);
    }
    // Where a policy accepts either of two labels, the one that is tried last stays.
    let mut names: Vec<_> = admitted.keys().cloned().collect();
    names.sort_by_key(|name| !is_tracking(name));
    for name in names {
        let mut fewer = admitted.clone();
        fewer.remove(&name);
        match write_with(api, copy, &fewer, &dry_run).await {
            Ok(_) => admitted = fewer,
            Err(error) if is_denial(&error) => {}
            Err(error) => return Err(error),
        }
    }
    Ok(admitted)
}

async fn write_with(
    api: &Api<ConfigMap>,
    copy: &ConfigMap,
    labels: &Labels,
    params: &PostParams,
) -> kube::Result<ConfigMap> {
    let mut copy = copy.clone();
    copy.labels_mut().extend(labels.clone());
    if copy.metadata.resource_version.is_some() {
        Box::pin(api.replace(&copy.name_any(), params, &copy)).await
    } else {
        Box::pin(api.create(params, &copy)).await
    }
}

fn is_denial(error: &kube::Error) -> bool {
    matches!(error, kube::Error::Api(status) if matches!(status.code, 400 | 403 | 422) && !is_rbac_denial(&status.message))
}

fn is_tracking(label: &str) -> bool {
    let (domain, _) = label.split_once('/').unwrap_or_default();
    TRACKING_LABELS.contains(&label) || TRACKING_DOMAINS.iter().any(|tracking| domain.ends_with(tracking))
}
