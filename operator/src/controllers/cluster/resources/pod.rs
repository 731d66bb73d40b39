//! Builds the spec of a node's pod: containers, probes, environment and volumes.

use confman_crds::{BackupPlace, ConfmanCluster, RestoreFrom, TlsMode};
use k8s_openapi::api::core::v1::{
    Capabilities, ConfigMapVolumeSource, Container, ContainerPort, DownwardAPIProjection, DownwardAPIVolumeFile,
    EnvFromSource, EnvVar, EnvVarSource, HTTPGetAction, KeyToPath, Lifecycle, LifecycleHandler, ObjectFieldSelector,
    PersistentVolumeClaimVolumeSource, PodSecurityContext, PodSpec, Probe, ProjectedVolumeSource, SeccompProfile,
    SecretEnvSource, SecretProjection, SecretVolumeSource, SecurityContext, SleepAction, Volume, VolumeMount,
    VolumeProjection,
};
use k8s_openapi::apimachinery::pkg::util::intstr::IntOrString;

use super::convert::convert;
use super::metadata::pod_selector;
use super::ports::{HTTP_PORT, HTTPS_PORT, PORTS};
use super::secrets::SERVING_ENTRIES;
use super::settings::{self, env_var};
use super::tls;
use crate::controllers::cluster::model::{DECLARED_ACCESS_ENTRY, ResourceInputs, STAMP_KEYS_ENTRY};
use crate::error::Error;
use crate::names::{ClusterNames, has_recorded_id};
use crate::node_client::clients::{CERTIFICATE_ENTRY, KEY_ENTRY, PEER_PORT};

/// The group that owns the volumes, so that a node can write to them whichever user its image runs as.
const FS_GROUP: i64 = 65_532;
/// Ample time for a node to transfer leadership and close its databases.
const TERMINATION_GRACE_SECONDS: i64 = 30;
/// How long a terminating pod keeps serving, until its removal from the Service has reached every machine.
const PRE_STOP_SECONDS: i64 = 3;

const CLUSTER_ID_VARIABLE: &str = "CONFMAN_CLUSTER_ID";
pub(crate) const ENCRYPTION_KEYS_ENTRY: &str = "keys";
/// The entries of a forge's Secret: a token, or the credentials of a GitHub App.
const FORGE_ENTRIES: [&str; 4] = ["token", "appId", "installationId", "privateKey"];
const DATA_DIR: &str = "/var/lib/confman";

pub(super) fn pod_spec(
    cluster: &ConfmanCluster,
    names: &ClusterNames,
    inputs: &ResourceInputs<'_>,
) -> Result<PodSpec, Error> {
    let pull_secrets = &cluster.spec.image_pull_secrets;
    let mut pod = PodSpec {
        service_account_name: Some(names.cluster.clone()),
        automount_service_account_token: Some(false),
        enable_service_links: Some(false),
        termination_grace_period_seconds: Some(TERMINATION_GRACE_SECONDS),
        security_context: Some(PodSecurityContext {
            run_as_non_root: Some(true),
            fs_group: (!inputs.platform_assigns_ids).then_some(FS_GROUP),
            fs_group_change_policy: Some("OnRootMismatch".to_owned()),
            seccomp_profile: Some(SeccompProfile {
                type_: "RuntimeDefault".to_owned(),
                localhost_profile: None,
            }),
            ..PodSecurityContext::default()
        }),
        image_pull_secrets: convert(&(!pull_secrets.is_empty()).then_some(pull_secrets))?,
        ..settings::scheduling_pod_spec(cluster, &pod_selector(names))?
    };

    let mut node = node_container(cluster, names, inputs.cluster_id);
    node.resources = convert(&cluster.spec.resources)?;
    for volume in config_volumes(cluster, names) {
        mount_config(&mut pod, &mut node, volume);
    }
    add_backups(&mut pod, &mut node, cluster, names);

    if let Some(secret) = &cluster.spec.encryption_key_secret_ref {
        // Mount the Secret as optional, like that of the API keys, since it may be created after the pods.
        let volume = secret_volume("sealing", optional_secret(&secret.name));
        let directory = mount_config(&mut pod, &mut node, volume);
        let keys = format!("{directory}/{ENCRYPTION_KEYS_ENTRY}");
        append(&mut node.env, env_var("CONFMAN_SEALING_KEYS", &keys));
    }

    let directory = mount_config(&mut pod, &mut node, tls_volume(cluster, names));
    append(&mut node.env, env_var("CONFMAN_HTTPS_TLS_DIR", &directory));
    if !tls::serves_plain_http(cluster) {
        append(&mut node.env, env_var("CONFMAN_HTTP_TLS_DIR", &directory));
    }

    if let Some(volume) = forges_volume(cluster) {
        let directory = mount_config(&mut pod, &mut node, volume);
        append(&mut node.env, env_var("CONFMAN_FORGE_SECRETS_DIR", &directory));
    }

    // After a quorum recovery, every pod permanently has the `recover` init container. In the pod at `address`, it
    // turns the surviving volume into the new cluster. In the other pods it moves the lost cluster's data aside, even
    // if a machine returns with that data much later.
    if let Some((recovery, address)) = inputs.recovery_source {
        let lost = recovery.lost_cluster_id.as_str();
        let arguments = ["recover", "--lost-cluster-id", lost, "--once-at", address].map(str::to_owned);
        let container = init_container(cluster, &node, "recover", arguments.into());
        append(&mut pod.init_containers, container);
    }

    pod.containers = vec![node];
    Ok(pod)
}

