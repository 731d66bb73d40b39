//! `audit-verifier`: verifies an audit export offline, from the file alone; see `confman_audit_verifier`.

use std::fs::File;
use std::io::{self, BufRead, BufReader, Write as _};
use std::path::{Path, PathBuf};
use std::process::ExitCode;

use anyhow::Context as _;
use clap::Parser;
use confman_audit_verifier::{Anchor, Report, verify};

/// Verifies the chain, the versions and the approvals of an export. Exits with 1 for a violation, and with 8 if the
/// export is empty or truncated, or events of a later release could only be hashed.
#[derive(Debug, Parser)]
struct Arguments {
    /// The export, or `-` for standard input.
    file: PathBuf,
    /// `COUNT:sha256:HEX` of an earlier export.
    #[arg(long, value_parser = anchor)]
    head: Option<Anchor>,
}

fn main() -> anyhow::Result<ExitCode> {
    let arguments = Arguments::parse();
    let report = verify(open(&arguments.file)?, arguments.head.as_ref())?;
    print_report(&report)?;
    Ok(ExitCode::from(report.exit_code()))
}

fn open(file: &Path) -> anyhow::Result<Box<dyn BufRead>> {
    if file == Path::new("-") {
        return Ok(Box::new(BufReader::new(io::stdin())));
    }
    let opened = File::open(file).with_context(|| format!("{} cannot be opened", file.display()))?;
    Ok(Box::new(BufReader::new(opened)))
}

fn print_report(report: &Report) -> io::Result<()> {
    let mut out = io::stdout().lock();
    for objection in &report.objections {
        writeln!(out, "line {}: {}", objection.line, objection.what)?;
    }
    if report.more_objections > 0 {
        writeln!(out, "and {} more", report.more_objections)?;
    }
    writeln!(out, "events: {}, hidden: {}", report.events, report.hidden)?;
    if report.erased > 0 {
        writeln!(out, "erased: {}, which only their attestations cover", report.erased)?;
    }
    let is_exact = report.hidden == 0 && report.why_incomplete().is_none();
    writeln!(
        out,
        "changes: {} with enough approvals looked for, {} unreviewed, {} whose request is hidden",
        report.judged,
        format_count(report.unreviewed, is_exact),
        report.unjudged
    )?;
    if report.unreviewed_requests > 0 || !is_exact {
        let count = format_count(report.unreviewed_requests, is_exact);
        writeln!(out, "unreviewed requests: {count}")?;
    }
    if report.hidden > 0 {
        let remedy = "export / as a root admin, without a filter";
        writeln!(out, "note: hidden events are not counted; {remedy}")?;
    }
    writeln!(out, "head: {}:{}", report.events, report.hash)?;
    // An altered event is often unknown too, and must not look like one of a later release.
    if let Some(reason) = report.why_incomplete().filter(|_| report.objections.is_empty()) {
        writeln!(out, "incomplete: {reason}")?;
    }
    Ok(())
}

/// Finding none among some of the events does not show that there are none.
fn format_count(found: u64, is_exact: bool) -> String {
    if is_exact {
        found.to_string()
    } else if found > 0 {
        format!("at least {found}")
    } else {
        "an unknown number".to_owned()
    }
}

fn anchor(text: &str) -> Result<Anchor, String> {
    let parts = text.split_once(':');
    let parsed = parts.and_then(|(count, hash)| {
        let count = count.parse().ok()?;
        let hash = hash.to_owned();
        Some(Anchor { count, hash })
    });
    parsed.ok_or_else(|| "a head is COUNT:sha256:HEX".to_owned())
}
