//! Tests the charts with the real Helm: what they render, which values they reject, and which objects survive an
//! uninstall.

use std::process::Command;

use anyhow::Context as _;
use confman_api::ownership::find_unstable_owner;
use confman_api::principal::Principal;
use confman_e2e::harness::console::Console;
use confman_e2e::harness::helm::{CONFMAN_CHART, CRDS_CHART, Helm};
use confman_e2e::harness::kubectl::{Kubectl, text_at};
use confman_e2e::harness::kubernetes::{Kubernetes, Origin};
use confman_e2e::harness::release::Release;
use confman_e2e::harness::repository_root;
use confman_e2e::story::{INSTALL_MANIFEST, SYSTEM_NAMESPACE};
use serde_json::{Value, json};

use crate::released::expect_resources_to_be_stored_unchanged;

/// The namespace of the operator and admission. It is in no chart, so that an uninstall cannot delete it along with the
/// stamp keys.
const NAMESPACE_MANIFEST: &str = "manifests/namespace.yaml";
/// A values file that sets every option to a non-default value.
const ALL_OPTIONS_VALUES: &str = "e2e/testdata/everything.yaml";
const INSTALL_HEADER: &str = "\
# Everything that comes once for each Kubernetes, rendered from charts by `make generate`:
#   kubectl apply --server-side -f manifests/install.yaml
---
";

#[test]
fn committed_install_manifest_matches_rendered_charts() -> anyhow::Result<()> {
    let helm = Helm::default();
    let mut rendered =
        INSTALL_HEADER.to_owned() + &std::fs::read_to_string(repository_root().join(NAMESPACE_MANIFEST))?;
    for (release, chart) in [("confman-crds", CRDS_CHART), ("confman", CONFMAN_CHART)] {
        let template = ["template", release, chart, "--namespace", SYSTEM_NAMESPACE];
        rendered += &helm.run_silently(&[&template[..], &["--skip-tests"]].concat())?;
    }
    let path = repository_root().join(INSTALL_MANIFEST);
    if std::env::var_os("CONFMAN_WRITE_GENERATED").is_some() {
        std::fs::write(&path, &rendered)?;
    }
    let committed = std::fs::read_to_string(&path)?;
    anyhow::ensure!(
        committed == rendered,
        "{INSTALL_MANIFEST} is not current; run `make generate`"
    );
    Ok(())
}

#[test]
fn chart_versions_match_crate_version() -> anyhow::Result<()> {
    let version = env!("CARGO_PKG_VERSION");
    for chart in [CRDS_CHART, CONFMAN_CHART] {
        let text = std::fs::read_to_string(repository_root().join(chart).join("Chart.yaml"))?;
        for field in ["version", "appVersion"] {
            let line = format!("\n{field}: {version}\n");
            anyhow::ensure!(text.contains(&line), "{chart}/Chart.yaml: {field} is not {version}");
        }
    }
    Ok(())
}

#[test]
fn helm_lint_reports_no_warnings() -> anyhow::Result<()> {
    let helm = Helm::default();
    for (chart, values) in [
        (CRDS_CHART, None),
        (CONFMAN_CHART, None),
        (CONFMAN_CHART, Some(ALL_OPTIONS_VALUES)),
    ] {
        let values_flag = values.map_or_else(Vec::new, |values| vec!["--values", values]);
        let lint = ["lint", "--strict", "--namespace", SYSTEM_NAMESPACE, chart];
        let printed = helm.run_silently(&[&lint[..], &values_flag].concat())?;
        anyhow::ensure!(!printed.contains("[WARNING]"), "{printed}");
    }
    Ok(())
}

/// Renders the main chart in the system namespace, with one `--set` or `--values` option.
fn render_chart(option: &str, value: &str) -> anyhow::Result<String> {
    let template = ["template", "confman", CONFMAN_CHART, "--namespace", SYSTEM_NAMESPACE];
    Helm::default().run_silently(&[&template[..], &[option, value]].concat())
}

#[test]
fn custom_labels_apply_to_every_object() -> anyhow::Result<()> {
    let rendered = render_chart("--values", ALL_OPTIONS_VALUES)?;
    let without = rendered
        .split("\n---\n")
        .find(|object| object.contains("\nkind: ") && !object.contains("example.com/cost-centre"));
    anyhow::ensure!(without.is_none(), "{without:?}");
    Ok(())
}