fn node_container(cluster: &ConfmanCluster, names: &ClusterNames, cluster_id: &str) -> Container {
    let probe = |path: &str, period_seconds, timeout_seconds, failure_threshold| Probe {
        http_get: Some(HTTPGetAction {
            path: Some(path.to_owned()),
            port: IntOrString::String(HTTP_PORT.0.to_owned()),
            scheme: (!tls::serves_plain_http(cluster)).then(|| "HTTPS".to_owned()),
            ..HTTPGetAction::default()
        }),
        period_seconds: Some(period_seconds),
        timeout_seconds,
        failure_threshold,
        ..Probe::default()
    };

    let ports = PORTS.into_iter().chain([HTTPS_PORT]).map(|(name, port)| ContainerPort {
        name: Some(name.to_owned()),
        container_port: port.into(),
        ..ContainerPort::default()
    });

    Container {
        name: "node".to_owned(),
        image: Some(cluster.spec.image.clone()),
        args: Some(vec!["run".to_owned()]),
        env: Some(node_environment(cluster, names, cluster_id)),
        ports: Some(ports.collect()),

        // The startup probe allows five minutes, because opening a large volume is slow. After that, a node responds
        // immediately.
        startup_probe: Some(probe("/health", 1, None, Some(300))),
        liveness_probe: Some(probe("/health", 10, Some(5), None)),
        readiness_probe: Some(probe("/health/ready", 2, Some(2), None)),
        lifecycle: Some(Lifecycle {
            pre_stop: Some(LifecycleHandler {
                sleep: Some(SleepAction {
                    seconds: PRE_STOP_SECONDS,
                }),
                ..LifecycleHandler::default()
            }),
            ..Lifecycle::default()
        }),

        security_context: Some(SecurityContext {
            allow_privilege_escalation: Some(false),
            read_only_root_filesystem: Some(true),
            capabilities: Some(Capabilities {
                drop: Some(vec!["ALL".to_owned()]),
                add: None,
            }),
            ..SecurityContext::default()
        }),
        volume_mounts: Some(vec![volume_mount("data", DATA_DIR)]),
        ..Container::default()
    }
}

