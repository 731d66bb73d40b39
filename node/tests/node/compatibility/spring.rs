//! Tests the Spring Cloud Config routes: which namespaces an application receives, and who may read them. `make spring`
//! runs the real client.

use base64::Engine as _;
use base64::engine::general_purpose::STANDARD;
use confman_api::problem::ProblemType;
use confman_api::spring::SpringEnvironment;
use confman_core::access::Role;
use confman_core::namespace::{Governance, SchemaBinding};
use reqwest::Method;
use serde_json::{Value, json};

use crate::api::views::AppsTree;
use crate::harness::http::{HttpRequest, HttpResponse};

fn sources(response: &HttpResponse) -> Value {
    response.assert_status(200);
    let environment = response.json();
    let sources = environment["propertySources"].as_array().expect("a list");
    sources.iter().map(|it| json!([it["name"], it["source"]])).collect()
}

#[tokio::test(flavor = "multi_thread")]
async fn application_gets_only_sources_its_caller_may_read() {
    let tree = AppsTree::new().await;
    let cluster = &tree.cluster;
    let get = |path: &str, key: &str| {
        let credentials = format!("Basic {}", STANDARD.encode(format!("user:{key}")));
        HttpRequest::new(Method::GET, format!("http://{}{path}", cluster.http_address(0)), None)
            .header("accept", "application/vnd.spring-cloud.config-server.v2+json")
            .header("authorization", credentials)
    };
    let (all, eu_only) = (cluster.reader_key.as_str(), cluster.stranger_key.as_str());

    let eu = json!(["/apps/web/eu (profile-EU)", {"vat.rate": 0.25}]);
    let web = json!(["/apps/web", {"colour": "red"}]);
    let before = get("/spring/apps/web/EU%2Cmissing/main", all).await;
    let apps = json!(["/apps", {"colour": "blue", "limit": 10, "web-key": true}]);
    assert_eq!(sources(&before), json!([eu, web, apps]));
    // The overridden colour is not in this caller's effective view.
    let apps = json!(["/apps", {"limit": 10, "web-key": true}]);
    let response = get("/spring/-/apps(_)web/EU", eu_only).await;
    assert_eq!(sources(&response), json!([eu, web, apps]));
    for path in [
        "/spring/apps/web/default",
        "/spring/apps/none/eu",
        "/spring/apps/web/eu/v2",
    ] {
        get(path, eu_only).await.assert_problem(ProblemType::NotFound);
    }

    tree.put("/apps/hosts", r#"["a", "b"]"#).await;
    tree.put("/apps/web/eu/hosts", r#"["c"]"#).await;
    let merged = json!({"colour": "red", "hosts": ["c"], "limit": 10, "vat": {"rate": 0.25}, "web-key": true});
    assert_eq!(get("/spring/apps/web-eu.json", all).await.json(), merged);
    get("/spring/apps/main/web-eu.yml", eu_only)
        .await
        .assert_contains("vat:\n  rate: 0.25");
    let properties = get("/spring/apps/web-eu.properties", all).await;
    assert_eq!(
        properties.text,
        "colour=red\nhosts[0]=c\nlimit=10\nvat.rate=0.25\nweb-key=true\n"
    );
    // The same path is cached separately for callers with different roles.
    get("/spring/apps/web/eu", all).await.assert_contains("blue");
    get("/spring/apps/web/eu", eu_only).await.assert_omits("blue");
    cluster
        .api(0)
        .delete("/config/apps/web/eu/hosts")
        .await
        .assert_status(200);

    let schema = r#"{"properties":{"token":{"x-confman-encrypted":true}}}"#;
    let governance = Governance {
        inherit: false,
        roles: serde_json::from_value(json!({"publisher": ["key:reader"], "viewer": ["key:reader"]})).expect("roles"),
        schema: Some(SchemaBinding::Inline(schema.to_owned())),
        ..Governance::inherited()
    };
    let body = cluster.stamper.declare_governed("prod", "/apps/web/prod", governance);
    let declared = cluster.operator_client(0).declare_namespace(&body).await;
    declared.expect("root may declare");
    get("/spring/apps/web/prod", all)
        .await
        .assert_problem(ProblemType::NotAcceptable);
    tree.put("/apps/web/prod/token", "\"hunter2\"").await;
    let response = get("/spring/apps/web/prod", all).await;
    let prod = json!(["/apps/web/prod (profile-prod)", {"token": "hunter2"}]);
    assert_eq!(sources(&response), json!([prod]));
    assert_eq!(response.header("cache-control"), "no-store");
    assert_ne!(response.json()["version"], before.json()["version"]);
    let response = get("/spring/apps/web/EU,prod", all).await;
    assert_eq!(sources(&response).as_array().expect("a list")[..3], [prod, eu, web]);
    let response = get("/spring/apps/web/eu,prod", eu_only).await;
    response.assert_problem(ProblemType::Forbidden);

    // There is no Basic challenge, which would make browsers prompt for a password, and other routes reject Basic
    // credentials.
    for (path, key) in [("/spring/apps/web/eu", "wrong"), ("/api/v1/effective/apps", all)] {
        let response = get(path, key).await;
        response.assert_problem(ProblemType::Unauthorized);
        response.assert_field("Authorization");
        assert!(!response.header("www-authenticate").contains("Basic"));
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn file_name_may_have_hyphens_in_application_and_profiles() {
    let tree = AppsTree::new().await;
    let cluster = &tree.cluster;
    let get = |file: &str, key: &str| {
        let url = format!("http://{}/spring/apps/{file}", cluster.http_address(0));
        HttpRequest::new(Method::GET, url, Some(key))
    };
    let (all, stranger) = (cluster.reader_key.as_str(), cluster.stranger_key.as_str());
    let missing = get("web-us-west-1.json", stranger).await.problem().detail;
    cluster.declare("west", "/apps/web/us-west-1", &[]).await;
    tree.put("/apps/web/us-west-1/colour", "\"green\"").await;
    for file in [
        "web-us-west-1.json",
        "main/web-eu,us-west-1.json",
        "web-us-west-1,eu.json",
    ] {
        assert_eq!(get(file, all).await.json()["colour"], "green", "{file}");
    }
    // An unreadable profile looks like a missing one, and a missing application is not taken for a profile.
    assert_eq!(get("web-us-west-1.json", stranger).await.problem().detail, missing);
    get("web-api-eu.json", all).await.assert_problem(ProblemType::NotFound);

    cluster.declare("web-us", "/apps/web-us", &[]).await;
    let viewer = [(Role::Viewer, "key:stranger")];
    cluster.declare("other-west", "/apps/web-us/west-1", &viewer).await;
    let ambiguous = get("web-us-west-1.json", all).await;
    ambiguous.assert_problem(ProblemType::InvalidPath);
    ambiguous.assert_contains("web-us or web");
    assert_eq!(get("web-us%2Dwest%2D1.json", all).await.json()["colour"], "green");
    assert_eq!(get("web-us-west-1.json", stranger).await.json()["colour"], "blue");

    // The last hyphen wins, but only for those who may read that application.
    cluster.declare("web-us-west", "/apps/web-us-west", &[]).await;
    tree.put("/apps/web-us-west/colour", "\"black\"").await;
    assert_eq!(get("web-us-west-1.json", all).await.json()["colour"], "black");
    assert_eq!(get("web-us-west-1.json", stranger).await.json()["colour"], "blue");
}

#[tokio::test(flavor = "multi_thread")]
async fn client_gets_the_properties_of_a_file_in_its_order() {
    let tree = AppsTree::new().await;
    let file = json!("routes:\n  reports: /shop/reports/**\n  all: /shop/**\n");
    tree.put("/apps/web/application.yml", &file.to_string()).await;
    let url = format!("http://{}/spring/apps/web/default", tree.cluster.http_address(0));
    let response = HttpRequest::new(Method::GET, url, Some(tree.cluster.reader_key.as_str())).await;
    response.assert_contains(r#"{"routes.reports":"/shop/reports/**","routes.all":"/shop/**"}"#);
    let documented: SpringEnvironment = serde_json::from_str(&response.text).expect("an environment");
    assert_eq!(json!(documented), response.json());
}
