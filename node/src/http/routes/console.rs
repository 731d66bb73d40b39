//! The web console under `/ui/`. Its files are public; everything that it shows comes from the API.

use axum::body::Body;
use confman_console::{Login, Provider, SampleUser};
use confman_core::identity::Issuer;
use http::{Request, Response};

use crate::http::App;

/// The paths that serve the console or redirect to it.
pub(in crate::http) const PATTERNS: [&str; 4] = ["/", "/ui", "/ui/", "/ui/{*path}"];

/// A callback that returns the sample users of dev mode, each with a fresh token.
pub type SampleUsers = Box<dyn Fn() -> Vec<SampleUser> + Send + Sync>;

pub(in crate::http) fn serve_file(app: &App, request: &Request<Body>) -> Response<Body> {
    let cluster = app.reader.state().cluster();
    let issuers = cluster.iter().flat_map(|cluster| &cluster.identity.issuers);
    let providers = issuers.filter_map(login_provider).collect();
    let is_local = confman_console::loopback_host(request.headers()).is_some();
    let login = match app.sample_users.get().filter(|_| is_local) {
        Some(users) => Login::Dev {
            providers,
            users: users(),
        },
        None => Login::Node { providers },
    };
    confman_console::respond(request.uri().path(), request.headers(), &login).map(Body::from)
}

fn login_provider(issuer: &Issuer) -> Option<Provider> {
    let client = issuer.console.as_ref()?;
    Some(Provider {
        name: issuer.realm.clone(),
        issuer: issuer.url.clone(),
        client_id: client.client_id.clone(),
        scopes: client.requested_scopes(),
        origins: client.origins.clone(),
    })
}
