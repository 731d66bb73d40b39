//! The schema engine: compiles untrusted JSON Schemas and says what a change of a namespace would break.
//!
//! Pure evaluation over JSON values; no storage, no HTTP. A text becomes a [`CompiledSchema`] (once per digest, in a
//! [`SchemaCache`]); the schemas that hold for a namespace form a [`SchemaSet`], which judges changes of one key.
//!
//! The `jsonschema` crate checks, resolves and evaluates schemas. This crate adds the `x-confman-*` keywords and bounds the
//! work: `survey` and `graph` refuse what would loop or explode in the compiler, and validation runs on a `budget`.

#[doc(hidden)]
#[rustfmt::skip]
mod compat;
mod analysis;
mod budget;
mod cache;
mod compile;
mod confman;
mod documents;
mod error;
mod findings;
mod instrument;
mod measure;
mod metered;
mod object;
mod pointer;
mod schema_set;
mod subschemas;
mod version_one;
mod vocabulary;

#[cfg(test)]
mod tests;

pub use self::compat::root::*;
pub use cache::SchemaCache;
pub use compile::CompiledSchema;
pub use confman::{DEPRECATED, ENCRYPTED, IMMUTABLE};
pub use error::{SchemaError, SchemaErrorKind};
pub use object::{NamespaceObject, SchemaValue, ValueForm};
pub use schema_set::{Breakage, OpenChange, RequestBreakage, SchemaSet, key_violation, limit_violations};
