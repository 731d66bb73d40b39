//! Maps the spec to pod settings (environment and placement), and computes the digest that identifies outdated pods.
//!
//! The digest covers only the spec. A newer operator may generate a different template, but that restarts no pod: pods
//! pick it up when they are replaced for another reason.

use std::collections::BTreeMap;

use confman_api::digest::Digest;
use confman_crds::{ConfmanCluster, ConfmanClusterSpec, EgressProxy, KeyDiscovery, Placement, SecretRef, Tracing};
use k8s_openapi::api::apps::v1::StatefulSet;
use k8s_openapi::api::core::v1::{
    Affinity, EnvVar, EnvVarSource, PodAffinityTerm, PodAntiAffinity, PodSpec, SecretKeySelector,
    TopologySpreadConstraint, WeightedPodAffinityTerm,
};
use k8s_openapi::apimachinery::pkg::apis::meta::v1::LabelSelector;
use serde_json::{Value, json};

use super::convert::convert;
use super::tls;
use crate::controllers::cluster::placement::ZONE_LABEL;
use crate::error::Error;

/// Pod annotation with the digest of the spec that the pod was created from.
pub(crate) const SETTINGS_ANNOTATION: &str = "confman.io/settings";
/// The annotation that `kubectl rollout restart` sets in the pod template.
pub(crate) const RESTARTED_AT_ANNOTATION: &str = "kubectl.kubernetes.io/restartedAt";
const HOSTNAME_LABEL: &str = "kubernetes.io/hostname";
/// Spec fields that do not affect pods, and so are left out of the digest.
const NON_POD_FIELDS: [&str; 13] = [
    "replicas",
    "owner",
    "rootAdmins",
    "defaults",
    "identity",
    "delegations",
    "storage",
    "volumes",
    "paused",
    "prometheus",
    "requests",
    "adoptClusterId",
    "serviceAccountAnnotations",
];
/// Fields of `spec.tls` that affect only certificates, which nodes reload without a restart.
const NON_POD_TLS_FIELDS: [&str; 3] = ["hosts", "issuerRef", "includeServiceNames"];

/// Returns a short digest of the spec fields that affect pods. A pod with another digest is outdated.
pub(crate) fn digest(spec: &ConfmanClusterSpec) -> String {
    let mut settings = json!(spec);
    let remove_fields = |settings: Option<&mut Value>, excluded: &[&str]| {
        if let Some(fields) = settings.and_then(Value::as_object_mut) {
            fields.retain(|name, _| !excluded.contains(&name.as_str()));
        }
    };
    remove_fields(settings.get_mut("tls"), &NON_POD_TLS_FIELDS);
    remove_fields(Some(&mut settings), &NON_POD_FIELDS);
    // Earlier releases made the same pods without `spec.tls`.
    if settings.get("tls") == Some(&json!(tls::WITH_PLAIN_HTTP)) {
        remove_fields(Some(&mut settings), &["tls"]);
    }
    // The forges' Secrets and their URLs are the only part of `identity` that pods depend on.
    let forge_secrets = forge_secrets(spec);
    if !forge_secrets.is_empty() {
        settings["forgeSecrets"] = json!(forge_secrets);
    }
    // Sort the keys, so that the digest does not depend on whether `serde_json` has the `preserve_order` feature.
    settings.sort_all_objects();
    hex::encode(Digest::of(settings.to_string().as_bytes()).as_bytes())[..16].to_owned()
}

/// Maps the name of each forge that has a Secret to the name of that Secret and the forge's URL.
pub(super) fn forge_secrets(spec: &ConfmanClusterSpec) -> BTreeMap<&str, (&str, &str)> {
    let forges = spec.identity.iter().flat_map(|identity| &identity.forges);
    let secrets = forges.filter_map(|forge| {
        let secret = forge.secret_ref.as_ref()?.name.as_str();
        Some((forge.name.as_str(), (secret, forge.url.as_str())))
    });
    secrets.collect()
}

