//! The demo's setup steps: images, the operator, and a cluster with its config namespaces.

use std::process::Command;

use anyhow::Context as _;
use base64::Engine as _;
use base64::engine::general_purpose::STANDARD;

use super::{CLUSTER, DemoContext, NAMESPACE, READER_KEY_SECRET, SAMPLES, STEP_TIMEOUT, SYSTEM_NAMESPACE};
use crate::harness::console::PollResult;
use crate::harness::helm::{CONFMAN_CHART, CRDS_CHART, Helm};
use crate::harness::images::{IMAGES, Replacement, pushed_image_replacements, role_subject, tag_with_digest};
use crate::harness::kubectl::text_at;
use crate::harness::kubernetes::Origin;
use confman_launcher::processes::workspace_binary;

const CONFIG_NAMESPACES: [&str; 3] = ["teams", "payments", "shop"];

/// Builds and loads the images. With `CLUSTER=current`, records the pushed images' references and the installing user
/// instead.
pub(super) fn load_images(demo: &mut DemoContext<'_>) -> anyhow::Result<String> {
    match demo.kubernetes.origin {
        Origin::Local | Origin::Kind => {
            demo.replacements.clear();
            for image in IMAGES {
                let binary = match &demo.released {
                    Some((_, directory)) if image.program != "reader" => directory.join(image.program),
                    _ => workspace_binary(image.program)?,
                };
                let reference = tag_with_digest(image.reference, &binary)?;
                demo.kubernetes.load_image(demo.console, &reference, &binary)?;
                demo.replacements.push((image.reference.to_owned(), reference));
            }
        }
        Origin::Current => {
            demo.replacements = pushed_image_replacements(|name| std::env::var(name).ok())?;
            let whoami = ["auth", "whoami", "-o", "jsonpath={.status.userInfo.username}"];
            let installer = demo.run_as_admin(&whoami)?;
            demo.replacements
                .push(("user:admin".to_owned(), role_subject(installer.trim())));
            for (_, used) in &demo.replacements {
                demo.console.note(&format!("  used: {used}"));
            }
        }
    }
    Ok(format!("{} images", IMAGES.len()))
}

/// `load_images` must have run.
pub(super) fn node_image(demo: &DemoContext<'_>) -> anyhow::Result<String> {
    let (repository, tag) = image_repository_and_tag(&demo.replacements, "localhost/confman-node")?;
    Ok(format!("{repository}:{tag}"))
}

/// Installs or upgrades both charts, and runs `helm test`.
pub(super) fn install_operator(demo: &mut DemoContext<'_>) -> anyhow::Result<String> {
    install_charts(demo)?;
    test_installation(demo)
}

pub(super) fn test_installation(demo: &DemoContext<'_>) -> anyhow::Result<String> {
    let test = ["test", "confman", "-n", SYSTEM_NAMESPACE];
    Helm::for_kubectl(&demo.kubectl).run_hiding_output(demo.console, &test)?;
    Ok("helm test passed: admission and the operator work".to_owned())
}

pub(super) fn install_charts(demo: &DemoContext<'_>) -> anyhow::Result<()> {
    let (console, helm) = (demo.console, Helm::for_kubectl(&demo.kubectl));
    demo.apply("manifests/namespace.yaml")?;
    let operator = image_repository_and_tag(&demo.replacements, "localhost/confman-operator")?;
    let set = format!("image.repository={},image.tag={}", operator.0, operator.1);
    let set = format!("{set},nodeImage={}", node_image(demo)?);
    let [crds, confman] = &match &demo.released {
        Some((release, _)) => release.charts(),
        None => [CRDS_CHART, CONFMAN_CHART].map(str::to_owned),
    };
    let crds = ["upgrade", "--install", "confman-crds", crds, "-n", SYSTEM_NAMESPACE];
    helm.run_hiding_output(console, &crds)?;
    let confman = ["upgrade", "--install", "confman", confman, "-n", SYSTEM_NAMESPACE];
    helm.run_hiding_output(console, &[&confman[..], &["--wait", "--set", set.as_str()]].concat())?;
    Ok(())
}

/// Returns the repository and tag of the image that replaces the one named `name`.
fn image_repository_and_tag<'a>(replacements: &'a [Replacement], name: &str) -> anyhow::Result<(&'a str, &'a str)> {
    let used = replacements.iter().find(|(reference, _)| reference.starts_with(name));
    let (_, used) = used.with_context(|| format!("no image was made for {name}"))?;
    used.rsplit_once(':').with_context(|| format!("{used} has no tag"))
}

