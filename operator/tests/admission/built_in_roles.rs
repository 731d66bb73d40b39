//! What the chart adds to Kubernetes' built-in roles `view`, `edit` and `admin`.

use confman_operator_testing::kubernetes;
use confman_operator_testing::wait::{ensure, eventually};
use confman_operator_testing::world::World;
use k8s_openapi::api::authorization::v1::SubjectAccessReview;
use kube::Api;
use kube::api::PostParams;
use serde_json::json;

const KINDS: [&str; 4] = ["confmanclusters", "confignamespaces", "configsets", "publishrequests"];

/// Returns the kinds that `user` may `verb` in the namespace of `world`.
async fn allowed_kinds(world: &World, user: &str, verb: &str) -> Vec<&'static str> {
    let api = Api::<SubjectAccessReview>::all(kubernetes::client("admin").await);
    let mut allowed = Vec::new();
    for kind in KINDS {
        let review = json!({"metadata": {}, "spec": {"user": user, "resourceAttributes": {
            "namespace": world.namespace, "group": "confman.io", "resource": kind, "verb": verb}}});
        let review: SubjectAccessReview = serde_json::from_value(review).expect("an access review");
        let answer = api.create(&PostParams::default(), &review).await.expect("an answer");
        if answer.status.is_some_and(|status| status.allowed) {
            allowed.push(kind);
        }
    }
    allowed
}

#[tokio::test(flavor = "multi_thread")]
async fn built_in_view_reads_no_object_that_holds_values() {
    let world = World::empty().await;
    for (role, expected) in [
        ("view", &KINDS[..2]),
        ("edit", &KINDS[..]),
        ("admin", &KINDS[..]),
        ("confman-view", &KINDS[..]),
    ] {
        let user = format!("holder-of-{role}");
        world.bind_role(role, &[user.as_str()]).await;
        for verb in ["get", "list", "watch"] {
            eventually(&format!("{role} may {verb} only {expected:?}"), async || {
                let allowed = allowed_kinds(&world, &user, verb).await;
                ensure(allowed == expected, allowed)
            })
            .await;
        }
    }
}