#[test]
fn flow_schema_for_the_lease_can_be_left_out() -> anyhow::Result<()> {
    for is_wanted in [true, false] {
        let rendered = render_chart("--set", &format!("leaderElection.flowSchema={is_wanted}"))?;
        assert_eq!(rendered.contains("\nkind: FlowSchema\n"), is_wanted);
    }
    Ok(())
}

#[test]
fn every_pod_selects_image_architecture() -> anyhow::Result<()> {
    let values = "image.architecture=arm64,nodeSelector.pool=a,cluster.create=true,cluster.admins={ada,bob},\
                  cluster.spec.placement.nodeSelector.pool=a";
    let rendered = render_chart("--set", values)?;
    let mut selectors = Vec::new();
    for document in rendered.split("\n---\n") {
        let object: Value = serde_yaml::from_str(document)?;
        let placement = match object["kind"].as_str() {
            Some("Deployment") => &object["spec"]["template"]["spec"],
            Some("Pod") => &object["spec"],
            Some("ConfmanCluster") => &object["spec"]["placement"],
            Some(_) | None => continue,
        };
        selectors.push(placement["nodeSelector"].clone());
    }
    assert_eq!(selectors, vec![json!({"kubernetes.io/arch": "arm64", "pool": "a"}); 4]);
    Ok(())
}

#[test]
fn admins_on_call_may_freeze_and_scale_but_not_edit_cluster() -> anyhow::Result<()> {
    let values = "cluster.create=true,cluster.admins={ada,bob}";
    let unbound = render_chart("--set", values)?;
    assert!(!unbound.contains("kind: ClusterRoleBinding\nmetadata:\n  name: confman-on-call\n"));
    let rendered = render_chart("--set", &format!("{values},cluster.adminsOnCall=true"))?;
    let mut patched = Vec::new();
    for document in rendered
        .split("\n---\n")
        .filter(|text| text.contains("confman-on-call"))
    {
        let object: Value = serde_yaml::from_str(document)?;
        for rule in object["rules"].as_array().into_iter().flatten() {
            if rule["verbs"].to_string().contains("patch") {
                patched.extend(rule["resources"].as_array().cloned().unwrap_or_default());
            }
        }
    }
    for (resource, expected) in [
        ("confignamespaces", true),
        ("confmanclusters/scale", true),
        ("confmanclusters", false),
    ] {
        assert_eq!(patched.contains(&json!(resource)), expected, "{resource}");
    }
    Ok(())
}

#[test]
fn alerts_are_installed_by_default_where_they_can_work() -> anyhow::Result<()> {
    // Argo CD and Flux tell the chart about the API like this.
    let api = "--api-versions=monitoring.coreos.com/v1/ServiceMonitor,monitoring.coreos.com/v1/PrometheusRule";
    let no_api = "--api-versions=example.com/v1";
    let closed = "networkPolicy.enabled=true,networkPolicy.konnectivity=true";
    let opened = format!("{closed},networkPolicy.monitoring={{monitoring}}");
    for helm in ["helm3", "helm4"] {
        for (api, values, expected) in [
            (api, "logLevel=info", [true, true]),
            (no_api, "logLevel=info", [false, false]),
            (api, "prometheusRule.enabled=false", [true, false]),
            (api, "serviceMonitor.enabled=false", [false, false]),
            (
                api,
                "serviceMonitor.enabled=false,prometheusRule.enabled=true",
                [false, true],
            ),
            (
                no_api,
                "serviceMonitor.enabled=true,prometheusRule.enabled=true",
                [true, true],
            ),
            (api, closed, [false, false]),
            (api, opened.as_str(), [true, true]),
        ] {
            let output = Command::new(repository_root().join("e2e/build/tool"))
                .args([helm, "template", "confman", CONFMAN_CHART, api, "--set", values])
                .current_dir(repository_root())
                .output()?;
            anyhow::ensure!(output.status.success(), "{}", String::from_utf8_lossy(&output.stderr));
            let rendered = String::from_utf8(output.stdout)?;
            let found = ["\nkind: ServiceMonitor\n", "\nkind: PrometheusRule\n"].map(|kind| rendered.contains(kind));
            assert_eq!(found, expected, "{helm} {api} {values}");
        }
    }
    Ok(())
}

