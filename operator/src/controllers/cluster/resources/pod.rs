//! The pod template.

use confman_crds::{Backup, BackupPlace, ConfmanCluster, RestoreFrom, TlsMode};
use k8s_openapi::api::core::v1::PodSpec;
use serde_json::{Value, json};

use super::metadata::selector;
use super::secrets::CLIENTS;
use super::settings::{self, variable};
use super::tls::secret_name;
use crate::controllers::cluster::model::{Recovery, STAMP_KEYS, Surroundings};
use crate::names::Names;
use crate::node_client::courier::{CERTIFICATE, KEY};

/// Group that volumes are given to, so that nodes may write there whatever user their image names.
const GROUP: i64 = 65_532;
/// A node hands its leadership over and closes its databases well within this.
const TERMINATION_GRACE_S: i64 = 30;
/// How long a pod that has to end goes on serving: until every machine has heard that nobody shall ask it any more.
const LINGER_S: i64 = 3;

/// Variable of a node: id of its cluster.
pub(crate) const CLUSTER_ID: &str = "CONFMAN_CLUSTER_ID";

/// Entry of the Secret with sealing keys.
pub(crate) const SEALING_KEYS: &str = "keys";
const SEALING_FOLDER: &str = "/etc/confman/sealing";

const TLS_DIR: &str = "/etc/confman/http-tls";

pub(crate) fn pod(cluster: &ConfmanCluster, names: &Names, surroundings: &Surroundings<'_>) -> Value {
    let mut pod = plain_pod(cluster, names, surroundings.cluster_id);
    if !surroundings.chooses_ids {
        pod["securityContext"]["fsGroup"] = json!(GROUP);
    }
    add_backups(&mut pod, cluster, names);
    mount_sealing_keys(&mut pod, cluster);
    add_tls(&mut pod, cluster, names);
    if let Some((recovery, address)) = surroundings.recovered {
        add_recovery(&mut pod, recovery, address);
    }
    pod
}

/// Without what only some clusters want.
fn plain_pod(cluster: &ConfmanCluster, names: &Names, cluster_id: &str) -> Value {
    let keys = cluster
        .spec
        .auth
        .as_ref()
        .and_then(|auth| auth.api_keys_secret_ref.as_ref());
    // A Secret that comes later is mounted later: nodes read the folder again when it changes. Never an emptyDir: `kubectl drain`
    // refuses to evict a pod that has one.
    let api_keys = keys.map_or_else(|| names.api_keys_secret(), |keys| keys.name.clone());
    let mut pod = json!({
        "serviceAccountName": names.cluster,
        "automountServiceAccountToken": false,
        "enableServiceLinks": false,
        "terminationGracePeriodSeconds": TERMINATION_GRACE_S,
        "securityContext": {
            "runAsNonRoot": true,
            "fsGroupChangePolicy": "OnRootMismatch",
            "seccompProfile": {"type": "RuntimeDefault"},
        },
        "containers": [container(cluster, names, cluster_id)],
        "volumes": [
            {"name": "tls", "secret": {"secretName": names.nodes_secret()}},
            {"name": "webhooks", "secret": {"secretName": names.webhooks_secret(), "optional": true}},
            {"name": "api-keys", "secret": {"secretName": api_keys, "optional": true}},
            {"name": "bootstrap", "secret": {"secretName": names.bootstrap_secret(), "optional": true}},
            {"name": "service-accounts", "configMap": {"name": names.service_accounts(), "optional": true}},
        ],
    });
    if !cluster.spec.image_pull_secrets.is_empty() {
        pod["imagePullSecrets"] = json!(cluster.spec.image_pull_secrets);
    }
    if let (Some(pod), Value::Object(placement)) = (pod.as_object_mut(), settings::placement(cluster, &selector(names)))
    {
        pod.extend(placement);
    }
    pod
}

