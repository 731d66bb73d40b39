//! Prints the results as text, JSON, YAML, Markdown or GitHub annotations.

use confman_api::digest::Digest;
use confman_translate::text::escape_unprintable;
use serde_json::json;

use super::finding::{Finding, Results, STDIN, Severity};
use crate::command::diff::report as plans;
use crate::failure::Failure;
use crate::output::Format;
use crate::output::table::{DIM, ERROR, WARNING};

const NOT_CHECKED: &str = "Only a cluster can check keys published outside these manifests, final keys that --final \
                           does not name, open requests, roles, Secrets, and the rules of / if the input lacks it.";
/// With the plans' own budget, these limits are meant to keep a comment within the 65536 characters that GitHub takes.
const MAX_MARKDOWN_FINDING_CHARS: usize = 8_000;
const MAX_MARKDOWN_PLANS: usize = 25;

pub(super) fn print(format: Format, results: &Results) -> Result<(), Failure> {
    let data = json!({
        "valid": results.count(Severity::Error) == 0,
        "objects": results.objects,
        "findings": results.findings,
        "items": results.plans,
        "notChecked": NOT_CHECKED,
    });
    format.print(&data, || match format {
        Format::Markdown => render_markdown(results),
        Format::Github => render_annotations(results),
        Format::Table | Format::Wide | Format::Json | Format::Yaml | Format::Csv => render_text(results),
    })
}

fn summary(results: &Results) -> String {
    let counted = |count: usize, noun: &str| format!("{count} {noun}{}", if count == 1 { "" } else { "s" });
    format!(
        "{}: {}, {}, {} unknown",
        counted(results.objects, "object"),
        counted(results.count(Severity::Error), "error"),
        counted(results.count(Severity::Warning), "warning"),
        results.count(Severity::Unknown)
    )
}

/// Formats a finding as compilers do, on one line and without control characters.
pub(super) fn format_finding(finding: &Finding) -> String {
    let Finding {
        severity,
        file,
        line,
        message,
        ..
    } = finding;
    let object = finding.object.as_ref().map_or_default(|object| format!("{object}: "));
    let template = finding
        .template
        .as_ref()
        .map_or_default(|template| format!(" (from {template})"));
    escape_unprintable(&format!("{file}:{line}: {severity}: {object}{message}{template}"))
}

fn render_text(results: &Results) -> String {
    let mut lines = Vec::new();
    if !results.plans.is_empty() {
        lines.push(plans::render_text(&results.plans));
    }
    // Errors come last, where they stay on the screen.
    for (severity, style) in [
        (Severity::Unknown, DIM),
        (Severity::Warning, WARNING),
        (Severity::Error, ERROR),
    ] {
        let findings = results.findings.iter().filter(|finding| finding.severity == severity);
        lines.extend(findings.map(|finding| format!("{style}{}{style:#}", format_finding(finding))));
    }
    lines.push(format!("{}\n{DIM}{NOT_CHECKED}{DIM:#}\n", summary(results)));
    lines.join("\n")
}

fn render_markdown(results: &Results) -> String {
    let mut parts = vec![format!("## Confman checked {}\n", summary(results))];
    let findings: Vec<_> = results.findings.iter().map(format_finding).collect();
    let mut budget = MAX_MARKDOWN_FINDING_CHARS;
    parts.extend(plans::code_block("text", &findings.join("\n"), &mut budget));
    let (shown, omitted) = results.plans.split_at(results.plans.len().min(MAX_MARKDOWN_PLANS));
    if !shown.is_empty() {
        parts.push(plans::render_markdown(shown));
    }
    if !omitted.is_empty() {
        parts.push(format!("{} more objects change; `-o text` lists all.\n", omitted.len()));
    }
    parts.push(format!("{NOT_CHECKED}\n"));
    parts.join("\n")
}

/// GitHub keeps only ten notices of 4,096 characters for a step, so the diffs go to the log.
fn render_diff_log(results: &Results) -> String {
    let styled = plans::render_text(&results.plans);
    let text = anstream::adapter::strip_str(&styled).to_string();
    // No text can contain its own digest, and so resume the commands.
    let token = Digest::of(text.as_bytes()).to_string().replace(':', "-");
    format!(
        "::notice::Changed objects: {}. The log of this step has the diffs.\n::stop-commands::{token}\n{}\n::{token}::",
        results.plans.len(),
        text.trim_end()
    )
}

/// Users' text appears only inside a workflow command or while commands are stopped, so it cannot start one of its own.
fn render_annotations(results: &Results) -> String {
    let mut lines = Vec::new();
    if !results.plans.is_empty() {
        lines.push(render_diff_log(results));
    }
    for finding in &results.findings {
        let command = match finding.severity {
            Severity::Error => "error",
            Severity::Warning => "warning",
            Severity::Skipped | Severity::Unknown => "notice",
        };
        let place = if finding.file == STDIN {
            String::new()
        } else {
            let file = escape_data(&escape_unprintable(&finding.file))
                .replace(':', "%3A")
                .replace(',', "%2C");
            format!(" file={file},line={}", finding.line)
        };
        lines.push(format!("::{command}{place}::{}", escape_data(&format_finding(finding))));
    }
    lines.push(format!("{}\n{NOT_CHECKED}\n", summary(results)));
    lines.join("\n")
}

fn escape_data(text: &str) -> String {
    text.replace('%', "%25").replace('\r', "%0D").replace('\n', "%0A")
}
