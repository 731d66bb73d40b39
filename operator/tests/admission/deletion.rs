//! Who may delete what: a request by its requester or an approver, a `ConfigNamespace` by a user who governs it, and
//! everything by Kubernetes itself.

use confman_crds::{ConfigNamespace, PublishRequest};
use confman_operator_testing::api::ApiExt as _;
use confman_operator_testing::world::{World, assert_denied, expect_denial};
use k8s_openapi::api::core::v1::Namespace;
use kube::Api;
use kube::api::DeleteParams;
use serde_json::json;

#[tokio::test(flavor = "multi_thread")]
async fn only_requester_or_approver_deletes_open_request() {
    let world = World::new().await;
    let params = DeleteParams::default();
    for name in ["first", "second", "third", "ended"] {
        world.create_accepted_request(name).await;
    }
    let dan = world.api::<PublishRequest>("dan").await;
    let result = dan.delete("first", &params).await;
    assert_denied(result, "dan may not delete the open request first of ada");
    expect_denial(dan.delete_collection(&params, &kube::api::ListParams::default()).await);
    for (user, name) in [("ada", "first"), ("bob", "second"), ("admin", "third")] {
        let api = world.api::<PublishRequest>(user).await;
        api.delete(name, &params).await.expect("they may");
    }
    world.set_status("ended", json!({"state": "Published"})).await;
    dan.delete("ended", &params)
        .await
        .expect("what has ended can be cleared away");
}

#[tokio::test(flavor = "multi_thread")]
async fn deleting_config_namespace_requires_govern_verb() {
    let world = World::new().await;
    world.grant_write_access("dan").await;
    let params = DeleteParams::default();
    let dan = world.api::<ConfigNamespace>("dan").await;
    let result = dan.delete("payments", &params).await;
    assert_denied(
        result,
        "dan may not delete config namespace payments: the verb `govern` is missing. The ClusterRole confman-governor",
    );
    let platform = world.api::<ConfigNamespace>("platform").await;
    platform.delete("payments", &params).await.expect("platform governs");
}

#[tokio::test(flavor = "multi_thread")]
async fn kubernetes_namespace_deletion_is_not_blocked() {
    let world = World::new().await;
    world.create_accepted_request("open").await;
    let api = Api::<Namespace>::all(confman_operator_testing::kubernetes::client("admin").await);
    api.must_delete(&world.namespace).await;
    api.wait_gone(&world.namespace).await;
}
