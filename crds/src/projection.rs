//! Projections: published values as `ConfigMap`s beside their `ConfigNamespace`.

use garde::Validate;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

/// A `ConfigMap` in the same Kubernetes namespace that always holds the published values; see `docs/guides/projections.md`.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema, Validate)]
#[serde(rename_all = "camelCase")]
#[garde(allow_unvalidated)]
pub struct Projection {
    /// Its name. One that somebody else has made is left alone.
    #[schemars(regex(pattern = r"^[a-z0-9]([a-z0-9-]*[a-z0-9])?(\.[a-z0-9]([a-z0-9-]*[a-z0-9])?)*$"))]
    #[garde(length(chars, min = 1, max = 253))]
    pub config_map_name: String,
    /// `keys`: a file for each key. `json`, `yaml` and `dotenv`: all of them in `config.json`, `config.yaml` or `config.env`.
    pub format: ProjectionFormat,
    /// True: also what the namespace inherits. Own keys only when not given.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub effective: Option<bool>,
}

/// The form of a projection.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "lowercase")]
pub enum ProjectionFormat {
    /// A file for each key.
    Keys,
    /// `config.json`.
    Json,
    /// `config.yaml`.
    Yaml,
    /// `config.env`.
    Dotenv,
}
