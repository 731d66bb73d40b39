//! In a default installation anyone can call the webhook directly, in any user's name. The resulting stamp is signed
//! only once it is stored, and the policies let only the named user store it. The API server skips the webhook in these
//! tests, because it would overwrite the stamps.

use base64::Engine as _;
use base64::engine::general_purpose::STANDARD;
use confman_api::login::{LoginStatement, derive_public_key};
use confman_api::stamp::Signed;
use confman_crds::{ConfigNamespace, ConfmanCluster, ConfmanLogin, GOVERNANCE_STAMP_ANNOTATION, PublishRequest};
use confman_operator_testing::api::ApiExt as _;
use confman_operator_testing::service::UnauthenticatedReplica;
use confman_operator_testing::world::{DIGEST, World, assert_denied, review_json, valid_request_spec};
use kube::api::{ApiResource, DynamicObject, PostParams};
use kube::{Api, Client};
use serde_json::{Value, json};

const NOT_STORED: &str = "has not stored this stamp";
/// A group name that needs JSON escaping and looks like the end of a list.
const ODD_GROUP: &str = r#"a\"],"ü"#;

/// Creates a fixture with ada's open request `open`, and a replica to call directly.
async fn setup() -> (World, UnauthenticatedReplica) {
    let world = World::new().await;
    world.create_accepted_request("open").await;
    world.bypass_webhook().await;
    (world, UnauthenticatedReplica::start(false).await)
}

/// The user who stores stamps here; RBAC allows them everything.
fn eve() -> Value {
    json!({"username": "eve", "uid": "eve-1", "groups": [ODD_GROUP, "devs", "system:masters"]})
}

/// Variants of eve: another name, another UID, no UID, and an extra group.
fn eve_variants() -> [Value; 4] {
    let groups = json!([ODD_GROUP, "devs", "leads", "system:masters"]);
    let changes = [
        ("username", json!("bob")),
        ("uid", json!("bob-1")),
        ("uid", Value::Null),
        ("groups", groups),
    ];
    changes.map(|(field, value)| {
        let mut user = eve();
        user[field] = value;
        user
    })
}

async fn as_eve<K: kube::Resource<DynamicType = ()>>(world: &World) -> Api<DynamicObject> {
    let mut config = confman_operator_testing::kubernetes::config("admin").await;
    config.auth_info.impersonate = Some("eve".to_owned());
    // `impersonate_groups` takes only ASCII.
    for group in eve()["groups"].as_array().expect("groups") {
        let group = http::HeaderValue::from_bytes(group.as_str().expect("a group").as_bytes());
        let name = http::HeaderName::from_static("impersonate-group");
        config.headers.push((name, group.expect("a header")));
    }
    config.auth_info.impersonate_uid = Some("eve-1".to_owned());
    let client = Client::try_from(config).expect("a client");
    Api::namespaced_with(client, &world.namespace, &ApiResource::erase::<K>(&()))
}

async fn create(api: &Api<DynamicObject>, object: &Value) -> kube::Result<DynamicObject> {
    let object = serde_json::from_value(object.clone()).expect("an object");
    api.create(&PostParams::default(), &object).await
}

fn object(world: &World, kind: &str, spec: &Value) -> Value {
    json!({"apiVersion": "confman.io/v1alpha1", "kind": kind, "spec": spec,
        "metadata": {"name": "new", "namespace": world.namespace, "annotations": {}}})
}

#[track_caller]
fn assert_unsigned(response: Result<Value, String>, why: &str) {
    let message = response.expect_err("it must not be signed");
    assert!(message.contains(why), "{message}");
}

