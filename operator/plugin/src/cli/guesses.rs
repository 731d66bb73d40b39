//! Answers the commands that people know from other tools, where no single command could be their alias.

use clap::error::{ContextKind, ContextValue, ErrorKind};
use clap::{Command, Error};

const DESCRIBE: &str = "
  kubectl confman review REQUEST     a request, with its diff and approvals
  kubectl confman get KEY -o wide    a value, and where it comes from
  kubectl confman history KEY        its versions
  kubectl confman get NAMESPACE      all values of a namespace";
const APPLY: &str = "
  kubectl confman import NAMESPACE --from-file FILE    for a file of values
  kubectl apply -f FILE                                for a manifest, such as a ConfigSet";
const ABORT: &str = "
  kubectl confman rollout abort NAMESPACE    to stop a rollout
  kubectl confman withdraw REQUEST           to close your own request
  kubectl confman undo REQUEST               to take back a published one";

/// Replaces clap's error for an unknown command, which goes by spelling, with one that goes by meaning.
pub(super) fn answer(root: Command, error: Error) -> Error {
    let Some(ContextValue::String(guess)) = error.get(ContextKind::InvalidSubcommand) else {
        return error;
    };
    let commands = match guess.as_str() {
        "version" => {
            // Clap returns the version as an error that exits with 0.
            let version = root.try_get_matches_from(["kubectl-confman", "--version"]);
            return version.err().unwrap_or(error);
        }
        "describe" | "show" => DESCRIBE,
        "apply" => APPLY,
        "abort" | "cancel" => ABORT,
        _ => return error,
    };
    let message = format!("there is no command '{guess}'. Use one of these:{commands}\n");
    Error::raw(ErrorKind::InvalidSubcommand, message)
}