fn container(cluster: &ConfmanCluster, names: &Names, cluster_id: &str) -> Value {
    let host = format!("$(POD_NAME).{}.{}.svc:8445", names.peers_service(), names.namespace);
    let mut container = json!({
        "name": "node",
        "image": cluster.spec.image,
        "args": ["run"],
        "env": [
            {"name": "POD_NAME", "valueFrom": {"fieldRef": {"fieldPath": "metadata.name"}}},
            {"name": "CONFMAN_ADVERTISE", "value": host},
            {"name": CLUSTER_ID, "value": cluster_id},
            {"name": "CONFMAN_DATA_DIR", "value": "/var/lib/confman"},
            {"name": "CONFMAN_TLS_DIR", "value": "/etc/confman/tls"},
            {"name": "CONFMAN_WEBHOOK_SECRETS_DIR", "value": "/etc/confman/webhooks"},
            {"name": "CONFMAN_TLS_NAME", "value": "$(POD_NAME)"},
            {"name": "CONFMAN_API_KEYS_DIR", "value": "/etc/confman/api-keys"},
            {"name": "CONFMAN_BOOTSTRAP_TOKEN_FILE", "value": "/etc/confman/bootstrap/token"},
            {"name": "CONFMAN_SERVICE_ACCOUNT_ISSUER_DIR", "value": "/etc/confman/service-accounts"},
        ],
        "ports": [
            {"name": "http", "containerPort": 8080},
            {"name": "internal", "containerPort": 8444},
            {"name": "peers", "containerPort": 8445},
            {"name": "metrics", "containerPort": 9090},
        ],
        // Opening a large volume takes long; a node that has opened it answers at once.
        "startupProbe": {"httpGet": {"path": "/health", "port": "http"}, "periodSeconds": 1, "failureThreshold": 300},
        "livenessProbe": {"httpGet": {"path": "/health", "port": "http"}, "periodSeconds": 10, "timeoutSeconds": 5},
        "readinessProbe": {"httpGet": {"path": "/health/ready", "port": "http"}, "periodSeconds": 2, "timeoutSeconds": 2},
        "lifecycle": {"preStop": {"sleep": {"seconds": LINGER_S}}},
        "securityContext": {
            "allowPrivilegeEscalation": false,
            "readOnlyRootFilesystem": true,
            "capabilities": {"drop": ["ALL"]},
        },
        "volumeMounts": [
            {"name": "data", "mountPath": "/var/lib/confman"},
            {"name": "tls", "mountPath": "/etc/confman/tls", "readOnly": true},
            {"name": "webhooks", "mountPath": "/etc/confman/webhooks", "readOnly": true},
            {"name": "api-keys", "mountPath": "/etc/confman/api-keys", "readOnly": true},
            {"name": "bootstrap", "mountPath": "/etc/confman/bootstrap", "readOnly": true},
            {"name": "service-accounts", "mountPath": "/etc/confman/service-accounts", "readOnly": true},
        ],
    });
    if let Some(variables) = container["env"].as_array_mut() {
        variables.extend(settings::environment(&cluster.spec));
    }
    if let Some(resources) = &cluster.spec.resources {
        container["resources"] = json!(resources);
    }
    container
}

/// Adds to `pod`, whose only container runs the node, what the spec says of backups.
pub(crate) fn add_backups(pod: &mut Value, cluster: &ConfmanCluster, names: &Names) {
    let node = pod["containers"][0].clone();
    if let Some(Backup {
        destination,
        interval_seconds,
        keep,
    }) = &cluster.spec.backup
    {
        let variables = [
            variable("CONFMAN_BACKUP_URL", &destination.url),
            variable("CONFMAN_BACKUP_INTERVAL_SECONDS", interval_seconds),
            variable("CONFMAN_BACKUP_KEEP", keep),
        ];
        extend(&mut pod["containers"][0], "env", variables);
        mount(pod, "containers", destination, "backups");
    }
    // Once the cluster exists there is nothing to restore, and its pods must start without the backup.
    let exists = cluster
        .status
        .as_ref()
        .is_some_and(|status| status.cluster_id.is_some());
    if let Some(restore) = cluster.spec.restore_from.as_ref().filter(|_| !exists) {
        pod["initContainers"] = json!([restoring(&node, restore, names)]);
        // A pod with two volumes of one claim never starts with some drivers.
        let destination = cluster.spec.backup.as_ref().map(|backup| &backup.destination);
        let is_shared = destination.is_some_and(|place| place.claim_name == restore.source.claim_name);
        let volume = if is_shared { "backups" } else { "restored-backups" };
        mount(pod, "initContainers", &restore.source, volume);
    }
}

/// Makes the volume of the first node, once: every pod has it, and it does nothing in the others, nor later.
fn restoring(node: &Value, restore: &RestoreFrom, names: &Names) -> Value {
    let RestoreFrom {
        source,
        cluster_id,
        name,
        at_index,
    } = restore;
    let mut arguments = vec!["restore".to_owned(), "--once-at".to_owned()];
    arguments.push(format!("{}:{}", names.host(0), crate::node_client::courier::PEER_PORT));
    let optional = [
        ("--from-cluster-id", cluster_id.clone()),
        ("--backup", name.clone()),
        ("--at-index", at_index.map(|index| index.to_string())),
    ];
    for (option, value) in optional {
        arguments.extend(value.into_iter().flat_map(|value| [option.to_owned(), value]));
    }
    let mut container = before(node, "restore", &arguments);
    let variables = [
        variable("CONFMAN_BACKUP_URL", &source.url),
        // Beside the token: those who sign where the backup is from may not sign here.
        variable("CONFMAN_STAMP_KEYS", &format!("/etc/confman/bootstrap/{STAMP_KEYS}")),
    ];
    extend(&mut container, "env", variables);
    container
}

/// A container that works on the volume before `node` does, with all that the node has: a quota refuses a pod in which one of them
/// says nothing of its resources.
pub(crate) fn before(node: &Value, name: &str, arguments: &[String]) -> Value {
    let mut container = json!({"name": name, "args": arguments});
    for field in ["image", "env", "resources", "securityContext", "volumeMounts"] {
        if let Some(value) = node.get(field) {
            container[field] = value.clone();
        }
    }
    container
}