#[tokio::test(flavor = "multi_thread")]
async fn direct_requester_stamp_is_storable_only_by_its_user() {
    let (world, replica) = setup().await;
    let api = as_eve::<PublishRequest>(&world).await;
    let stamped = async |user: &Value| {
        let mut request = object(&world, "PublishRequest", &valid_request_spec());
        request["spec"]["requestedBy"] = replica.stamp(user, "publishrequests", &Value::Null, &request).await;
        request
    };
    let sign = async |request: &Value| {
        let mac = &request["spec"]["requestedBy"]["signature"];
        replica.sign("publishrequests", request, mac).await
    };
    let own = stamped(&eve()).await;
    for user in eve_variants() {
        let forged = stamped(&user).await;
        assert_denied(create(&api, &forged).await, "admission writes");
        assert_unsigned(sign(&forged).await, NOT_STORED);
    }
    assert_unsigned(sign(&own).await, NOT_STORED);
    create(&api, &own).await.expect("it is her own");
    sign(&own).await.expect("it is stored");

    // The policies cannot verify a MAC; admission does.
    let mut unseen = own;
    unseen["metadata"]["name"] = json!("unseen");
    create(&api, &unseen).await.expect("it names her");
    assert_unsigned(sign(&unseen).await, "not written by admission");
    unseen["metadata"]["name"] = json!("../publishrequests/new");
    assert_unsigned(sign(&unseen).await, NOT_STORED);
}

