//! Reads and writes the `settings` of requests and responses as a [`SettingsDocument`].

use confman_core::namespace::{NamespaceSettings, SettingsDocument};
use serde::de::Error as _;
use serde::{Deserialize as _, Deserializer, Serialize as _, Serializer};

pub(super) fn serialize<S: Serializer>(settings: &NamespaceSettings, serializer: S) -> Result<S::Ok, S::Error> {
    SettingsDocument::from(settings).serialize(serializer)
}

pub(super) fn deserialize<'de, D: Deserializer<'de>>(deserializer: D) -> Result<NamespaceSettings, D::Error> {
    SettingsDocument::deserialize(deserializer).map(SettingsDocument::into_shown)
}

pub(super) fn serialize_request<S: Serializer>(settings: &NamespaceSettings, serializer: S) -> Result<S::Ok, S::Error> {
    SettingsDocument::for_request(settings).serialize(serializer)
}

pub(super) fn deserialize_request<'de, D: Deserializer<'de>>(deserializer: D) -> Result<NamespaceSettings, D::Error> {
    let document = SettingsDocument::deserialize(deserializer)?;
    document.into_requested().map_err(D::Error::custom)
}
