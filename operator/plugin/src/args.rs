//! The command line.

use clap::{CommandFactory as _, FromArgMatches as _, Parser};

use crate::candidates;
use crate::command::Command;
use crate::connection::Options;
use crate::suggested;

const EXIT_CODES: &str = "\
Exit codes: 0 success, 1 failure, 2 usage error, 3 denied, rejected or undone, 4 not found, 5 timeout, 6 integrity failure, \
7 differences found (with --exit-code).

A KEY is NAMESPACE/KEY, where NAMESPACE is the name of a ConfigNamespace (payments/rate-limit), or a whole path \
(/teams/payments/rate-limit).";

/// Submit, review and read configuration in Confman.
#[derive(Debug, Parser)]
#[command(name = "kubectl-confman", bin_name = "kubectl confman", version, about, after_help = EXIT_CODES)]
#[command(mut_args = candidates::for_option)]
pub(crate) struct Args {
    /// How Kubernetes and the nodes are reached, and how the answer is printed.
    #[command(flatten)]
    pub(crate) options: Options,
    /// What to do.
    #[command(subcommand)]
    pub(crate) command: Command,
}

impl Args {
    /// What this program was called with. It ends here if that makes no sense, or only asks for help.
    pub(crate) fn read() -> Self {
        let matches = Self::command().get_matches();
        suggested::remember(&Self::command(), &matches);
        Self::from_arg_matches(&matches).unwrap_or_else(|error| error.exit())
    }
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeSet;

    use clap_complete::engine::ArgValueCandidates;

    use super::*;

    /// An argument with the name of an option that every command has would be taken for it: `tree payments` would look into the
    /// Kubernetes namespace `payments`.
    #[test]
    fn no_command_names_an_argument_like_an_option_that_every_command_has() {
        let all = Args::command();
        let everywhere: BTreeSet<_> = all.get_arguments().map(clap::Arg::get_id).collect();
        for command in all.get_subcommands() {
            let mut own = command.get_arguments().map(clap::Arg::get_id);
            let taken = own.find(|own| everywhere.contains(own));
            assert_eq!(taken, None, "{}", command.get_name());
        }
    }

    #[test]
    fn a_config_namespace_is_told_from_the_kubernetes_namespace() {
        for command in ["tree", "watch"] {
            let args = Args::try_parse_from(["kubectl-confman", command, "payments"]).expect("it makes sense");
            assert_eq!(args.options.namespace, None, "{command}");
        }
    }

    #[test]
    fn wait_takes_no_following_word_as_its_value() {
        let parses = |line: &str| Args::try_parse_from(format!("kubectl-confman submit {line}").split(' ')).is_ok();
        for line in [
            "--wait a/b 1",
            "-w a/b 1",
            "-wr why a/b 1",
            "a/b --wait=delivered 1 --timeout 1m",
        ] {
            assert!(parses(line), "{line}");
        }
        for line in [
            "a/b 1 --wait=soon",
            "a/b 1 --timeout 1m",
            "a/b 1 --publish-at 2020-01-01T00:00:00Z",
        ] {
            assert!(!parses(line), "{line}");
        }
    }

    #[test]
    fn a_suggestion_repeats_where_and_as_whom_and_no_credential() {
        let given = |line: &[&str]| {
            let line = ["kubectl-confman"].iter().chain(line);
            suggested::given(
                &Args::command(),
                &Args::command().try_get_matches_from(line).expect("it makes sense"),
            )
        };
        assert_eq!(given(&["review"]), "");
        let options = given(&["-n", "apps", "review", "--context", "bob's laptop", "-o", "wide"]);
        assert_eq!(options, r" -n apps --context 'bob'\''s laptop'");
        let options = given(&[
            "get",
            "a/b",
            "--api-key",
            "open-sesame",
            "--as",
            "ada",
            "--as-group",
            "a",
            "--as-group",
            "b",
        ]);
        assert_eq!(options, " --as ada --as-group a --as-group b");
    }

    #[test]
    fn global_options_that_name_objects_are_completed() {
        let command = Args::command();
        let completed = command
            .get_arguments()
            .filter(|option| option.get::<ArgValueCandidates>().is_some());
        let completed: Vec<_> = completed.map(|option| option.get_id().as_str()).collect();
        assert_eq!(completed, ["namespace", "context", "confman"]);
    }
}
