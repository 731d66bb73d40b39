//! Words a verdict for whoever deploys. They may have no role in the namespace, so it quotes no stored value.

use confman_api::deploy::DeployVerdict;
use confman_core::outcome::Rejection;
use confman_core::schema::Violation;
use confman_core::setting_name::show_keys;
use confman_core::warning::Warning;
use confman_schema::{ENCRYPTED, SENSITIVE};

const MAX_LISTED: usize = 5;

#[expect(clippy::wildcard_enum_match_arm, reason = "every other rejection is a refusal")]
pub(super) fn to_verdict(rejection: &Rejection) -> DeployVerdict {
    let cause = show_keys(rejection.to_string());
    match rejection {
        Rejection::RolloutRefused { .. } | Rejection::VerdictOutdated => DeployVerdict::Waiting { cause },
        Rejection::Frozen { .. } => DeployVerdict::Frozen { cause },
        Rejection::FinalKey { .. } => refused(format!("{cause}; remove it from the manifest")),
        Rejection::ValidationFailed { violations } => {
            refuse_listing("the schema does not allow it", violations.iter().map(describe))
        }
        Rejection::WarningsDenied { warnings } => {
            let listed = warnings
                .iter()
                .map(|warning| format!("{} has {}", warning.key, warning.code));
            refuse_listing("workflow.warnings is deny", listed)
        }
        Rejection::BreaksReaders { warnings } => {
            let listed: Vec<_> = warnings.iter().take(MAX_LISTED).map(describe_break).collect();
            let way_out = "correct the manifest, or allow such changes with workflow.warnings: warn";
            refused(format!("it would break readers: {}; {way_out}", listed.join(", ")))
        }
        _ => refused(cause),
    }
}

pub(super) fn accepted(warnings: &[Warning]) -> DeployVerdict {
    if warnings.is_empty() {
        return DeployVerdict::Accepted;
    }
    DeployVerdict::AcceptedWithWarning {
        warning: show_keys(Warning::summarize(warnings)),
    }
}

pub(super) fn refused(cause: String) -> DeployVerdict {
    DeployVerdict::Refused {
        cause: show_keys(cause),
    }
}

fn refuse_listing(rule: &str, problems: impl Iterator<Item = String>) -> DeployVerdict {
    let problems = problems.take(MAX_LISTED).collect::<Vec<_>>().join(", ");
    refused(format!("{rule}: {problems}; correct the manifest"))
}

/// Leaves out the message, which can name other keys, and quote a line that was merged from the stored file.
fn describe_break(warning: &Warning) -> String {
    if warning.code == Warning::INVALID_SYNTAX {
        return format!("{} would no longer parse", warning.key);
    }
    format!("a projection or the dotenv view cannot hold {}", warning.key)
}

/// Leaves out the message, which can quote another key's value. The message about a secret quotes none, and has the way
/// out.
fn describe(violation: &Violation) -> String {
    let place = violation.pointer.strip_prefix('/').unwrap_or("the namespace");
    let problem = format!("{place} violates `{}`", violation.keyword);
    if [ENCRYPTED, SENSITIVE].contains(&violation.keyword.as_str()) {
        return format!("{problem} ({})", violation.message);
    }
    problem
}