#[test]
fn owner_gets_cluster_and_roles_but_is_not_listed_in_root_admins() -> anyhow::Result<()> {
    for (owner, more, expected) in [
        ("system:admin", "", json!({"owner": "user:system:admin"})),
        (
            "ada",
            ",cluster.admins={bob}",
            json!({"owner": "user:ada", "rootAdmins": ["user:bob"]}),
        ),
    ] {
        let rendered = render_chart("--set", &format!("cluster.owner={owner}{more}"))?;
        let objects: Vec<Value> = rendered
            .split("\n---\n")
            .map(serde_yaml::from_str)
            .collect::<Result<_, _>>()?;
        let cluster = objects.iter().find(|object| object["kind"] == "ConfmanCluster");
        assert_eq!(cluster.context("the chart creates a cluster")?["spec"], expected);
        let bindings = objects.iter().filter(|object| object["subjects"][0]["name"] == owner);
        assert_eq!(bindings.count(), 4);
    }
    Ok(())
}

/// Returns the spec of the chart's `ConfmanCluster` as `helm3` or `helm4` renders it, or Helm's error.
fn render_cluster_spec(helm: &str, arguments: &[&str]) -> anyhow::Result<Result<Value, String>> {
    let output = Command::new(repository_root().join("e2e/build/tool"))
        .args([helm, "template", "confman", CONFMAN_CHART])
        .args(["--namespace", SYSTEM_NAMESPACE, "--show-only", "templates/cluster.yaml"])
        .args(arguments)
        .current_dir(repository_root())
        .output()?;
    if !output.status.success() {
        return Ok(Err(String::from_utf8_lossy(&output.stderr).into_owned()));
    }
    let rendered = String::from_utf8(output.stdout)?;
    let mut documents = rendered.split("\n---\n");
    let cluster = documents.find(|text| text.contains("\nkind: ConfmanCluster\n"));
    let mut cluster: Value = serde_yaml::from_str(cluster.context("the chart creates a cluster")?)?;
    Ok(Ok(cluster["spec"].take()))
}

#[test]
fn names_with_commas_or_only_digits_are_rendered_unchanged() -> anyhow::Result<()> {
    let guide = std::fs::read_to_string(repository_root().join("docs/guides/protecting-a-configmap.md"))?;
    let (before, _) = guide.split_once(" cluster.owner=").context("the guide sets an owner")?;
    let documented = before.split_whitespace().last().context("a flag")?;
    for helm in ["helm3", "helm4"] {
        for (flag, name) in [
            (documented, "CN=ada,O=corp"),
            (documented, "123456789012345678"),
            ("--set", "1234"),
            // This gives a float, as do a values file and `--reuse-values`.
            ("--set-json", "12345678"),
        ] {
            let spec = render_cluster_spec(helm, &[flag, &format!("cluster.owner={name}")])?;
            assert_eq!(spec, Ok(json!({"owner": format!("user:{name}")})), "{helm} {flag}");
        }
        let admins = r"cluster.create=true,cluster.admins={CN=ada\,O=corp,1002}";
        let expected = json!({"rootAdmins": ["user:CN=ada,O=corp", "user:1002"]});
        assert_eq!(render_cluster_spec(helm, &["--set", admins])?, Ok(expected), "{helm}");
        let rounded = render_cluster_spec(helm, &["--set-json", "cluster.owner=123456789012345678901"])?;
        assert!(rounded.is_err_and(|error| error.contains("quote it")), "{helm}");
    }
    Ok(())
}

