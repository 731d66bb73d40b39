//! Sample data for `dev --samples`, written through the HTTP API as Ada and Bob.

use std::time::Duration;

use confman_api::client::{Client, ClientOptions, Credential, RequestFilter};
use confman_api::listing::Paging;
use confman_api::publish_request::PublishRequestView;
use confman_core::ids::NamespacePath;
use confman_core::principal::Principal;
use confman_core::publish_request::RequestState;
use serde_json::{Value, json};

use super::DevUsers;

const NAMESPACE: &str = "/payments";
const CHILD: &str = "/payments/eu";
const SCHEMA: &str = r#"{"properties": {"rate-limit": {"type": "integer", "minimum": 1}}}"#;

/// Adds the samples unless their namespace exists, and returns the shell commands that show them.
pub(super) async fn prepare(url: &str, users: &DevUsers) -> anyhow::Result<String> {
    let ada = Client::new(&ClientOptions {
        endpoints: vec![url.to_owned()],
        credential: Credential::Token(users.issue_token("ada")),
        ca_pem: None,
        timeout: Duration::from_secs(30),
    })?;
    let namespace = NamespacePath::parse(NAMESPACE)?;
    if ada.get_namespace(&namespace).await?.is_none() {
        add_samples(&ada, &ada.with_token(&users.issue_token("bob"))).await?;
    }
    let filter = RequestFilter {
        namespace: Some(namespace),
        state: Some(RequestState::PendingReview),
        submitter: Some(Principal::parse("user:dev/ada")?),
        ..RequestFilter::default()
    };
    let pending = ada.list_publish_requests(&filter, &Paging::default()).await?;
    let review = match pending.items.first() {
        Some(item) => ada.get_publish_request(&item.id).await?.as_ref().map(review_commands),
        None => None,
    };
    Ok(format!(
        "{}# Read the live values; {CHILD} inherits from {NAMESPACE}\n\
         curl -sS -H \"$BOB\" -H 'Accept: text/x-dotenv' $url/effective{CHILD}",
        review.unwrap_or_default()
    ))
}

async fn add_samples(ada: &Client, bob: &Client) -> anyhow::Result<()> {
    let reviewed = json!({"workflow": {"minApprovers": 1}, "schema": {"inline": SCHEMA}});
    for (path, governance) in [(NAMESPACE, reviewed), (CHILD, json!({}))] {
        let body = json!({"path": path, "settings": {"governance": governance}});
        ada.create_namespace(&serde_json::from_value(body)?).await?;
    }
    let submit = async |namespace: &str, key: &str, value: Value, reason: &str| {
        let body = json!({"namespace": namespace, "key": key, "value": value, "reason": reason});
        anyhow::Ok(ada.open_request(&serde_json::from_str(&body.to_string())?).await?)
    };
    for (namespace, key, value) in [
        (NAMESPACE, "rate-limit", json!(100)),
        (NAMESPACE, "currency", json!("USD")),
        (CHILD, "currency", json!("EUR")),
    ] {
        let request = submit(namespace, key, value, "Initial value").await?;
        bob.approve(&request.id, request.digest, None).await?;
    }
    submit(NAMESPACE, "rate-limit", json!(1000), "Black Friday").await?;
    Ok(())
}

fn review_commands(request: &PublishRequestView) -> String {
    let PublishRequestView { id, digest, .. } = request;
    format!(
        "# Review the pending request from Ada\n\
         curl -sS -H \"$BOB\" -H 'Accept: application/yaml' $url/publish-requests/{id}\n\
         # Approve it as Bob\n\
         curl -sS -w '\\n' -H \"$BOB\" -H 'Content-Type: application/json' \\\n  \
         -d '{{\"digest\": \"{digest}\"}}' \\\n  \
         $url/publish-requests/{id}/approve\n"
    )
}
