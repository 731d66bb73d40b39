//! The plugin's error type: a message that says what went wrong and what to do, and a kind that sets the exit code.

use std::process::ExitCode;

use anstyle::AnsiColor;
use confman_api::causes::with_causes;

use crate::rbac;
use crate::text::sanitize;

/// The category of a failure. Each has its own exit code, so that scripts can distinguish them.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum FailureKind {
    /// The reader of an endless command, such as `head`, has closed standard output. The plugin exits silently with
    /// success.
    BrokenPipe,
    /// An operational error; the same command may succeed later.
    Runtime,
    Usage,
    /// The governance rules or the caller's permissions forbid the action.
    Rejected,
    /// The object does not exist, or the caller may not see it.
    NotFound,
    /// The awaited result did not arrive in time.
    Timeout,
    /// A digest or hash does not match its content, which should be reported to the cluster's administrators.
    Integrity,
    /// There are differences, and `--exit-code` was given.
    DiffFound,
    /// The audit log arrived truncated, or events of a later release could only be hashed.
    Incomplete,
}

#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct Failure {
    pub(crate) kind: FailureKind,
    /// The first line is the cause, and any further lines are advice.
    pub(crate) message: String,
}

impl Failure {
    /// Returns what went wrong.
    pub(crate) fn cause(&self) -> &str {
        self.message.lines().next().unwrap_or_default()
    }

    /// Returns what to do about it.
    pub(crate) fn advice(&self) -> Option<&str> {
        self.message.split_once('\n').map(|(_, advice)| advice)
    }

    /// Keeps the kind and the cause, and replaces the advice.
    pub(crate) fn with_advice(&self, advice: &str) -> Self {
        self.kind.with_message(format!("{}\n{advice}", self.cause()))
    }

    /// Puts `first` before the advice, if there is any.
    pub(crate) fn prepend_advice(&mut self, first: &str) {
        if let Some(advice) = self.advice() {
            *self = self.with_advice(&format!("{first}\n{advice}"));
        }
    }

    /// Returns whether the API server refused a request because the caller lacks a permission. The words are the API
    /// server's, which the cause quotes.
    pub(crate) fn is_forbidden(&self) -> bool {
        self.cause().contains(" is forbidden: ")
    }
}

impl FailureKind {
    /// Returns the process exit code. Keep in sync with the list in `--help` (`cli/args.rs`).
    const fn exit_code(self) -> u8 {
        match self {
            Self::BrokenPipe => 0,
            Self::Runtime => 1,
            Self::Usage => 2,
            Self::Rejected => 3,
            Self::NotFound => 4,
            Self::Timeout => 5,
            Self::Integrity => 6,
            Self::DiffFound => 7,
            Self::Incomplete => 8,
        }
    }

    pub(crate) fn with_message(self, message: impl Into<String>) -> Failure {
        Failure {
            kind: self,
            message: message.into(),
        }
    }
}

/// Prints a failure to standard error and returns the process exit code.
pub(crate) fn report(result: Result<(), Failure>) -> ExitCode {
    let Err(Failure { kind, message }) = result else {
        return ExitCode::SUCCESS;
    };
    if !matches!(kind, FailureKind::BrokenPipe | FailureKind::DiffFound) {
        let style = AnsiColor::Red.on_default().bold();
        let name = if kind == FailureKind::Integrity {
            "ALARM"
        } else {
            "error"
        };
        anstream::eprintln!("{style}{name}:{style:#} {}", sanitize(&message));
    }
    ExitCode::from(kind.exit_code())
}

/// Converts an API server error to a failure with advice. `action` completes the phrase "cannot …".
pub(crate) fn kube_failure(action: &str, error: &kube::Error) -> Failure {
    let kube::Error::Api(status) = error else {
        return FailureKind::Runtime.with_message(format!(
            "cannot {action}: the API server does not answer: {}\nCheck `kubectl cluster-info`, or choose another \
             cluster with --context",
            with_causes(error)
        ));
    };
    let message = &status.message;
    match status.code {
        401 => FailureKind::Rejected.with_message(format!(
            "cannot {action}: the API server rejected your credentials ({message}).\nLog in again; `kubectl auth \
             whoami` must work"
        )),
        403 | 422 if let Some(advice) = rbac::refusal_advice(message) => {
            // The lines after the first list every rule of a role that could not be bound.
            let refusal = message.lines().next().unwrap_or_default().trim_end_matches(':');
            FailureKind::Rejected.with_message(format!("cannot {action}: {refusal}.\n{advice}"))
        }
        404 if message.contains("could not find the requested resource") || message.contains("page not found") => {
            FailureKind::NotFound.with_message(format!(
                "cannot {action}: Confman is not installed in this Kubernetes.\nChoose another one with --context"
            ))
        }
        404 => FailureKind::NotFound.with_message(format!("cannot {action}: {message}")),
        400..=499 => FailureKind::Rejected.with_message(format!("cannot {action}: {message}")),
        _ => FailureKind::Runtime.with_message(format!("cannot {action}: the API server failed: {message}")),
    }
}

#[cfg(test)]
mod tests {
    use kube::core::Status;

    use super::*;

    #[test]
    fn forbidden_error_suggests_required_role() {
        let advice = |server_message: &str| {
            let status = Status::failure(server_message, "Forbidden").with_code(403);
            kube_failure("do it", &kube::Error::Api(Box::new(status))).message
        };
        for resource in ["pods", "pods/portforward"] {
            let server_message =
                format!(r#"pods is forbidden: User "ada" cannot list resource "{resource}" in API group """#);
            assert!(
                advice(&server_message).contains("the role confman-reach-nodes"),
                "{resource}"
            );
        }
        let server_message =
            r#"publishrequests.confman.io is forbidden: User "ada" cannot list resource "publishrequests""#;
        assert!(advice(server_message).contains("the role confman-view"));
    }
}
