//! Tests the main workflows through the `confman_api` client alone, as an application with an API key and as two users
//! with tokens.

use std::time::Duration;

use confman_api::client::{
    AuditOrder, AuditQuery, Client, ClientError, GovernedResult, KeyFilter, LongPollChange, NewValue, RequestFilter,
    RollbackResult,
};
use confman_api::cluster::MembershipState;
use confman_api::config::MetaPatch;
use confman_api::listing::Paging;
use confman_api::namespaces::{CreateNamespaceBody, NamespaceWrittenView};
use confman_api::problem::ProblemType;
use confman_api::publish_request::{OpenRequestBody, RollbackBody};
use confman_api::reading::{Consistency, Representation, ViewRepresentation};
use confman_core::audit::AuditAction;
use confman_core::cluster::StampKey;
use confman_core::digest::Digest;
use confman_core::idempotency::IdempotencyKey;
use confman_core::ids::{ConfigKey, NamespacePath, Timestamp};
use confman_core::namespace::{Governance, NamespaceSettings, SchemaBinding, SchemaReference, Workflow};
use confman_core::proposal::Precondition;
use confman_core::publish_request::{Operation, RequestState};
use confman_launcher::processes::Process;
use confman_testing::builders::{key, path};
use serde_json::value::RawValue;

use crate::api::dev_mode::{dev_command, start_dev};
use crate::harness::http::typed_client;

struct DevClients {
    dir: tempfile::TempDir,
    process: Process,
    app: Client,
    ada: Client,
    bob: Client,
}

impl DevClients {
    fn start() -> Self {
        let dir = tempfile::tempdir().expect("a temporary folder");
        let (process, banner) = start_dev(dev_command(), dir.path());
        let app = typed_client(&[banner.url], &banner.key, Duration::from_mins(1));
        let person = |authorization: &str| {
            let token = authorization.strip_prefix("Bearer ").expect("a bearer token");
            app.with_token(token)
        };
        Self {
            ada: person(&banner.ada),
            bob: person(&banner.bob),
            dir,
            process,
            app,
        }
    }

    async fn stop(mut self) {
        self.process.stop("INT").await;
        drop(self.dir);
    }
}

fn json(text: &str) -> Box<RawValue> {
    RawValue::from_string(text.to_owned()).expect("JSON")
}

fn problem_type<T: std::fmt::Debug>(response: Result<T, ClientError>) -> Option<ProblemType> {
    response.expect_err("it is refused").problem()?.kind()
}

fn one_per_page() -> Paging {
    Paging {
        limit: Some(1),
        cursor: None,
    }
}

async fn create(client: &Client, namespace: &NamespacePath, workflow: Option<Workflow>) -> NamespaceWrittenView {
    let governance = Governance {
        workflow,
        ..Governance::inherited()
    };
    let body = CreateNamespaceBody {
        path: namespace.clone(),
        settings: NamespaceSettings::from_governance(governance),
    };
    expect_in_force(client.create_namespace(&body).await)
}