/// The pod annotation with the URL of the forge at `index` in [`forge_secrets`]. A forge's name may not fit into a key.
pub(super) fn forge_url_annotation(index: usize) -> String {
    format!("confman.io/forge-url-{index}")
}

pub(super) fn pod_annotations(spec: &ConfmanClusterSpec) -> BTreeMap<String, String> {
    let forges = forge_secrets(spec).into_values().enumerate();
    let urls = forges.map(|(index, (_, url))| (forge_url_annotation(index), url.to_owned()));
    urls.chain([(SETTINGS_ANNOTATION.to_owned(), digest(spec))]).collect()
}

pub(crate) fn template_matches_spec(spec: &ConfmanClusterSpec, set: &StatefulSet) -> bool {
    template_annotation(set, SETTINGS_ANNOTATION) == Some(&digest(spec))
}

pub(crate) fn template_annotation<'a>(set: &'a StatefulSet, name: &str) -> Option<&'a String> {
    let metadata = set.spec.as_ref()?.template.metadata.as_ref()?;
    metadata.annotations.as_ref()?.get(name)
}

/// Returns the environment variables for the node settings in `spec`. Unset settings are omitted, so that the node's
/// defaults apply.
pub(crate) fn environment_variables(spec: &ConfmanClusterSpec) -> Vec<EnvVar> {
    let raft = spec.raft.unwrap_or_default();
    let limits = spec.limits.unwrap_or_default();
    let observability = spec.observability.clone().unwrap_or_default();
    let webhooks = spec.webhooks.clone().unwrap_or_default();
    let network = spec.network.clone().unwrap_or_default();

    let discovery = spec.auth.as_ref().and_then(|auth| auth.service_account_key_discovery);
    let discovery = discovery.map(|discovery| match discovery {
        KeyDiscovery::Auto => "auto",
        KeyDiscovery::Always => "always",
        KeyDiscovery::Never => "never",
    });

    let number = |number: Option<i64>| number.map(|number| number.to_string());
    let variables = [
        ("CONFMAN_SNAPSHOT_LOG_BYTES", number(raft.snapshot_log_bytes)),
        ("CONFMAN_KEEP_LOG_ENTRIES", number(raft.keep_log_entries)),
        ("CONFMAN_HEARTBEAT_MILLISECONDS", number(raft.heartbeat_milliseconds)),
        (
            "CONFMAN_ELECTION_TIMEOUT_MILLISECONDS",
            number(raft.election_timeout_milliseconds),
        ),
        ("CONFMAN_DISK_RESERVE_BYTES", number(limits.disk_reserve_bytes)),
        ("CONFMAN_LOGIN_FAILURES", number(limits.login_failures)),
        ("CONFMAN_MAX_CONNECTIONS", number(limits.max_connections)),
        (
            "CONFMAN_MAX_CONNECTIONS_PER_ADDRESS",
            number(limits.max_connections_per_address),
        ),
        ("CONFMAN_MAX_WATCHES", number(limits.max_watches)),
        (
            "CONFMAN_MAX_WATCHES_PER_PRINCIPAL",
            number(limits.max_watches_per_principal),
        ),
        ("CONFMAN_TRUSTED_PROXIES", comma_separated(&network.trusted_proxies)),
        ("CONFMAN_SERVICE_ACCOUNT_KEY_DISCOVERY", discovery.map(str::to_owned)),
        ("CONFMAN_WEBHOOK_ALLOW", comma_separated(&webhooks.allow)),
        ("CONFMAN_WEBHOOK_OWN_NETWORKS", comma_separated(&webhooks.own_networks)),
        ("CONFMAN_CONSOLE_URL", network.console_url.clone()),
        ("CONFMAN_LOG", observability.log),
    ];

    let env_vars = variables.into_iter().filter_map(|(name, value)| Some((name, value?)));
    let env_vars = env_vars.map(|(name, value)| env_var(name, &value));
    let env_vars = env_vars.chain(observability.tracing.iter().flat_map(tracing_variables));
    env_vars
        .chain(network.egress_proxy.iter().flat_map(egress_proxy_variables))
        .collect()
}

