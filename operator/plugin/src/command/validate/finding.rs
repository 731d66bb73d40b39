//! What `validate` has found, and where.

use serde::Serialize;

use crate::command::diff::plan::ObjectPlan;

/// The file name of standard input.
pub(super) const STDIN: &str = "<stdin>";

#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, strum::Display)]
#[serde(rename_all = "lowercase")]
#[strum(serialize_all = "lowercase")]
pub(super) enum Severity {
    Error,
    Warning,
    /// A part of the input is not checked, and other input would fix that. [`Results::finish`] replaces this severity.
    Skipped,
    /// The answer depends on the cluster, so even `--strict` passes.
    Unknown,
}

#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize)]
pub(super) struct Finding {
    pub(super) severity: Severity,
    pub(super) file: String,
    pub(super) line: usize,
    /// The Helm template that the object was rendered from.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(super) template: Option<String>,
    /// The kind and name of the object, if it could be read.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(super) object: Option<String>,
    pub(super) message: String,
}

impl Finding {
    pub(super) fn in_file(severity: Severity, file: &str, line: usize, message: String) -> Self {
        Self {
            severity,
            file: file.to_owned(),
            line,
            template: None,
            object: None,
            message,
        }
    }
}

#[derive(Default)]
pub(super) struct Results {
    pub(super) objects: usize,
    pub(super) findings: Vec<Finding>,
    /// The accepted changes since the base.
    pub(super) plans: Vec<ObjectPlan>,
}

impl Results {
    /// Reports what was skipped as an error or as unknown, and sorts the findings.
    pub(super) fn finish(&mut self, is_strict: bool) {
        for finding in &mut self.findings {
            if finding.severity == Severity::Skipped {
                finding.severity = if is_strict { Severity::Error } else { Severity::Unknown };
            }
        }
        self.findings.sort();
        self.findings.dedup();
    }

    pub(super) fn count(&self, severity: Severity) -> usize {
        self.findings
            .iter()
            .filter(|finding| finding.severity == severity)
            .count()
    }
}
