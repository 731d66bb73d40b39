//! Access reviews must carry the user's `extra`, which the GKE and AKS authorizers rely on. RBAC ignores it, so a mock
//! authorizer stands in.

use axum::{Json, Router};
use confman_operator::admission::{ApiServerLookup, UserInfo};
use kube::{Client, Config};
use serde_json::{Value, json};
use tokio::net::TcpListener;

async fn authorize(Json(mut review): Json<Value>) -> Json<Value> {
    review["status"] = json!({"allowed": review["spec"]["extra"]["oid"] == json!(["reviewer"])});
    Json(review)
}

#[tokio::test]
async fn access_review_passes_user_extra_to_authorizer() {
    let listener = TcpListener::bind("127.0.0.1:0").await.expect("a free port");
    let url = format!("http://{}", listener.local_addr().expect("an address"));
    let path = "/apis/authorization.k8s.io/v1/subjectaccessreviews";
    let router = Router::new().route(path, axum::routing::post(authorize));
    tokio::spawn(async move { axum::serve(listener, router).await });
    let lookup = ApiServerLookup::new(Client::try_from(Config::new(url.parse().expect("a URL"))).expect("a client"));
    for (oid, expected) in [("reviewer", true), ("other", false)] {
        let user = json!({"username": "ada@example.com", "extra": {"oid": [oid]}});
        let user: UserInfo = serde_json::from_value(user).expect("a user");
        let allowed = lookup.is_authorized(&user, "approve", "publishrequests", "apps", "one");
        assert_eq!(allowed.await, Ok(expected), "{oid}");
    }
}
