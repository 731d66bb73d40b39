//! How a command ends when it does not do what was asked: what happened, what to do, and the exit code for scripts.

use std::process::ExitCode;

use anstyle::AnsiColor;
use confman_api::causes::with_causes;

use crate::text::sanitize;

/// What kind of end it is: a script tells them apart by the exit code.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum FailureKind {
    /// Whoever read the output has gone: nothing is wrong, and nobody is there to be told.
    BrokenPipe,
    /// Something does not work; the same command may succeed later.
    Runtime,
    /// The command line makes no sense.
    Usage,
    /// The rules, or the rights of the caller, say no.
    Rejected,
    /// There is no such thing, or the caller may not see it.
    NotFound,
    /// It has not happened in the time that was given.
    Timeout,
    /// Something is not what it says it is: show this to whoever looks after the cluster.
    Integrity,
    /// There are differences, and `--exit-code` was given.
    DiffFound,
}

/// Why a command did not do what was asked.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct Failure {
    pub(crate) kind: FailureKind,
    pub(crate) message: String,
}

impl FailureKind {
    /// The table in `docs/reference/kubectl-confman.md`.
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
        }
    }

    /// A failure of this kind.
    pub(crate) fn with_message(self, message: impl Into<String>) -> Failure {
        Failure {
            kind: self,
            message: message.into(),
        }
    }
}

/// Says on standard error what went wrong; the exit code says of which kind it was.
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

/// What the API server answered while it was asked to do `what`.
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
            "cannot {action}: the API server rejected your credentials ({message}).\nLog in again; `kubectl auth whoami` must work"
        )),
        403 if message.contains(r#"resource "pods"#) => FailureKind::Rejected.with_message(format!(
            "cannot {action}: {message}.\nAsk for the role confman-reach-nodes in the Kubernetes namespace of the cluster, or give the \
             URL of a node with --url"
        )),
        403 if message.contains(" cannot ") => FailureKind::Rejected.with_message(format!(
            "cannot {action}: {message}.\nAsk for a role: confman-view to read, confman-edit to submit changes, confman-reviewer to \
             review those of others, confman-governor to review looser governance"
        )),
        404 if message.contains("could not find the requested resource") || message.contains("page not found") => FailureKind::NotFound
            .with_message(format!(
                "cannot {action}: Confman is not installed in this Kubernetes.\nChoose another one with --context"
            )),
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
        assert!(advice(server_message).contains("confman-view to read"));
    }
}