fn expect_in_force<T>(response: Result<GovernedResult<T>, ClientError>) -> T {
    match response.expect("it is accepted") {
        GovernedResult::InForce(view) => view,
        GovernedResult::Pending(pending) => unreachable!("others decide {pending:?}"),
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn typed_client_supports_review_workflow() {
    let dev = DevClients::start();
    let DevClients { ada, bob, app, .. } = &dev;
    let (shop, rate) = (path("/shop"), key("rate"));
    create(ada, &shop, Some(Workflow::REVIEWED)).await;
    let workflow = ada.get_workflow(&shop).await.expect("an answer").expect("it exists");
    assert_eq!(workflow.workflow, Some(Workflow::REVIEWED));
    let direct = app
        .write_value(&shop, &rate, NewValue::Json(json("1000")), Precondition::Any)
        .await;
    assert_eq!(problem_type(direct), Some(ProblemType::ApprovalRequired));

    let drafted = ada
        .write_draft(&shop, &rate, NewValue::Json(json("1000")), Precondition::Absent)
        .await
        .expect("a draft");
    let drafts = ada.list_drafts(&shop, &Paging::default()).await.expect("a page");
    assert_eq!(drafts.items[0].digest, drafted.digest);
    let from_draft = OpenRequestBody::new(shop.clone(), rate.clone(), Operation::Put);
    let request = ada.open_request(&from_draft).await.expect("a request");
    let own = ada.approve(&request.id, request.digest, None).await;
    assert_eq!(problem_type(own), Some(ProblemType::SelfApproval));
    let waiting = RequestFilter {
        waiting_for_me: true,
        ..RequestFilter::default()
    };
    for (person, count) in [(ada, 0), (bob, 1)] {
        let page = person.list_publish_requests(&waiting, &Paging::default()).await;
        assert_eq!(page.expect("a page").items.len(), count);
    }
    let other = bob.reject(&request.id, Some(Digest::of(b"other")), None).await;
    assert_eq!(problem_type(other), Some(ProblemType::DigestMismatch));
    let rejected = bob.reject(&request.id, Some(request.digest), Some("too much")).await;
    let rejected = rejected.expect("it is rejected");
    assert_eq!(rejected.state, RequestState::Rejected);
    ada.delete_draft(&shop, &rate, Precondition::Digest(drafted.digest))
        .await
        .expect("it is thrown away");
    assert!(ada.get_draft(&shop, &rate).await.expect("an answer").is_none());

    for (version, value) in [(1, "10"), (2, "20")] {
        let body = OpenRequestBody {
            value: Some(json(value)),
            ..from_draft.clone()
        };
        let once = ada.with_idempotency_key(IdempotencyKey::parse(&format!("rate-{value}")).expect("a key"));
        let request = once.open_request(&body).await.expect("a request");
        let repeated = once.open_request(&body).await.expect("the same request");
        assert_eq!(repeated.id, request.id);
        let approved = bob.approve(&request.id, request.digest, None).await.expect("approved");
        assert_eq!(approved.published_version, Some(version));
    }
    let back = RollbackBody {
        to_version: 1,
        comment: Some("too fast".to_owned()),
    };
    let RollbackResult::Pending(request) = bob.roll_back(&shop, &rate, &back).await.expect("a request") else {
        unreachable!("others decide a rollback here")
    };
    let approved = ada.approve(&request.id, request.digest, None).await.expect("approved");
    assert_eq!(approved.published_version, Some(3));
    let live = app.get_value(&shop, &rate).await.expect("an answer");
    assert_eq!(live.expect("it is live").value.get(), "10");
    let second = app.get_value_at_version(&shop, &rate, 2).await.expect("an answer");
    assert_eq!(second.expect("it is retained").value.get(), "20");
    let history = app.list_versions(&shop, &rate, true, &one_per_page()).await;
    let history = history.expect("an answer").expect("there is a key");
    assert_eq!(history.items[0].value.as_ref().map(|value| value.get()), Some("10"));
    let next = history.next_page().expect("there is more");
    let history = app.list_versions(&shop, &rate, true, &next).await;
    assert_eq!(history.expect("an answer").expect("there is a key").items[0].version, 2);
    let query = AuditQuery {
        action: Some(AuditAction::ConfigPublished),
        ..AuditQuery::default()
    };
    let oldest = AuditOrder::OldestFirst;
    let page = bob.list_audit_events(&shop, &query, oldest, &Paging::default()).await;
    let events = page.expect("a page").items;
    let versions: Vec<_> = events
        .iter()
        .filter_map(|event| event.0.change.as_ref()?.new_version)
        .collect();
    assert_eq!(versions, [1, 2, 3]);
    let late = ada.withdraw(&request.id, None, None).await;
    assert!(late.is_err(), "it is published: {late:?}");
    dev.stop().await;
}

/// Reads the keys `token` and `word` through every listing and in every representation.
async fn assert_all_representations(app: &Client, tools: &NamespacePath, word: &ConfigKey) {
    let (mut paging, mut names) = (Some(one_per_page()), Vec::new());
    while let Some(page) = paging {
        let keys = app
            .list_keys(tools, &KeyFilter::default(), &page)
            .await
            .expect("a page");
        names.extend(keys.items.iter().map(|item| item.key.to_string()));
        paging = keys.next_page();
    }
    assert_eq!(names, ["token", "word"]);
    let filter = KeyFilter {
        prefix: Some("wo".to_owned()),
        recursive: true,
    };
    let root = NamespacePath::root();
    let values = app
        .list_values(&root, &filter, &Paging::default())
        .await
        .expect("a page");
    let values: Vec<_> = values.items.iter().map(|item| item.value.get()).collect();
    assert_eq!(values, ["\"one\""]);
    let view = app.get_value(tools, word).await.expect("an answer").expect("it exists");
    let text = app.get_formatted_value(tools, word, Representation::Text).await;
    let text = text.expect("an answer").expect("it exists");
    assert_eq!(text.bytes, b"one");
    assert_eq!(text.media_type, Representation::Text.media_type());
    assert_eq!((text.version, text.digest), (view.version, view.digest));
    let form = Representation::Octets;
    let seen = app.get_formatted_effective_value(tools, word, form).await;
    assert_eq!(seen.expect("an answer").expect("it exists").bytes, b"one");
    let none = app.get_formatted_value(tools, &key("none"), form).await;
    assert!(none.expect("an answer").is_none());
    let form = ViewRepresentation::Properties;
    let file = app.get_effective_file(tools, form).await.expect("a file");
    assert!(file.contains("word=one"), "{file}");

    let index = view.position.index;
    let own = app.with_consistency(Consistency::AtLeast(index));
    let own = own.with_max_age(Duration::from_mins(1));
    assert!(own.get_value(tools, word).await.expect("an answer").is_some());
    let all = KeyFilter::default();
    let waited = app.wait_for_keys(tools, &all, 1, Duration::from_secs(30)).await;
    let waited = waited.expect("something has changed");
    assert!(waited.index >= index);
    let LongPollChange::Found(page) = waited.change else {
        unreachable!("{:?}", waited.change)
    };
    assert_eq!(page.items.len(), 2);
}

#[tokio::test(flavor = "multi_thread")]
async fn typed_client_supports_application_operations() {
    let dev = DevClients::start();
    let app = &dev.app;
    let (tools, word) = (path("/tools"), key("word"));
    create(app, &tools, None).await;
    let first = app
        .write_value(&tools, &word, NewValue::Text("one".to_owned()), Precondition::Absent)
        .await
        .expect("a version");
    let again = app
        .write_value(&tools, &word, NewValue::Text("two".to_owned()), Precondition::Absent)
        .await;
    assert_eq!(problem_type(again), Some(ProblemType::PreconditionFailed));
    let secret = NewValue::SecretRef("env://TOKEN".to_owned());
    app.write_value(&tools, &key("token"), secret, Precondition::Any)
        .await
        .expect("a reference");
    let changes = MetaPatch {
        description: Some(Some("a word".to_owned())),
        ..MetaPatch::default()
    };
    let meta = expect_in_force(app.update_metadata(&tools, &word, &changes).await);
    let read = app.get_metadata(&tools, &word).await.expect("an answer");
    assert_eq!(read.as_ref(), Some(&meta));

    let schema = json("{\"properties\":{\"retries\":{\"type\":\"integer\"}}}");
    let stored = app.write_schema(&tools, &schema, Some(0)).await.expect("it is stored");
    assert_eq!(stored.revision, 1);
    let read = app.get_schema(&tools, None).await.expect("an answer");
    assert_eq!(read.expect("it exists").revision, 1);
    let binding = Some(SchemaBinding::Stored(SchemaReference {
        path: tools.clone(),
        revision: 1,
    }));
    let report = app
        .dry_run_schema_binding(&tools, binding.clone())
        .await
        .expect("it can be tried");
    assert!(report.live.is_empty() && report.requests.is_empty(), "{report:?}");
    expect_in_force(app.bind_schema(&tools, binding.clone(), None).await);
    let bound = app.get_schema_binding(&tools).await.expect("an answer");
    assert_eq!(bound.expect("it exists").schema, binding);
    let (retries, text) = (key("retries"), NewValue::Text("x".to_owned()));
    let wrong = app.write_value(&tools, &retries, text, Precondition::Any).await;
    assert_eq!(problem_type(wrong), Some(ProblemType::ValidationFailed));

    assert_all_representations(app, &tools, &word).await;
    let unchanged = Precondition::Digest(first.digest.expect("the value has a digest"));
    let deleted = app.delete_value(&tools, &word, unchanged).await;
    assert_eq!(deleted.expect("it is deleted").version, 2);
    let gone = path("/gone");
    let created = create(app, &gone, None).await;
    let settings = NamespaceSettings::from_governance(Governance {
        owner: Some("platform".to_owned()),
        ..Governance::inherited()
    });
    let written = expect_in_force(app.set_namespace(&gone, &settings, Some(created.revision)).await);
    let stale = app.delete_namespace(&gone, Some(created.revision)).await;
    assert_eq!(problem_type(stale), Some(ProblemType::PreconditionFailed));
    app.delete_namespace(&gone, Some(written.revision))
        .await
        .expect("it is deleted");
    assert!(app.get_namespace(&gone).await.expect("an answer").is_none());
    let listed = app.list_namespaces(&Paging::default()).await.expect("a page");
    let paths: Vec<_> = listed.items.iter().map(|item| item.path.as_str()).collect();
    assert_eq!(paths, ["/", "/tools"]);

    assert_eq!(app.check_liveness().await.expect("it works").status, "ok");
    assert_eq!(app.check_readiness(true).await.expect("it is ready").status, "ready");
    assert_eq!(
        app.check_readiness(false).await.expect("it is ready").quorum,
        Some(true)
    );
    assert!(
        app.get_openapi_document()
            .await
            .expect("a text")
            .contains("\"openapi\"")
    );
    dev.stop().await;
}

#[tokio::test(flavor = "multi_thread")]
async fn namespaces_of_one_subtree_are_listed_in_pages() {
    let dev = DevClients::start();
    for name in ["/shop", "/shop-eu", "/shop/cart", "/tools"] {
        create(&dev.app, &path(name), None).await;
    }

    let (shop, mut paths) = (path("/shop"), Vec::new());
    let mut next = Some(Paging {
        limit: Some(1),
        cursor: None,
    });
    while let Some(paging) = next {
        let page = dev.app.list_namespaces_within(&shop, &paging).await.expect("a page");
        next = page.next_page();
        paths.extend(page.items.into_iter().map(|item| item.path));
    }
    assert_eq!(paths, [shop, path("/shop/cart")]);
    dev.stop().await;
}

#[tokio::test(flavor = "multi_thread")]
async fn typed_client_supports_cluster_administration() {
    let dev = DevClients::start();
    let DevClients { app, ada, bob, .. } = &dev;
    let public_key = ed25519_dalek::SigningKey::from_bytes(&[7; 32]).verifying_key();
    let in_a_day = confman_node::time::now().as_millis() + 24 * 3_600_000;
    let key = StampKey {
        key_id: "second".to_owned(),
        public_key: public_key.as_bytes().to_vec(),
        not_after: Timestamp::from_millis(in_a_day),
    };
    let GovernedResult::Pending(pending) = ada.add_stamp_key(&key).await.expect("it may be asked for") else {
        unreachable!("another admin decides")
    };
    assert!(ada.list_stamp_keys().await.expect("the keys").items.is_empty());
    let request = bob.get_publish_request(&pending.request_id).await.expect("an answer");
    let digest = request.expect("it exists").digest;
    let own = ada.approve(&pending.request_id, digest, None).await;
    assert_eq!(problem_type(own), Some(ProblemType::SelfApproval));
    let approved = bob.approve(&pending.request_id, digest, None).await;
    assert_eq!(approved.expect("it is approved").state, RequestState::Published);
    assert_eq!(
        ada.list_stamp_keys().await.expect("the keys").items,
        std::slice::from_ref(&key)
    );
    let again = ada.add_stamp_key(&key).await.expect("it is there already");
    assert_eq!(again, GovernedResult::InForce(key));

    let status = app.get_cluster_status().await.expect("the status");
    let [member] = status.members.as_slice() else {
        unreachable!("dev mode is one node: {status:?}")
    };
    let transferred = app.transfer_leader(Some(&member.node_id)).await;
    assert_eq!(transferred.expect("it leads already").leader, member.node_id);
    let joined = app.add_member(&member.address).await.expect("it is a member already");
    assert_eq!(joined.state, MembershipState::Voter);
    let last = app.remove_member(&member.node_id).await;
    assert_eq!(problem_type(last), Some(ProblemType::Conflict));
    assert!(app.take_snapshot().await.expect("a snapshot").snapshot_index > 0);
    dev.stop().await;
}
