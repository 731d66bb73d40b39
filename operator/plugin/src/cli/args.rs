//! Top-level command-line arguments. Each subcommand defines its own arguments in its module under `command`.

use clap::{CommandFactory as _, FromArgMatches as _, Parser};

use crate::candidates;
use crate::cli::{guesses, help};
use crate::client::connection::Options;
use crate::command::Command;
use crate::output::suggestion;

const EXIT_CODES: &str = "\
Exit codes: 0 success, 1 failure, 2 usage error, 3 denied, rejected or undone, 4 not found, 5 timeout, 6 integrity failure, \
7 differences found (with --exit-code), 8 audit verification incomplete.

A KEY is NAMESPACE/KEY, where NAMESPACE is the name of a ConfigNamespace (payments/rate-limit), or a whole path \
(/teams/payments/rate-limit). Without Kubernetes, it is always a whole path, and the first slash is optional. A REQUEST is \
a name or ID that `review` or `activity` lists. The examples use the sample data of the quick start.";

/// Submit, review and read configuration in Confman.
#[derive(Debug, Parser)]
#[command(name = "kubectl-confman", bin_name = "kubectl confman", version, about, after_help = EXIT_CODES)]
#[command(mut_args = candidates::add_completion)]
pub(crate) struct Args {
    /// Global options: how to reach Kubernetes and the nodes, and the output format.
    #[command(flatten)]
    pub(crate) options: Options,
    /// The subcommand to run.
    #[command(subcommand)]
    pub(crate) command: Command,
}

impl Args {
    /// Parses the process arguments and records the global options for suggested commands. Exits on a usage error or
    /// `--help`.
    pub(crate) fn parse_or_exit() -> Self {
        let matches = parser()
            .try_get_matches()
            .unwrap_or_else(|error| guesses::answer(parser(), error).exit());
        suggestion::record_options(&Self::command(), &matches);
        Self::from_arg_matches(&matches).unwrap_or_else(|error| error.exit())
    }
}

fn parser() -> clap::Command {
    help::group_by_job(accept_both_reason_flags(Args::command()))
}

