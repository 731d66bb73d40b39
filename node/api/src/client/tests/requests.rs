//! Checks the bodies, headers and query strings that the client sends.

use std::time::Duration;

use confman_core::digest::Digest;
use confman_core::idempotency::IdempotencyKey;
use confman_core::ids::NamespacePath;
use confman_core::namespace::RoleAssignments;
use confman_core::proposal::Precondition;

use super::{json, recording_client, sample_key, sample_request, text_value};
use crate::client::{AuditOrder, AuditQuery, Credential, KeyFilter, NewValue};
use crate::listing::Paging;
use crate::reading::{Consistency, Representation, ViewRepresentation};

#[tokio::test]
async fn write_sends_media_type_and_precondition_headers() {
    let (client, sent) = recording_client();
    let (namespace, key) = sample_key();
    let digest = Digest::of(b"old");
    let tag = format!("\"{digest}\"");
    let binary = NewValue::Binary(b"\x01".to_vec());
    let secret = NewValue::SecretRef("env://TOKEN".to_owned());
    let (plain, query) = ("text/plain", "?type=secret-ref");
    for (value, expected, (media_type, query, body), header) in [
        (
            NewValue::Json(json("[1.0]")),
            Precondition::Any,
            ("application/json", "", "[1.0]"),
            None,
        ),
        (
            text_value(),
            Precondition::Digest(digest),
            (plain, "", "blue"),
            Some(("if-match", tag.as_str())),
        ),
        (
            binary,
            Precondition::Absent,
            ("application/octet-stream", "", "\x01"),
            Some(("if-none-match", "*")),
        ),
        (
            secret,
            Precondition::Present,
            (plain, query, "env://TOKEN"),
            Some(("if-match", "*")),
        ),
    ] {
        drop(client.write_draft(&namespace, &key, value.clone(), expected).await);
        drop(client.write_value(&namespace, &key, value, expected).await);
        for resource in ["drafts", "config"] {
            let sent = sent.recv().expect("it was sent");
            assert_eq!(sent.path, format!("/api/v1/{resource}/teams/a/colour{query}"));
            assert_eq!(sent.header("content-type"), Some(media_type));
            assert_eq!(sent.body, body);
            for name in ["if-match", "if-none-match"] {
                let wanted = header.filter(|(header, _)| *header == name).map(|(_, value)| value);
                assert_eq!(sent.header(name), wanted, "{name}");
            }
        }
    }
}

#[tokio::test]
async fn decisions_and_namespace_parts_use_distinct_paths() {
    let (client, sent) = recording_client();
    let (namespace, (request, digest)) = (sample_key().0, sample_request());
    let path = || sent.recv().expect("it was sent").path;
    drop(client.publish(&request, digest, None).await);
    assert_eq!(path(), "/api/v1/publish-requests/pr-7/publish");
    drop(client.withdraw(&request, None, None).await);
    assert_eq!(path(), "/api/v1/publish-requests/pr-7/withdraw");
    drop(client.reject(&request, Some(digest), Some("no")).await);
    let rejected = sent.recv().expect("it was sent");
    assert_eq!(rejected.path, "/api/v1/publish-requests/pr-7/reject");
    assert_eq!(rejected.body, format!("{{\"digest\":\"{digest}\",\"comment\":\"no\"}}"));
    drop(client.get_roles(&NamespacePath::root()).await);
    assert_eq!(path(), "/api/v1/namespaces/:roles");
    drop(client.set_workflow(&namespace, None, None).await);
    assert_eq!(path(), "/api/v1/namespaces/teams/a:workflow?consistency=linearizable");
    assert_eq!(path(), "/api/v1/namespaces/teams/a:workflow");
    drop(client.dry_run_schema_binding(&namespace, None).await);
    assert_eq!(path(), "/api/v1/namespaces/teams/a:schema?dryRun=true");
    drop(client.set_webhooks(&namespace, Vec::new(), None).await);
    assert_eq!(path(), "/api/v1/namespaces/teams/a:webhooks?consistency=linearizable");
    assert_eq!(path(), "/api/v1/namespaces/teams/a:webhooks");
    drop(client.set_roles(&namespace, RoleAssignments::new(), Some(4)).await);
    assert_eq!(path(), "/api/v1/namespaces/teams/a:roles?consistency=linearizable");
    let roles = sent.recv().expect("it was sent");
    assert_eq!(
        (roles.path.as_str(), roles.header("if-match"), roles.body.as_str()),
        ("/api/v1/namespaces/teams/a:roles", Some("\"4\""), "{\"roles\":{}}")
    );
}

