//! The result of one `doctor` check, and the sections in which results are printed.

use confman_crds::ConfmanCluster;
use k8s_openapi::apimachinery::pkg::apis::meta::v1::Condition;
use serde::Serialize;

use crate::failure::Failure;
use crate::objects::conditions;
use crate::output::table::{BOLD, DIM, ERROR, SUCCESS, WARNING};
use crate::text::sanitize;

/// How a check ended. Only `Failed` changes the exit code, apart from `--strict`.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize)]
#[serde(rename_all = "camelCase")]
pub(super) enum Status {
    Ok,
    /// The caller lacks permission for the check, or it does not apply to them.
    Skipped,
    Warning,
    Failed,
}

#[derive(Debug, Serialize)]
pub(super) struct Finding {
    /// Stable identifier of the check, for scripts.
    check: &'static str,
    pub(super) status: Status,
    message: String,
    #[serde(skip_serializing_if = "Option::is_none")]
    fix: Option<String>,
}

impl Finding {
    pub(super) fn new(check: &'static str, status: Status, message: impl Into<String>) -> Self {
        Self {
            check,
            status,
            message: message.into(),
            fix: None,
        }
    }

    pub(super) fn ok(check: &'static str, message: impl Into<String>) -> Self {
        Self::new(check, Status::Ok, message)
    }

    pub(super) fn skipped(check: &'static str, message: impl Into<String>) -> Self {
        Self::new(check, Status::Skipped, message)
    }

    pub(super) fn warning(check: &'static str, message: impl Into<String>) -> Self {
        Self::new(check, Status::Warning, message)
    }

    pub(super) fn failed(check: &'static str, message: impl Into<String>) -> Self {
        Self::new(check, Status::Failed, message)
    }

    /// Creates a failed finding, whose fix is the failure's advice.
    pub(super) fn from_failure(check: &'static str, failure: &Failure) -> Self {
        let finding = Self::failed(check, failure.cause());
        match failure.advice() {
            Some(fix) => finding.with_fix(fix),
            None => finding,
        }
    }

    /// Creates a finding from a warning of the nodes. The API has no field for the fix, which ends the `message`.
    pub(super) fn from_node_warning(check: &'static str, message: &str) -> Self {
        let (problem, fix) = message.rsplit_once("; ").unwrap_or((message, ""));
        Self::warning(check, problem).with_fix(fix)
    }

    /// Creates a finding that quotes `condition`. It has no separate fix, because the condition's message includes the
    /// advice.
    pub(super) fn from_condition(check: &'static str, status: Status, condition: &Condition) -> Self {
        let (type_, reason, message) = (&condition.type_, &condition.reason, &condition.message);
        let message = format!("{type_} is {} ({reason}): {message}", condition.status);
        Self::new(check, status, message)
    }

    pub(super) fn into_warning(self) -> Self {
        Self {
            status: Status::Warning,
            ..self
        }
    }

    pub(super) fn with_fix(self, fix: impl Into<String>) -> Self {
        Self {
            fix: Some(fix.into()),
            ..self
        }
    }
}

pub(super) fn find_condition<'c>(cluster: &'c ConfmanCluster, type_: &str) -> Option<&'c Condition> {
    conditions::find(&cluster.status.as_ref()?.conditions, type_)
}

#[derive(Serialize)]
pub(super) struct Section {
    pub(super) name: &'static str,
    pub(super) checks: Vec<Finding>,
}

impl Section {
    pub(super) fn render(&self) -> String {
        let lines = self.checks.iter().map(|finding| {
            let (word, style) = match finding.status {
                Status::Ok => ("ok", SUCCESS),
                Status::Skipped => ("skipped", DIM),
                Status::Warning => ("WARNING", WARNING),
                Status::Failed => ("FAILED", ERROR),
            };
            let fix = finding.fix.as_ref().map(|fix| format!("\nFix: {}", fix.trim_end()));
            let text = sanitize(&format!("{}{}", finding.message.trim_end(), fix.unwrap_or_default()));
            format!("  {style}{word:7}{style:#}  {}\n", text.replace('\n', "\n           "))
        });
        format!("{BOLD}{}{BOLD:#}\n{}", self.name, lines.collect::<Vec<_>>().concat())
    }
}
