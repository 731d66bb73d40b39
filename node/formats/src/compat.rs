//! Names from earlier releases, kept so that dependent crates still compile. Nothing in this workspace uses them.

#![allow(
    missing_docs,
    clippy::pedantic,
    clippy::wrong_self_convention,
    reason = "released signatures"
)]

pub(crate) mod root {
    pub use crate::{
        DecodedText as Decoded, ImportResult as Imported, SourceFile as Source, parse_json_value as json_value,
    };
}
pub(crate) mod write {
    pub use crate::write::{RenderOutput as Rendered, to_flat_text as flat};
}
pub(crate) mod limits {
    pub use crate::limits::{
        MAX_ALIAS_BYTES as ALIAS_BYTES, MAX_DEPTH as DEPTH, MAX_DOCUMENTS as DOCUMENTS, MAX_FILE_BYTES as FILE_BYTES,
        MAX_KEYS as KEYS, MAX_MESSAGES as MESSAGES, MAX_TOML_TABLES as TOML_TABLES, MAX_TOML_TOKENS as TOML_TOKENS,
        MAX_VALUES as VALUES,
    };
}
pub(crate) mod merge {
    use crate::merge::{FileMerge, MergedLines, merge_for_winner};

    pub fn merge_lines(base: &str, winner: &str, other: &str) -> MergedLines {
        merge_for_winner("", base, winner, other)
    }
    pub fn merge_with_markers(base: &str, ours: &str, theirs: &str) -> MergedLines {
        let merged = FileMerge::new("", base, ours, theirs);
        let has_conflicts = merged.conflicts().next().is_some();
        let text = merged.marked_text();
        MergedLines { text, has_conflicts }
    }
    pub fn try_merge_lines(
        base: &str,
        ours: &str,
        theirs: &str,
        keeps_ours: impl Fn([&str; 3]) -> bool,
    ) -> Option<String> {
        let merged = FileMerge::new("", base, ours, theirs);
        let settled = merged.contested_lines().into_iter().filter(|lines| keeps_ours(*lines));
        (settled.count() == merged.conflicts().count()).then(|| merged.text())
    }
}
pub(crate) mod options {
    pub use crate::options::{
        ArrayStyle as Arrays, BooleanMode as Booleans, CredentialPolicy as Credentials, DuplicatePolicy as Duplicates,
        NumberMode as Numbers, QuoteMode as Quotes, parse_separator as separator,
    };
}
pub(crate) mod spring {
    pub use crate::spring::{LayerKey as Key, build_property_sources as property_sources};
}
pub(crate) mod write_dotenv {
    pub use crate::write::dotenv::variable_name as name_of;
}

#[deprecated = "renamed; use the item that it forwards to"]
mod methods {
    use crate::Format;
    use crate::spring::SpringError;
    use crate::write::{Layout, RenderError};
    use confman_api::problem::Problem;
    use confman_core::ids::ConfigKey;

    impl Format {
        pub fn is_nested(self) -> bool {
            self.supports_nesting()
        }
        pub fn of_file(path: &str) -> Option<Self> {
            Self::from_file_name(path)
        }
    }
    impl Layout {
        pub fn name(self, key: &ConfigKey) -> Result<String, RenderError> {
            self.name_for_key(key)
        }
    }
    impl RenderError {
        pub fn problem(&self) -> Problem {
            self.to_problem()
        }
    }
    impl SpringError {
        pub fn problem(&self) -> Problem {
            self.to_problem()
        }
    }
}