pub(crate) fn extend(object: &mut Value, list: &str, more: impl IntoIterator<Item = Value>) {
    match object[list].as_array_mut() {
        Some(list) => list.extend(more),
        None => object[list] = more.into_iter().collect(),
    }
}

/// Gives the first of `containers` the credentials of `place`, or its volume, as `volume`.
fn mount(pod: &mut Value, containers: &str, place: &BackupPlace, volume: &str) {
    let container = &mut pod[containers][0];
    if let Some(secret) = &place.credentials_secret_ref {
        container["envFrom"] = json!([{"secretRef": {"name": secret.name}}]);
    }
    if let Some(claim) = &place.claim_name {
        let folder = place.url.trim_start_matches("file://");
        extend(
            container,
            "volumeMounts",
            [json!({"name": volume, "mountPath": folder})],
        );
        let claim = json!({"name": volume, "persistentVolumeClaim": {"claimName": claim}});
        if !pod["volumes"]
            .as_array()
            .is_some_and(|volumes| volumes.contains(&claim))
        {
            extend(pod, "volumes", [claim]);
        }
    }
}

/// Gives the nodes their sealing keys; like API keys they may come later.
pub(crate) fn mount_sealing_keys(pod: &mut Value, cluster: &ConfmanCluster) {
    let Some(secret) = &cluster.spec.encryption_key_secret_ref else {
        return;
    };
    let volume = json!({"name": "sealing", "secret": {"secretName": secret.name, "optional": true}});
    extend(pod, "volumes", [volume]);
    let node = &mut pod["containers"][0];
    let mount = json!({"name": "sealing", "mountPath": SEALING_FOLDER, "readOnly": true});
    extend(node, "volumeMounts", [mount]);
    let file = format!("{SEALING_FOLDER}/{SEALING_KEYS}");
    extend(node, "env", [variable("CONFMAN_SEALING_KEYS", &file)]);
}

/// Lets the node in `pod` serve clients with TLS, and the probes know it.
pub(crate) fn add_tls(pod: &mut Value, cluster: &ConfmanCluster, names: &Names) {
    let Some(tls) = &cluster.spec.tls else {
        return;
    };
    let (certificate, key) = match tls.mode {
        TlsMode::Managed => (CLIENTS[0], CLIENTS[1]),
        TlsMode::Secret | TlsMode::CertManager => (CERTIFICATE, KEY),
    };
    let items = json!([{"key": certificate, "path": CERTIFICATE}, {"key": key, "path": KEY}]);
    let volume = json!({"name": "http-tls", "secret": {"secretName": secret_name(tls, names), "items": items}});
    extend(pod, "volumes", [volume]);
    let node = &mut pod["containers"][0];
    let mount = json!({"name": "http-tls", "mountPath": TLS_DIR, "readOnly": true});
    extend(node, "volumeMounts", [mount]);
    extend(node, "env", [variable("CONFMAN_HTTP_TLS_DIR", &TLS_DIR)]);
    for probe in ["startupProbe", "livenessProbe", "readinessProbe"] {
        node[probe]["httpGet"]["scheme"] = json!("HTTPS");
    }
}

/// Lets the pod with the volume, which peers reach at `address`, recover it before its node starts. Every pod has this for good: in
/// the others it moves away what they have of the lost cluster, also where a machine comes back with it much later.
pub(crate) fn add_recovery(pod: &mut Value, recovery: &Recovery, address: &str) {
    let arguments = ["recover", "--lost-cluster-id", &recovery.lost, "--once-at", address].map(str::to_owned);
    let container = before(&pod["containers"][0], "recover", &arguments);
    extend(pod, "initContainers", [container]);
}

/// Id of the cluster that the node in such a pod is of.
pub(crate) fn cluster_of(pod: &PodSpec) -> Option<String> {
    let mut variables = pod.containers.first()?.env.iter().flatten();
    variables.find(|variable| variable.name == CLUSTER_ID)?.value.clone()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_claim_that_is_restored_from_and_backed_up_to_is_one_volume() {
        let place = json!({"url": "file:///backups", "claimName": "shared"});
        let spec = json!({"image": "node", "rootAdmins": ["user:ada"], "backup": {"destination": place}, "restoreFrom": {"source": place}});
        let cluster = ConfmanCluster::new("demo", serde_json::from_value(spec).expect("a spec"));
        let mut pod = json!({"containers": [{}]});
        add_backups(&mut pod, &cluster, &Names::of(&cluster));
        assert_eq!(
            pod["volumes"],
            json!([{"name": "backups", "persistentVolumeClaim": {"claimName": "shared"}}])
        );
        assert_eq!(
            pod["initContainers"][0]["volumeMounts"],
            pod["containers"][0]["volumeMounts"]
        );
    }
}
