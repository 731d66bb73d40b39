//! Checks the installation: both admission replicas share one signing key that only they can read, and the API server
//! accepts the CRDs, samples and documented examples.

use std::path::Path;
use std::time::Duration;

use confman_crds::PublishRequest;
use confman_operator::cli::check::check_installation;
use confman_operator_testing::api::{ApiExt as _, assert_contains, json_patch};
use confman_operator_testing::service::{service_account_config, webhooks};
use confman_operator_testing::wait::{ensure, eventually};
use confman_operator_testing::world::{World, expect_denial};
use k8s_openapi::api::admissionregistration::v1::{MutatingWebhook, MutatingWebhookConfiguration};
use k8s_openapi::api::core::v1::{ConfigMap, Secret};
use k8s_openapi::apiextensions_apiserver::pkg::apis::apiextensions::v1::CustomResourceDefinition;
use kube::api::{DeleteParams, DynamicObject, ListParams, Patch, PatchParams};
use kube::{Api, Client, ResourceExt as _};
use serde::Deserialize as _;
use serde_json::json;

#[tokio::test(flavor = "multi_thread")]
async fn stamp_key_is_shared_and_private_to_admission() {
    let world = World::empty().await;
    world.stamp_key().await;
    let secrets = async |account_name: &str| {
        let client = Client::try_from(service_account_config(account_name).await).expect("a client can be built");
        Api::<Secret>::namespaced(client, "confman-system")
    };
    let read = secrets("confman-admission").await.get("confman-stamp-keys").await;
    read.expect("admission reads its key");
    let read = secrets("confman-operator").await.get("confman-stamp-keys").await;
    assert!(matches!(read, Err(kube::Error::Api(status)) if status.code == 403));
}

#[tokio::test(flavor = "multi_thread")]
async fn reinstalled_webhook_receives_ca_bundle() {
    World::empty().await;
    let client = confman_operator_testing::kubernetes::client("admin").await;
    // Add a webhook that matches nothing, because other tests depend on the existing ones.
    let mut extra = webhooks(&client).await.remove(0);
    extra.client_config.ca_bundle = None;
    "again.confman.io".clone_into(&mut extra.name);
    for rule in extra.rules.iter_mut().flatten() {
        rule.resources = Some(vec!["nothing".to_owned()]);
    }
    let add = json_patch(json!([{"op": "add", "path": "/webhooks/-", "value": extra}]));
    let api = Api::<MutatingWebhookConfiguration>::all(client.clone());
    let added = api.patch("confman-admission", &PatchParams::default(), &add).await;
    added.expect("it can be added");
    eventually("every webhook has the one CA", async || {
        let webhooks = webhooks(&client).await;
        // The CA may be renewed meanwhile.
        let ca = &webhooks[0].client_config.ca_bundle;
        let is_trusted = |webhook: &MutatingWebhook| ca.is_some() && webhook.client_config.ca_bundle == *ca;
        ensure(webhooks.iter().all(is_trusted), webhooks)
    })
    .await;
}

#[tokio::test(flavor = "multi_thread")]
async fn only_admission_writes_public_stamp_keys() {
    let world = World::empty().await;
    world.stamp_key().await;
    let client = confman_operator_testing::kubernetes::client("admin").await;
    let api = Api::<ConfigMap>::namespaced(client, "confman-system");
    let forged = json!({"data": {"keys.json": "[]"}});
    let patched = api.merge("confman-stamp-keys", &forged).await;
    let one = api.delete("confman-stamp-keys", &DeleteParams::default()).await;
    let by_name = ListParams::default().fields("metadata.name=confman-stamp-keys");
    let all = api.delete_collection(&DeleteParams::default(), &by_name).await;
    for message in [expect_denial(patched), expect_denial(one), expect_denial(all)] {
        assert_contains(&message, "written by admission only");
    }
    // Other ConfigMaps are not protected.
    api.must_create(json!({"metadata": {"name": "another"}})).await;
}

#[tokio::test(flavor = "multi_thread")]
async fn installation_check_reports_each_component() {
    World::empty().await;
    let client = confman_operator_testing::kubernetes::client("admin").await;
    let [admission, policies, operator] =
        Box::pin(check_installation(&client, "confman-system", Duration::from_secs(5))).await;
    assert_eq!((admission.1, policies.1), (Ok(()), Ok(())));
    let why = operator.1.expect_err("no operator runs here");
    assert_contains(&why, "nobody renews Lease confman-system/confman-operator");
}

#[tokio::test(flavor = "multi_thread")]
async fn crds_are_structural_and_served() {
    World::empty().await;
    let api = Api::<CustomResourceDefinition>::all(confman_operator_testing::kubernetes::client("admin").await);
    for crd in confman_crds::manifest::generate_crds().expect("the definitions can be made") {
        let found = api.get(&crd.name_any()).await.expect("it is installed");
        let conditions = found.status.and_then(|status| status.conditions).unwrap_or_default();
        let structural = conditions.iter().find(|it| it.type_ == "NonStructuralSchema");
        assert!(structural.is_none(), "{structural:?}");
    }
    let requests = Api::<PublishRequest>::all(confman_operator_testing::kubernetes::client("admin").await);
    requests.list(&ListParams::default()).await.expect("the kind is served");
}

#[tokio::test(flavor = "multi_thread")]
async fn samples_apply_in_file_name_order() {
    World::empty().await;
    let client = confman_operator_testing::kubernetes::client("admin").await;
    let directory = Path::new("../e2e/src/story/samples");
    let mut files: Vec<_> = std::fs::read_dir(directory)
        .expect("the samples are there")
        .map(|entry| entry.expect("a file").path())
        .filter(|path| path.is_file())
        .collect();
    files.sort();
    files.push(directory.join("values/payments.yaml"));
    for file in files {
        let text = std::fs::read_to_string(&file).expect("a sample can be read");
        for document in serde_yaml::Deserializer::from_str(&text) {
            let object = DynamicObject::deserialize(document).expect("an object");
            let kind = object.types.as_ref().expect("a kind").try_into().expect("a kind");
            let (resource, _) = kube::discovery::pinned_kind(&client, &kind)
                .await
                .expect("a known kind");
            let api: Api<DynamicObject> = match object.namespace() {
                Some(namespace) => Api::namespaced_with(client.clone(), &namespace, &resource),
                None => Api::all_with(client.clone(), &resource),
            };
            let params = PatchParams::apply("samples-test");
            let applied = api.patch(&object.name_any(), &params, &Patch::Apply(&object)).await;
            assert!(applied.is_ok(), "{}: {applied:?}", file.display());
        }
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn documented_publish_requests_are_admitted() {
    let world = World::new().await;
    let page = Path::new("../docs/reference/publishing.md");
    let page = std::fs::read_to_string(page).expect("the page is there");
    let examples: Vec<_> = page
        .split("```yaml\n")
        .skip(1)
        .filter_map(|rest| rest.split("```").next())
        .collect();
    assert!(examples.len() >= 4, "each operation has one");
    for example in examples {
        let object: PublishRequest = serde_yaml::from_str(example).expect("a request");
        let spec = json!(object.spec);
        let created = world.create("ada", "publishrequests", &object.name_any(), spec).await;
        created.unwrap_or_else(|error| unreachable!("{error}:\n{example}"));
    }
}
