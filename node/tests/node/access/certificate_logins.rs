//! Tests user login with client certificates against a running node.

use confman_api::problem::{Problem, ProblemType};
use confman_core::identity::Identity;
use confman_core::principal::Principal;
use confman_launcher::certificates::Leaf;
use confman_launcher::wait::eventually;
use confman_node::net::tls::CertificateRole;
use rcgen::{CertificateParams, DnType, ExtendedKeyUsagePurpose, SanType};
use reqwest::{Client, Method, Response};
use serde_json::{Value, json};

use crate::harness::bodies::request_path;
use crate::harness::certificates::{TestCa, tls_client};
use crate::harness::cluster::{Cluster, Settings};

fn user_certificate(issuer: &TestCa, name: &str, group: &str) -> Leaf {
    issuer.sign(&user_parameters(name, group))
}

fn workload_certificate(issuer: &TestCa, name: &str, group: &str) -> Leaf {
    let mut params = user_parameters(name, group);
    let id = format!("spiffe://example.com/{name}");
    params.subject_alt_names = vec![SanType::URI(id.try_into().expect("ASCII"))];
    issuer.sign(&params)
}

fn user_parameters(name: &str, group: &str) -> CertificateParams {
    let mut params = CertificateParams::new(Vec::<String>::new()).expect("no names are valid names");
    params.distinguished_name.push(DnType::CommonName, name);
    params.distinguished_name.push(DnType::OrganizationName, group);
    params.extended_key_usages = vec![ExtendedKeyUsagePurpose::ClientAuth];
    params
}

struct TlsCluster {
    cluster: Cluster,
    _dir: tempfile::TempDir,
    authority: TestCa,
}

impl TlsCluster {
    async fn start(user_ca: &TestCa) -> Self {
        let dir = tempfile::tempdir().expect("a temporary folder");
        let tls = dir.path().join("tls");
        let settings = Settings::nodes(1).with_env("CONFMAN_HTTP_TLS_DIR", tls.display().to_string());
        let mut cluster = Cluster::prepare(settings);
        let authority = TestCa::new();
        let identity = authority.issue(CertificateRole::Node, &cluster.id, cluster.ip(0));
        authority.write(&identity, &tls);
        cluster.start_node(0);
        let mut body = cluster.bootstrap_request();
        body.root_admins
            .push(Principal::parse("user:mtls/root").expect("a subject"));
        body.identity = Identity {
            client_ca_pem: Some(user_ca.certificate()),
            ..Identity::default()
        };
        let people = ["user:mtls/root", "user:mtls/ada", "user:mtls/bob", "user:mtls/web"];
        body.identity.humans.include.extend(people.map(str::to_owned));
        cluster.bootstrap(&body).await;
        Self {
            cluster,
            _dir: dir,
            authority,
        }
    }

    fn client(&self, login: Option<&Leaf>) -> Client {
        let tls = tls_client(Some(&self.authority), login);
        // Client certificates are checked in the handshake, so use a new connection for each request.
        let builder = Client::builder()
            .tls_backend_preconfigured(tls)
            .pool_max_idle_per_host(0);
        let builder = builder.no_proxy();
        builder.build().expect("a client can be built")
    }

    async fn send(&self, client: &Client, method: Method, path: &str, body: Value) -> reqwest::Result<Response> {
        let url = format!("https://{}/api/v1{path}", self.cluster.http_address(0));
        client.request(method, url).json(&body).send().await
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn certificate_users_can_review_and_others_are_rejected() {
    let user_ca = TestCa::new();
    let tls_cluster = TlsCluster::start(&user_ca).await;
    let root = tls_cluster.client(Some(&user_certificate(&user_ca, "root", "platform")));
    let ada = tls_cluster.client(Some(&user_certificate(&user_ca, "ada", "team-a")));
    let bob = tls_cluster.client(Some(&user_certificate(&user_ca, "bob", "team-a")));
    let whoami = eventually("the client CA is in force", async || {
        let response = tls_cluster.send(&ada, Method::GET, "/whoami", Value::Null).await;
        let response = response.map_err(|error| error.to_string())?;
        let whoami: Value = response.json().await.map_err(|error| error.to_string())?;
        (whoami["principal"] == "user:mtls/ada")
            .then_some(whoami.clone())
            .ok_or(whoami.to_string())
    })
    .await;
    assert_eq!(whoami["groups"], json!(["group:mtls/team-a"]));
    assert_eq!(whoami["credential"], "clientCertificate");

    let roles = json!({"publisher": ["group:mtls/team-a"]});
    let apps = json!({"path": "/apps", "settings": {"governance": {"inherit": true, "roles": roles}}});
    let created = tls_cluster.send(&root, Method::POST, "/namespaces", apps).await;
    assert_eq!(created.expect("an answer").status(), 201);
    let submitted = json!({"namespace": "/apps", "key": "colour", "value": "blue"});
    let submitted = tls_cluster
        .send(&ada, Method::POST, "/publish-requests", submitted)
        .await;
    let submitted: Value = submitted.expect("an answer").json().await.expect("a request");
    let path = format!("{}/approve", request_path(&submitted));
    let decision = json!({"digest": submitted["digest"]});
    let own = tls_cluster.send(&ada, Method::POST, &path, decision.clone()).await;
    let own: Problem = own.expect("an answer").json().await.expect("a problem");
    assert_eq!(own.kind(), Some(ProblemType::SelfApproval), "{own:?}");
    let service = tls_cluster.client(Some(&workload_certificate(&user_ca, "web", "team-a")));
    let refused = tls_cluster.send(&service, Method::POST, &path, decision.clone()).await;
    assert_eq!(refused.expect("an answer").status(), 403);
    assert!(tls_cluster.cluster.log(0).contains("notHuman"));
    let unnamed = tls_cluster.client(Some(&user_certificate(&user_ca, "billing", "team-a")));
    let refused = tls_cluster.send(&unnamed, Method::POST, &path, decision.clone()).await;
    assert_eq!(refused.expect("an answer").status(), 403);
    let approved = tls_cluster.send(&bob, Method::POST, &path, decision).await;
    let approved: Value = approved.expect("an answer").json().await.expect("a request");
    assert_eq!(approved["state"], "Published", "{approved}");

    // A machine's request needs one more person.
    let change = json!({"namespace": "/apps", "key": "colour", "value": "red"});
    let submitted = tls_cluster
        .send(&service, Method::POST, "/publish-requests", change)
        .await;
    let submitted: Value = submitted.expect("an answer").json().await.expect("a request");
    let path = format!("{}/approve", request_path(&submitted));
    for (approver, is_published) in [(&ada, false), (&bob, true)] {
        let decision = json!({"digest": submitted["digest"]});
        let answer = tls_cluster.send(approver, Method::POST, &path, decision).await;
        let request: Value = answer.expect("an answer").json().await.expect("a request");
        assert_eq!(request["state"] == "Published", is_published, "{request}");
    }

    let stranger = tls_cluster.client(Some(&user_certificate(&TestCa::new(), "root", "platform")));
    let rejected = tls_cluster.send(&stranger, Method::GET, "/whoami", Value::Null).await;
    assert!(rejected.is_err(), "the handshake must fail: {rejected:?}");
    let anonymous = tls_cluster.client(None);
    let nobody = tls_cluster.send(&anonymous, Method::GET, "/whoami", Value::Null).await;
    assert_eq!(nobody.expect("an answer").status(), 401);
}