#[tokio::test]
async fn bearer_token_replaces_api_key() {
    let (client, sent) = recording_client();
    drop(client.with_token("ey.J.x").whoami().await);
    let sent = sent.recv().expect("it was sent");
    assert_eq!(sent.header("authorization"), Some("bearer ey.j.x"));
    assert_eq!(sent.header("x-api-key"), None);
}

#[tokio::test]
async fn idempotency_key_is_unique_per_write_unless_set() {
    let (client, sent) = recording_client();
    let given = client.with_idempotency_key(IdempotencyKey::parse("launch\"1").expect("a key"));
    let mut keys = Vec::new();
    for client in [&client, &client, &given, &given] {
        drop(client.revoke_key("bot").await);
        let sent = sent.recv().expect("it was sent");
        keys.push(sent.header("idempotency-key").expect("a key").to_owned());
    }
    assert_ne!(keys[0], keys[1]);
    assert_eq!(keys[2..], ["\"launch\\\"1\"", "\"launch\\\"1\""]);
}

#[tokio::test]
async fn anonymous_client_sends_no_credentials() {
    let (client, sent) = recording_client();
    drop(client.with_credential(Credential::Anonymous).whoami().await);
    let sent = sent.recv().expect("it was sent");
    assert_eq!((sent.header("authorization"), sent.header("x-api-key")), (None, None));
}

#[tokio::test]
async fn read_options_appear_in_query_string() {
    let (client, sent) = recording_client();
    let (namespace, key) = sample_key();
    let path = || sent.recv().expect("it was sent").path;
    let fresh = client.with_consistency(Consistency::AtLeast(7));
    let fresh = fresh.with_max_age(Duration::from_secs(2));
    drop(fresh.get_value(&namespace, &key).await);
    let query = "consistency=index%3D7&maxAge=2000ms";
    assert_eq!(path(), format!("/api/v1/config/teams/a/colour?{query}"));
    drop(fresh.whoami().await);
    assert_eq!(path(), "/api/v1/whoami");
    let filter = KeyFilter {
        prefix: Some("co".to_owned()),
        recursive: true,
    };
    let paging = Paging {
        limit: Some(5),
        cursor: Some("c".to_owned()),
    };
    drop(client.list_keys(&namespace, &filter, &paging).await);
    let expected = "/api/v1/config/teams/a?prefix=co&recursive=true&limit=5&cursor=c";
    assert_eq!(path(), expected);
    drop(client.list_values(&namespace, &filter, &Paging::default()).await);
    assert_eq!(path(), "/api/v1/config/teams/a?prefix=co&recursive=true&values=true");
    let wait = Duration::from_secs(1);
    drop(client.wait_for_keys(&namespace, &filter, 9, wait).await);
    let expected = "/api/v1/config/teams/a?prefix=co&recursive=true&wait=1000ms&index=9";
    assert_eq!(path(), expected);
    drop(client.list_versions(&namespace, &key, true, &paging).await);
    assert_eq!(path(), "/api/v1/history/teams/a/colour?values=true&limit=5&cursor=c");
    let oldest = AuditOrder::OldestFirst;
    drop(
        client
            .list_audit_events(&namespace, &AuditQuery::default(), oldest, &paging)
            .await,
    );
    assert_eq!(path(), "/api/v1/audit/teams/a?order=oldest&limit=5&cursor=c");
}

#[tokio::test]
async fn representation_is_requested_with_accept_header() {
    let (client, sent) = recording_client();
    let (namespace, key) = sample_key();
    drop(
        client
            .get_formatted_value(&namespace, &key, Representation::Octets)
            .await,
    );
    let octets = sent.recv().expect("it was sent");
    assert_eq!(octets.path, "/api/v1/config/teams/a/colour");
    assert_eq!(octets.header("accept"), Some("application/octet-stream"));
    let form = ViewRepresentation::Dotenv;
    drop(client.get_effective_file(&namespace, form).await);
    let file = sent.recv().expect("it was sent");
    assert_eq!(file.path, "/api/v1/effective/teams/a");
    assert_eq!(file.header("accept"), Some(form.media_type()));
}
