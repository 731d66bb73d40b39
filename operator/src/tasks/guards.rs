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
use crate::runtime::guards::{AdmissionGuards, GuardObject};
use crate::runtime::signal::sleep_unless_stopped;
use crate::telemetry::metrics::Metrics;

const CHECK_INTERVAL: Duration = Duration::from_secs(10);

impl AdmissionGuards {
    /// Checks the guards every `CHECK_INTERVAL` until `stop` is cancelled, and exports the result as a metric.
    pub async fn watch(&self, client: &Client, metrics: &Metrics, stop: CancellationToken) {
        metrics.set_admission_intact(self.violation().is_none());
        while self.wait_and_check(client, &stop).await {
            metrics.set_admission_intact(self.violation().is_none());
        }
    }

    /// Like `watch`, but without metrics and taking ownership, so that it can be spawned.
    pub(crate) async fn watch_in_background(self, client: Client, stop: CancellationToken) {
        while self.wait_and_check(&client, &stop).await {}
    }

    /// Waits for `CHECK_INTERVAL`, then checks. Returns false if `stop` was cancelled.
    async fn wait_and_check(&self, client: &Client, stop: &CancellationToken) -> bool {
        let is_running = sleep_unless_stopped(CHECK_INTERVAL, stop).await;
        if is_running {
            self.check(client).await;
        }
        is_running
    }

    /// Compares every guard object with the install manifest once. Keeps the previous result if the API server is
    /// unavailable.
    pub async fn check(&self, client: &Client) {
        let results = self.expected.iter().map(|guard| guard.check(client));
        let results: Result<Vec<_>, _> = futures::future::join_all(results).await.into_iter().collect();
        let results = match results {
            Ok(results) => results,
            Err(error) => {
                let error = with_causes(&error);
                tracing::warn!(error, "cannot check admission policies, webhook and CRDs");
                return;
            }
        };
        let (mut found, mut excluded) = (Vec::new(), BTreeSet::new());
        for guard in results {
            match guard {
                Ok(namespaces) => excluded.extend(namespaces),
                Err(violation) => found.push(violation),
            }
        }
        *self.excluded_namespaces.write() = excluded;
        let mut violations = self.violations.write();
        if *violations != found {
            if found.is_empty() {
                tracing::info!("admission policies, webhook and CRDs are as installed; requests are relayed");
            } else {
                tracing::error!(
                    ?found,
                    "admission policies, webhook or CRDs are not as installed; nothing is relayed"
                );
            }
            *violations = found;
        }
    }
}

impl GuardObject {
    /// Compares the live object with the manifest. Returns the Kubernetes namespaces that it excludes from the webhook;
    /// the inner error describes a missing, unreadable or altered object.
    async fn check(&self, client: &Client) -> kube::Result<Result<BTreeSet<String>, String>> {
        let api = Api::<DynamicObject>::all_with(client.clone(), &ApiResource::from_gvk(&self.kind));
        let (kind, name) = (&self.kind.kind, &self.name);
        let mut found = match api.get_opt(name).await {
            Ok(Some(found)) => found,
            Ok(None) => return Ok(Err(format!("{kind} {name} is missing"))),
            // The object may have been removed together with the permission to read it.
            Err(kube::Error::Api(status)) if status.code == 403 => {
                return Ok(Err(format!("{kind} {name} cannot be read: {}", status.message)));
            }
            Err(error) => return Err(error),
        };
        if found.metadata.deletion_timestamp.is_some() {
            return Ok(Err(format!("{kind} {name} is being deleted")));
        }
        let excluded = selectors::take_excluded_namespaces(&mut found.data);
        let violation = if self.is_guarded_crd() {
            rules::first_missing_rule(&self.expected, &found.data)
                .map(|rule| format!("{kind} {name} lacks a rule at {rule}"))
        } else {
            let altered = compare::first_difference(&self.expected, &found.data);
            altered.map(|path| format!("{kind} {name} was altered at {path}"))
        };
        Ok(violation.map_or(Ok(excluded), Err))
    }
}
