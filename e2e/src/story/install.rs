//! Images, operator, and a cluster with its namespaces.

use std::process::Command;

use anyhow::Context as _;
use base64::Engine as _;
use base64::engine::general_purpose::STANDARD;

use super::{CLUSTER, NAMESPACE, PATIENCE, READER_KEY, SAMPLES, SYSTEM, Stage};
use crate::harness::console::Look;
use crate::harness::helm::{CONFMAN, Helm, KINDS};
use crate::harness::images::{IMAGES, Replacement, pushed, subject, tagged};
use crate::harness::kubectl::text_at;
use crate::harness::kubernetes::Origin;
use crate::harness::processes::beside_this_program;

/// Every `ConfigNamespace` of the samples.
const CONFIG_NAMESPACES: [&str; 3] = ["teams", "payments", "shop"];

/// Makes and loads the images; where others were pushed, remembers what they are called, and who installs.
pub(super) fn load_images(stage: &mut Stage<'_>) -> anyhow::Result<String> {
    match stage.kubernetes.origin {
        Origin::Local | Origin::Kind => {
            stage.replacements.clear();
            for image in IMAGES {
                let program = match &stage.released {
                    Some((_, directory)) if image.program != "reader" => directory.join(image.program),
                    _ => beside_this_program(image.program)?,
                };
                let reference = tagged(image.reference, &program)?;
                stage.kubernetes.load_image(stage.console, &reference, &program)?;
                stage.replacements.push((image.reference.to_owned(), reference));
            }
        }
        Origin::Current => {
            stage.replacements = pushed(|name| std::env::var(name).ok())?;
            let whoami = ["auth", "whoami", "-o", "jsonpath={.status.userInfo.username}"];
            let installer = stage.admin(&whoami)?;
            stage
                .replacements
                .push(("user:admin".to_owned(), subject(installer.trim())));
            for (_, used) in &stage.replacements {
                stage.console.note(&format!("  used: {used}"));
            }
        }
    }
    Ok(format!("{} images", IMAGES.len()))
}

/// The image of the nodes, once it is loaded.
pub(super) fn node_image(stage: &Stage<'_>) -> anyhow::Result<String> {
    let (repository, tag) = tagged_as(&stage.replacements, "localhost/confman-node")?;
    Ok(format!("{repository}:{tag}"))
}

/// Installs everything that comes once for each Kubernetes, and asks whether it works.
pub(super) fn install_operator(stage: &mut Stage<'_>) -> anyhow::Result<String> {
    let (console, helm) = (stage.console, Helm::of(&stage.kubectl));
    stage
        .kubectl
        .briefly(console, &["apply", "-f", "manifests/namespace.yaml"])?;
    let operator = tagged_as(&stage.replacements, "localhost/confman-operator")?;
    let set = format!("image.repository={},image.tag={}", operator.0, operator.1);
    let set = if stage.runs_first_release() {
        set
    } else {
        format!("{set},nodeImage={}", node_image(stage)?)
    };
    let [kinds, confman] = &match &stage.released {
        Some((release, _)) => release.charts(),
        None => [KINDS, CONFMAN].map(str::to_owned),
    };
    let kinds = ["upgrade", "--install", "confman-crds", kinds, "-n", SYSTEM];
    helm.briefly(console, &kinds)?;
    let confman = [
        "upgrade",
        "--install",
        "confman",
        confman,
        "-n",
        SYSTEM,
        "--wait",
        "--set",
        &set,
    ];
    helm.briefly(console, &confman)?;
    helm.briefly(console, &["test", "confman", "-n", SYSTEM])?;
    Ok("the chart's own test says that admission and operator work".to_owned())
}

/// Repository and tag of the image that is used for the one named `name`.
fn tagged_as<'a>(replacements: &'a [Replacement], name: &str) -> anyhow::Result<(&'a str, &'a str)> {
    let used = replacements.iter().find(|(reference, _)| reference.starts_with(name));
    let (_, used) = used.with_context(|| format!("no image was made for {name}"))?;
    used.rsplit_once(':').with_context(|| format!("{used} has no tag"))
}