fn node_environment(cluster: &ConfmanCluster, names: &ClusterNames, cluster_id: &str) -> Vec<EnvVar> {
    let mut variables = vec![EnvVar {
        name: "POD_NAME".to_owned(),
        value: None,
        value_from: Some(EnvVarSource {
            field_ref: Some(ObjectFieldSelector {
                field_path: "metadata.name".to_owned(),
                api_version: None,
            }),
            ..EnvVarSource::default()
        }),
    }];
    let (service, namespace) = (names.peers_service(), &names.namespace);
    let host = format!("$(POD_NAME).{service}.{namespace}.svc:{PEER_PORT}");
    let fixed = [
        ("CONFMAN_ADVERTISE", host.as_str()),
        (CLUSTER_ID_VARIABLE, cluster_id),
        ("CONFMAN_DATA_DIR", DATA_DIR),
        ("CONFMAN_TLS_DIR", "/etc/confman/tls"),
        ("CONFMAN_WEBHOOK_SECRETS_DIR", "/etc/confman/webhooks"),
        ("CONFMAN_TLS_NAME", "$(POD_NAME)"),
        ("CONFMAN_API_KEYS_DIR", "/etc/confman/api-keys"),
        ("CONFMAN_BOOTSTRAP_TOKEN_FILE", "/etc/confman/bootstrap/token"),
        ("CONFMAN_SERVICE_ACCOUNT_ISSUER_DIR", "/etc/confman/service-accounts"),
    ];
    variables.extend(fixed.map(|(name, value)| env_var(name, &value)));
    variables.extend(settings::environment_variables(&cluster.spec));
    variables
}

fn config_volumes(cluster: &ConfmanCluster, names: &ClusterNames) -> [Volume; 5] {
    let auth = cluster.spec.auth.as_ref();
    let keys = auth.and_then(|auth| auth.api_keys_secret_ref.as_ref());
    // Use optional Secret volumes: the kubelet fills one once its Secret is created, and nodes reload the directory
    // when it changes. Never use an `emptyDir` as a placeholder: `kubectl drain` refuses to evict a pod that has one.
    let api_keys = keys.map_or_else(|| names.api_keys_secret(), |keys| keys.name.clone());
    [
        secret_volume("tls", required_secret(&names.nodes_secret())),
        secret_volume("webhooks", optional_secret(&names.webhooks_secret())),
        secret_volume("api-keys", optional_secret(&api_keys)),
        secret_volume("bootstrap", optional_secret(&names.bootstrap_secret())),
        Volume {
            name: "service-accounts".to_owned(),
            config_map: Some(ConfigMapVolumeSource {
                name: names.token_issuer_config_map(),
                optional: Some(true),
                ..ConfigMapVolumeSource::default()
            }),
            ..Volume::default()
        },
    ]
}

fn tls_volume(cluster: &ConfmanCluster, names: &ClusterNames) -> Volume {
    let tls = tls::in_effect(cluster);
    let [certificate, key] = match tls.mode {
        TlsMode::Managed => SERVING_ENTRIES,
        TlsMode::Secret | TlsMode::CertManager => [CERTIFICATE_ENTRY, KEY_ENTRY],
    };
    let items = [(certificate, CERTIFICATE_ENTRY), (key, KEY_ENTRY)].map(|(key, path)| KeyToPath {
        key: key.to_owned(),
        path: path.to_owned(),
        mode: None,
    });
    let source = SecretVolumeSource {
        items: Some(items.into()),
        ..required_secret(&tls::secret_name(tls, names))
    };
    secret_volume(tls::volume_name(tls), source)
}

/// Builds a volume with one directory for each forge that has a Secret; `None` if none has. The sources are optional, so
/// a missing Secret or entry blocks no pod.
///
/// The file `url` tells the node where the credentials may go, since its own URL for the forge changes only on approval.
fn forges_volume(cluster: &ConfmanCluster) -> Option<Volume> {
    let sources =
        settings::forge_secrets(&cluster.spec)
            .into_iter()
            .enumerate()
            .flat_map(|(index, (forge, (secret, _)))| {
                let items = FORGE_ENTRIES.map(|entry| KeyToPath {
                    key: entry.to_owned(),
                    path: format!("{forge}/{entry}"),
                    mode: None,
                });
                let credentials = VolumeProjection {
                    secret: Some(SecretProjection {
                        name: secret.to_owned(),
                        items: Some(items.into()),
                        optional: Some(true),
                    }),
                    ..VolumeProjection::default()
                };

                let file = DownwardAPIVolumeFile {
                    path: format!("{forge}/url"),
                    field_ref: Some(ObjectFieldSelector {
                        api_version: Some("v1".to_owned()),
                        field_path: format!("metadata.annotations['{}']", settings::forge_url_annotation(index)),
                    }),
                    ..DownwardAPIVolumeFile::default()
                };
                let url = VolumeProjection {
                    downward_api: Some(DownwardAPIProjection {
                        items: Some(vec![file]),
                    }),
                    ..VolumeProjection::default()
                };
                [credentials, url]
            });

    let sources: Vec<_> = sources.collect();
    (!sources.is_empty()).then(|| Volume {
        name: "forges".to_owned(),
        projected: Some(ProjectedVolumeSource {
            sources: Some(sources),
            default_mode: None,
        }),
        ..Volume::default()
    })
}

