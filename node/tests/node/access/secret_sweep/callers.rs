//! The kinds of caller, their roles, and the oracle that says which of them are granted secrets.

use std::collections::BTreeMap;

use base64::Engine as _;
use base64::engine::general_purpose::STANDARD;
use confman_api::readers::Protocol;
use confman_api::routes::{Port, Route};
use confman_core::login::{LoginToken, RequestHead, derive_public_key};
use confman_core::principal::Principal;
use confman_launcher::certificates::Leaf;
use confman_launcher::wait::{DEADLINE, ensure, eventually};
use confman_node::cli::dev::DevUsers;
use confman_node::net::tls::CertificateRole;
use confman_node::time::now;
use confman_oidc_testing::Signer;
use proptest::test_runner::TestRng;
use rcgen::{CertificateParams, DnType, ExtendedKeyUsagePurpose, SanType};
use reqwest::{Client, Method};
use serde_json::json;

use super::cases::Case;
use super::world::{ELSEWHERE, LAST_KEY, TOP, World, pick, shuffle};
use crate::harness::certificates::{TestCa, tls_client};
use crate::harness::cluster::Cluster;
use crate::harness::http::{HttpResponse, streaming_client};

pub(super) const HTTPS_PORT: u16 = 8443;
const SECRET_READER: &str = "secretReader";
const VIEWER: &str = "viewer";
/// Stands for `editor`, `publisher` or `admin`, as the seed chooses.
const HIGHER: &str = "higher";
/// The only client certificate that a rule makes a person.
const CERTIFIED_PERSON: &str = "certified-person";

