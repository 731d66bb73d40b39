//! Manages the Kubernetes cluster that the demo runs on: the local one from `e2e/kube`, kind, or the kubeconfig's
//! current context.

use std::io::{BufRead as _, BufReader};
use std::path::{Path, PathBuf};
use std::process::{Command, Stdio};
use std::time::{Duration, Instant};

use anyhow::Context as _;
use serde_json::Value;

use crate::harness::console::{Console, format_duration};
use crate::harness::kubectl::{Identity, Kubectl};
use crate::harness::repository_root;

pub const SYSTEM_NAMESPACE: &str = "confman-system";
pub const NAMESPACE: &str = "confman-demo";
pub const INSTALL_MANIFEST: &str = "manifests/install.yaml";
/// Label on the operator's Kubernetes namespace that names the demo run that created it.
const OWNER_LABEL: &str = "confman.io/story";

/// Which Kubernetes to use; `CLUSTER` in the environment.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Origin {
    /// Started from `e2e/kube`, on this machine, as root.
    Local,
    Kind,
    /// The current context of the kubeconfig. The cluster itself is neither started nor removed.
    Current,
}

impl Origin {
    /// `local` (default), `kind` or `current`.
    pub fn from_environment() -> anyhow::Result<Self> {
        match std::env::var("CLUSTER").unwrap_or_default().as_str() {
            "" | "local" => Ok(Self::Local),
            "kind" => Ok(Self::Kind),
            "current" => Ok(Self::Current),
            other => anyhow::bail!("CLUSTER is {other:?}; it must be local, kind or current"),
        }
    }
}

#[derive(Clone, Debug)]
pub struct Kubernetes {
    pub origin: Origin,
    /// The cluster's name on this machine; clusters with different names never collide.
    pub name: String,
    pub kubectl: Kubectl,
}

impl Kubernetes {
    /// Starts a cluster, runs `body` on it, and always removes it afterwards. Returns the first error.
    pub fn with_temporary_cluster(
        console: &Console,
        name: &str,
        origin: Origin,
        body: impl FnOnce(&Console, &Self) -> anyhow::Result<()>,
    ) -> anyhow::Result<()> {
        let kubernetes = Self::new(origin, name)?;
        kubernetes.remove_on_process_exit()?;
        let result = Self::up(console, origin, name).and_then(|kubernetes| body(console, &kubernetes));
        let teardown = kubernetes
            .down(console)
            .and_then(|()| kubernetes.expect_no_leftovers(console));
        result.and(teardown)
    }

    /// Idempotent.
    pub fn up(console: &Console, origin: Origin, name: &str) -> anyhow::Result<Self> {
        let started = Instant::now();
        let kubernetes = Self::new(origin, name)?;
        match origin {
            Origin::Local => run(console, "e2e/kube/cluster", &["up", "--name", name, "--level", "node"])?,
            Origin::Kind => {
                // Use a separate kubeconfig, so that the user's current context is unchanged.
                let kubeconfig = demo_dir(origin, name)?.join("kubeconfig").display().to_string();
                let verb: &[_] = if kind_clusters()?.iter().any(|known| known == name) {
                    &["export", "kubeconfig"]
                } else {
                    &["create", "cluster"]
                };
                let options = ["--name", name, "--kubeconfig", &kubeconfig];
                run(console, "kind", &[verb, &options].concat())?;
            }
            Origin::Current => kubernetes.claim(console)?,
        }
        let version = kubernetes.kubectl.run_silently(&["version"])?;
        let server = version.lines().find(|line| line.starts_with("Server Version"));
        let server = server.unwrap_or_default();
        console.done(&format!("Kubernetes is up: {server}"), started.elapsed());
        Ok(kubernetes)
    }

    /// Starts only the control plane of a local cluster: an API server without pods, which does not need root.
    pub fn up_without_pods(console: &Console, name: &str) -> anyhow::Result<Self> {
        let kubernetes = Self::new(Origin::Local, name)?;
        let up = ["up", "--name", name, "--level", "control"];
        run(console, "e2e/kube/cluster", &up)?;
        Ok(kubernetes)
    }

