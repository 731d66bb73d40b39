//! The `OpenAPI` schema of a warning, which several responses share.

use utoipa::ToSchema;

/// A likely mistake in the change of one key.
#[derive(ToSchema)]
#[schema(as = Warning)]
#[expect(dead_code, reason = "only its schema is used")]
pub struct WarningSchema {
    /// Warning code: `InvalidSyntax`, `TypeChanged`, `NotRenderable`, `UnprotectedDescendant`, `UndoViolatesSchema`,
    /// `PlainSecret`, `SecretInDescendant`, `OverriddenByFinal`, `AutoUndoWithoutTrigger`, `UndoWindowTooShort`,
    /// `MixedList`, `InvalidReference`, `FailedBefore`, `ReplacesTemporary`, `ReplacesActivation`, `WasTemporary`,
    /// `DisarmsStandby`, `OtherSpelling` or `TooManyWarnings`. Later versions may add codes.
    #[schema(example = "InvalidSyntax")]
    code: String,
    /// The key that the warning is about.
    key: String,
    /// Human-readable description.
    message: String,
}
