//! Periodically compares the admission policies, the webhook and the CRDs with what was installed.

mod compare;
mod rules;
mod selectors;

use std::collections::BTreeSet;
use std::time::Duration;

use kube::api::{ApiResource, DynamicObject};
use kube::{Api, Client};
use tokio_util::sync::CancellationToken;

use crate::error::with_causes;
use crate::runtime::guards::{Guard, Guards};
use crate::telemetry::metrics::Metrics;

/// Time between two looks.
const LOOK_AGAIN: Duration = Duration::from_secs(10);

impl Guards {
    /// Looks again and again until `stop`, and says in the metrics what was seen.
    pub async fn watch(&self, client: &Client, metrics: &Metrics, stop: CancellationToken) {
        metrics.guarded(self.wrong().is_none());
        while self.look_later(client, &stop).await {
            metrics.guarded(self.wrong().is_none());
        }
    }

    /// The same without metrics, as a task of its own.
    pub(crate) async fn watch_in_background(self, client: Client, stop: CancellationToken) {
        while self.look_later(&client, &stop).await {}
    }

    /// Waits, then looks; false after `stop`.
    async fn look_later(&self, client: &Client, stop: &CancellationToken) -> bool {
        let goes_on = stop.run_until_cancelled(tokio::time::sleep(LOOK_AGAIN)).await.is_some();
        if goes_on {
            self.look(client).await;
        }
        goes_on
    }

    /// Looks once. What cannot be read for now is taken for what it was.
    pub async fn look(&self, client: &Client) {
        let looked = self.installed.iter().map(|guard| guard.look(client));
        let looked: Result<Vec<_>, _> = futures::future::join_all(looked).await.into_iter().collect();
        let looked = match looked {
            Ok(looked) => looked,
            Err(error) => {
                tracing::warn!(
                    error = with_causes(&error),
                    "cannot check admission policies, webhook and CRDs"
                );
                return;
            }
        };
        let (mut found, mut excluded) = (Vec::new(), BTreeSet::new());
        for guard in looked {
            match guard {
                Ok(namespaces) => excluded.extend(namespaces),
                Err(wrong) => found.push(wrong),
            }
        }
        *self.excluded.write() = excluded;
        let mut wrong = self.wrong.write();
        if *wrong != found {
            if found.is_empty() {
                tracing::info!("admission policies, webhook and CRDs are as installed; requests are relayed");
            } else {
                tracing::error!(
                    ?found,
                    "admission policies, webhook or CRDs are not as installed; nothing is relayed"
                );
            }
            *wrong = found;
        }
    }
}

impl Guard {
    /// The Kubernetes namespaces that it leaves out, or what is wrong with it.
    async fn look(&self, client: &Client) -> kube::Result<Result<BTreeSet<String>, String>> {
        let api = Api::<DynamicObject>::all_with(client.clone(), &ApiResource::from_gvk(&self.kind));
        let (kind, name) = (&self.kind.kind, &self.name);
        let mut found = match api.get_opt(name).await {
            Ok(Some(found)) => found,
            Ok(None) => return Ok(Err(format!("{kind} {name} is missing"))),
            // It may be gone with the right to see it.
            Err(kube::Error::Api(status)) if status.code == 403 => {
                return Ok(Err(format!("{kind} {name} cannot be read: {}", status.message)));
            }
            Err(error) => return Err(error),
        };
        if found.metadata.deletion_timestamp.is_some() {
            return Ok(Err(format!("{kind} {name} is being deleted")));
        }
        let excluded = selectors::take_excluded_namespaces(&mut found.data);
        let wrong = if self.is_definition() {
            rules::missing(&self.installed, &found.data).map(|rule| format!("{kind} {name} lacks a rule at {rule}"))
        } else {
            let altered = compare::difference(&self.installed, &found.data);
            altered.map(|place| format!("{kind} {name} was altered at {place}"))
        };
        Ok(wrong.map_or(Ok(excluded), Err))
    }
}