    /// Does not start the cluster.
    pub fn new(origin: Origin, name: &str) -> anyhow::Result<Self> {
        let impersonating = |kubeconfig| Kubectl {
            program: PathBuf::from("kubectl"),
            kubeconfig,
            identity: Identity::Impersonation,
            variables: Vec::new(),
        };
        let kubectl = match origin {
            Origin::Local => Kubectl {
                program: cache_dir()?.join("kube/bin/kubectl"),
                kubeconfig: Some(local_cluster_dir(name)?.join("kubeconfig")),
                identity: Identity::Context,
                variables: Vec::new(),
            },
            Origin::Kind => impersonating(Some(demo_dir(origin, name)?.join("kubeconfig"))),
            Origin::Current => impersonating(None),
        };
        Ok(Self {
            origin,
            name: name.to_owned(),
            kubectl,
        })
    }

    /// Arranges for a local cluster to be removed when this process exits for any reason, so that tests leave nothing
    /// behind.
    pub fn remove_on_process_exit(&self) -> anyhow::Result<()> {
        if self.origin == Origin::Local {
            let status = Command::new(repository_root().join("e2e/kube/end-with"))
                .args([&std::process::id().to_string(), &self.name])
                .status()
                .context("run e2e/kube/end-with")?;
            anyhow::ensure!(status.success(), "e2e/kube/end-with: {status}");
        }
        Ok(())
    }

    /// Builds the image `reference` from a binary, or from the files of a directory, and loads it into the cluster.
    pub(crate) fn load_image(&self, console: &Console, reference: &str, binary: &Path) -> anyhow::Result<()> {
        let file = tempfile::Builder::new().suffix(".tar").tempfile();
        let file = file.context("make room for an image")?;
        let kind = if binary.is_dir() { "directory" } else { "program" };
        let (binary, archive) = (binary.display().to_string(), file.path().display().to_string());
        run(console, "e2e/kube/image", &[kind, reference, &binary, &archive])?;
        match self.origin {
            Origin::Local => run(console, "e2e/kube/cluster", &["load", "--name", &self.name, &archive]),
            Origin::Kind => run(
                console,
                "kind",
                &["load", "image-archive", &archive, "--name", &self.name],
            ),
            Origin::Current => anyhow::bail!("images are pushed, not loaded, where the Kubernetes is somebody's own"),
        }
    }

    /// Removes the cluster and its files on this machine; for `Origin::Current`, only what the demo installed.
    pub fn down(&self, console: &Console) -> anyhow::Result<()> {
        let started = Instant::now();
        match self.origin {
            Origin::Local => run(console, "e2e/kube/cluster", &["down", "--name", &self.name])?,
            Origin::Kind => {
                run(console, "kind", &["delete", "cluster", "--name", &self.name])?;
                self.remove_dir()?;
            }
            Origin::Current => {
                let Some(owner) = self.owner()? else {
                    console.done("nothing to remove", started.elapsed());
                    return Ok(());
                };
                anyhow::ensure!(owner == self.name, "{}", already_installed_message(&owner));
                // The samples' namespace goes while the operator still runs: its pods first, then what they depend on.
                for what in [["namespace", NAMESPACE], ["-f", INSTALL_MANIFEST]] {
                    let delete = ["delete", what[0], what[1], "--ignore-not-found"];
                    self.kubectl.run(console, None, &delete)?;
                }
                self.remove_dir()?;
            }
        }
        console.done("removed", started.elapsed());
        Ok(())
    }

    /// Stops the API server for `time` while pods keep running. Returns `false`, and does nothing, unless the cluster
    /// is local.
    pub(crate) fn stop_api_server_for(&self, console: &Console, time: Duration) -> anyhow::Result<bool> {
        if self.origin != Origin::Local {
            return Ok(false);
        }
        let cluster = "e2e/kube/cluster";
        run(console, cluster, &["stop", "--name", &self.name, "kube-apiserver"])?;
        std::thread::sleep(time);
        // Their watches back off during the outage, and could miss new pods and Services for over a minute.
        for component in ["kube-controller-manager", "kube-scheduler", "kube-proxy"] {
            run(console, cluster, &["stop", "--name", &self.name, component])?;
        }
        run(console, cluster, &["up", "--name", &self.name, "--level", "node"])?;
        Ok(true)
    }

    /// Removed with the cluster.
    pub fn dir(&self) -> anyhow::Result<PathBuf> {
        demo_dir(self.origin, &self.name)
    }

    fn remove_dir(&self) -> anyhow::Result<()> {
        let dir = self.dir()?;
        std::fs::remove_dir_all(&dir).with_context(|| format!("remove {}", dir.display()))
    }

