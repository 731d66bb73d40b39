//! `/ui/config.json`: how the console logs in.

use serde::Serialize;

/// Who serves the console, and so how people log in.
#[derive(Clone, Debug, PartialEq, Eq, Serialize)]
#[serde(tag = "mode", rename_all = "camelCase")]
pub enum Login {
    /// A node: OIDC, or a pasted token.
    Node {
        /// The issuers that have a client for the console.
        providers: Vec<Provider>,
    },
    /// `confman-node dev`: also a switch between the sample users.
    Dev {
        /// The issuers that have a client for the console.
        providers: Vec<Provider>,
        /// The sample users.
        users: Vec<SampleUser>,
    },
    /// `kubectl confman ui`: the kubeconfig's user.
    Kubectl {
        /// Name of the kubeconfig context.
        context: String,
    },
}

/// An OIDC provider for the authorization code flow with PKCE.
#[derive(Clone, Debug, PartialEq, Eq, Serialize)]
#[serde(rename_all = "camelCase")]
pub struct Provider {
    /// Its realm.
    pub name: String,
    /// Its issuer URL.
    pub issuer: String,
    /// The console's public client.
    pub client_id: String,
    /// The scopes to request.
    pub scopes: Vec<String>,
    /// URLs on the other origins that the login calls.
    #[serde(skip)]
    pub origins: Vec<String>,
}

/// A user of dev mode.
#[derive(Clone, Debug, PartialEq, Eq, Serialize)]
pub struct SampleUser {
    /// Their name.
    pub name: String,
    /// A bearer token.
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

/// The origin of an https URL; none if it could add a directive or a wildcard to the policy.
fn origin(url: &str) -> Option<&str> {
    const SCHEME: &str = "https://";
    let host = url.strip_prefix(SCHEME)?.split('/').next()?;
    let is_host = |byte: u8| byte.is_ascii_alphanumeric() || b".-:".contains(&byte);
    let is_plain = !host.is_empty() && host.bytes().all(is_host);
    url.get(..SCHEME.len() + host.len()).filter(|_| is_plain)
}