#[tokio::test(flavor = "multi_thread")]
async fn direct_review_stamp_is_storable_only_by_its_user() {
    let (world, replica) = setup().await;
    let pending = json!({"status": {"governance": {"requestId": "pr-7", "digest": DIGEST, "requestedBy": "user:platform",
        "loosens": "fewer approvers"}}});
    let namespaces = as_eve::<ConfigNamespace>(&world).await;
    namespaces
        .merge_status("payments", &pending)
        .await
        .expect("she may manage");
    for (api, resource, name) in [
        (as_eve::<PublishRequest>(&world).await, "publishrequests", "open"),
        (namespaces, "confignamespaces", "payments"),
    ] {
        let old = json!(api.must_get(name).await);
        let stamped = async |user: &Value| {
            let mut new = old.clone();
            let mut review = review_json(user["username"].as_str().expect("a name"), &json!({}));
            new["status"]["reviews"] = json!([review]);
            review["stamp"] = replica.stamp(user, &format!("{resource}/status"), &old, &new).await;
            review
        };
        let sign = async |review: &Value| replica.sign(resource, &old, &review["stamp"]["signature"]).await;
        let store = async |review: &Value| api.merge_status(name, &json!({"status": {"reviews": [review]}})).await;
        for user in eve_variants() {
            let forged = stamped(&user).await;
            assert_denied(store(&forged).await, "your");
            assert_unsigned(sign(&forged).await, NOT_STORED);
        }
        let mut own = stamped(&eve()).await;
        store(&own).await.expect("it is her own");
        sign(&own).await.expect("it is stored");
        own["decision"] = json!("Reject");
        store(&own).await.expect("it names her");
        assert_unsigned(sign(&own).await, "changed since");
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn direct_governance_stamp_is_storable_only_by_its_user() {
    let (world, replica) = setup().await;
    let cluster = json!(world.api::<ConfmanCluster>("admin").await.must_get("demo").await);
    let mut old_cluster = object(&world, "ConfmanCluster", &cluster["spec"]);
    old_cluster["metadata"]["uid"] = cluster["metadata"]["uid"].clone();
    for (api, resource, old, new) in [
        (
            as_eve::<ConfigNamespace>(&world).await,
            "confignamespaces",
            Value::Null,
            object(&world, "ConfigNamespace", &World::payments_spec()),
        ),
        (
            as_eve::<ConfmanCluster>(&world).await,
            "confmanclusters",
            old_cluster,
            object(&world, "ConfmanCluster", &cluster["spec"]),
        ),
    ] {
        let with_stamp = |stamp: &Value| {
            let mut object = new.clone();
            object["metadata"]["annotations"][GOVERNANCE_STAMP_ANNOTATION] = stamp.clone();
            object
        };
        let sign = async |stamp: &Value| {
            let stamp: Value = serde_json::from_str(stamp.as_str().expect("text")).expect("JSON");
            replica.sign(resource, &new, &stamp["signature"]).await
        };
        let mut forged = Vec::new();
        for user in eve_variants() {
            let stamp = replica.stamp(&user, resource, &old, &new).await;
            assert_denied(create(&api, &with_stamp(&stamp)).await, "must name you, eve");
            forged.push(stamp);
        }
        let own = replica.stamp(&eve(), resource, &old, &new).await;
        create(&api, &with_stamp(&own)).await.expect("it is her own");
        sign(&own).await.expect("it is stored");
        for stamp in &forged {
            assert_denied(api.merge("new", &with_stamp(stamp)).await, "must name you, eve");
            assert_unsigned(sign(stamp).await, NOT_STORED);
        }

        let respelled = json!(format!(" {}", own.as_str().expect("text")));
        api.merge("new", &with_stamp(&respelled)).await.expect("it names her");
        assert_unsigned(sign(&own).await, "not in the form");
        let mut changed = with_stamp(&own);
        let field = if old.is_null() {
            "/spec/roles/editor"
        } else {
            "/spec/rootAdmins"
        };
        *changed.pointer_mut(field).expect("it is set") = json!(["user:platform", "user:eve"]);
        api.merge("new", &changed).await.expect("she governs");
        assert_unsigned(sign(&own).await, "other governance fields");
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn login_is_signed_only_as_stored_by_its_user() {
    let (world, replica) = setup().await;
    let api = as_eve::<ConfmanLogin>(&world).await;
    let key = |seed| json!(STANDARD.encode(derive_public_key(&[seed; 32])));
    let stamped = async |user: &Value, name: &str| {
        let spec = json!({"clusterRef": {"name": "demo"}, "publicKey": key(1)});
        let mut login = object(&world, "ConfmanLogin", &spec);
        login["metadata"]["name"] = json!(name);
        login["spec"]["user"] = replica.stamp(user, "confmanlogins", &Value::Null, &login).await;
        login
    };
    let denial_message = async |login: &Value| {
        let review = json!({"request": {"uid": "u", "resource": {"resource": "confmanlogins"}, "subResource": "status",
            "namespace": world.namespace, "name": login["metadata"]["name"], "operation": "UPDATE", "userInfo": eve(),
            "object": login, "oldObject": login}});
        let response = replica.post("/review", &review).await.expect("a response");
        assert_eq!(response["response"]["allowed"], false, "{response}");
        response["response"]["status"]["message"].to_string()
    };
    for user in eve_variants() {
        let forged = stamped(&user, "forged").await;
        assert_denied(create(&api, &forged).await, "your own name, uid and groups");
        assert!(denial_message(&forged).await.contains("has not stored"));
    }
    let mut edited = stamped(&eve(), "edited").await;
    edited["spec"]["publicKey"] = key(2);
    create(&api, &edited).await.expect("it names eve");
    assert!(denial_message(&edited).await.contains("not written by admission"));

    // Admission signs the stored object, whatever the caller claims it contains.
    let own = stamped(&eve(), "own").await;
    create(&api, &own).await.expect("it names eve");
    let mut claimed = stamped(&eve_variants()[0], "own").await;
    claimed["spec"]["publicKey"] = key(2);
    let status = replica.stamp(&eve(), "confmanlogins/status", &claimed, &claimed).await;
    let stamp: Signed<LoginStatement> = serde_json::from_str(status["stamp"].as_str().expect("text")).expect("a stamp");
    assert_eq!(stamp.verify(&world.stamp_key().await), Ok(()));
    assert_eq!(stamp.statement.user.username, "eve");
    assert_eq!(stamp.statement.public_key, derive_public_key(&[1; 32]));

    // The pods of a cluster that claims another cluster's ID could replay a login against that cluster.
    let real = world.api::<ConfmanCluster>("admin").await.must_get("demo").await;
    let spec = json!({"replicas": 1, "rootAdmins": ["user:eve"], "adoptClusterId": real.metadata.uid});
    let created = world.create("platform", "confmanclusters", "look-alike", spec).await;
    created.expect("platform may make clusters");
    let spec = json!({"clusterRef": {"name": "look-alike"}, "publicKey": key(1)});
    let mut lured = object(&world, "ConfmanLogin", &spec);
    lured["metadata"]["name"] = json!("lured");
    lured["spec"]["user"] = replica.stamp(&eve(), "confmanlogins", &Value::Null, &lured).await;
    create(&api, &lured).await.expect("it names eve");
    assert!(denial_message(&lured).await.contains("has the id of an older one"));
}