#[test]
fn chart_and_nodes_refuse_the_same_generated_owners() -> anyhow::Result<()> {
    for (name, is_refused) in [
        ("ROLE/botocore-session-1798900000", true),
        ("ROLE/aws-go-sdk-1798900000000000000", true),
        ("ROLE/AWS-SDK-js-1798900000000", true),
        ("ROLE/1798900000000000000", true),
        ("admin:botocore-session-1798900000", true),
        ("botocore-session-1798900000", true),
        ("ROLE/ada-example.com", false),
        ("ROLE/EKSGetTokenAuth", false),
        ("ROLE/GitHubActions", false),
        ("ROLE/100234", false),
        ("ROLE/not-botocore-session-1", false),
        ("aws-sdk-team", false),
        ("aws-sdk-team/ada2", false),
        ("https://accounts.example.com#117989000000000000000", false),
    ] {
        let name = name.replace("ROLE", "arn:aws:sts::1:assumed-role/Dev");
        let by_nodes = find_unstable_owner(&Principal::user(&name));
        assert_eq!(by_nodes.is_some(), is_refused, "{name}");
        let by_chart = render_cluster_spec("helm4", &["--set-literal", &format!("cluster.owner={name}")])?.err();
        let has_remedy = by_chart.as_ref().map(|error| error.contains("set role_session_name"));
        assert_eq!(has_remedy, is_refused.then_some(true), "{name}: {by_chart:?}");
    }
    Ok(())
}

#[test]
fn generated_owner_is_rendered_for_a_cluster_that_may_exist() -> anyhow::Result<()> {
    for helm in ["helm3", "helm4"] {
        for argument in [
            "--is-upgrade",
            // Argo CD renders like this.
            "--api-versions=confman.io/v1alpha1/ConfmanCluster",
            "--set=cluster.spec.adoptClusterId=c1",
            "--set=cluster.spec.restoreFrom.source.url=s3://old",
            "--set=cluster.admins={ada,bob}",
        ] {
            let spec = render_cluster_spec(helm, &["--set=cluster.owner=botocore-session-1798900000", argument])?;
            assert!(spec.is_ok(), "{helm} {argument}: {spec:?}");
        }
    }
    Ok(())
}

#[test]
fn invalid_value_is_rejected_by_name() -> anyhow::Result<()> {
    let cases = [
        ("operator.replicas=many", "/operator/replicas"),
        ("operator.replicas=0", "/operator/replicas"),
        ("admission.replica=3", "replica"),
        ("image.pullPolicy=Sometimes", "/image/pullPolicy"),
        ("image.repository=here/operator:1", "/image/repository"),
        ("image.digest=sha256:1", "/image/digest"),
        (
            r"labels.app\.kubernetes\.io/name=mine",
            "propertyName 'app.kubernetes.io/name'",
        ),
        ("clusterNamespaces={Config}", "/clusterNamespaces/0"),
        (
            "clusterNamespaces={confman-system}",
            "clusterNamespaces: confman-system",
        ),
        ("cluster.create=true", "at least two people"),
        ("cluster.create=true,cluster.admins={ada}", "at least two people"),
        (
            "cluster.create=true,cluster.admins={ada,kubernetes-admin,system:admin}",
            "at least two people",
        ),
        ("cluster.create=true,cluster.admins={ada,ada}", "/cluster/admins"),
        (
            "cluster.create=true,cluster.admins={ada,bob},cluster.namespace=confman-system",
            "cluster.namespace: confman-system",
        ),
        ("cluster.adminsOnCall=true", "needs cluster.create"),
        ("cluster.owner=user:ada", "without a prefix"),
        ("cluster.owner=system:serviceaccount:ci:robot", "not a user's login"),
        (
            "cluster.owner=kubernetes-admin,cluster.admins={ada}",
            "is a shared login",
        ),
        (
            "cluster.create=true,cluster.spec.owner=user:ada",
            "set cluster.owner instead",
        ),
        ("cluster.name=1st", "/cluster/name"),
        (
            "networkPolicy.enabled=true",
            "set networkPolicy.apiServers, konnectivity or",
        ),
        (
            "networkPolicy.apiServerPods[0].namespace=tunnel",
            "/networkPolicy/apiServerPods/0",
        ),
        ("networkPolicy.apiServers={10.0.0.1}", "/networkPolicy/apiServers/0"),
        (
            "networkPolicy.enabled=true,networkPolicy.apiServers={10.0.0.0/28},prometheusRule.enabled=true",
            "networkPolicy.monitoring is empty",
        ),
        ("prometheusRule.enabled=maybe", "/prometheusRule/enabled"),
        ("serviceMonitor.interval=30", "/serviceMonitor/interval"),
    ];
    for (value, expected) in cases {
        let result = render_chart("--set", value);
        let error = result.err().with_context(|| format!("{value} was accepted"))?;
        anyhow::ensure!(error.to_string().contains(expected), "{value}: {error}");
    }
    Ok(())
}