/// Makes `-m` and `-r` mean the same in each command that gives only one of them a meaning.
fn accept_both_reason_flags(command: clap::Command) -> clap::Command {
    let taken: Vec<_> = command.get_arguments().filter_map(clap::Arg::get_short).collect();
    let add_alias = |argument: clap::Arg| {
        let is_reason = matches!(argument.get_long(), Some("reason" | "comment"));
        match argument.get_short() {
            Some('m') if is_reason && !taken.contains(&'r') => argument.visible_short_alias('r'),
            Some('r') if is_reason && !taken.contains(&'m') => argument.visible_short_alias('m'),
            Some(_) | None => argument,
        }
    };
    command.mut_args(add_alias).mut_subcommands(accept_both_reason_flags)
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeSet;

    use clap_complete::engine::ArgValueCandidates;

    use super::*;

    /// clap would confuse a subcommand argument with a global option of the same ID: `tree payments` would select the
    /// Kubernetes namespace `payments`.
    #[test]
    fn subcommand_arguments_do_not_shadow_global_options() {
        let all = Args::command();
        let global_ids: BTreeSet<_> = all.get_arguments().map(clap::Arg::get_id).collect();
        for command in all.get_subcommands() {
            let mut own = command.get_arguments().map(clap::Arg::get_id);
            let shadowed = own.find(|own| global_ids.contains(own));
            assert_eq!(shadowed, None, "{}", command.get_name());
        }
    }

    #[test]
    fn help_lists_every_command_once_with_an_example() {
        let text = parser().render_help().to_string();
        for command in parser().get_subcommands() {
            let name = command.get_name();
            assert_eq!(text.matches(&format!("\n  {name} ")).count(), 1, "{name}: {text}");
            for described in command.get_subcommands().chain([command]) {
                let examples = described.get_after_help().expect("examples").to_string();
                assert!(examples.contains(&format!("kubectl confman {name}")), "{described}");
            }
        }
    }

    #[test]
    fn shared_options_are_listed_once_and_work_after_any_command() {
        let help = |line: &str| {
            let shown = parser().try_get_matches_from(line.split(' '));
            shown.expect_err("clap returns help as an error").to_string()
        };
        assert!(help("kubectl-confman -h").contains("--kubeconfig"));
        assert!(!help("kubectl-confman rollout abort -h").contains("--kubeconfig"));

        for line in [
            "-n apps rollout status a",
            "rollout -n apps status a",
            "rollout status a -n apps",
        ] {
            let matches = parser().try_get_matches_from(format!("kubectl-confman {line}").split(' '));
            let args = Args::from_arg_matches(&matches.expect(line)).expect(line);
            assert_eq!(args.options.namespace.as_deref(), Some("apps"), "{line}");
        }
    }

    #[test]
    fn every_example_parses_alike_with_either_reason_flag() {
        let parse = |line: &str| {
            let matches = parser().try_get_matches_from(format!("kubectl-confman {line}").split(' '));
            let args = Args::from_arg_matches(&matches.expect(line)).expect(line);
            // A time that is given relative to now differs between two runs of the parser.
            format!("{:?}", args.command).replace(|letter: char| letter.is_ascii_digit(), "")
        };
        for example in help::all_examples() {
            let parsed = parse(example);
            if example.contains(" -m ") {
                assert_eq!(parse(&example.replace(" -m ", " -r ")), parsed);
            }
        }
    }

    #[test]
    fn reference_lists_every_command() {
        let page = include_str!("../../../../docs/reference/kubectl-confman.md");
        let list = page.split("\n## ").find(|section| section.starts_with("Commands"));
        for name in Args::command().get_subcommands().map(clap::Command::get_name) {
            assert!(list.is_some_and(|list| list.contains(&format!("`{name}`"))), "{name}");
        }
    }

    #[test]
    fn positional_namespace_does_not_set_kubernetes_namespace() {
        for command in ["tree", "watch"] {
            let args = Args::try_parse_from(["kubectl-confman", command, "payments"]).expect("valid arguments");
            assert_eq!(args.options.namespace, None, "{command}");
        }
    }

    #[test]
    fn wait_flag_does_not_consume_next_argument() {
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
    fn on_call_flags_reject_contradictions() {
        for (line, is_valid) in [
            ("submit a/b 1 --urgent --expires-after 1h --publish-at 1h", true),
            ("submit a/b 1 --standby off --available-for 30d", true),
            ("submit a/b 1 --standby Off", false),
            ("submit a/b 1 --standby off --publish-at 1h", false),
            ("submit a/b 1 --available-for 30d", false),
            ("activate", true),
            ("activate off --for 30m -m why --in a", true),
            ("activate off --end", true),
            ("activate --end", false),
            ("activate off --end --for 30m", false),
            ("freeze a --until 2h -m sale", true),
            ("freeze a --until 2020-01-01T00:00:00Z", false),
            ("unfreeze a", true),
            ("unfreeze", false),
        ] {
            let parsed = Args::try_parse_from(format!("kubectl-confman {line}").split(' '));
            assert_eq!(parsed.is_ok(), is_valid, "{line}");
        }
    }

    #[test]
    fn every_command_that_takes_a_typed_value_can_allow_credentials() {
        for (line, is_valid) in [
            ("submit a/b 1 --credentials allow", true),
            ("submit a/b 1 --credentials skip", false),
            ("render a/b 1 --credentials allow", true),
            ("render a --from-file f --credentials skip --name set", true),
            ("render a/b 1 --flatten .", false),
            ("edit a --credentials allow", true),
            ("amend r --set b=1 --credentials allow", true),
            ("revert r --resolve --credentials allow", true),
            ("revert r --credentials allow", false),
            ("promote a b --request r --resolve --credentials allow", true),
        ] {
            let parsed = Args::try_parse_from(format!("kubectl-confman {line}").split(' '));
            assert_eq!(parsed.is_ok(), is_valid, "{line}");
        }
    }

    #[test]
    fn erase_takes_one_target_and_encryption_keys_an_optional_action() {
        for (line, is_valid) in [
            ("erase a/b --version 2,3 --within / --dry-run", true),
            ("erase --request r", true),
            ("erase --request r --key k --reason --comment 1,2 --step 1 -y", true),
            ("erase --event evt_1_0", true),
            ("erase", false),
            ("erase --stdin --within /a", true),
            ("erase --stdin --version 2", false),
            ("erase --stdin --reason", false),
            ("erase a/b", false),
            ("erase --version 2", false),
            ("erase --reason", false),
            ("erase a/b --version 2 --reason", false),
            ("erase a/b --version 2 --request r", false),
            ("erase --request r --version 2", false),
            ("erase --event evt_1_0 --comment 1", false),
            ("encryption-keys", true),
            ("encryption-keys /a", true),
            ("encryption-keys --context bob reencrypt /a", true),
            ("encryption-keys retire old --yes", true),
            ("encryption-keys retire", false),
        ] {
            let parsed = Args::try_parse_from(format!("kubectl-confman {line}").split(' '));
            assert_eq!(parsed.is_ok(), is_valid, "{line}");
        }
    }

    #[test]
    fn many_requests_are_named_or_searched_for_and_never_approved_without_digests() {
        for (line, is_valid) in [
            ("approve a b", true),
            ("approve -A -l team=shop -m fine", true),
            ("approve a b --yes --digest x --digest y", true),
            ("approve a b --yes", false),
            ("approve -A --yes", false),
            ("approve a -l team=shop", false),
            ("approve a -A", false),
            ("approve --selector=", false),
            ("review -A --all", true),
            ("review a --all", false),
            ("reject a b", false),
        ] {
            let parsed = Args::try_parse_from(format!("kubectl-confman {line}").split(' '));
            assert_eq!(parsed.is_ok(), is_valid, "{line}");
        }
    }

    #[test]
    fn suggestions_repeat_global_options_except_credentials() {
        let repeated = |line: &[&str]| {
            let line = ["kubectl-confman"].iter().chain(line);
            let matches = Args::command().try_get_matches_from(line).expect("valid arguments");
            let options = suggestion::options_to_repeat(&Args::command(), &matches);
            options.iter().map(ToString::to_string).collect::<String>()
        };
        assert_eq!(repeated(&["review"]), "");
        let options = repeated(&["-n", "apps", "review", "--context", "bob's laptop", "-o", "wide"]);
        assert_eq!(options, r#" -n apps --context "bob's laptop""#);
        let line = "get a/b --api-key open-sesame --as ada --as-group a --as-group b";
        let options = repeated(&line.split(' ').collect::<Vec<_>>());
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
