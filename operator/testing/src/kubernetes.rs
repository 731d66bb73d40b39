//! Starts one real API server per test binary, with the CRDs installed. Each test uses its own Kubernetes namespace.

use std::path::{Path, PathBuf};
use std::process::Command;

use confman_crds::manifest;
use k8s_openapi::api::core::v1::Namespace;
use k8s_openapi::apiextensions_apiserver::pkg::apis::apiextensions::v1::CustomResourceDefinition;
use kube::api::{Patch, PatchParams};
use kube::config::{KubeConfigOptions, Kubeconfig};
use kube::{Api, Client, Config, ResourceExt as _};
use serde_json::json;
use tokio::sync::OnceCell;

use crate::api::ApiExt as _;
use crate::wait::{ensure, eventually};

static KUBECONFIG_PATH: OnceCell<PathBuf> = OnceCell::const_new();

/// Starts the API server on first use.
pub async fn config(user: &str) -> Config {
    let path = KUBECONFIG_PATH.get_or_init(start).await;
    let kubeconfig = Kubeconfig::read_from(path).expect("the kubeconfig can be read");
    let options = KubeConfigOptions {
        context: Some(user.to_owned()),
        ..KubeConfigOptions::default()
    };
    Config::from_custom_kubeconfig(kubeconfig, &options)
        .await
        .expect("the user has credentials")
}

pub async fn client(user: &str) -> Client {
    Client::try_from(config(user).await).expect("a client can be built")
}

/// Returns the namespace's random name.
pub async fn create_namespace(client: &Client) -> String {
    let unique = uuid::Uuid::new_v4().simple().to_string();
    let name = format!("t-{}", &unique[..8]);
    let api = Api::<Namespace>::all(client.clone());
    api.must_create(json!({"metadata": {"name": name}})).await;
    name
}

async fn start() -> PathBuf {
    let scripts = Path::new("../e2e/kube");
    let pid = std::process::id().to_string();
    let name = format!("operator-{pid}");
    let run_script = |action: &str, level: &[&str]| {
        let mut command = Command::new(scripts.join("cluster"));
        let output = command.args([action, "--name", &name]).args(level).output();
        let output = output.expect("e2e/kube/cluster can be run");
        let errors = String::from_utf8_lossy(&output.stderr).into_owned();
        assert!(output.status.success(), "e2e/kube/cluster {action} failed:\n{errors}");
        String::from_utf8_lossy(&output.stdout).trim().to_owned()
    };
    let end_with = Command::new(scripts.join("end-with")).args([&pid, &name]).status();
    assert!(end_with.expect("e2e/kube/end-with can be run").success());
    run_script("up", &["--level", "control"]);
    let path = PathBuf::from(run_script("kubeconfig", &[]));
    install_crds(&path).await;
    path
}

async fn install_crds(path: &Path) {
    let kubeconfig = Kubeconfig::read_from(path).expect("the kubeconfig can be read");
    let config = Config::from_custom_kubeconfig(kubeconfig, &KubeConfigOptions::default()).await;
    let client = Client::try_from(config.expect("a context is current")).expect("a client can be built");
    let api = Api::<CustomResourceDefinition>::all(client);
    for crd in manifest::generate_crds().expect("the definitions can be made") {
        let params = PatchParams::apply("controllers-test").force();
        let (name, apply) = (crd.name_any(), Patch::Apply(&crd));
        eventually("the CRD is applied", async || api.patch(&name, &params, &apply).await).await;
        eventually("the CRD is established", async || {
            let found = api.get(&name).await.ok();
            let conditions = found.and_then(|found| found.status?.conditions).unwrap_or_default();
            let is_established = conditions
                .iter()
                .any(|found| found.type_ == "Established" && found.status == "True");
            ensure(is_established, conditions)
        })
        .await;
    }
}