/// Adds the backup settings to the node's container, and the restore init container if a restore is pending.
fn add_backups(pod: &mut PodSpec, node: &mut Container, cluster: &ConfmanCluster, names: &ClusterNames) {
    // After bootstrap there is nothing to restore, and pods must be able to start without the backup.
    let is_bootstrapped = has_recorded_id(cluster);
    let restore = cluster.spec.restore_from.as_ref().filter(|_| !is_bootstrapped);
    // Build the restore container first, so that it does not inherit the node's own backup settings.
    let restore = restore.map(|restore| (&restore.source, restore_container(cluster, node, restore, names)));
    let backup = cluster.spec.backup.as_ref();
    if let Some(backup) = backup {
        node.env.get_or_insert_default().extend([
            env_var("CONFMAN_BACKUP_URL", &backup.destination.url),
            env_var("CONFMAN_BACKUP_INTERVAL_SECONDS", &backup.interval_seconds),
            env_var("CONFMAN_BACKUP_KEEP", &backup.keep),
        ]);
        add_bucket_settings(pod, node, &backup.destination, "backup-credentials");
        mount_backups(pod, node, &backup.destination, "backups");
    }
    if let Some((source, mut container)) = restore {
        // Share the volume if both locations use the same claim. With some CSI drivers, a pod that has two volumes for
        // one claim never starts.
        let is_shared = backup.is_some_and(|backup| backup.destination.claim_name == source.claim_name);
        let volume = if is_shared { "backups" } else { "restored-backups" };
        add_bucket_settings(pod, &mut container, source, "restore-credentials");
        mount_backups(pod, &mut container, source, volume);
        append(&mut pod.init_containers, container);
    }
}

/// Builds the init container that restores the first node's volume, once. In other pods, and later, it does nothing.
fn restore_container(
    cluster: &ConfmanCluster,
    node: &Container,
    restore: &RestoreFrom,
    names: &ClusterNames,
) -> Container {
    let mut arguments = vec!["restore".to_owned()];
    for (option, value) in [
        ("--once-at", Some(format!("{}:{PEER_PORT}", names.host(0)))),
        ("--from-cluster-id", restore.cluster_id.clone()),
        ("--backup", restore.name.clone()),
        ("--at-index", restore.at_index.map(|index| index.to_string())),
    ] {
        arguments.extend(value.into_iter().flat_map(|value| [option.to_owned(), value]));
    }
    let mut container = init_container(cluster, node, "restore", arguments);
    let stamp_keys = format!("/etc/confman/bootstrap/{STAMP_KEYS_ENTRY}");
    container.env.get_or_insert_default().extend([
        env_var("CONFMAN_BACKUP_URL", &restore.source.url),
        // Trust this installation's stamp keys, which may differ from those in the backup.
        env_var("CONFMAN_STAMP_KEYS", &stamp_keys),
    ]);
    container
}

/// Builds an init container with the image, environment, mounts and resources of `node`. It needs resources because a
/// `ResourceQuota` rejects a pod in which any container lacks them.
fn init_container(cluster: &ConfmanCluster, node: &Container, name: &str, arguments: Vec<String>) -> Container {
    let declared_access = format!("/etc/confman/bootstrap/{DECLARED_ACCESS_ENTRY}");
    let mut env = node.env.clone().unwrap_or_default();
    env.push(env_var("CONFMAN_DECLARED_ACCESS", &declared_access));
    env.extend(root_admins_variable(cluster));
    Container {
        name: name.to_owned(),
        args: Some(arguments),
        image: node.image.clone(),
        env: Some(env),
        resources: node.resources.clone(),
        security_context: node.security_context.clone(),
        volume_mounts: node.volume_mounts.clone(),
        ..Container::default()
    }
}

