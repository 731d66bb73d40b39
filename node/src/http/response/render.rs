//! The renderers under the paths and signatures of release 0.1.0. They are in `confman_formats::write`.

pub use confman_formats::write::{Entry, RenderError, properties};

/// An environment file for a shell.
pub mod dotenv {
    pub use confman_formats::write::dotenv::name_of;
    use confman_formats::write::dotenv::{self, Dialect};

    /// The file, or the first key that it cannot hold.
    pub fn render<'e>(entries: impl IntoIterator<Item = super::Entry<'e>>) -> Result<String, super::RenderError> {
        dotenv::render(entries, Dialect::Sh).complete()
    }
}