#[test]
fn network_policy_allows_expected_peers_and_is_probed() -> anyhow::Result<()> {
    let values = "networkPolicy.enabled=true,networkPolicy.konnectivity=true";
    let rendered = render_chart("--set", values)?;
    let words = rendered.split_whitespace().collect::<Vec<_>>().join(" ");
    let agents = "- namespaceSelector: matchLabels: kubernetes.io/metadata.name: kube-system podSelector: matchLabels:";
    for expected in [
        &format!(
            "- port: webhook - port: 15008 from: - podSelector: matchLabels: app.kubernetes.io/name: confman-operator \
             {agents} k8s-app: konnectivity-agent {agents} app: konnectivity-agent ---"
        ),
        "- port: observe from: - ipBlock: cidr: 169.254.7.127/32",
        "name: CONFMAN_EXPECT_BLOCKED value: confman-admission.confman-system.svc:443",
    ] {
        anyhow::ensure!(words.contains(expected), "{expected} is not in {rendered}");
    }
    Ok(())
}

#[test]
fn default_node_image_follows_operator_registry_and_tag() -> anyhow::Result<()> {
    for (values, expected) in [
        (
            "image.repository=here:5000/a/operator,image.tag=v1",
            "here:5000/a/confman-node:v1",
        ),
        (
            "image.repository=operator",
            concat!("confman-node:", env!("CARGO_PKG_VERSION")),
        ),
        ("image.tag=v1,nodeImage=there/node:v2", "there/node:v2"),
    ] {
        let rendered = Helm::default().run_silently(&["template", "confman", CONFMAN_CHART, "--set", values])?;
        let words = rendered.split_whitespace().collect::<Vec<_>>().join(" ");
        let variable = format!("name: CONFMAN_NODE_IMAGE value: \"{expected}\"");
        anyhow::ensure!(words.matches(&variable).count() == 2, "{values}: {rendered}");
    }
    Ok(())
}

#[test]
fn clusters_and_stamp_keys_survive_upgrade_and_reinstall() -> anyhow::Result<()> {
    let console = Console::default();
    let releases = Release::all()?;
    for release in &releases {
        let name = format!("charts-test-{}-{}", std::process::id(), release.cluster_version);
        Kubernetes::new(Origin::Local, &name)?.remove_on_process_exit()?;
        let kubernetes = Kubernetes::up_without_pods(&console, &name)?;
        let mut result = upgrade(&console, &kubernetes.kubectl, *release);
        // The steps after the upgrade are the same for every release, so they run only once.
        if releases.last() == Some(release) {
            result = result.and_then(|()| reconfigure_and_reinstall(&console, &kubernetes.kubectl));
        }
        let result = result.with_context(|| format!("from release {}", release.version));
        result.and(kubernetes.down(&console))?;
    }
    Ok(())
}

fn upgrade(console: &Console, kubectl: &Kubectl, release: Release) -> anyhow::Result<()> {
    let helm = Helm::for_kubectl(kubectl);
    for manifest in [
        NAMESPACE_MANIFEST,
        "e2e/testdata/monitoring.yaml",
        "e2e/src/story/samples/namespace.yaml",
    ] {
        kubectl.run(console, None, &["apply", "-f", manifest])?;
    }
    let [released_crds, released_confman] = &release.charts();

    install(console, &helm, "confman-crds", released_crds, &["--wait"])?;
    // Neither the operator nor admission runs here, so the test creates the objects that they would leave.
    kubectl.run(console, None, &["apply", "-f", "e2e/src/story/samples/nodes.yaml"])?;
    let released_uids = uids(kubectl, &PRESERVED[..2])?;
    install(console, &helm, "confman-crds", CRDS_CHART, &["--wait"])?;
    expect_resources_to_be_stored_unchanged(kubectl, release)?;

    install(console, &helm, "confman", released_confman, &[])?;
    let create = ["-n", SYSTEM_NAMESPACE, "create", "secret", "generic"];
    let secret = ["confman-stamp-keys", "--from-literal=key-id=a"];
    kubectl.run(console, None, &[&create[..], &secret[..]].concat())?;
    write_ca_bundle(console, kubectl)?;
    let released = [released_uids, uids(kubectl, &PRESERVED[2..3])?].concat();
    // With this flag Helm does not read the defaults of new values.
    install(console, &helm, "confman", CONFMAN_CHART, &["--reuse-values"])?;
    let upgraded = uids(kubectl, &PRESERVED[..3])?;
    anyhow::ensure!(upgraded == released, "an upgrade replaced what is to be kept");
    Ok(())
}

