//! `encryption-keys retire`: removes an unused key from the Secret that the nodes mount. The operator never writes that
//! Secret. Nodes apply log entries without decrypting them, so their logs do not need the key.

use confman_api::encryption::EncryptionKeysView;
use confman_api::ids::NamespacePath;
use k8s_openapi::api::core::v1::Secret;
use kube::api::PostParams;
use kube::{Api, ResourceExt as _};
use serde_json::json;

use super::count;
use crate::backend;
use crate::client::connection::{Connection, Options};
use crate::client::location::ConfigLocation;
use crate::client::nodes::NodeConnection;
use crate::failure::{Failure, FailureKind, kube_failure};
use crate::output::suggestion::KUBECTL_CONFMAN;
use crate::output::{confirm, print_notice};
use crate::text::{comma_separated, sanitize};

/// The Secret's entry with the `NAME:BASE64` lines.
const KEYS_ENTRY: &str = "keys";

pub(super) async fn run(options: &Options, name: &str, is_confirmed: bool) -> Result<(), Failure> {
    let (nodes, location) = Box::pin(backend::connect_to_location(options, None)).await?;
    let current = check_unused(&count(&nodes, &NamespacePath::root()).await?, name)?;
    print_notice(&sanitize(&format!(
        "warning: backups from before the re-encryption still need the key {name}. Keep a copy of its line for as long as you \
         keep them."
    )));

    let report = |is_removed: bool, message: String| {
        let data = json!({"name": name, "removed": is_removed});
        options.output.print(&data, || sanitize(&message) + "\n")
    };
    let Some((api, secret_name)) = Box::pin(find_secret(options, &nodes, &location)).await? else {
        let advice = format!(
            "No stored value needs it. Remove the line that starts with `{name}:` from the key file of every node."
        );
        return report(false, advice);
    };

    let failed =
        |error: kube::Error| kube_failure(&format!("remove the line `{name}:…` from Secret {secret_name}"), &error);
    let mut secret = api.get(&secret_name).await.map_err(failed)?;
    let entry = secret.data.as_mut().and_then(|data| data.get_mut(KEYS_ENTRY));
    let missing = || FailureKind::NotFound.with_message(format!("Secret {secret_name} has no entry `{KEYS_ENTRY}`"));
    let entry = entry.ok_or_else(missing)?;
    entry.0 = without_key(&entry.0, name, &current)?;

    if !is_confirmed {
        let question = sanitize(&format!("Remove {name} from Secret {secret_name}?"));
        if !confirm(&question, "Keep a copy of the key, then add --yes")? {
            return Err(FailureKind::Rejected.with_message("no key was retired"));
        }
        // The prompt may have been open for long.
        check_unused(&count(&nodes, &NamespacePath::root()).await?, name)?;
    }

    // The object has its resource version, so this fails if somebody else has changed it meanwhile.
    let replaced = api.replace(&secret_name, &PostParams::default(), &secret).await;
    replaced.map_err(failed)?;
    report(
        true,
        format!(
            "Removed {name} from Secret {secret_name}; the nodes drop it within two minutes.\nIf Git or a secret manager \
             supplies the Secret, remove the line there too."
        ),
    )
}

/// Returns the API and name of the cluster's Secret; `None` without Kubernetes, or if the cluster names none.
async fn find_secret(
    options: &Options,
    nodes: &NodeConnection,
    location: &ConfigLocation,
) -> Result<Option<(Api<Secret>, String)>, Failure> {
    if nodes.object_uid.is_none() {
        return Ok(None);
    }
    let connection = Connection::open(options)?;
    let cluster = connection.select_cluster(location.cluster()).await?;
    let api = Api::namespaced(connection.client, &cluster.namespace().unwrap_or_default());
    Ok(cluster.spec.encryption_key_secret_ref.map(|secret| (api, secret.name)))
}

/// Fails unless the key `name` can be retired. Returns the name of the current key.
fn check_unused(view: &EncryptionKeysView, name: &str) -> Result<String, Failure> {
    let Some(key) = view.items.iter().find(|key| key.name == name) else {
        let known = comma_separated(view.items.iter().map(|key| &key.name));
        let known = if known.is_empty() { "none" } else { known.as_str() };
        return Err(FailureKind::NotFound.with_message(format!("the nodes have no key {name}; they have {known}")));
    };
    let reencrypt = format!("{KUBECTL_CONFMAN} encryption-keys reencrypt /");
    if key.current {
        return Err(FailureKind::Rejected.with_message(format!(
            "{name} is the current key.\nPut a new key on the first line, wait until it is current, then run \
             `{reencrypt}`"
        )));
    }
    let (versions, others) = (key.usage.versions, key.usage.other_copies);
    if versions > 0 || others > 0 {
        return Err(FailureKind::Rejected.with_message(format!(
            "{name} is still in use (versions: {versions}, other copies: {others}).\nFirst run `{reencrypt}`"
        )));
    }
    let current = view.items.iter().find(|key| key.current);
    Ok(current.map_or_default(|key| key.name.clone()))
}

/// Returns the key file without the line of `name`. Errors never quote the file.
fn without_key(file: &[u8], name: &str, current: &str) -> Result<Vec<u8>, Failure> {
    let is_line_of = |line: &[u8], key: &str| line.trim_ascii_start().starts_with(format!("{key}:").as_bytes());
    let lines = || file.split_inclusive(|byte| *byte == b'\n');
    let first = lines().find(|line| !line.trim_ascii().is_empty());
    // Otherwise the nodes are about to switch keys, perhaps to this one.
    if !first.is_some_and(|line| is_line_of(line, current)) {
        return Err(FailureKind::Rejected.with_message(format!(
            "the nodes encrypt with {current}, which is not the first key of the Secret.\nWait until \
             `{KUBECTL_CONFMAN} encryption-keys` shows the first key as current"
        )));
    }
    if !lines().any(|line| is_line_of(line, name)) {
        return Err(FailureKind::NotFound.with_message(format!(
            "the Secret no longer has {name}; the nodes drop it within two minutes"
        )));
    }
    Ok(lines()
        .filter(|line| !is_line_of(line, name))
        .flatten()
        .copied()
        .collect())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_named_line_is_removed_and_only_once_rotation_has_settled() {
        let file = b"\nnew:AAAA\r\n old:BBBB\nold-2:CCCC";
        assert_eq!(
            without_key(file, "old", "new"),
            Ok(b"\nnew:AAAA\r\nold-2:CCCC".to_vec())
        );
        for (name, current, kind) in [
            ("new", "old", FailureKind::Rejected),
            ("ol", "new", FailureKind::NotFound),
        ] {
            let failure = without_key(file, name, current).expect_err("it is refused");
            assert!(failure.kind == kind && !failure.message.contains("AAAA"), "{failure:?}");
        }
    }
}
