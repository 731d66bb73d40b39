//! Renders the plans of `diff -f` and `validate` as text for a terminal, or as Markdown for a pull request.

use super::plan::ObjectPlan;
use crate::output::table::{BOLD, ERROR};
use crate::output::warnings;
use crate::request::approvals::describe_native;
use crate::request::difference::format_impact;
use crate::request::{admin_clause, colorize_diff, format_effective_changes};
use crate::text::{code_span, longest_backtick_run, sanitize, sanitize_diff};

/// Character budget shared by all code blocks. A GitHub comment is limited to 65536 characters.
const MAX_MARKDOWN_CHARS: usize = 50_000;

impl ObjectPlan {
    fn title(&self) -> String {
        let path = self.path.as_ref().map_or_default(|path| format!(" ({path})"));
        sanitize(&format!("{} {}{path}", self.kind, self.name)).replace(['\n', '`'], " ")
    }

    fn summary(&self) -> String {
        let in_pull_request = self.pull_request.as_ref().map(|it| it.approvals_needed);
        let counting = in_pull_request.map_or("", |_| "; approvals of the pull request count");
        let summary = match in_pull_request.or(self.approvals_needed) {
            _ if !self.errors.is_empty() => "would be refused".to_owned(),
            _ if self.diff.is_empty() => "no changes".to_owned(),
            Some(0) => "needs no review".to_owned(),
            Some(1) => format!("needs 1 approval{counting}"),
            Some(count) => format!("needs {count} approvals{counting}"),
            None => "changes".to_owned(),
        };
        summary + &admin_clause(self.needs_admin && self.errors.is_empty())
    }

    /// Says whose approvals are needed, and where. Settings are in code spans, which keep subjects from becoming mentions.
    fn approval_notes(&self) -> Vec<String> {
        let rules = self.approver_rules.iter();
        let mut notes: Vec<_> = rules.map(|rule| format!("Needs {}.\n", code_span(rule))).collect();
        if let Some(source) = self.pull_request.as_ref().map(|it| &it.source) {
            let native = usize::from(source.min_native_approvals);
            notes.extend((native > 0).then(|| format!("Needs {}.\n", describe_native(native))));
            let [branch, repository, files] =
                [&source.branch, &source.repository, &source.files.join(", ")].map(|text| code_span(text));
            notes.push(format!(
                "A pull request counts if it is merged into {branch} of {repository}, and makes exactly this change in \
                 {files}.\n"
            ));
        }
        notes
    }

    fn affected_namespaces(&self) -> Option<String> {
        Some(format_impact(self.impact.as_ref()?)).filter(|text| !text.is_empty())
    }
}

pub(crate) fn render_text(plans: &[ObjectPlan]) -> String {
    let render_one = |planned: &ObjectPlan| {
        let mut parts = vec![format!("{BOLD}{}{BOLD:#}: {}\n", planned.title(), planned.summary())];
        let errors = planned.errors.iter();
        parts.extend(errors.map(|error| format!("{ERROR}  {}{ERROR:#}\n", sanitize(error))));
        parts.push(colorize_diff(&planned.diff));
        parts.push(format_effective_changes(&planned.effective));
        parts.push(warnings::render(&warnings::from_response(&planned.warnings)));
        let affected = planned.affected_namespaces();
        parts.extend(affected.map(|names| format!("Also changes: {names}\n")));
        parts.extend(planned.approval_notes());
        parts.extend(planned.notes.iter().map(|note| format!("{note}\n")));
        parts.concat()
    };
    plans.iter().map(render_one).collect::<Vec<_>>().join("\n")
}

pub(crate) fn render_markdown(plans: &[ObjectPlan]) -> String {
    let (mut parts, mut budget) = (Vec::new(), MAX_MARKDOWN_CHARS);
    for planned in plans {
        parts.push(format!("### `{}`: {}\n", planned.title(), planned.summary()));
        parts.extend(code_block("text", &planned.errors.join("\n"), &mut budget));
        let warnings = warnings::from_response(&planned.warnings);
        parts.extend(code_block("text", &warnings.join("\n"), &mut budget));
        parts.extend(code_block("text", &planned.effective.join("\n"), &mut budget));
        parts.extend(code_block("diff", &planned.diff, &mut budget));
        let affected = planned.affected_namespaces();
        parts.extend(affected.map(|names| format!("Also changes: `{names}`\n")));
        parts.extend(planned.approval_notes());
        parts.extend(planned.notes.iter().map(|note| format!("{note}\n")));
    }
    parts.join("\n")
}

/// Wraps `content` in a code block that it cannot break out of, truncated to the remaining `budget`. `None` if empty.
pub(crate) fn code_block(language: &str, content: &str, budget: &mut usize) -> Option<String> {
    let content = Some(sanitize_diff(content.trim_end())).filter(|content| !content.is_empty())?;
    let shown: String = content.chars().take(*budget).collect();
    *budget -= shown.chars().count();
    let fence = "`".repeat(longest_backtick_run(&shown).max(2) + 1);
    let truncation_note = if shown.len() < content.len() {
        "\nThe rest is truncated.\n"
    } else {
        ""
    };
    Some(format!("{fence}{language}\n{shown}\n{fence}\n{truncation_note}"))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn values_and_names_cannot_escape_markdown_code() {
        assert_eq!(code_span("a, b"), "`a, b`");
        assert_eq!(code_span("a` @everybody `"), "`` a` @everybody ` ``");
        let planned = ObjectPlan {
            kind: "ConfigSet".to_owned(),
            name: "a`\n# b".to_owned(),
            diff: " ````\n+@everybody\n".to_owned(),
            ..ObjectPlan::default()
        };
        assert_eq!(
            render_markdown(&[planned]),
            "### `ConfigSet a  # b`: changes\n\n`````diff\n ````\n+@everybody\n`````\n"
        );
    }
}
