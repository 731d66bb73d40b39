//! Keeps the renderers' paths and signatures from release 0.1.0. The implementations are in `confman_formats::write`.

pub use confman_formats::write::{Entry, RenderError, properties};

/// An environment file for a shell.
pub mod dotenv {
    pub use confman_formats::write::dotenv::name_of;
    use confman_formats::write::dotenv::{self, Dialect};

    /// Renders the file, or fails on the first key that the format cannot represent.
    pub fn render<'e>(entries: impl IntoIterator<Item = super::Entry<'e>>) -> Result<String, super::RenderError> {
        dotenv::render(entries, Dialect::Sh).complete()
    }
}
