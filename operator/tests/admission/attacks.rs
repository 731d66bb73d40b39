//! Attacks by users who can reach the API server but may not decide on requests. `docs/security/threat-model.md` names
//! each of these tests.

use confman_crds::PublishRequest;
use confman_operator_testing::api::ApiExt as _;
use confman_operator_testing::service::{pki_path, webhooks};
use confman_operator_testing::wait::eventually;
use confman_operator_testing::world::{self, DIGEST, World, assert_denied, expect_denial, valid_request_spec};
use confman_translate as translate;
use k8s_openapi::api::admissionregistration::v1::ValidatingAdmissionPolicy;
use k8s_openapi::api::authorization::v1::SubjectAccessReview;
use k8s_openapi::apimachinery::pkg::apis::meta::v1::LabelSelector;
use kube::api::{DeleteParams, ListParams, Patch, PatchParams};
use kube::{Api, Client, ResourceExt as _};
use serde_json::{Value, json};

fn approval_by(reviewer: &str) -> Value {
    world::review_json(reviewer, &json!({}))
}

fn status_apply_patch(name: &str, status: &Value) -> Patch<Value> {
    Patch::Apply(
        json!({"apiVersion": "confman.io/v1alpha1", "kind": "PublishRequest", "metadata": {"name": name},
        "status": status}),
    )
}

#[tokio::test(flavor = "multi_thread")]
async fn status_in_new_request_is_dropped() {
    let world = World::new().await;
    let status = json!({"state": "Approved", "digest": DIGEST, "reviews": [approval_by("bob")]});
    let text = json!({"metadata": {"name": "eager"}, "spec": valid_request_spec(), "status": status}).to_string();
    let created = world.post("ada", "publishrequests", text, "").await;
    let created: PublishRequest = serde_json::from_value(created.expect("it is made")).expect("a request");
    let status = created.status.unwrap_or_default();
    assert!(status.reviews.is_empty() && status.state.is_none(), "{status:?}");
}

#[tokio::test(flavor = "multi_thread")]
async fn applying_as_other_field_manager_cannot_drop_reviews() {
    let world = World::new().await;
    world.create_accepted_request("shared").await;
    let [bob, cleo] = [world.api::<PublishRequest>("bob").await, world.api("cleo").await];
    let theirs = status_apply_patch("shared", &json!({"reviews": [approval_by("bob")]}));
    let first = bob.patch_status("shared", &PatchParams::apply("review"), &theirs).await;
    first.expect("bob may apply");
    let mine = status_apply_patch("shared", &json!({"reviews": [approval_by("cleo")]}));
    for params in [PatchParams::apply("review"), PatchParams::apply("review").force()] {
        let result = cleo.patch_status("shared", &params, &mine).await;
        assert_denied(result, "a review cannot be removed");
    }
    let both = cleo
        .patch_status("shared", &PatchParams::apply("review-cleo"), &mine)
        .await;
    let status = both.expect("with a manager of her own she may").status;
    assert_eq!(status.unwrap_or_default().reviews.len(), 2);
}

