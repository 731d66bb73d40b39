//! Tests realistic schemas over HTTP: older drafts, large files and references to stored schemas.

use confman_api::problem::ProblemType;
use http::Method;
use serde_json::{Value, json};

use crate::bodies::schema;
use crate::identity::{TokenIssuer, cluster};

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
    submit(json!(5432)).await.assert_status(201);
}