fn comma_separated(items: &[String]) -> Option<String> {
    (!items.is_empty()).then(|| items.join(","))
}

fn egress_proxy_variables(proxy: &EgressProxy) -> Vec<EnvVar> {
    let mut variables = vec![env_var("CONFMAN_EGRESS_PROXY", &proxy.url)];
    for (name, items) in [
        ("CONFMAN_EGRESS_NO_PROXY", &proxy.no_proxy),
        ("CONFMAN_EGRESS_PROXY_WEBHOOK_HOSTS", &proxy.webhook_hosts),
    ] {
        variables.extend(comma_separated(items).map(|items| env_var(name, &items)));
    }
    if let Some(secret) = &proxy.credentials_secret_ref {
        variables.push(secret_variable("CONFMAN_EGRESS_PROXY_USERNAME", secret, "username"));
        variables.push(secret_variable("CONFMAN_EGRESS_PROXY_PASSWORD", secret, "password"));
    }
    variables
}

fn tracing_variables(tracing: &Tracing) -> Vec<EnvVar> {
    let mut variables = vec![env_var("OTEL_EXPORTER_OTLP_ENDPOINT", &tracing.endpoint)];
    if let Some(rate) = tracing.sampling_rate_per_million {
        variables.push(env_var("OTEL_TRACES_SAMPLER", &"parentbased_traceidratio"));
        variables.push(env_var("OTEL_TRACES_SAMPLER_ARG", &(f64::from(rate) / 1e6)));
    }
    let headers = tracing.headers_secret_ref.iter();
    variables.extend(headers.map(|secret| secret_variable("OTEL_EXPORTER_OTLP_HEADERS", secret, "headers")));
    variables
}

fn secret_variable(name: &str, secret: &SecretRef, key: &str) -> EnvVar {
    EnvVar {
        name: name.to_owned(),
        value: None,
        value_from: Some(EnvVarSource {
            secret_key_ref: Some(SecretKeySelector {
                name: secret.name.clone(),
                key: key.to_owned(),
                optional: None,
            }),
            ..EnvVarSource::default()
        }),
    }
}

/// Returns a pod spec with only the scheduling fields set. `selector` selects the cluster's pods.
pub(crate) fn scheduling_pod_spec(cluster: &ConfmanCluster, selector: &LabelSelector) -> Result<PodSpec, Error> {
    let Placement {
        node_selector,
        tolerations,
        affinity,
        topology_spread_constraints,
        priority_class_name,
    } = cluster.spec.placement.clone().unwrap_or_default();
    let mut spread: Vec<TopologySpreadConstraint> = convert(&topology_spread_constraints)?;
    let mut affinity: Option<Affinity> = convert(&affinity)?;

    if spread.is_empty() {
        spread.extend([HOSTNAME_LABEL, ZONE_LABEL].map(|key| TopologySpreadConstraint {
            topology_key: key.to_owned(),
            max_skew: 1,
            when_unsatisfiable: "ScheduleAnyway".to_owned(),
            ..TopologySpreadConstraint::default()
        }));

        // Also add anti-affinity, because the scheduler ignores both spread constraints on a Kubernetes node that lacks
        // either topology label, and many nodes have no zone.
        let separate_hosts = WeightedPodAffinityTerm {
            weight: 100,
            pod_affinity_term: PodAffinityTerm {
                topology_key: HOSTNAME_LABEL.to_owned(),
                label_selector: Some(selector.clone()),
                ..PodAffinityTerm::default()
            },
        };
        affinity
            .get_or_insert_default()
            .pod_anti_affinity
            .get_or_insert(PodAntiAffinity {
                preferred_during_scheduling_ignored_during_execution: Some(vec![separate_hosts]),
                required_during_scheduling_ignored_during_execution: None,
            });
    }

    for constraint in &mut spread {
        constraint.label_selector = Some(selector.clone());
    }

    Ok(PodSpec {
        topology_spread_constraints: Some(spread),
        node_selector: (!node_selector.is_empty()).then_some(node_selector),
        tolerations: convert(&(!tolerations.is_empty()).then_some(tolerations))?,
        affinity,
        priority_class_name,
        ..PodSpec::default()
    })
}