fn reconfigure_and_reinstall(console: &Console, kubectl: &Kubectl) -> anyhow::Result<()> {
    let helm = Helm::for_kubectl(kubectl);
    let released = uids(kubectl, &PRESERVED[..3])?;
    let configure = |arguments: &[&str]| install(console, &helm, "confman", CONFMAN_CHART, arguments);
    let set = |value: &str| configure(&["--reuse-values", "--set", value]);
    let create = "cluster.create=true,cluster.admins={ada,bob}";
    set(create)?;
    let notes = helm.run_silently(&["get", "notes", "confman", "--namespace", SYSTEM_NAMESPACE])?;
    anyhow::ensure!(notes.contains("docs/resources/publish-request.md#reviewing"), "{notes}");
    set("cluster.spec.replicas=5")?;
    let cluster = kubectl.get("confman", "confmancluster", "confman")?;
    let spec = &cluster.context("the chart creates a cluster")?["spec"];
    anyhow::ensure!(
        spec["replicas"] == 5 && spec["rootAdmins"] == json!(["user:ada", "user:bob"]),
        "{spec}"
    );
    let before = uids(kubectl, &PRESERVED)?;
    let ensure_preserved = |action: &str| {
        anyhow::ensure!(
            uids(kubectl, &PRESERVED)? == before,
            "{action} replaced a preserved object"
        );
        anyhow::Ok(())
    };
    anyhow::ensure!(before.starts_with(&released), "an upgrade replaced what is to be kept");
    set("cluster.create=false")?;
    configure(&["--values", ALL_OPTIONS_VALUES])?;
    ensure_preserved("an upgrade")?;
    expect_rights_of_admin_on_call(kubectl)?;
    let webhooks = kubectl.get("", "mutatingwebhookconfigurations", "confman-admission")?;
    let webhooks = webhooks.context("the webhooks are there")?;
    anyhow::ensure!(
        text_at(&webhooks, "/webhooks/0/clientConfig/caBundle") == CA,
        "an upgrade took the CA away that admission wrote"
    );
    let operator = kubectl.get(SYSTEM_NAMESPACE, "deployment", "confman-operator")?;
    let operator = operator.context("the operator is there")?;
    anyhow::ensure!(operator["spec"]["replicas"] == 3, "{operator}");

    for release in ["confman", "confman-crds"] {
        let uninstall = ["uninstall", release, "--namespace", SYSTEM_NAMESPACE, "--wait"];
        helm.run(console, &uninstall)?;
    }
    let operator = kubectl.get(SYSTEM_NAMESPACE, "deployment", "confman-operator")?;
    anyhow::ensure!(operator.is_none(), "the operator outlived its chart");
    ensure_preserved("an uninstall")?;
    uids(kubectl, &[("confman-demo", "confmancluster", "first")])?;

    install(console, &helm, "confman-crds", CRDS_CHART, &[])?;
    kubectl.run(console, None, &["apply", "-f", "e2e/testdata/prometheus.yaml"])?;
    configure(&["--set", create])?;
    expect_prometheus_to_select_alerts(kubectl)?;
    ensure_preserved("a reinstall")
}

