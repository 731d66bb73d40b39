//! How a command ends when it does not do what was asked: what happened, what to do, and the exit code for scripts.

use std::process::ExitCode;

use anstyle::AnsiColor;
use confman_api::causes::with_causes;

use crate::text::plain;

/// What kind of end it is: a script tells them apart by the exit code.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Kind {
    /// Whoever read the output has gone: nothing is wrong, and nobody is there to be told.
    Unread,
    /// Something does not work; the same command may succeed later.
    Fault,
    /// The command line makes no sense.
    Usage,
    /// The rules, or the rights of the caller, say no.
    Refused,
    /// There is no such thing, or the caller may not see it.
    NotFound,
    /// It has not happened in the time that was given.
    Unfinished,
    /// Something is not what it says it is: show this to whoever looks after the cluster.
    Alarm,
    /// There are differences, and `--exit-code` was given.
    Differs,
}

/// Why a command did not do what was asked.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct Failure {
    pub(crate) kind: Kind,
    pub(crate) message: String,
}

impl Kind {
    /// The table in `docs/reference/kubectl-confman.md`.
    const fn exit_code(self) -> u8 {
        match self {
            Self::Unread => 0,
            Self::Fault => 1,
            Self::Usage => 2,
            Self::Refused => 3,
            Self::NotFound => 4,
            Self::Unfinished => 5,
            Self::Alarm => 6,
            Self::Differs => 7,
        }
    }

    /// A failure of this kind.
    pub(crate) fn because(self, message: impl Into<String>) -> Failure {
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
    if !matches!(kind, Kind::Unread | Kind::Differs) {
        let style = AnsiColor::Red.on_default().bold();
        let name = if kind == Kind::Alarm { "ALARM" } else { "error" };
        anstream::eprintln!("{style}{name}:{style:#} {}", plain(&message));
    }
    ExitCode::from(kind.exit_code())
}

/// What the API server answered while it was asked to do `what`.
pub(crate) fn kubernetes(what: &str, error: &kube::Error) -> Failure {
    let kube::Error::Api(status) = error else {
        return Kind::Fault.because(format!(
            "cannot {what}: the API server does not answer: {}\nCheck `kubectl cluster-info`, or choose another \
             cluster with --context",
            with_causes(error)
        ));
    };
    let said = &status.message;
    match status.code {
        401 => Kind::Refused.because(format!(
            "cannot {what}: the API server rejected your credentials ({said}).\nLog in again; `kubectl auth whoami` must work"
        )),
        403 if said.contains(r#"resource "pods"#) => Kind::Refused.because(format!(
            "cannot {what}: {said}.\nAsk for the role confman-reach-nodes in the Kubernetes namespace of the cluster, or give the \
             URL of a node with --url"
        )),
        403 if said.contains(" cannot ") => Kind::Refused.because(format!(
            "cannot {what}: {said}.\nAsk for a role: confman-view to read, confman-edit to submit changes, confman-reviewer to \
             review those of others, confman-governor to review looser governance"
        )),
        404 if said.contains("could not find the requested resource") || said.contains("page not found") => Kind::NotFound
            .because(format!(
                "cannot {what}: Confman is not installed in this Kubernetes.\nChoose another one with --context"
            )),
        404 => Kind::NotFound.because(format!("cannot {what}: {said}")),
        400..=499 => Kind::Refused.because(format!("cannot {what}: {said}")),
        _ => Kind::Fault.because(format!("cannot {what}: the API server failed: {said}")),
    }
}

#[cfg(test)]
mod tests {
    use kube::core::Status;

    use super::*;

    #[test]
    fn who_may_not_do_something_is_told_which_role_does_it() {
        let advice = |said: &str| {
            let status = Status::failure(said, "Forbidden").with_code(403);
            kubernetes("do it", &kube::Error::Api(Box::new(status))).message
        };
        for resource in ["pods", "pods/portforward"] {
            let said = format!(r#"pods is forbidden: User "ada" cannot list resource "{resource}" in API group """#);
            assert!(advice(&said).contains("the role confman-reach-nodes"), "{resource}");
        }
        let said = r#"publishrequests.confman.io is forbidden: User "ada" cannot list resource "publishrequests""#;
        assert!(advice(said).contains("confman-view to read"));
    }
}
