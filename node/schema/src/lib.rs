//! JSON Schema validation for config namespaces: compiles untrusted schemas and reports what a change would violate.
//!
//! The crate does no I/O. Schema text becomes a [`CompiledSchema`], cached by digest in a [`SchemaCache`]. The schemas
//! that apply to a namespace form a [`SchemaSet`], which validates changes to its keys.
//!
//! The `jsonschema` crate checks, resolves and evaluates schemas. This crate adds the `x-confman-*` keywords and bounds
//! the work: `subschemas` and `analysis` reject schemas that would loop or take too much time or memory to compile, and
//! validation runs within a `budget`. `content` applies schemas to the files that values hold. `key_names` and
//! `readings` apply them to nested keys and to other spellings of a setting, and `settings` to what Spring reads.

mod analysis;
mod budget;
mod cache;
mod compact;
mod compile;
mod compiled;
mod confman;
mod content;
mod content_schemas;
mod documents;
mod error;
mod fault;
mod file_corrections;
mod findings;
mod host_names;
mod ineffective;
mod instrument;
mod key_names;
mod key_reach;
mod measure;
mod metered;
mod object;
mod outline;
mod patterns;
mod pinned;
mod placeholders;
mod pointer;
mod portability;
mod readings;
mod schema_set;
mod secret_marks;
mod setting_scope;
mod settings;
mod source;
mod stopwatch;
mod subschemas;
mod validator_cache;
mod version_one;
mod vocabulary;

#[cfg(test)]
mod tests;

pub use cache::SchemaCache;
pub use compiled::CompiledSchema;
pub use confman::{DEPRECATED, ENCRYPTED, IMMUTABLE, SECRET_REF, SENSITIVE};
pub use error::{SchemaError, SchemaErrorKind};
pub use key_reach::KeyReach;
pub use object::{NamespaceDocument, ParsedValue, SchemaValue, ValueForm};
pub use pinned::PinnedValidators;
pub use schema_set::{SchemaSet, key_violation, limit_violations};
pub use secret_marks::SecretMarks;
pub use stopwatch::Stopwatch;
