//! Tests realistic schemas over HTTP: older drafts, large files and references to stored schemas.

use confman_api::problem::ProblemType;
use http::Method;
use serde_json::{Value, json};

use crate::access::identity::{TokenIssuer, cluster};
use crate::harness::bodies::schema;

#[tokio::test(flavor = "multi_thread")]
async fn large_draft_7_schema_is_stored_and_referenced() {
    let tokens = TokenIssuer::new();
    let cluster = cluster(&tokens).await;
    let (ada, carol) = (tokens.api(&cluster, "ada"), tokens.api(&cluster, "carol"));
    let governance = json!({"inherit": true, "roles": {"admin": ["user:corp/carol"]}});
    ada.put_namespace("/db", governance).await;
    let port = |fragment: &str| {
        let reference = format!("confman:/shared/types?revision=1#{fragment}");
        json!({"properties": {"port": {"$ref": reference}}})
    };
    let binding = schema(port("/definitions/port"));
    let early = ada.put("/namespaces/db:schema", &binding).await;
    early.assert_problem(ProblemType::NotFound);

    for maximum in [i64::MAX, 1] {
        let types = json!({
            "$schema": "http://json-schema.org/draft-07/schema#",
            "description": "x".repeat(300_000),
            "definitions": {"port": {"type": "integer", "format": "int64", "maximum": maximum}},
        });
        let stored = ada.request(Method::PUT, "/schemas/shared/types");
        let text = format!("\u{feff}{types:#}");
        stored.body("application/json", text).await.assert_status(200);
    }
    let shown = ada.get("/schemas/shared/types?revision=1").await;
    assert_eq!(shown.json()["schema"]["definitions"]["port"]["maximum"], i64::MAX);

    // Carol may not read the stored schema, and the errors must not reveal its contents.
    for referrer in [port("/definitions/port"), port("/definitions/none")] {
        let binding = schema(referrer.clone());
        for rejected in [
            carol.put("/namespaces/db:schema", &binding).await,
            carol.put("/namespaces/db:schema?dryRun=true", &binding).await,
            carol.put("/schemas/db", &referrer).await,
        ] {
            assert_eq!(rejected.problem().detail, early.problem().detail);
        }
    }
    let dangling = ada.put("/schemas/db", port("/definitions/none")).await;
    dangling.assert_contains("does not resolve to a schema");

    // She also cannot reach it through a schema that she may read.
    ada.put("/schemas/db", port("/definitions/port"))
        .await
        .assert_status(200);
    let indirect = json!({"schema": {"stored": {"path": "/db", "revision": 1}}});
    for path in ["/namespaces/db:schema", "/namespaces/db:schema?dryRun=true"] {
        let rejected = carol.put(path, &indirect).await;
        assert_eq!(rejected.problem().detail, early.problem().detail);
    }

    ada.put("/namespaces/db:schema", &binding).await.assert_status(200);
    let submit = |value: Value| {
        let body = json!({"namespace": "/db", "key": "port", "value": value});
        ada.post("/publish-requests", body)
    };
    submit(json!("5432")).await.assert_status(422);
    let submitted = submit(json!(5432)).await;
    submitted.assert_status(201);

    // The approval publishes the value, so the publication has the approver's address.
    carol.decide(&submitted.json(), "approve").await.assert_status(200);
    let actors = ada.get("/audit?kind=config.published").await.item_fields("actor");
    assert!(actors[0]["ip"].is_string(), "{actors:?}");
}

#[tokio::test(flavor = "multi_thread")]
async fn team_manages_its_schemas_and_viewers_read_those_that_apply() {
    let tokens = TokenIssuer::new();
    let cluster = cluster(&tokens).await;
    let [ada, carol, dan] = ["ada", "carol", "dan"].map(|name| tokens.api(&cluster, name));
    for (path, roles) in [
        ("/teams", json!({})),
        ("/teams/payments", json!({"admin": ["user:corp/carol"]})),
        ("/teams/payments/stripe", json!({"viewer": ["user:corp/dan"]})),
    ] {
        ada.put_namespace(path, json!({"inherit": true, "roles": roles})).await;
    }
    for (name, text) in [
        ("types", json!({"title": "applied"})),
        ("types", json!({"title": "later"})),
        ("base", json!({"$ref": "confman:/payments/types?revision=1"})),
        ("unused", json!({})),
    ] {
        carol
            .put(&format!("/schemas/payments/{name}"), text)
            .await
            .assert_status(200);
    }
    dan.get("/schemas/payments/types").await.assert_status(404);
    let binding = schema(json!({"$ref": "confman:/payments/base?revision=1"}));
    ada.put("/namespaces/teams:schema", &binding).await.assert_status(200);

    dan.get("/namespaces/teams:schema")
        .await
        .assert_contains("/payments/base");
    dan.get("/schemas/payments/types").await.assert_contains("applied");
    for hidden in [
        "/namespaces/teams:roles",
        "/schemas/payments/types?revision=2",
        "/schemas/payments/unused",
    ] {
        dan.get(hidden).await.assert_status(404);
    }
    assert_eq!(dan.get("/schemas").await.item_fields("revision"), [1, 1]);
    assert_eq!(carol.get("/schemas").await.item_fields("revision"), [1, 2, 1]);
    assert_eq!(
        carol.get("/schemas?limit=1").await.item_fields("path"),
        ["/payments/base"]
    );

    let refused = carol.delete("/schemas/payments/base").await;
    refused.assert_status(409);
    refused.assert_omits("/teams");
    ada.delete("/schemas/payments/base")
        .await
        .assert_contains("namespace /teams uses it");
    dan.delete("/schemas/payments/unused").await.assert_status(404);
    carol.delete("/schemas/payments/unused").await.assert_status(204);
    carol.get("/schemas/payments/unused").await.assert_status(404);
    assert_eq!(carol.get("/schemas").await.item_fields("revision"), [1, 2]);
    assert_eq!(
        ada.get("/audit?kind=schema.deleted").await.item_fields("action"),
        ["schema.stored"]
    );
    assert_eq!(
        carol.put("/schemas/payments/unused", json!({})).await.json()["revision"],
        2
    );
}
