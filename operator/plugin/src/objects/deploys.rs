//! Describes the deploys of adopted `ConfigMap`s, for `status` and `rollout status`.

use confman_crds::{ConfigNamespace, DeployStatus};

use crate::text::sanitize;

pub(crate) fn of(object: &ConfigNamespace) -> &[DeployStatus] {
    object.status.as_ref().map_or(&[], |status| &status.deploys)
}

pub(crate) fn describe(deploy: &DeployStatus) -> String {
    let DeployStatus {
        config_map_name,
        state,
        message,
    } = deploy;
    sanitize(&format!("{config_map_name} ({state:?}): {message}")).replace('\n', " ")
}

pub(crate) fn render<'a>(deploys: impl IntoIterator<Item = &'a DeployStatus>) -> Option<String> {
    let lines: Vec<_> = deploys.into_iter().map(describe).collect();
    (!lines.is_empty()).then(|| format!("Deploys:\n  {}\n", lines.join("\n  ")))
}
