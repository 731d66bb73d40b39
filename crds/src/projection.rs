//! Settings of projections: `ConfigMap`s that hold the published values, in the Kubernetes namespace of their
//! `ConfigNamespace`.

use garde::Validate;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use crate::rollout::Rollout;

/// A `ConfigMap` in the same Kubernetes namespace that holds the published values; see `docs/guides/projections.md`.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema, Validate)]
#[serde(rename_all = "camelCase")]
#[garde(allow_unvalidated)]
#[schemars(extend("x-kubernetes-validations" = [
    {"rule": "!has(self.dialect) || self.format == 'dotenv'", "message": "dialect is for format dotenv"},
    {"rule": "!has(self.fileName) || self.format != 'keys'", "message": "format keys has a file for each key, and no fileName"}
]))]
pub struct Projection {
    /// Name of the `ConfigMap`. The operator adopts an existing one only if its annotation `confman.io/adopt` names this
    /// `ConfigNamespace`, and once its content is published.
    #[schemars(regex(pattern = r"^[a-z0-9]([a-z0-9-]*[a-z0-9])?(\.[a-z0-9]([a-z0-9-]*[a-z0-9])?)*$"))]
    #[garde(length(chars, min = 1, max = 253))]
    pub config_map_name: String,
    /// File format. `keys`: one file per key. `json`, `yaml`, `dotenv` and `properties`: all keys in one file.
    pub format: ProjectionFormat,
    /// Whether to include inherited values. A projection that accepts deploys cannot, and one from before 0.10 does not
    /// until you set this. In `status.projections`, absent means false. Default: true.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub effective: Option<bool>,
    /// Projects only the nested keys in this folder, without its name: `web/nginx.conf` becomes `nginx.conf`. Immutable.
    /// Default: all keys.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(regex(pattern = r"^[-._a-zA-Z0-9]+$"))]
    #[garde(length(chars, min = 1, max = 250))]
    pub folder: Option<String>,
    /// Names of the only files that the `ConfigMap` gets. Default: all files.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    #[garde(length(max = 2000), inner(length(chars, min = 1, max = 253)))]
    pub files: Vec<String>,
    /// Name of the file, for all formats but `keys`. Default: `config.json`, `config.yaml`, `config.env` or
    /// `config.properties`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(regex(pattern = r"^\.?[-_a-zA-Z0-9][-._a-zA-Z0-9]*$"))]
    #[garde(length(chars, min = 1, max = 253))]
    pub file_name: Option<String>,
    /// The parser that a `dotenv` file is quoted for. The CRD shows the text of [`DotenvDialect`].
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub dialect: Option<DotenvDialect>,
    /// Restarts workloads in stages when the values change; see `docs/reference/rollouts.md`. Default: nothing is
    /// restarted.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[garde(dive)]
    pub rollout: Option<Rollout>,
    /// Whether a deploy's new content in the adopted `ConfigMap` is published without a review; see
    /// `docs/reference/deploys.md`. Turning it on loosens governance. Default: false.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub accept_deploys: Option<bool>,
}

/// The parser that a `dotenv` file is quoted for: `sh` (a POSIX shell), `docker` (Docker and kustomize) or `node`
/// (Node.js). See `docs/reference/formats.md`. Default: `sh`.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "lowercase")]
pub enum DotenvDialect {
    /// A POSIX shell.
    Sh,
    /// `docker --env-file` and kustomize.
    Docker,
    /// Node's dotenv package and `node --env-file`.
    Node,
}

/// The file format of a projection.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "lowercase")]
pub enum ProjectionFormat {
    /// One file per key.
    Keys,
    /// All keys in one JSON file, `config.json` by default.
    Json,
    /// All keys in one YAML file, `config.yaml` by default.
    Yaml,
    /// All keys in one dotenv file, `config.env` by default.
    Dotenv,
    /// All keys in one Java properties file, `config.properties` by default.
    Properties,
}
