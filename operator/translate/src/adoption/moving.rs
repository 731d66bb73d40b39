//! The mark of a `ConfigNamespace` to which `onboard` is moving a workload.

use confman_crds::ConfigNamespace;
use serde_json::Value;

use crate::kubectl::shell_quote;

/// Holds the record of a move on the new `ConfigNamespace` until the move is finished.
pub const MOVE_ANNOTATION: &str = "confman.io/moving";

/// Returns the command that continues an unfinished move to `object`. It is built from quoted words, since whoever may
/// edit the object can write the record.
pub fn continue_command(object: &ConfigNamespace) -> Option<String> {
    let record = object.metadata.annotations.as_ref()?.get(MOVE_ANNOTATION)?;
    let record: Value = serde_json::from_str(record).ok()?;
    let is_plain = |word: &&str| !word.starts_with('-') && word.bytes().all(|byte| byte.is_ascii_graphic());
    let workload = record.get("workload").and_then(Value::as_str).filter(is_plain);
    let (namespace, cluster) = (object.metadata.namespace.as_deref()?, &object.spec.cluster_ref);
    let home = cluster.namespace.as_deref().unwrap_or(namespace);
    Some(format!(
        "kubectl confman -n {namespace} --confman {} onboard {} {} --name {} --adopt --apply",
        shell_quote(&format!("{home}/{}", cluster.name)),
        shell_quote(&object.spec.path),
        shell_quote(workload.unwrap_or("WORKLOAD")),
        object.metadata.name.as_deref()?
    ))
}
