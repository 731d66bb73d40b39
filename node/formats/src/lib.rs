//! Configuration files: their encodings, formats and syntax. Pure: no I/O, clock or randomness.

mod decode;
mod format;
mod lines;
mod syntax;
pub mod write;

pub use decode::{DecodeError, Decoded, decode};
pub use format::Format;
pub use syntax::{SyntaxError, check_syntax};