/// Makes the reader's API key, applies the samples, and waits until the cluster serves and has every namespace.
pub(super) fn declare(stage: &mut Stage<'_>) -> anyhow::Result<String> {
    let namespace = ["apply", "-f", "manifests/samples/namespace.yaml"];
    stage.kubectl.briefly(stage.console, &namespace)?;
    make_api_key(stage)?;
    if stage.runs_first_release() {
        let key = api_key(stage)?;
        stage.kubectl.variables.push(("CONFMAN_API_KEY", key));
    }
    let samples = stage.manifest(SAMPLES)?;
    let (console, kubectl) = (stage.console, &stage.kubectl);
    // The Service of admission may answer a moment later than its pods do.
    console.wait_for("admission", PATIENCE, || {
        let applied = kubectl.briefly(console, &["apply", "-f", &samples]);
        match applied {
            Err(error) if error.to_string().contains("failed calling webhook") => Ok(Look::NotYet(error.to_string())),
            other => other.map(Look::Found),
        }
    })?;
    await_ready(stage)?;
    stage.leader = await_leader(stage, None)?;
    stage.admin(&["confman", "status"])?;
    if stage.released.is_none() {
        stage.admin(&["confman", "doctor"])?;
    }
    Ok(format!("three nodes are ready, {} leads", stage.leader))
}

/// Waits until the cluster serves and has every namespace of the samples.
pub(super) fn await_ready(stage: &Stage<'_>) -> anyhow::Result<()> {
    stage.await_condition("confmancluster", CLUSTER, "Ready")?;
    for name in CONFIG_NAMESPACES {
        stage.await_condition("confignamespace", name, "Ready")?;
    }
    Ok(())
}

/// The nodes get the digest of a new API key, the pod that reads gets the key; nobody else sees it.
fn make_api_key(stage: &Stage<'_>) -> anyhow::Result<()> {
    if stage.kubectl.get(NAMESPACE, "secret", READER_KEY)?.is_some() {
        return Ok(());
    }
    stage.console.command("confman-node keys generate --environment demo");
    let output = Command::new(beside_this_program("confman-node")?)
        .args(["keys", "generate", "--environment", "demo"])
        .output()
        .context("run confman-node")?;
    let printed = String::from_utf8(output.stdout).context("read what confman-node printed")?;
    let folder = tempfile::tempdir().context("make room for the key")?;
    // Not as an argument, which everybody on this machine can read.
    for (secret, entry, begin) in [("demo-api-keys", "reader", "file:"), (READER_KEY, "api-key", "key:")] {
        let content = printed.lines().find_map(|line| line.strip_prefix(begin));
        let content = content.with_context(|| format!("confman-node printed no line {begin}"))?;
        let path = folder.path().join(entry);
        std::fs::write(&path, content.trim()).with_context(|| format!("write {}", path.display()))?;
        let from_file = format!("--from-file={}", path.display());
        stage
            .kubectl
            .briefly(stage.console, &["create", "secret", "generic", secret, &from_file])?;
    }
    Ok(())
}

/// The key by which the nodes know the pod that reads.
pub(super) fn api_key(stage: &Stage<'_>) -> anyhow::Result<String> {
    let secret = stage.kubectl.get(NAMESPACE, "secret", READER_KEY)?;
    let secret = secret.context("the reader has no API key")?;
    let bytes = STANDARD.decode(text_at(&secret, "/data/api-key"))?;
    String::from_utf8(bytes).context("an API key is text")
}

/// Waits until the operator sees a pod lead that is not `gone`.
pub(super) fn await_leader(stage: &Stage<'_>, gone: Option<&str>) -> anyhow::Result<String> {
    stage.wait_for("confmancluster", CLUSTER, |cluster| {
        Ok(match text_at(cluster, "/status/leader") {
            "" => Look::NotYet("no leader yet".to_owned()),
            leader if Some(leader) == gone => Look::NotYet(format!("the status still names {leader}")),
            leader => Look::Found(leader.to_owned()),
        })
    })
}