/// Passes on the spec's root admins, so that data from before review was on does not turn it off. It is a variable,
/// since a stored `spec.image` can name any release, which would refuse an unknown flag.
///
/// An invalid spec gives none, lest it keep the pods from starting.
fn root_admins_variable(cluster: &ConfmanCluster) -> Option<EnvVar> {
    let admins = cluster.spec.all_root_admins();
    let is_valid = !admins.is_empty() && confman_translate::parse_subjects("spec.rootAdmins", &admins).is_ok();
    // Kubernetes expands `$(NAME)` and `$$` in a value.
    is_valid.then(|| env_var("CONFMAN_ROOT_ADMINS", &admins.join("\n").replace('$', "$$")))
}

/// Gives `container` the region and the credentials of `location`. The Secret is also the volume `name`, because only a
/// volume follows its changes, and an `AWS_REGION` that EKS injects would override that of `envFrom`.
fn add_bucket_settings(pod: &mut PodSpec, container: &mut Container, location: &BackupPlace, name: &str) {
    if let Some(region) = &location.region {
        append(&mut container.env, env_var("CONFMAN_BACKUP_REGION", region));
    }
    if let Some(secret) = &location.credentials_secret_ref {
        let directory = mount_config(pod, container, secret_volume(name, optional_secret(&secret.name)));
        append(
            &mut container.env,
            env_var("CONFMAN_BACKUP_CREDENTIALS_DIR", &directory),
        );
        container.env_from = Some(vec![EnvFromSource {
            secret_ref: Some(SecretEnvSource {
                name: secret.name.clone(),
                optional: None,
            }),
            ..EnvFromSource::default()
        }]);
    }
}

/// Mounts the claim of `location`, if it has one, as the volume `name`.
fn mount_backups(pod: &mut PodSpec, container: &mut Container, location: &BackupPlace, name: &str) {
    if let Some(claim) = &location.claim_name {
        let directory = location.url.trim_start_matches("file://");
        append(&mut container.volume_mounts, volume_mount(name, directory));
        let volume = Volume {
            name: name.to_owned(),
            persistent_volume_claim: Some(PersistentVolumeClaimVolumeSource {
                claim_name: claim.clone(),
                read_only: None,
            }),
            ..Volume::default()
        };
        let volumes = pod.volumes.get_or_insert_default();
        if !volumes.contains(&volume) {
            volumes.push(volume);
        }
    }
}

/// Mounts `volume` read-only at `/etc/confman/<volume name>`, and returns that directory.
fn mount_config(pod: &mut PodSpec, node: &mut Container, volume: Volume) -> String {
    let directory = format!("/etc/confman/{}", volume.name);
    let mount = VolumeMount {
        read_only: Some(true),
        ..volume_mount(&volume.name, &directory)
    };
    append(&mut node.volume_mounts, mount);
    append(&mut pod.volumes, volume);
    directory
}

fn volume_mount(name: &str, directory: &str) -> VolumeMount {
    VolumeMount {
        name: name.to_owned(),
        mount_path: directory.to_owned(),
        ..VolumeMount::default()
    }
}

fn secret_volume(name: &str, source: SecretVolumeSource) -> Volume {
    Volume {
        name: name.to_owned(),
        secret: Some(source),
        ..Volume::default()
    }
}

fn required_secret(secret: &str) -> SecretVolumeSource {
    SecretVolumeSource {
        secret_name: Some(secret.to_owned()),
        ..SecretVolumeSource::default()
    }
}

fn optional_secret(secret: &str) -> SecretVolumeSource {
    SecretVolumeSource {
        optional: Some(true),
        ..required_secret(secret)
    }
}

/// Appends `item` to an optional list, creating the list if necessary.
fn append<T>(list: &mut Option<Vec<T>>, item: T) {
    list.get_or_insert_default().push(item);
}

