//! Tests the local Kubernetes tooling in `e2e/kube`, without pods; the demo test covers those.

use std::collections::BTreeSet;
use std::path::Path;
use std::process::Command;

use anyhow::Context as _;
use confman_e2e::harness::console::Console;
use confman_e2e::harness::kubernetes::{Kubernetes, Origin};
use confman_e2e::harness::repository_root;
use confman_launcher::processes::workspace_binary;

const USERS: [&str; 7] = ["admin", "platform", "ada", "bob", "cleo", "dan", "mallory"];

/// The error includes the script's output.
fn run_script(name: &str, arguments: &[&str]) -> anyhow::Result<String> {
    let output = Command::new(repository_root().join("e2e/kube").join(name))
        .args(arguments)
        .output()
        .with_context(|| format!("run e2e/kube/{name}"))?;
    let printed = [output.stdout, output.stderr].concat();
    let printed = String::from_utf8_lossy(&printed).into_owned();
    anyhow::ensure!(
        output.status.success(),
        "e2e/kube/{name} {} failed:\n{printed}",
        arguments.join(" ")
    );
    Ok(printed)
}

#[test]
fn local_cluster_starts_idempotently_and_cleans_up() -> anyhow::Result<()> {
    let name = format!("kube-test-{}", std::process::id());
    Kubernetes::new(Origin::Local, &name)?.remove_on_process_exit()?;
    let result = check_cluster(&name);
    // Always remove the cluster; report the first error.
    let removed = run_script("cluster", &["down", "--name", &name])
        .and_then(|_| run_script("cluster", &["leftovers", "--name", &name]));
    result.and(removed.map(|_| ()))
}

fn check_cluster(name: &str) -> anyhow::Result<()> {
    let up = ["up", "--name", name, "--level", "control"];
    let first = run_script("cluster", &up)?;
    anyhow::ensure!(first.contains("starting kube-apiserver"), "{first}");
    let second = run_script("cluster", &up)?;
    anyhow::ensure!(!second.contains("starting"), "started again: {second}");

    let console = Console::default();
    let kubectl = Kubernetes::new(Origin::Local, name)?.kubectl;
    let whoami = ["auth", "whoami", "-o", "jsonpath={.status.userInfo.username}"];
    for user in USERS {
        let username = kubectl.run(&console, Some(user), &whoami)?;
        anyhow::ensure!(username == user, "{user} is known as {username}");
    }
    let everything = ["auth", "can-i", "*", "*", "--all-namespaces"];
    kubectl.run(&console, Some("platform"), &everything)?;
    kubectl.run_expecting_rejection(&console, Some("mallory"), &everything)?;

    let leftovers = run_script("cluster", &["leftovers", "--name", name]);
    anyhow::ensure!(
        leftovers.is_err_and(|error| error.to_string().contains("kube-apiserver")),
        "a cluster that is up must show among the leftovers"
    );
    Ok(())
}

#[test]
fn invalid_name_or_level_is_rejected_with_reason() {
    for (name, level, reason) in [
        ("../escape", "control", "--name is"),
        ("", "control", "--name is missing"),
        ("fine", "cloud", "it must be control or node"),
    ] {
        let arguments = ["up", "--name", name, "--level", level];
        let error = run_script("cluster", &arguments).expect_err("a bad argument is rejected");
        assert!(error.to_string().contains(reason), "{error}");
    }
}

#[test]
fn image_is_minimal_and_reproducible() -> anyhow::Result<()> {
    if cfg!(not(target_os = "linux")) {
        return Ok(());
    }
    let dir = tempfile::tempdir()?;
    let binary = std::env::current_exe()?;
    let [first, second] = ["first.tar", "second.tar"].map(|file| dir.path().join(file));
    for archive in [&first, &second] {
        write_image(&binary, archive)?;
    }
    anyhow::ensure!(std::fs::read(&first)? == std::fs::read(&second)?, "not reproducible");

    let outer = unpack(&first, dir.path())?;
    let inner = unpack_layer(&outer, dir.path())?;
    let name = binary.file_name().context("a file name")?.to_string_lossy();
    anyhow::ensure!(inner.contains(name.as_ref()), "the program is missing: {inner:?}");
    let others: Vec<_> = inner
        .iter()
        .filter(|path| !path.ends_with('/') && **path != name && !path.contains(".so"))
        .collect();
    let wanted = ["etc/passwd", "etc/ssl/certs/ca-certificates.crt"];
    anyhow::ensure!(others == wanted, "there is something else: {others:?}");
    let configuration = outer
        .iter()
        .find(|name| {
            *name != "manifest.json" && Path::new(name).extension().is_some_and(|extension| extension == "json")
        })
        .context("a configuration")?;
    let configuration = std::fs::read_to_string(dir.path().join(configuration))?;
    anyhow::ensure!(configuration.contains(r#""User":"65532:65532""#), "{configuration}");
    Ok(())
}

/// The image must support HTTPS, which nodes use for buckets, issuers, webhooks and trace collectors.
#[test]
#[ignore = "needs root for chroot; `make test-all` runs it"]
fn node_in_image_chroot_supports_https() -> anyhow::Result<()> {
    let dir = tempfile::tempdir()?;
    let archive = dir.path().join("image.tar");
    write_image(&workspace_binary("confman-node")?, &archive)?;
    unpack_layer(&unpack(&archive, dir.path())?, dir.path())?;
    let output = Command::new("chroot")
        .arg(dir.path())
        .args(["/confman-node", "backups", "--backup-url", "s3://bucket"])
        // This setting causes the expected error only once an HTTPS-capable client has been built.
        .envs([("AWS_ENDPOINT", "http://127.0.0.1:1"), ("AWS_ALLOW_HTTP", "false")])
        .envs([("AWS_ACCESS_KEY_ID", "id"), ("AWS_SECRET_ACCESS_KEY", "key")])
        .output()
        .context("run chroot")?;
    let stderr = String::from_utf8_lossy(&output.stderr);
    anyhow::ensure!(stderr.contains("URL scheme is not allowed"), "{stderr}");
    Ok(())
}

fn write_image(binary: &Path, archive: &Path) -> anyhow::Result<()> {
    let [binary, archive] = [binary, archive].map(|path| path.display().to_string());
    run_script("image", &["program", "localhost/confman-test:dev", &binary, &archive]).map(drop)
}

/// Unpacks the layer of an image archive that is already unpacked in `dir`, with the entries `outer`. Returns the
/// layer's entries.
fn unpack_layer(outer: &BTreeSet<String>, dir: &Path) -> anyhow::Result<BTreeSet<String>> {
    let layer = outer.iter().find(|name| name.ends_with("/layer.tar"));
    unpack(&dir.join(layer.context("a layer")?), dir)
}

/// Returns the entry names.
fn unpack(archive: &Path, into: &Path) -> anyhow::Result<BTreeSet<String>> {
    let mut tar = Command::new("tar");
    tar.arg("-xvf").arg(archive).arg("-C").arg(into);
    let output = tar.output().context("run tar")?;
    let [stdout, stderr] = [&output.stdout, &output.stderr].map(|bytes| String::from_utf8_lossy(bytes));
    anyhow::ensure!(output.status.success(), "tar: {stderr}");
    Ok(stdout.lines().map(str::to_owned).collect())
}