/// Creates the reader's API key, applies the samples, and waits until the cluster and all its namespaces are ready.
pub(super) fn apply_samples(demo: &mut DemoContext<'_>) -> anyhow::Result<String> {
    demo.apply("e2e/src/story/samples/namespace.yaml")?;
    create_api_key(demo)?;
    let samples = prepare_samples(demo, "")?;
    // The admission Service may become reachable slightly later than its pods.
    demo.console
        .wait_for("admission", STEP_TIMEOUT, || match demo.apply(&samples) {
            Err(error) if error.to_string().contains("failed calling webhook") => {
                Ok(PollResult::NotYet(error.to_string()))
            }
            other => other.map(PollResult::Found),
        })?;
    await_ready(demo)?;
    // The cluster is ready before the kubelet has probed its pods, and the plugin reaches only ready ones.
    demo.wait_for("confmancluster", CLUSTER, |cluster| {
        let ready = &cluster["status"]["readyReplicas"];
        Ok(if *ready == cluster["spec"]["replicas"] {
            PollResult::Found(())
        } else {
            PollResult::NotYet(format!("{ready} pods are ready"))
        })
    })?;
    demo.leader = await_leader(demo, None)?;
    demo.run_as_admin(&["confman", "status"])?;
    if demo.released.is_none() {
        demo.run_as_admin(&["confman", "doctor"])?;
    }
    Ok(format!("three nodes are ready, {} is the leader", demo.leader))
}

/// Copies the samples, with the YAML lines `more_spec` in the cluster's spec, and returns their directory.
pub(super) fn prepare_samples(demo: &DemoContext<'_>, more_spec: &str) -> anyhow::Result<String> {
    let samples = demo.prepare_manifest(SAMPLES)?;
    let nodes = format!("{samples}/nodes.yaml");
    let manifest = std::fs::read_to_string(&nodes).with_context(|| format!("read {nodes}"))?;
    // Before 0.10, a cluster has plain HTTP by its default, which is what an upgrade has to keep.
    let is_tls_only = demo
        .released
        .as_ref()
        .is_none_or(|(release, _)| release.cluster_version >= 10);
    let tls = if demo.reads_plain_http && is_tls_only {
        "  tls: {keepPlainHttp: true}\n"
    } else {
        ""
    };
    let manifest = format!("{}\n{tls}{more_spec}", manifest.trim_end());
    std::fs::write(&nodes, manifest).with_context(|| format!("write {nodes}"))?;
    Ok(samples)
}

pub(super) fn await_ready(demo: &DemoContext<'_>) -> anyhow::Result<()> {
    demo.await_condition("confmancluster", CLUSTER, "Ready")?;
    for name in CONFIG_NAMESPACES {
        demo.await_condition("confignamespace", name, "Ready")?;
    }
    Ok(())
}

/// Generates an API key, and stores its digest in the nodes' Secret and the key in the reader's. The key is never
/// printed.
fn create_api_key(demo: &DemoContext<'_>) -> anyhow::Result<()> {
    if demo.kubectl.get(NAMESPACE, "secret", READER_KEY_SECRET)?.is_some() {
        return Ok(());
    }
    demo.console.command("confman-node keys generate --environment demo");
    let output = Command::new(workspace_binary("confman-node")?)
        .args(["keys", "generate", "--environment", "demo"])
        .output()
        .context("run confman-node")?;
    let printed = String::from_utf8(output.stdout).context("read what confman-node printed")?;
    let dir = tempfile::tempdir().context("make room for the key")?;
    // Pass the key in a file: command-line arguments are visible to every user of this machine.
    for (secret, entry, prefix) in [
        ("demo-api-keys", "reader", "file:"),
        (READER_KEY_SECRET, "api-key", "key:"),
    ] {
        let content = printed.lines().find_map(|line| line.strip_prefix(prefix));
        let content = content.with_context(|| format!("confman-node printed no line {prefix}"))?;
        let path = dir.path().join(entry);
        std::fs::write(&path, content.trim()).with_context(|| format!("write {}", path.display()))?;
        let from_file = format!("--from-file={}", path.display());
        demo.kubectl
            .run_hiding_output(demo.console, &["create", "secret", "generic", secret, &from_file])?;
    }
    Ok(())
}

pub(super) fn reader_api_key(demo: &DemoContext<'_>) -> anyhow::Result<String> {
    let secret = demo.kubectl.get(NAMESPACE, "secret", READER_KEY_SECRET)?;
    let secret = secret.context("the reader has no API key")?;
    let bytes = STANDARD.decode(text_at(&secret, "/data/api-key"))?;
    String::from_utf8(bytes).context("an API key is text")
}

/// Waits until the cluster's status names a leader other than `previous`, and returns that pod's name.
pub(super) fn await_leader(demo: &DemoContext<'_>, previous: Option<&str>) -> anyhow::Result<String> {
    demo.wait_for("confmancluster", CLUSTER, |cluster| {
        Ok(match text_at(cluster, "/status/leader") {
            "" => PollResult::NotYet("no leader yet".to_owned()),
            leader if Some(leader) == previous => PollResult::NotYet(format!("the status still names {leader}")),
            leader => PollResult::Found(leader.to_owned()),
        })
    })
}
