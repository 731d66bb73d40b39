//! Configuration files to keys and back. Pure: no I/O, clock or randomness.

#[doc(hidden)]
#[rustfmt::skip]
mod compat;
mod credentials;
mod decode;
pub mod export;
mod flatten;
mod format;
mod import;
pub mod limits;
mod lines;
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

pub use self::compat::root::*;
pub use credentials::find_credential;
pub use decode::{DecodeError, Decoded, decode, guess_charset};
pub use flatten::Flattening;
pub use format::Format;
pub use import::{Entry, ImportResult, import};
pub use message::{Fix, Message, Severity};
pub use parse::Source;
pub use syntax::{SyntaxError, check_syntax};
pub use value::{JsonError, json_value};
