//! Conversion between types that have the same JSON form.

use serde::Serialize;
use serde::de::DeserializeOwned;
use serde_json::json;

use crate::error::Error;

/// Converts through JSON: a typed object to a dynamic one, or a CRD field to the Kubernetes type that it mirrors.
pub(super) fn convert<T: DeserializeOwned>(from: &impl Serialize) -> Result<T, Error> {
    serde_json::from_value(json!(from)).map_err(|_| Error::Incomplete("valid Kubernetes representation"))
}