pub(crate) fn cluster_id_from_pod(pod: &PodSpec) -> Option<String> {
    let mut variables = pod.containers.first()?.env.iter().flatten();
    let variable = variables.find(|variable| variable.name == CLUSTER_ID_VARIABLE)?;
    variable.value.clone()
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    #[test]
    fn each_forge_secret_is_an_optional_directory_with_its_url() {
        let forge = |name: &str, secret| json!({"name": name, "type": "github", "url": "https://git.example", "secretRef": secret});
        let forges = [
            forge("git.corp", json!({"name": "reader"})),
            forge("public", json!(null)),
        ];
        let spec = json!({"rootAdmins": ["user:ada"], "identity": {"forges": forges}});
        let cluster = ConfmanCluster::new("demo", serde_json::from_value(spec).expect("a spec"));
        let inputs = ResourceInputs {
            replicas: 1,
            storage: &cluster.spec.storage,
            operator_namespace: "confman-system",
            server_ca: None,
            offers_https: false,
            token_issuer: None,
            cluster_id: "cluster-0",
            platform_assigns_ids: false,
            recovery_source: None,
        };
        let pod = json!(pod_spec(&cluster, &ClusterNames::for_cluster(&cluster), &inputs).expect("a pod"));
        let items = ["token", "appId", "installationId", "privateKey"]
            .map(|key| json!({"key": key, "path": format!("git.corp/{key}")}));
        let source = json!({"secret": {"name": "reader", "optional": true, "items": items}});
        let field = json!({"apiVersion": "v1", "fieldPath": "metadata.annotations['confman.io/forge-url-0']"});
        let url = json!({"downwardAPI": {"items": [{"path": "git.corp/url", "fieldRef": field}]}});
        let annotations = settings::pod_annotations(&cluster.spec);
        assert_eq!(annotations["confman.io/forge-url-0"], "https://git.example");
        let node = &pod["containers"][0];
        for (list, item) in [
            (
                &pod["volumes"],
                json!({"name": "forges", "projected": {"sources": [source, url]}}),
            ),
            (
                &node["volumeMounts"],
                json!({"name": "forges", "mountPath": "/etc/confman/forges", "readOnly": true}),
            ),
            (
                &node["env"],
                json!({"name": "CONFMAN_FORGE_SECRETS_DIR", "value": "/etc/confman/forges"}),
            ),
        ] {
            assert!(list.as_array().is_some_and(|list| list.contains(&item)), "{list}");
        }
    }

    #[test]
    fn shared_restore_and_backup_claim_is_one_volume() {
        let location = json!({"url": "file:///backups", "claimName": "shared"});
        let spec = json!({"image": "node", "rootAdmins": ["user:ada"], "backup": {"destination": location}, "restoreFrom": {"source": location}});
        let cluster = ConfmanCluster::new("demo", serde_json::from_value(spec).expect("a spec"));
        let mut pod = PodSpec::default();
        let mut node = Container::default();
        add_backups(&mut pod, &mut node, &cluster, &ClusterNames::for_cluster(&cluster));
        pod.containers.push(node);
        let pod = json!(pod);
        assert_eq!(
            pod["volumes"],
            json!([{"name": "backups", "persistentVolumeClaim": {"claimName": "shared"}}])
        );
        assert_eq!(
            pod["initContainers"][0]["volumeMounts"],
            pod["containers"][0]["volumeMounts"]
        );
    }

    #[test]
    fn init_container_gets_only_valid_root_admins() {
        let passed = |admin: &str| {
            let spec = json!({"owner": "user:ada", "rootAdmins": [admin]});
            let cluster = ConfmanCluster::new("demo", serde_json::from_value(spec).expect("a spec"));
            json!(init_container(&cluster, &Container::default(), "recover", Vec::new()).env)
        };
        let file = "/etc/confman/bootstrap/declared-access.json.gz";
        let access = json!({"name": "CONFMAN_DECLARED_ACCESS", "value": file});
        let variable = json!({"name": "CONFMAN_ROOT_ADMINS", "value": "user:CN=bob$$,O=corp\nuser:ada"});
        assert_eq!(passed("user:CN=bob$,O=corp"), json!([access, variable]));
        assert_eq!(passed("bob"), json!([access]));
    }
}