#[tokio::test(flavor = "multi_thread")]
async fn forced_field_ownership_grants_no_write_access() {
    let world = World::new().await;
    world.create_accepted_request("owned").await;
    let forged_status = status_apply_patch(
        "owned",
        &json!({"state": "Published", "countedApprovals": 9, "diff": " nothing changes"}),
    );
    for user in ["ada", "bob"] {
        let api = world.api::<PublishRequest>(user).await;
        for manager in ["confman-operator", "mine"] {
            let result = api
                .patch_status("owned", &PatchParams::apply(manager).force(), &forged_status)
                .await;
            assert_denied(result, "are written by the operator");
        }
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn impersonation_without_permission_is_denied() {
    let world = World::new().await;
    world.create_accepted_request("as").await;
    for groups in [None, Some(vec!["system:masters".to_owned()])] {
        let mut config = confman_operator_testing::kubernetes::config("ada").await;
        config.auth_info.impersonate = Some("bob".to_owned());
        config.auth_info.impersonate_groups = groups;
        let api = Api::<PublishRequest>::namespaced(Client::try_from(config).expect("a client"), &world.namespace);
        assert_denied(api.add_review("as", approval_by("bob")).await, "cannot impersonate");
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn impersonation_appears_in_api_server_audit_log() {
    let world = World::new().await;
    world.create_accepted_request("as-bob").await;
    let mut config = confman_operator_testing::kubernetes::config("platform").await;
    config.auth_info.impersonate = Some("bob".to_owned());
    let api = Api::<PublishRequest>::namespaced(Client::try_from(config).expect("a client"), &world.namespace);
    let reviewed = api.add_review("as-bob", approval_by("bob")).await;
    reviewed.expect("it cannot be told from a review by bob");
    let log = pki_path("../logs/audit.log");
    let event = eventually("the audit log has the event", async || {
        let log = std::fs::read_to_string(&log).map_err(|error| error.to_string())?;
        let mut events = log.lines().filter_map(|line| serde_json::from_str::<Value>(line).ok());
        let is_patch = |event: &Value| {
            let object = &event["objectRef"];
            event["verb"] == "patch" && object["namespace"] == *world.namespace && object["name"] == "as-bob"
        };
        let found = events.find(|event| is_patch(event) && event["impersonatedUser"]["username"] == "bob");
        found.ok_or_else(|| "nothing yet".to_owned())
    })
    .await;
    assert_eq!(event["user"]["username"], "platform", "{event}");
    assert_eq!(event["requestObject"], Value::Null, "values stay out of it: {event}");
}

#[tokio::test(flavor = "multi_thread")]
async fn stamped_groups_come_from_login_not_object() {
    let world = World::new().await;
    let mut claimed = valid_request_spec();
    claimed["requestedBy"] = json!({"username": "ada", "uid": "root", "groups": ["leads"]});
    let created = world.create("ada", "publishrequests", "claimed", claimed).await;
    let created: PublishRequest = serde_json::from_value(created.expect("it is made")).expect("a request");
    let by = created.spec.requested_by.expect("it is stamped");
    assert!(
        !by.groups.contains(&"leads".to_owned()) && by.uid.as_deref() != Some("root"),
        "{by:?}"
    );
    let stamp = translate::requester_stamp(&by, &world.namespace, "claimed").expect("a stamp");
    world.must_sign("publishrequests", "claimed", &stamp).await;
}

#[tokio::test(flavor = "multi_thread")]
async fn only_requester_may_set_owners_or_finalizers() {
    let world = World::new().await;
    world.create_accepted_request("kept").await;
    let nobody = json!([{"apiVersion": "v1", "kind": "ConfigMap", "name": "gone", "uid": "00000000-0000-4000-8000-000000000000"}]);
    for change in [
        json!({"ownerReferences": nobody}),
        json!({"finalizers": ["dan.example.com/mine"]}),
    ] {
        let patch = json!({"metadata": change});
        let dan = world.api::<PublishRequest>("dan").await;
        let result = dan.merge("kept", &patch).await;
        assert_denied(result, "dan may not change ownerReferences or finalizers");
    }
    let ada = world.api::<PublishRequest>("ada").await;
    for finalizers in [json!(["ada.example.com/mine"]), json!([])] {
        let patch = json!({"metadata": {"finalizers": finalizers}});
        let changed = ada.merge("kept", &patch).await;
        changed.expect("it is her own request");
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn stamp_cannot_be_reused_on_another_request() {
    let world = World::new().await;
    world.create_accepted_request("first").await;
    let reviewed = world.add_review("bob", "first", json!({})).await.expect("bob may");
    let stamp = reviewed.status.unwrap_or_default().reviews[0].stamp.clone();
    let by = json!(reviewed.spec.requested_by);

    let mut copied = valid_request_spec();
    copied["requestedBy"] = by;
    for name in ["second", "first-again"] {
        let result = world.create("ada", "publishrequests", name, copied.clone()).await;
        assert_denied(result, "stamps are written by admission only");
    }
    let api = world.api::<PublishRequest>("ada").await;
    api.delete("first", &DeleteParams::default()).await.expect("it is hers");
    for name in ["first", "other"] {
        world.create_accepted_request(name).await;
        let result = world.add_review("bob", name, json!({"stamp": stamp})).await;
        assert_denied(result, "stamps are written by admission only");
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn operator_cannot_add_reviews() {
    let world = World::new().await;
    world.create_accepted_request("open").await;
    let api = world.operator_api::<PublishRequest>().await;
    for name in ["bob", "system:serviceaccount:confman-system:confman-operator"] {
        expect_denial(api.add_review("open", approval_by(name)).await);
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn labels_cannot_exempt_objects_from_admission() {
    World::empty().await;
    let client = confman_operator_testing::kubernetes::client("admin").await;
    for webhook in webhooks(&client).await {
        let selector = webhook.object_selector.unwrap_or_default();
        assert_eq!(selector, LabelSelector::default(), "{}", webhook.name);
    }
    let policies = Api::<ValidatingAdmissionPolicy>::all(client)
        .list(&ListParams::default())
        .await;
    for policy in policies.expect("they can be listed") {
        let (name, spec) = (policy.name_any(), policy.spec.unwrap_or_default());
        let matched = spec.match_constraints.unwrap_or_default();
        let selector = matched.object_selector.unwrap_or_default();
        assert_eq!(selector, LabelSelector::default(), "{name}");
        // This label is safe to select on, because the API server sets it itself.
        let selector = matched.namespace_selector.unwrap_or_default();
        for label in selector.match_labels.unwrap_or_default().into_keys() {
            assert_eq!(label, "kubernetes.io/metadata.name", "{name}");
        }
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn confman_roles_grant_no_unrelated_permissions() {
    let world = World::new().await;
    world.create_accepted_request("plain").await;
    let api = world.api::<PublishRequest>("bob").await;
    for subresource in ["scale", "ephemeralcontainers", "approval"] {
        let patch = Patch::Merge(json!({"spec": {"replicas": 0}}));
        let response = api
            .patch_subresource(subresource, "plain", &PatchParams::default(), &patch)
            .await;
        assert!(
            matches!(&response, Err(kube::Error::Api(status)) if [403, 404].contains(&status.code)),
            "{response:?}"
        );
    }
    let access_reviews = Api::<SubjectAccessReview>::all(confman_operator_testing::kubernetes::client("admin").await);
    for user in ["ada", "bob", "dan"] {
        for (group, resource, subresource, verb) in [
            ("", "pods", "ephemeralcontainers", "patch"),
            ("", "pods", "exec", "create"),
            ("", "secrets", "", "get"),
            ("", "serviceaccounts", "token", "create"),
            ("apps", "statefulsets", "scale", "patch"),
            ("confman.io", "confmanclusters", "scale", "patch"),
            ("confman.io", "confmanclusters", "", "patch"),
            ("confman.io", "confignamespaces", "", "patch"),
            ("confman.io", "confignamespaces", "", "manage"),
        ] {
            let access_review = json!({"metadata": {}, "spec": {"user": user, "resourceAttributes": {"namespace": world.namespace,
                "group": group, "resource": resource, "subresource": subresource, "verb": verb}}});
            let status = access_reviews.must_create(access_review).await.status;
            let is_allowed = status.is_some_and(|status| status.allowed);
            assert!(!is_allowed, "{user} may {verb} {group}/{resource}/{subresource}");
        }
    }
}
