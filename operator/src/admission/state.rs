//! State shared by the admission handlers.

use std::sync::Arc;

use super::lookup::Lookup;
use super::metrics::Metrics;
use super::review::Denial;
use super::signer::Signer;
use crate::runtime::guards::AdmissionGuards;

/// What every review works with.
#[derive(Clone)]
pub struct Admission {
    /// Signs what people ask for.
    pub signer: Arc<Signer>,
    /// Reads the objects that a review refers to.
    pub lookup: Lookup,
    /// Counts them.
    pub metrics: Metrics,
    /// Whether the policies, the webhook and the CRD rules are as installed.
    pub guards: AdmissionGuards,
}

impl Admission {
    /// Fails unless the guards were intact at the last check, and cover `kubernetes_namespace`. Call it before signing anything
    /// that is stored there: without them, a stored statement proves nothing about its author.
    pub fn check_guards(&self, kubernetes_namespace: &str) -> Result<(), Denial> {
        let violation = self.guards.violation_in(kubernetes_namespace);
        violation.map_or(Ok(()), |violation| Err(Denial::internal(violation)))
    }
}
