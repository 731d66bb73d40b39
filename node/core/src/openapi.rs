//! `OpenAPI` schemas of a map and two enums, which the API describes as objects with optional members.
//!
//! Other types derive their own schema, so their doc comments are published in `openapi.json`. They put
//! `serde(default)` on each field, because on the struct it would also publish each default value.

use utoipa::ToSchema;

/// Subjects by role, such as `user:ada`, `group:payments`, `serviceaccount:apps/web` and `key:reader`; at most 256.
#[derive(ToSchema)]
#[schema(as = Roles)]
#[expect(dead_code, reason = "only its schema is used")]
pub struct RolesSchema {
    /// Subjects that can read published values. The machines among them also get secrets.
    #[schema(required = false)]
    viewer: Vec<String>,
    /// Subjects that can read published values, including secrets. No other role includes this one.
    #[schema(rename = "secretReader", required = false)]
    secret_reader: Vec<String>,
    /// Subjects that can read, write drafts and submit changes.
    #[schema(required = false)]
    editor: Vec<String>,
    /// Subjects that can do what editors can, and also approve, reject, publish and roll back.
    #[schema(required = false)]
    publisher: Vec<String>,
    /// Subjects that can do what publishers can, and also change the namespace's governance and delete the namespace.
    #[schema(required = false)]
    admin: Vec<String>,
}

/// Exactly one of `number` and `percent`.
#[derive(ToSchema)]
#[expect(dead_code, reason = "only its schema is used")]
pub(crate) struct PodCountSchema {
    /// A number of pods.
    #[schema(required = false, minimum = 1)]
    number: u16,
    /// A share of the pods, rounded up.
    #[schema(required = false, minimum = 1, maximum = 100)]
    percent: u8,
}

/// Exactly one of `max` and `min`.
#[derive(ToSchema)]
#[expect(dead_code, reason = "only its schema is used")]
pub(crate) struct ThresholdSchema {
    /// The highest value that passes.
    #[schema(required = false)]
    max: f64,
    /// The lowest value that passes.
    #[schema(required = false)]
    min: f64,
}