/// Asks the API server about ada, an admin of the cluster in `ALL_OPTIONS_VALUES`. She can do what the manual asks of a
/// root admin, and nothing that would let her control the cluster alone.
fn expect_rights_of_admin_on_call(kubectl: &Kubectl) -> anyhow::Result<()> {
    for (question, expected) in [
        ("list confignamespaces --all-namespaces", "yes"),
        ("get configmaps -n shop", "yes"),
        ("list configsets -n shop", "yes"),
        ("create publishrequests -n shop", "yes"),
        ("patch confignamespaces -n shop", "yes"),
        ("patch publishrequests --subresource=status -n shop", "yes"),
        ("patch confmanclusters/first --subresource=scale -n confman-demo", "yes"),
        ("create pods --subresource=portforward -n confman-demo", "yes"),
        ("list configmaps -n shop", "no"),
        ("patch configmaps -n confman-demo", "no"),
        ("get secrets -n shop", "no"),
        ("get secrets -n confman-demo", "no"),
        ("get secrets -n confman-system", "no"),
        ("patch confmanclusters/first -n confman-demo", "no"),
        ("create pods --subresource=exec -n confman-demo", "no"),
        ("create rolebindings -n confman-demo", "no"),
    ] {
        let arguments: Vec<_> = ["auth", "can-i", "--as=ada"]
            .into_iter()
            .chain(question.split(' '))
            .collect();
        let output = kubectl.command(None, &arguments).output()?;
        let answer = String::from_utf8(output.stdout)?;
        anyhow::ensure!(answer.starts_with(expected), "{question}: {answer}");
    }
    Ok(())
}

/// The chart was installed without any value about monitoring.
fn expect_prometheus_to_select_alerts(kubectl: &Kubectl) -> anyhow::Result<()> {
    for (kind, name, label) in [
        ("servicemonitor", "confman", "scrape"),
        ("servicemonitor", "confman-nodes", "scrape"),
        ("prometheusrule", "confman", "alert"),
        ("prometheusrule", "confman-operator", "alert"),
    ] {
        let object = kubectl.get(SYSTEM_NAMESPACE, kind, name)?;
        let object = object.with_context(|| format!("the chart installs {kind} {name}"))?;
        anyhow::ensure!(object["metadata"]["labels"][label] == "main", "{}", object["metadata"]);
    }
    Ok(())
}

/// Installs or upgrades a chart with the documented command.
fn install(console: &Console, helm: &Helm, release: &str, chart: &str, extra_arguments: &[&str]) -> anyhow::Result<()> {
    let install = ["upgrade", "--install", release, chart, "--namespace", SYSTEM_NAMESPACE];
    helm.run(console, &[&install, extra_arguments].concat()).map(drop)
}

/// Base64 of "CA".
const CA: &str = "Q0E=";

/// Writes a CA bundle into the webhook configuration, as admission would.
fn write_ca_bundle(console: &Console, kubectl: &Kubectl) -> anyhow::Result<()> {
    let patch = json!([{"op": "add", "path": "/webhooks/0/clientConfig/caBundle", "value": CA}]).to_string();
    let kind = "mutatingwebhookconfiguration";
    let patch = ["patch", kind, "confman-admission", "--type=json", "-p", &patch];
    kubectl.run(console, None, &patch).map(drop)
}

/// Objects that must survive upgrades and uninstalls: a cluster, its CRD and the stamp keys, followed by those that
/// `cluster.create` adds.
const PRESERVED: [(&str, &str, &str); 6] = [
    ("confman-demo", "confmancluster", "demo"),
    ("", "customresourcedefinition", "confmanclusters.confman.io"),
    (SYSTEM_NAMESPACE, "secret", "confman-stamp-keys"),
    ("confman", "confmancluster", "confman"),
    ("confman", "rolebinding", "confman-cluster-host"),
    ("", "namespace", "confman"),
];

/// Fails if an object is missing or terminating.
fn uids(kubectl: &Kubectl, objects: &[(&str, &str, &str)]) -> anyhow::Result<Vec<Value>> {
    let uid = |(namespace, kind, name): &(&str, &str, &str)| {
        let object = kubectl.get(namespace, kind, name)?;
        let object = object.filter(|object| object["metadata"]["deletionTimestamp"].is_null());
        let object = object.with_context(|| format!("{kind} {name} is gone"))?;
        Ok(object["metadata"]["uid"].clone())
    };
    objects.iter().map(uid).collect()
}