/// A caller's name and login, its roles above the secrets, and its roles in only the namespaces that inherit them.
type Row = (&'static str, Login, &'static [&'static str], &'static [&'static str]);

const CALLERS: &[Row] = &[
    ("no-role", Login::Sso, &[], &[]),
    ("viewer", Login::Sso, &[VIEWER], &[]),
    ("viewer-by-group", Login::SsoGroup, &[VIEWER], &[]),
    ("editor", Login::Sso, &["editor"], &[]),
    ("publisher", Login::Sso, &["publisher"], &[]),
    ("admin", Login::Sso, &["admin", VIEWER], &[]),
    ("secret-reader", Login::SsoGroup, &[HIGHER, SECRET_READER], &[]),
    ("secret-reader-below", Login::Sso, &[VIEWER], &[SECRET_READER]),
    ("kubectl-viewer", Login::Kubernetes, &[VIEWER, HIGHER], &[]),
    (
        "kubectl-secret-reader",
        Login::Kubernetes,
        &[VIEWER, SECRET_READER],
        &[],
    ),
    (CERTIFIED_PERSON, Login::Certificate, &[VIEWER], &[]),
    ("anonymous", Login::Anonymous, &[VIEWER], &[]),
    ("stranger", Login::StaticKey, &[VIEWER], &[]),
    ("reader", Login::StaticKey, &["admin"], &[]),
    ("key-higher", Login::IssuedKey, &[HIGHER], &[]),
    ("key-viewer-below", Login::IssuedKey, &[], &[VIEWER]),
    ("key-in-scope", Login::ScopedKey, &[VIEWER], &[]),
    ("key-out-of-scope", Login::ForeignKey, &[VIEWER, SECRET_READER], &[]),
    ("pod-viewer", Login::ServiceAccount, &[VIEWER, HIGHER], &[]),
    (
        "pod-secret-reader",
        Login::ServiceAccount,
        &[HIGHER, SECRET_READER],
        &[],
    ),
    ("pod-viewer-below", Login::ServiceAccount, &[HIGHER], &[VIEWER]),
    ("job-viewer", Login::JobGroup, &[VIEWER], &[]),
    ("job-higher", Login::JobGroup, &[HIGHER], &[]),
    ("job-no-role", Login::JobGroup, &[], &[]),
    ("workload-viewer", Login::Spiffe, &[VIEWER], &[]),
];

#[derive(Clone, Copy)]
enum Login {
    Sso,
    /// Like `Sso`, with roles that are granted to a group.
    SsoGroup,
    Kubernetes,
    Certificate,
    Anonymous,
    StaticKey,
    IssuedKey,
    /// An issued key whose scope has the sites, but not the root.
    ScopedKey,
    /// An issued key whose scope has no secrets.
    ForeignKey,
    ServiceAccount,
    /// A token of an issuer of machines, with roles that are granted to a group.
    JobGroup,
    Spiffe,
}

impl Login {
    fn is_machine(self) -> bool {
        !matches!(
            self,
            Self::Sso | Self::SsoGroup | Self::Kubernetes | Self::Certificate | Self::Anonymous
        )
    }
}

/// How deep a namespace is. A role or scope covers its own level and the later ones.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum Level {
    Root,
    App,
    Child,
}

enum Credential {
    /// Also for a client certificate, which is part of the connection.
    None,
    Key(String),
    Token(String),
    Kubernetes,
}

pub(super) struct Caller {
    pub(super) name: &'static str,
    /// Whether the sweep expects this caller to have the role for every request.
    pub(super) is_most_powerful: bool,
    is_machine: bool,
    subject: String,
    roles: Vec<(&'static str, Level)>,
    /// `None` if the scope has no namespace of the sweep.
    scope: Option<Level>,
    credential: Credential,
    origin: String,
    http: Client,
}

impl Caller {
    fn new(name: &'static str, origin: String) -> Self {
        Self {
            name,
            is_most_powerful: false,
            is_machine: false,
            subject: String::new(),
            roles: Vec::new(),
            scope: Some(Level::Root),
            credential: Credential::None,
            origin,
            http: streaming_client(),
        }
    }

    /// The oracle: `secretReader` grants secrets, and so does `viewer` itself to a machine. No other role does.
    pub(super) fn is_granted(&self, level: Level) -> bool {
        self.roles_at(level)
            .any(|role| role == SECRET_READER || (self.is_machine && role == VIEWER))
    }

    pub(super) fn may_read(&self, level: Level) -> bool {
        self.roles_at(level).any(|role| role != SECRET_READER)
    }

    fn roles_at(&self, level: Level) -> impl Iterator<Item = &'static str> {
        let is_in_scope = self.scope.is_some_and(|scope| scope <= level);
        let roles = self.roles.iter().filter(move |(_, from)| is_in_scope && *from <= level);
        roles.map(|(role, _)| *role)
    }

    /// Sends `case` over a kept connection. Of a stream, returns everything up to the event of [`LAST_KEY`].
    pub(super) async fn ask(&self, cluster: &Cluster, route: &Route, case: &Case) -> HttpResponse {
        let method = Method::from_bytes(route.method.name().as_bytes()).expect("a method");
        let url = format!("{}{}", self.origin, case.target(route));
        let mut request = self.http.request(method, url).timeout(DEADLINE);
        let credential = self.credential_header(cluster, route, case);
        for (name, value) in case.headers.iter().cloned().chain(credential) {
            request = request.header(name, value);
        }
        if !case.body.is_empty() {
            request = request.body(case.body.clone());
        }

        let context = format!("{} gets an answer to {:?} {case}", self.name, route.id);
        let mut response = request.send().await.expect(&context);
        let (status, headers) = (response.status().as_u16(), response.headers().clone());
        let is_stream = headers.get("content-type").is_some_and(|it| it == "text/event-stream");
        let (mut text, last_event) = (String::new(), format!(r#""key":"{LAST_KEY}""#));
        while let Some(chunk) = response.chunk().await.expect(&context) {
            text.push_str(&String::from_utf8_lossy(&chunk));
            if is_stream && text.contains(&last_event) {
                break;
            }
        }
        HttpResponse { status, headers, text }
    }

    /// An API key travels where the clients of each protocol put it.
    fn credential_header(&self, cluster: &Cluster, route: &Route, case: &Case) -> Option<(&'static str, String)> {
        let authorization = match (&self.credential, route.protocol()) {
            (Credential::None, _) => return None,
            (Credential::Key(key), Protocol::Http | Protocol::Unknown) => return Some(("x-api-key", key.clone())),
            (Credential::Key(key), Protocol::Consul) => return Some(("x-consul-token", key.clone())),
            (Credential::Key(key), Protocol::Spring) => format!("Basic {}", STANDARD.encode(format!("user:{key}"))),
            (Credential::Key(key), Protocol::Azure) => {
                format!("HMAC-SHA256 Credential={key}&SignedHeaders=host&Signature=AA==")
            }
            (Credential::Token(token), _) => format!("Bearer {token}"),
            (Credential::Kubernetes, _) => {
                let key = [1; 32];
                let stamp = cluster.stamper.login(self.name, derive_public_key(&key), now());
                let header = |name: &str| Some(case.headers.iter().find(|(given, _)| *given == name)?.1.clone());
                let head = RequestHead::new(route.method.name(), case.target(route), header);
                let token = LoginToken::sign(stamp, &key, (head, case.body.as_bytes()), now());
                format!("Bearer {}", token.encode())
            }
        };
        Some(("authorization", authorization))
    }
}

pub(super) struct Callers {
    pub(super) root_admin: Caller,
    operator: Caller,
    scraper: Caller,
    /// Those of [`CALLERS`], in random order.
    pub(super) others: Vec<Caller>,
}

impl Callers {
    pub(super) async fn log_in(cluster: &Cluster, world: &World, admins: &DevUsers, random: &mut TestRng) -> Self {
        let issuers = Issuers {
            cluster,
            world,
            signer: Signer::es256("sweep"),
            authority: TestCa::new(),
        };
        Box::pin(issuers.trust()).await;

        let mut others = Vec::new();
        for &(name, login, above, below) in CALLERS {
            let mut caller = Box::pin(issuers.log_in(name, login)).await;
            let higher = pick(random, &["editor", "publisher", "admin"]);
            for (roles, level) in [(above, Level::Root), (below, Level::Child)] {
                let chosen = roles.iter().map(|role| if *role == HIGHER { higher } else { *role });
                caller.roles.extend(chosen.map(|role| (role, level)));
            }
            others.push(caller);
        }
        shuffle(random, &mut others);

        let root_admin = Caller {
            is_most_powerful: true,
            roles: vec![("admin", Level::Root)],
            credential: Credential::Token(admins.issue_token("ada")),
            ..Caller::new("root-admin", format!("http://{}", cluster.http_address(0)))
        };
        // What the operator reads ends up in Kubernetes objects, so its `viewer` role grants no secrets.
        let certificate = cluster
            .authority
            .issue(CertificateRole::Operator, &cluster.id, cluster.ip(0));
        let operator = Caller {
            is_most_powerful: true,
            subject: Principal::operator().to_string(),
            roles: vec![(VIEWER, Level::Child)],
            http: certified_client(cluster, &certificate),
            ..Caller::new("operator", cluster.internal_url(0))
        };
        let scraper = Caller {
            is_most_powerful: true,
            ..Caller::new("scraper", format!("http://{}", cluster.metrics_address(0)))
        };
        Self {
            root_admin,
            operator,
            scraper,
            others,
        }
    }

    pub(super) fn most_powerful(&self, port: Port) -> &Caller {
        match port {
            Port::Public => &self.root_admin,
            Port::Internal => &self.operator,
            Port::Metrics => &self.scraper,
        }
    }

    /// Grants each role at each site. The seed chooses whether the secret's namespace has the role or inherits it.
    /// With `leaks`, each role comes with `secretReader`.
    pub(super) async fn grant(&self, world: &World, leaks: bool, random: &mut TestRng) {
        let mut grants = BTreeMap::<String, Vec<(&str, &str)>>::new();
        for caller in self.others.iter().chain([&self.operator]) {
            // The sweep grants `secretReader` to neither of these.
            let is_excluded = caller.subject == self.operator.subject || caller.subject.starts_with("user:anonymous/");
            for &(role, level) in &caller.roles {
                for site in &world.sites {
                    let namespaces = if level == Level::Child {
                        vec![format!("{}/eu", site.app), format!("{}/us", site.app)]
                    } else {
                        vec![pick(random, &[&site.folder, &site.app]).clone()]
                    };
                    for namespace in namespaces {
                        let subject = caller.subject.as_str();
                        let granted = grants.entry(namespace).or_default();
                        granted.push((role, subject));
                        if leaks && !is_excluded && !granted.contains(&(SECRET_READER, subject)) {
                            granted.push((SECRET_READER, subject));
                        }
                    }
                }
            }
        }
        for (namespace, grants) in &grants {
            add_roles(world, namespace, grants).await;
        }
    }

    /// Grants the same roles at the root, but makes nobody else a root admin.
    pub(super) async fn grant_at_root(&self, world: &World) {
        let mut grants = Vec::new();
        for caller in &self.others {
            let above = caller.roles.iter().filter(|(_, level)| *level == Level::Root);
            let roles = above.map(|(role, _)| if *role == "admin" { "publisher" } else { *role });
            grants.extend(roles.map(|role| (role, caller.subject.as_str())));
        }
        add_roles(world, "/", &grants).await;
    }
}

/// `grants` has pairs of a role and a subject.
async fn add_roles(world: &World, namespace: &str, grants: &[(&str, &str)]) {
    let path = format!("/namespaces{namespace}:roles");
    let mut settings = world.ada.get(&path).await.json();
    for &(role, subject) in grants {
        let mut subjects = settings["roles"][role].as_array().cloned().unwrap_or_default();
        subjects.push(json!(subject));
        settings["roles"][role] = json!(subjects);
    }
    world.govern(&path, &settings).await;
}

fn certified_client(cluster: &Cluster, certificate: &Leaf) -> Client {
    let tls = tls_client(Some(&cluster.authority), Some(certificate));
    let builder = Client::builder().tls_backend_preconfigured(tls).no_proxy();
    builder.build().expect("a client can be built")
}

/// Issues the credentials. The signing key is configured inline, so the node never contacts an issuer.
struct Issuers<'a> {
    cluster: &'a Cluster,
    world: &'a World,
    signer: Signer,
    authority: TestCa,
}

impl Issuers<'_> {
    /// Makes the cluster accept every kind of login.
    async fn trust(&self) {
        let mut identity = self.world.ada.get("/admin/identity").await.json();
        let keys = json!({"inline": json!({"keys": [self.signer.jwk()]}).to_string()});
        let issuers = identity["issuers"].as_array_mut().expect("a list");
        for (realm, subjects) in [
            ("corp", "people"),
            ("ci", "machines"),
            ("kubernetes", "serviceAccounts"),
        ] {
            let groups = (realm != "kubernetes").then_some("groups");
            issuers.push(json!({
                "realm": realm, "url": issuer_url(realm), "audiences": ["confman"], "subjects": subjects, "keys": keys,
                "groupsClaim": groups,
            }));
        }
        let people = identity["humans"]["include"].as_array_mut().expect("a list");
        people.push(json!(format!("user:mtls/{CERTIFIED_PERSON}")));
        identity["clientCaPem"] = json!(self.authority.certificate());
        identity["anonymousReads"] = json!(true);
        self.world.govern("/admin/identity", &identity).await;

        let url = format!("{}/api/v1/whoami", self.https_origin());
        eventually("the client CA is in force", async || {
            let client = self.client_with_certificate(CERTIFIED_PERSON, false);
            let response = client.get(&url).send().await.map_err(|error| error.to_string())?;
            let whoami = response.text().await.map_err(|error| error.to_string())?;
            ensure(whoami.contains(CERTIFIED_PERSON), whoami)
        })
        .await;
    }

    async fn log_in(&self, name: &'static str, login: Login) -> Caller {
        let (subject, credential) = match login {
            Login::Sso => (format!("user:corp/{name}"), self.token("corp", name)),
            Login::SsoGroup => (format!("group:corp/{name}-team"), self.token("corp", name)),
            Login::JobGroup => (format!("group:ci/{name}-team"), self.token("ci", name)),
            Login::ServiceAccount => {
                let token = self.token("kubernetes", &format!("system:serviceaccount:apps:{name}"));
                (format!("serviceaccount:apps/{name}"), token)
            }
            Login::Kubernetes => (format!("user:{name}"), Credential::Kubernetes),
            Login::Certificate | Login::Spiffe => (format!("user:mtls/{name}"), Credential::None),
            Login::Anonymous => ("user:anonymous/anonymous".to_owned(), Credential::None),
            Login::StaticKey => {
                let (reader, stranger) = (&self.cluster.reader_key, &self.cluster.stranger_key);
                let key = if name == "reader" { reader } else { stranger };
                (format!("key:{name}"), Credential::Key(key.clone()))
            }
            Login::IssuedKey => self.issue_key(name, None).await,
            Login::ScopedKey => self.issue_key(name, Some(TOP)).await,
            Login::ForeignKey => self.issue_key(name, Some(ELSEWHERE)).await,
        };
        let mut caller = Caller {
            is_machine: login.is_machine(),
            subject,
            credential,
            ..Caller::new(name, format!("http://{}", self.cluster.http_address(0)))
        };
        if matches!(login, Login::Certificate | Login::Spiffe) {
            caller.origin = self.https_origin();
            caller.http = self.client_with_certificate(name, login.is_machine());
        }
        if matches!(login, Login::ScopedKey) {
            caller.scope = Some(Level::App);
        }
        if matches!(login, Login::ForeignKey) {
            caller.scope = None;
        }
        caller
    }

    fn token(&self, realm: &str, name: &str) -> Credential {
        let (groups, expiry) = ([format!("{name}-team")], now().as_millis() / 1000 + 3600);
        let claims = json!({"iss": issuer_url(realm), "aud": "confman", "sub": name, "groups": groups, "exp": expiry});
        Credential::Token(self.signer.token(&claims))
    }

    /// Returns the key's subject and its secret.
    async fn issue_key(&self, name: &str, scope: Option<&str>) -> (String, Credential) {
        let mut body = json!({"name": name, "environment": "test"});
        if let Some(namespace) = scope {
            body["name"] = json!(format!("{}/{name}", namespace.trim_start_matches('/')));
            body["scope"] = json!({"namespace": namespace});
        }
        let issued = self.world.ada.post("/keys", body).await;
        issued.assert_status(201);
        let text = |member: &str| issued.json()[member].as_str().expect("text").to_owned();
        (text("principal"), Credential::Key(text("key")))
    }

    fn https_origin(&self) -> String {
        format!("https://{}", self.cluster.address(0, HTTPS_PORT))
    }

    fn client_with_certificate(&self, name: &str, has_spiffe_id: bool) -> Client {
        let mut parameters = CertificateParams::new(Vec::<String>::new()).expect("no names are valid names");
        parameters.distinguished_name.push(DnType::CommonName, name);
        parameters.extended_key_usages = vec![ExtendedKeyUsagePurpose::ClientAuth];
        if has_spiffe_id {
            let id = format!("spiffe://example.com/{name}");
            parameters.subject_alt_names = vec![SanType::URI(id.try_into().expect("ASCII"))];
        }
        certified_client(self.cluster, &self.authority.sign(&parameters))
    }
}

fn issuer_url(realm: &str) -> String {
    format!("https://{realm}.invalid")
}
