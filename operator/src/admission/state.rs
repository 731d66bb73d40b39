//! State shared by the admission handlers.

use std::sync::Arc;

use super::lookup::Lookup;
use super::metrics::Metrics;
use super::signer::Signer;

/// What every review works with.
#[derive(Clone)]
pub struct Admission {
    /// Signs what people ask for.
    pub signer: Arc<Signer>,
    /// Reads the objects that a review refers to.
    pub lookup: Lookup,
    /// Counts them.
    pub metrics: Metrics,
}
