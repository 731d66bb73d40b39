//! Stops a typed value at which `import` would stop, because it looks like a credential, before anything is stored.

use std::collections::BTreeMap;

use clap::builder::{PossibleValuesParser, TypedValueParser as _};
use confman_api::change_set::ChangeSetBody;
use confman_api::setting_name::to_shown;
use confman_api::value::ConfigValue;
use confman_formats::locate_credential;
use confman_formats::options::CredentialPolicy;

use crate::client::nodes::NodeConnection;
use crate::failure::{Failure, FailureKind};

/// The flag of `import`, without `skip`: nobody types a value to have it left out.
#[derive(Clone, Copy, Debug, Default, clap::Args)]
pub(crate) struct CredentialsFlag {
    /// Also submit values that look like credentials, although their keys are not secret.
    #[arg(long, value_parser = PossibleValuesParser::new(["allow"]).map(|_| CredentialPolicy::Allow))]
    pub(crate) credentials: Option<CredentialPolicy>,
}

impl CredentialsFlag {
    /// Finds the credentials among new `values`, by key, unless the flag allows them. `None` is a deletion.
    pub(crate) fn find<'v>(self, values: impl IntoIterator<Item = (&'v str, Option<&'v ConfigValue>)>) -> Credentials {
        let mut places = BTreeMap::new();
        if self.credentials != Some(CredentialPolicy::Allow) {
            for (key, value) in values {
                if let Some(place) = value.and_then(|value| locate_credential(key, value)) {
                    places.insert(key.to_owned(), place);
                }
            }
        }
        Credentials { places }
    }
}

#[must_use]
pub(crate) struct Credentials {
    /// For each key, where its value has the first one.
    places: BTreeMap<String, String>,
}

impl Credentials {
    /// Fails if there is any. This is for a Kubernetes object, which shows even the value of a secret key.
    pub(crate) fn refuse(&self) -> Result<(), Failure> {
        if self.places.is_empty() {
            return Ok(());
        }
        let places: Vec<_> = self.places.values().map(|place| to_shown(place)).collect();
        Err(FailureKind::Usage.with_message(format!(
            "{}: this looks like a credential, which reviewers and the history would show.\nSubmit a reference to it \
             with `submit --secret-ref`, or use `submit --draft` once a schema marks its key x-confman-encrypted.\nTo \
             store it as plain text, add --credentials allow",
            places.join("; ")
        )))
    }

    /// Fails unless the nodes would mask each of them, which a dry run of `body` tells. This is for values that go
    /// only to the nodes.
    pub(crate) async fn refuse_unless_secret(
        mut self,
        nodes: &NodeConnection,
        body: &ChangeSetBody,
    ) -> Result<(), Failure> {
        if self.places.is_empty() {
            return Ok(());
        }
        let plan = Box::pin(nodes.client.plan_change_set(body)).await;
        let plan = plan.map_err(|error| nodes.to_failure(&format!("change {}", body.namespace), &error))?;
        for change in plan.key_changes().iter().filter(|change| change.sensitive) {
            self.places.remove(change.key.as_str());
        }
        self.refuse()
    }
}