    /// Marks an existing cluster as used by this demo. Fails if it has another Confman, which the demo would replace
    /// and later remove.
    fn claim(&self, console: &Console) -> anyhow::Result<()> {
        match self.owner()? {
            Some(owner) if owner == self.name => return Ok(()),
            Some(owner) => anyhow::bail!(already_installed_message(&owner)),
            None => {}
        }
        let crd = "confmanclusters.confman.io";
        let get_crd = ["get", "crd", crd, "--ignore-not-found", "-o", "name"];
        let found = self.kubectl.run_silently(&get_crd)?;
        anyhow::ensure!(found.is_empty(), "{}", already_installed_message(""));
        let label = format!("{OWNER_LABEL}={}", self.name);
        self.kubectl
            .run(console, None, &["create", "namespace", SYSTEM_NAMESPACE])?;
        let add_label = ["label", "namespace", SYSTEM_NAMESPACE, &label];
        self.kubectl.run(console, None, &add_label).map(drop)
    }

    /// Returns the demo run that installed Confman: `""` if it was installed otherwise, `None` if it is not installed.
    fn owner(&self) -> anyhow::Result<Option<String>> {
        let get = ["get", "namespace", SYSTEM_NAMESPACE, "--ignore-not-found", "-o", "json"];
        let printed = self.kubectl.run_silently(&get)?;
        if printed.trim().is_empty() {
            return Ok(None);
        }
        let namespace: Value = serde_json::from_str(&printed).context("read what kubectl printed")?;
        let owner = namespace["metadata"]["labels"][OWNER_LABEL].as_str();
        Ok(Some(owner.unwrap_or_default().to_owned()))
    }

    /// Fails when processes, mounts, links or rules of a local Kubernetes are left on this machine.
    pub fn expect_no_leftovers(&self, console: &Console) -> anyhow::Result<()> {
        match self.origin {
            Origin::Local => run(console, "e2e/kube/cluster", &["leftovers", "--name", &self.name]),
            Origin::Kind | Origin::Current => Ok(()),
        }
    }
}

fn already_installed_message(owner: &str) -> String {
    let whose = if owner.is_empty() {
        String::new()
    } else {
        format!(", brought by {owner}")
    };
    format!(
        "this Kubernetes has a Confman already{whose}: the story would replace it, and take it away in the end. Choose another \
         context of the kubeconfig"
    )
}

fn demo_dir(origin: Origin, name: &str) -> anyhow::Result<PathBuf> {
    let dir = match origin {
        Origin::Local => local_cluster_dir(name)?.join("story"),
        Origin::Kind | Origin::Current => cache_dir()?.join("story").join(name),
    };
    std::fs::create_dir_all(&dir).with_context(|| format!("make {}", dir.display()))?;
    Ok(dir)
}

pub(crate) fn cache_dir() -> anyhow::Result<PathBuf> {
    let home = std::env::var_os("HOME").context("HOME is not set")?;
    Ok(PathBuf::from(home).join(".cache/confman"))
}

fn local_cluster_dir(name: &str) -> anyhow::Result<PathBuf> {
    Ok(cache_dir()?.join("kube/clusters").join(name))
}

fn kind_clusters() -> anyhow::Result<Vec<String>> {
    let output = Command::new("kind").args(["get", "clusters"]).output();
    let output = output.context("run kind")?;
    let printed = String::from_utf8_lossy(&output.stdout);
    Ok(printed.lines().map(str::to_owned).collect())
}

/// Runs a repository script or a system binary. Its output is shown as progress, and included in the error on failure.
fn run(console: &Console, program: &str, arguments: &[&str]) -> anyhow::Result<()> {
    console.command(&format!("{program} {}", arguments.join(" ")));
    let started = Instant::now();
    let (reader, writer) = std::io::pipe().context("make a pipe")?;
    let mut command = Command::new(program);
    command
        .args(arguments)
        .current_dir(repository_root())
        .stdin(Stdio::null())
        .stdout(writer.try_clone().context("share the pipe")?)
        .stderr(writer);
    let mut child = command.spawn().with_context(|| format!("run {program}"))?;
    // `command` holds the write ends of the pipe; while they are open, the reader never sees EOF.
    drop(command);
    let mut printed = Vec::new();
    for line in BufReader::new(reader).lines() {
        let line = line.context("read what the program prints")?;
        console.progress(&line);
        printed.push(line);
    }
    console.progress("");
    let status = child.wait().with_context(|| format!("wait for {program}"))?;
    anyhow::ensure!(
        status.success(),
        "{program} failed after {} with {status}:\n{}",
        format_duration(started.elapsed()),
        printed.join("\n")
    );
    Ok(())
}
