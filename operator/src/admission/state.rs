//! State shared by the admission handlers.

use std::sync::Arc;

use super::lookup::ApiServerLookup;
use super::metrics::Metrics;
use super::review::Denial;
use super::signer::Signer;
use crate::runtime::guards::AdmissionGuards;

#[derive(Clone)]
pub struct Admission {
    pub signer: Arc<Signer>,
    pub lookup: ApiServerLookup,
    pub metrics: Metrics,
    /// Tracks whether the admission policies, the webhook and the CRD rules are still as installed.
    pub guards: AdmissionGuards,
}

impl Admission {
    /// Fails unless the admission policies, webhook and CRD rules were intact at the last check and cover
    /// `kubernetes_namespace`. Call this before signing: without those guards, a stored statement proves nothing about
    /// its author.
    pub(crate) fn check_guards(&self, kubernetes_namespace: &str) -> Result<(), Denial> {
        let violation = self.guards.violation_in(kubernetes_namespace);
        violation.map_or(Ok(()), |violation| Err(Denial::internal(violation)))
    }

    /// Like [`Self::check_guards`], after a refresh.
    pub(super) async fn recheck_guards(&self, kubernetes_namespace: &str) -> Result<(), Denial> {
        let refreshed = self.guards.refresh(&self.lookup.client).await;
        refreshed.map_err(Denial::internal)?;
        self.check_guards(kubernetes_namespace)
    }
}
