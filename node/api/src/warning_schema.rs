//! The schema of a warning in the API description; several responses carry warnings.

use utoipa::ToSchema;

/// Something about the change of one key that is probably a mistake.
#[derive(ToSchema)]
#[schema(as = Warning)]
#[expect(dead_code, reason = "only its schema is used")]
pub struct WarningSchema {
    /// `InvalidSyntax`, `TypeChanged`, `NotRenderable`, `UnprotectedDescendant`, `UndoViolatesSchema`, `PlainSecret`,
    /// `SecretInDescendant`, `OverriddenByFinal`, `AutoUndoWithoutTrigger`, `UndoWindowTooShort` or
    /// `TooManyWarnings`. Later versions may add codes.
    #[schema(example = "InvalidSyntax")]
    code: String,
    /// The key that is changed.
    key: String,
    /// What is wrong, for people.
    message: String,
}
