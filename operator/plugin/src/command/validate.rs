//! `validate`: checks manifests with the code of admission and the nodes, without a kubeconfig, a network or a credential.
//!
//! `load` reads the files, `admit` checks each object on its own, `simulate` applies them to clusters in memory, and
//! `report` prints what they found.

mod admit;
mod finding;
mod foreign;
mod input;
mod kubernetes;
mod load;
mod manifest;
mod plan;
mod references;
mod report;
mod requests;
mod schemas;
mod simulate;

use std::path::{Path, PathBuf};

use confman_api::namespace::SchemaReference;
use confman_api::stamp::StampedUser;

use self::finding::{Finding, Severity};
use self::input::Input;
use crate::client::connection::Options;
use crate::client::location::split_key_path;
use crate::failure::{Failure, FailureKind};

/// Stands for the tool that applies the manifests, unless `--as` names someone.
const DEFAULT_AUTHOR: &str = "system:serviceaccount:gitops:gitops";

/// Arguments of `validate`.
#[derive(Clone, Debug, clap::Args)]
pub(crate) struct Validate {
    /// The manifests: a file, a directory, or - for standard input; can be repeated. Exits with 3 if they have errors.
    #[arg(short, long, value_name = "FILE|DIR", required = true)]
    filename: Vec<PathBuf>,
    /// The same manifests before the change; can be repeated. Shows the diff and the approvals needed, and fails only
    /// on new violations.
    #[arg(long, value_name = "FILE|DIR")]
    base: Vec<PathBuf>,
    /// A copy of a stored schema, such as /shared/types@3=types.json; can be repeated, referenced schemas first.
    #[arg(long, value_name = "PATH@REVISION=FILE", value_parser = schemas::parse_argument)]
    schema: Vec<(SchemaReference, PathBuf)>,
    /// A key of the manifests that is final in the cluster, such as /environments/region; can be repeated.
    #[arg(long = "final", value_name = "PATH/KEY", value_parser = parse_final_key)]
    final_keys: Vec<String>,
    /// Exit with 7 if the manifests are valid and change something.
    #[arg(long, requires = "base")]
    exit_code: bool,
    /// Fail on input that is not checked, such as an unrendered kustomization, empty input, or a missing namespace,
    /// parent namespace or schema. Use it in CI.
    #[arg(long)]
    strict: bool,
}

fn parse_final_key(text: &str) -> Result<String, &'static str> {
    if split_key_path(text).is_empty() {
        return Err("write PATH/KEY, such as /environments/region");
    }
    Ok(text.to_owned())
}

fn no_manifest(skipped: &[Finding]) -> Failure {
    let summary = "the input has no Confman manifest; check the path, or the command that writes to standard input";
    let mut lines = vec![summary.to_owned()];
    lines.extend(skipped.iter().map(report::format_finding));
    FailureKind::NotFound.with_message(lines.join("\n"))
}

pub(crate) fn run(options: &Options, args: &Validate) -> Result<(), Failure> {
    let paths = args.filename.iter().chain(&args.base);
    if paths.filter(|path| path.as_path() == Path::new("-")).count() > 1 {
        return Err(FailureKind::Usage.with_message("standard input can be read only once; put one side in a file"));
    }
    let namespace = options.namespace.as_deref().unwrap_or("default");
    let head = load::read(&args.filename, namespace)?;
    if head.manifests.is_empty() && head.findings.iter().all(|finding| finding.severity != Severity::Error) {
        return Err(no_manifest(&head.findings));
    }
    let input = Input {
        head,
        base: load::read(&args.base, namespace)?,
        has_base: !args.base.is_empty(),
        stored_schemas: schemas::read_stored(&args.schema)?,
        final_keys: args.final_keys.clone(),
        author: StampedUser {
            username: options.impersonate.as_deref().unwrap_or(DEFAULT_AUTHOR).to_owned(),
            uid: None,
            groups: options.impersonate_groups.clone(),
        },
        now: crate::change::publishing::now(),
    };
    let mut results = simulate::run(&input)?;
    results.finish(args.strict);
    report::print(options.output, &results)?;
    if results.count(Severity::Error) > 0 {
        return Err(FailureKind::Rejected.with_message("the manifests are not valid"));
    }
    if args.exit_code && !results.plans.is_empty() {
        return Err(FailureKind::DiffFound.with_message(""));
    }
    Ok(())
}
