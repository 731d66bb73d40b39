//! Authenticates requests to the local console server, so that other users of this machine and other sites in the
//! browser cannot act as the user who ran `ui`.

use std::cell::Cell;
use std::time::{Duration, Instant};

use confman_api::problem::{Problem, ProblemType};
use confman_console::{PREFIX, loopback_host};
use http::HeaderMap;
use http::header::{AUTHORIZATION, ORIGIN};
use subtle::ConstantTimeEq as _;

use crate::failure::{Failure, FailureKind};
use crate::output::print_notice;

/// How long the launch path is valid. Without this limit it would stay valid for the whole run if no browser opens it.
const LAUNCH_TTL: Duration = Duration::from_mins(1);

/// Authenticates the browser with secrets that are generated for each run of `ui`.
pub(super) struct SessionGuard {
    secret: String,
    /// Single-use URL path that redirects to the link with the secret. The browser is started with this path instead of
    /// the link, because other users can read process arguments.
    launch_path: String,
    /// When the launch path expires; `None` once it has been used.
    launch_deadline: Cell<Option<Instant>>,
}

impl SessionGuard {
    pub(super) fn new() -> Result<Self, Failure> {
        let random = || {
            let mut bytes = [0; 32];
            let filled = getrandom::fill(&mut bytes).map(|()| hex::encode(bytes));
            filled.map_err(|error| FailureKind::Runtime.with_message(format!("cannot generate a secret: {error}")))
        };
        Ok(Self {
            secret: random()?,
            launch_path: format!("/launch/{}", random()?),
            launch_deadline: Cell::new(Some(Instant::now() + LAUNCH_TTL)),
        })
    }

    /// Returns the console's path with the secret in the URL fragment, which browsers do not send to servers.
    pub(super) fn console_link(&self) -> String {
        format!("{PREFIX}#token={}", self.secret)
    }

    pub(super) fn launch_path(&self) -> &str {
        &self.launch_path
    }

    /// Returns the console link if `path` is the launch path, unused and not expired.
    pub(super) fn redeem_launch_path(&self, path: &str, now: Instant) -> Option<String> {
        if !constant_time_eq(path, &self.launch_path) {
            return None;
        }
        let Some(deadline) = self.launch_deadline.take() else {
            print_notice(
                "Warning: the browser's one-time link was opened twice. If another user of this machine may have been \
                 first, press Ctrl-C and start again with --no-browser.",
            );
            return None;
        };
        (now < deadline).then(|| self.console_link())
    }

    pub(super) fn check_secret(&self, headers: &HeaderMap) -> Result<(), Problem> {
        let header = headers.get(AUTHORIZATION).and_then(|value| value.to_str().ok());
        let given = header.and_then(|header| header.strip_prefix("Bearer "));
        if given.is_some_and(|given| constant_time_eq(given, &self.secret)) {
            return Ok(());
        }
        let detail = "open the link that `kubectl confman ui` printed; each run has a new one";
        Err(Problem::new(ProblemType::Unauthorized, detail))
    }
}

/// Rejects cross-origin requests, and requests whose `Host` is not a loopback name.
pub(super) fn check_origin(headers: &HeaderMap) -> Result<(), Problem> {
    let reject =
        |field| Problem::new(ProblemType::Forbidden, "only the console itself may call this server").field(field);
    let host = loopback_host(headers).ok_or_else(|| reject("Host"))?;
    match headers.get(ORIGIN) {
        Some(origin) if *origin != format!("http://{host}") => Err(reject("Origin")),
        Some(_) | None => Ok(()),
    }
}

fn constant_time_eq(given: &str, secret: &str) -> bool {
    given.as_bytes().ct_eq(secret.as_bytes()).into()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn launch_path_reveals_secret_only_once() {
        let guard = SessionGuard::new().expect("randomness");
        let now = Instant::now();
        assert_eq!(guard.redeem_launch_path("/launch/guess", now), None);
        assert_eq!(
            guard.redeem_launch_path(guard.launch_path(), now),
            Some(guard.console_link())
        );
        assert_eq!(guard.redeem_launch_path(guard.launch_path(), now), None);
    }

    #[test]
    fn launch_path_expires() {
        let guard = SessionGuard::new().expect("randomness");
        assert_eq!(
            guard.redeem_launch_path(guard.launch_path(), Instant::now() + LAUNCH_TTL),
            None
        );
    }
}
