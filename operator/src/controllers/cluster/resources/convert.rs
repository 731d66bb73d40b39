//! Conversion between types that have the same JSON form.

use serde::Serialize;
use serde::de::DeserializeOwned;
use serde_json::json;

/// A typed object as a dynamic one, or a part of our CRD as the Kubernetes type that it mirrors.
pub(super) fn convert<T: DeserializeOwned>(from: &impl Serialize) -> T {
    serde_json::from_value(json!(from)).expect("both types have the same JSON form")
}
