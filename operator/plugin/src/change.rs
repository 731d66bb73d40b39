//! Builds the change that a request proposes, from the arguments of a command and the current values of a namespace.

pub(crate) mod credentials;
pub(crate) mod draft;
pub(crate) mod editor;
mod infer;
pub(crate) mod merge;
pub(crate) mod proposal;
pub(crate) mod publishing;
pub(crate) mod sensitive;
pub(crate) mod value;
pub(crate) mod view;
