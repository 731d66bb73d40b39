//! Reads values as an application pod would: over HTTP, with an API key.

use confman_api::client::{Client, ClientOptions, Credential};
use confman_api::ids::{ConfigKey, NamespacePath};
use confman_api::reading::Consistency;
use serde_json::Value;

use crate::world::World;

pub(crate) const READER_API_KEY: &str = "confman_test_0123456789abcdef0123456789abcdef";

impl World {
    /// Returns an application's client for the first `count` nodes.
    pub(crate) fn reader(&self, count: u8) -> Client {
        let options = ClientOptions {
            endpoints: (0..count).map(|ordinal| self.nodes.http_url(ordinal)).collect(),
            credential: Credential::ApiKey(READER_API_KEY.to_owned()),
            ca_pem: None,
            timeout: std::time::Duration::from_secs(5),
        };
        Client::new(&options).expect("a client can be built")
    }

    pub(crate) fn http_client(&self) -> Client {
        self.reader(self.nodes.count())
            .with_consistency(Consistency::Linearizable)
    }

    /// Reads a key of `/teams/payments` over HTTP.
    pub(crate) async fn read(&self, key: &str) -> Option<Value> {
        let (path, key) = payments_key(key);
        let view = self.http_client().get_value(&path, &key).await.expect("it can be read");
        view.map(|view| serde_json::to_value(view).expect("a view is JSON"))
    }
}

pub(crate) fn payments_key(key: &str) -> (NamespacePath, ConfigKey) {
    let path = NamespacePath::parse("/teams/payments").expect("a path");
    (path, ConfigKey::parse(key).expect("a key"))
}
