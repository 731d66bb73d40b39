//! Finds what uses the `ConfigMap`s of a Kubernetes namespace, so that none is deleted from under a workload.

use std::collections::BTreeMap;

use confman_translate::users;

use crate::error::{Error, is_forbidden};
use crate::runtime::context::Context;

/// Returns one user of each `ConfigMap`, such as `Deployment web`. Pods stand in for workloads of other kinds.
/// `None` if the operator may not list them all.
pub(super) async fn find(namespace: &str, context: &Context) -> Result<Option<BTreeMap<String, String>>, Error> {
    let listed = users::list(&context.client, namespace).await;
    if listed.as_ref().is_err_and(is_forbidden) {
        return Ok(None);
    }
    let mut first_users = BTreeMap::new();
    for user in listed.map_err(Error::kubernetes("list the users of a ConfigMap"))? {
        for name in &user.config_maps {
            first_users.entry(name.clone()).or_insert_with(|| user.to_string());
        }
    }
    Ok(Some(first_users))
}
