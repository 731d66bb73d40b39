//! The content of `/ui/config.json`, which tells the console how users log in.

use serde::Serialize;

/// The login methods that the console offers, which depend on what serves it.
#[derive(Clone, Debug, PartialEq, Eq, Serialize)]
#[serde(tag = "mode", rename_all = "camelCase")]
pub enum Login {
    /// Served by a node: OIDC, or a pasted token.
    Node { providers: Vec<Provider> },
    /// Served by `confman-node dev`: also a switch between sample users.
    Dev {
        providers: Vec<Provider>,
        users: Vec<SampleUser>,
    },
    /// Served by `kubectl confman ui`: acts as the kubeconfig's user.
    Kubectl { context: String },
}

/// An OIDC provider for the authorization code flow with PKCE.
#[derive(Clone, Debug, PartialEq, Eq, Serialize)]
#[serde(rename_all = "camelCase")]
pub struct Provider {
    pub name: String,
    pub issuer: String,
    pub client_id: String,
    pub scopes: Vec<String>,
    /// URLs on other origins that the browser must reach during login.
    #[serde(skip)]
    pub origins: Vec<String>,
}

#[derive(Clone, Debug, PartialEq, Eq, Serialize)]
pub struct SampleUser {
    pub name: String,
    pub token: String,
}

impl Login {
    /// The origins that the console may connect to, besides its own.
    pub(crate) fn origins(&self) -> impl Iterator<Item = &str> {
        let providers = match self {
            Self::Node { providers } | Self::Dev { providers, .. } => providers.as_slice(),
            Self::Kubectl { .. } => &[],
        };
        let urls = providers
            .iter()
            .flat_map(|provider| [&provider.issuer].into_iter().chain(&provider.origins));
        urls.filter_map(|url| origin(url))
    }
}

/// Returns the origin of an https URL, or `None` if it could inject a directive or wildcard into the Content Security
/// Policy.
fn origin(url: &str) -> Option<&str> {
    const SCHEME: &str = "https://";
    let host = url.strip_prefix(SCHEME)?.split('/').next()?;
    let is_host = |byte: u8| byte.is_ascii_alphanumeric() || b".-:".contains(&byte);
    let is_plain = !host.is_empty() && host.bytes().all(is_host);
    url.get(..SCHEME.len() + host.len()).filter(|_| is_plain)
}