pub(crate) fn env_var(name: &str, value: &dyn ToString) -> EnvVar {
    EnvVar {
        name: name.to_owned(),
        value: Some(value.to_string()),
        value_from: None,
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn spec(more: Value) -> ConfmanClusterSpec {
        let mut spec = json!({"image": "confman-node:1", "rootAdmins": ["user:platform"]});
        if let (Some(spec), Value::Object(more)) = (spec.as_object_mut(), more) {
            spec.extend(more);
        }
        serde_json::from_value(spec).expect("a spec")
    }

    #[test]
    fn digest_changes_only_with_pod_affecting_fields() {
        let plain = digest(&spec(json!({})));
        for same in [
            json!({"replicas": 5}),
            json!({"storage": {"size": "20Gi"}}),
            json!({"paused": true}),
            json!({"owner": "user:ada", "rootAdmins": ["user:bob"]}),
            json!({"tls": {"mode": "managed", "keepPlainHttp": true, "hosts": ["config.example.com"]}}),
            json!({"identity": {"forges": [{"name": "git", "type": "gitea", "url": "https://git.example"}]}}),
            json!({"prometheus": {"url": "http://prometheus:9090"}}),
            json!({"requests": {"ttlAfterFinished": "72h"}}),
            json!({"serviceAccountAnnotations": {"iam.gke.io/gcp-service-account": "confman"}}),
        ] {
            assert_eq!(digest(&spec(same.clone())), plain, "{same}");
        }
        let secured = |more: Value| digest(&spec(json!({ "tls": more })));
        assert_eq!(
            secured(json!({"mode": "managed", "hosts": ["config.example.com"]})),
            secured(json!({"mode": "managed"}))
        );
        assert_eq!(
            secured(json!({"mode": "certManager", "includeServiceNames": false})),
            secured(json!({"mode": "certManager"}))
        );
        for other in [
            json!({"image": "confman-node:2"}),
            json!({"resources": {"limits": {"memory": "1Gi"}}}),
            json!({"raft": {"keepLogEntries": 5}}),
            json!({"placement": {"priorityClassName": "important"}}),
            json!({"webhooks": {"allow": ["10.96.0.10/32"]}}),
            json!({"tls": {"mode": "managed"}}),
            json!({"identity": {"forges": [{"name": "git", "type": "gitea", "url": "https://git.example", "secretRef": {"name": "git"}}]}}),
            json!({"imagePullSecrets": [{"name": "registry"}]}),
            json!({"metadata": {"labels": {"team": "platform"}}}),
            json!({"restoreFrom": {"source": {"url": "s3://backups/confman"}}}),
        ] {
            assert_ne!(digest(&spec(other.clone())), plain, "{other}");
        }
        // Pinned: a digest that changed with the operator's version would restart every pod of every cluster.
        assert_eq!(plain, "acc40c9f835c08c8");
    }

    #[test]
    fn environment_contains_only_configured_settings() {
        assert_eq!(environment_variables(&spec(json!({}))), []);
        let given = json!({"raft": {"keepLogEntries": 5, "heartbeatMilliseconds": 300, "electionTimeoutMilliseconds": 900},
            "observability": {"log": "debug", "tracing": {"endpoint": "https://collector:4317",
                "samplingRatePerMillion": 2500, "headersSecretRef": {"name": "collector"}}},
            "webhooks": {"allow": ["10.96.0.10/32", "fd00::/8"]}});
        let expected = [
            json!({"name": "CONFMAN_KEEP_LOG_ENTRIES", "value": "5"}),
            json!({"name": "CONFMAN_HEARTBEAT_MILLISECONDS", "value": "300"}),
            json!({"name": "CONFMAN_ELECTION_TIMEOUT_MILLISECONDS", "value": "900"}),
            json!({"name": "CONFMAN_WEBHOOK_ALLOW", "value": "10.96.0.10/32,fd00::/8"}),
            json!({"name": "CONFMAN_LOG", "value": "debug"}),
            json!({"name": "OTEL_EXPORTER_OTLP_ENDPOINT", "value": "https://collector:4317"}),
            json!({"name": "OTEL_TRACES_SAMPLER", "value": "parentbased_traceidratio"}),
            json!({"name": "OTEL_TRACES_SAMPLER_ARG", "value": "0.0025"}),
            json!({"name": "OTEL_EXPORTER_OTLP_HEADERS",
                "valueFrom": {"secretKeyRef": {"name": "collector", "key": "headers"}}}),
        ];
        assert_eq!(json!(environment_variables(&spec(given))), json!(expected));
    }

    #[test]
    fn environment_includes_network_settings_and_limits() {
        let given = json!({
            "limits": {"maxConnections": 8, "maxConnectionsPerAddress": 7, "maxWatches": 6, "maxWatchesPerPrincipal": 5},
            "auth": {"serviceAccountKeyDiscovery": "Always"}, "webhooks": {"ownNetworks": ["2001:db8::/56"]},
            "network": {"trustedProxies": ["10.0.8.0/24", "fd00::/8"], "consoleUrl": "https://c.example", "egressProxy": {"url": "http://proxy:3128",
                "credentialsSecretRef": {"name": "proxy"}, "noProxy": ["corp.example"], "webhookHosts": ["hooks.example"]}}});
        let secret = |key| json!({"secretKeyRef": {"name": "proxy", "key": key}});
        let expected = json!([
            {"name": "CONFMAN_MAX_CONNECTIONS", "value": "8"},
            {"name": "CONFMAN_MAX_CONNECTIONS_PER_ADDRESS", "value": "7"},
            {"name": "CONFMAN_MAX_WATCHES", "value": "6"},
            {"name": "CONFMAN_MAX_WATCHES_PER_PRINCIPAL", "value": "5"},
            {"name": "CONFMAN_TRUSTED_PROXIES", "value": "10.0.8.0/24,fd00::/8"},
            {"name": "CONFMAN_SERVICE_ACCOUNT_KEY_DISCOVERY", "value": "always"},
            {"name": "CONFMAN_WEBHOOK_OWN_NETWORKS", "value": "2001:db8::/56"},
            {"name": "CONFMAN_CONSOLE_URL", "value": "https://c.example"},
            {"name": "CONFMAN_EGRESS_PROXY", "value": "http://proxy:3128"},
            {"name": "CONFMAN_EGRESS_NO_PROXY", "value": "corp.example"},
            {"name": "CONFMAN_EGRESS_PROXY_WEBHOOK_HOSTS", "value": "hooks.example"},
            {"name": "CONFMAN_EGRESS_PROXY_USERNAME", "valueFrom": secret("username")},
            {"name": "CONFMAN_EGRESS_PROXY_PASSWORD", "valueFrom": secret("password")},
        ]);
        assert_eq!(json!(environment_variables(&spec(given))), expected);
    }

    #[test]
    fn default_anti_affinity_is_dropped_with_spread_constraints() {
        let has_anti_affinity = |config: Value| {
            let cluster = ConfmanCluster::new("demo", spec(json!({"placement": config})));
            let pod = json!(scheduling_pod_spec(&cluster, &LabelSelector::default()).expect("a pod"));
            pod["affinity"]["podAntiAffinity"].to_string().contains(HOSTNAME_LABEL)
        };
        assert!(has_anti_affinity(json!({})));
        let racks = json!({"topologyKey": "rack", "maxSkew": 1, "whenUnsatisfiable": "DoNotSchedule"});
        assert!(!has_anti_affinity(json!({"topologySpreadConstraints": [racks]})));
    }
}
