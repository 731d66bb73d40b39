//! Conversion between types that have the same JSON form.

use serde::Serialize;
use serde::de::DeserializeOwned;
use serde_json::json;

use crate::error::Error;

/// A typed object as a dynamic one, or a part of our CRD as the Kubernetes type that it mirrors.
pub(super) fn convert<T: DeserializeOwned>(from: &impl Serialize) -> Result<T, Error> {
    serde_json::from_value(json!(from)).map_err(|_| Error::Incomplete("valid Kubernetes representation"))
}
