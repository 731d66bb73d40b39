//! Converts between configuration files and Confman keys, for the node and the kubectl plugin. Pure: no I/O, clock or
//! randomness.
//!
//! [`import()`] reads dotenv, properties, JSON, YAML, TOML and INI files, Consul and Azure exports and `ConfigMap`
//! manifests, and reports anything ambiguous or lost. [`export`] and [`mod@write`] turn keys back into files, and
//! [`spring`] builds the property sources of a Spring application.
//! [`config_set`] reads the manifests that a pull request changes.
//! [`content`] parses a value that holds a file, for schemas, and [`merge`] merges two edits of one.

pub mod config_set;
pub mod content;
mod credentials;
mod decode;
mod documents;
pub mod dotnet;
pub mod export;
mod flatten;
mod folders;
mod format;
mod import;
pub mod key_vault;
pub mod limits;
mod lines;
pub mod lists;
pub mod merge;
mod message;
pub mod options;
mod parse;
mod read;
mod resolve;
pub mod spring;
mod syntax;
mod tree;
mod value;
pub mod write;

pub use credentials::{adds_credential, find_credential};
pub use decode::{DecodeError, DecodedText, decode};
pub use flatten::Flattening;
pub use format::Format;
pub use import::{Entry, ImportResult, LiveValue, import};
pub use message::{Fix, Message, Severity};
pub use parse::SourceFile;
pub use syntax::wrappers::find_wrapper;
pub use syntax::{ParseError, SyntaxError, check_file, check_syntax};
pub use value::{JsonError, find_respelled_numbers, locate_credential, parse_json_value};
