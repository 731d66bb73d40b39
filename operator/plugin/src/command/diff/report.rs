//! A plan as text for a terminal, or as Markdown for a pull request.

use super::plan::Planned;
use crate::difference::impact_text;
use crate::request::{admin_clause, diff_lines, effective_text};
use crate::table::{BAD, STRONG};
use crate::text::plain;
use crate::warnings;

/// Characters of all code blocks together: a comment on GitHub holds 65536.
const MAX_MARKDOWN_CHARS: usize = 50_000;

impl Planned {
    fn title(&self) -> String {
        let path = self.path.as_ref().map(|path| format!(" ({path})")).unwrap_or_default();
        plain(&format!("{} {}{path}", self.kind, self.name)).replace(['\n', '`'], " ")
    }

    fn verdict(&self) -> String {
        let verdict = match self.approvals_needed {
            _ if !self.errors.is_empty() => "would be refused".to_owned(),
            _ if self.diff.is_empty() => "no changes".to_owned(),
            Some(1) => "needs 1 approval".to_owned(),
            Some(count) => format!("needs {count} approvals"),
            None => "changes".to_owned(),
        };
        verdict + &admin_clause(self.needs_admin && self.errors.is_empty())
    }

    fn also_changes(&self) -> Option<String> {
        Some(impact_text(self.impact.as_ref()?)).filter(|text| !text.is_empty())
    }
}

pub(super) fn text(all: &[Planned]) -> String {
    let of_one = |planned: &Planned| {
        let mut parts = vec![format!(
            "{STRONG}{}{STRONG:#}: {}\n",
            planned.title(),
            planned.verdict()
        )];
        parts.extend(
            planned
                .errors
                .iter()
                .map(|error| format!("{BAD}  {}{BAD:#}\n", plain(error))),
        );
        parts.push(diff_lines(&planned.diff));
        parts.push(effective_text(&planned.effective));
        parts.push(warnings::text(&warnings::of_answer(&planned.warnings)));
        parts.extend(planned.also_changes().map(|names| format!("Also changes: {names}\n")));
        parts.extend(planned.notes.iter().map(|note| format!("{note}\n")));
        parts.concat()
    };
    all.iter().map(of_one).collect::<Vec<_>>().join("\n")
}

pub(super) fn markdown(all: &[Planned]) -> String {
    let (mut parts, mut room) = (Vec::new(), MAX_MARKDOWN_CHARS);
    for planned in all {
        parts.push(format!("### `{}`: {}\n", planned.title(), planned.verdict()));
        parts.extend(fenced("text", &planned.errors.join("\n"), &mut room));
        let warnings = warnings::of_answer(&planned.warnings);
        parts.extend(fenced("text", &warnings.join("\n"), &mut room));
        parts.extend(fenced("text", &planned.effective.join("\n"), &mut room));
        parts.extend(fenced("diff", &planned.diff, &mut room));
        parts.extend(planned.also_changes().map(|names| format!("Also changes: `{names}`\n")));
        parts.extend(planned.notes.iter().map(|note| format!("{note}\n")));
    }
    parts.join("\n")
}

fn most_backticks(text: &str) -> usize {
    let runs = text.split(|letter| letter != '`');
    runs.map(str::len).max().unwrap_or_default()
}

/// Inline code that its content cannot end.
pub(super) fn code_span(text: &str) -> String {
    let (text, longest) = (plain(text).replace('\n', " "), most_backticks(text));
    let (fence, space) = ("`".repeat(longest + 1), if longest > 0 { " " } else { "" });
    format!("{fence}{space}{text}{space}{fence}")
}

/// A code block that its content cannot end.
fn fenced(language: &str, content: &str, room: &mut usize) -> Option<String> {
    let content = Some(plain(content.trim_end())).filter(|content| !content.is_empty())?;
    let shown: String = content.chars().take(*room).collect();
    *room -= shown.chars().count();
    let fence = "`".repeat(most_backticks(&shown).max(2) + 1);
    let cut = if shown.len() < content.len() {
        "\nThe rest is truncated.\n"
    } else {
        ""
    };
    Some(format!("{fence}{language}\n{shown}\n{fence}\n{cut}"))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn values_and_names_cannot_leave_their_markdown_code() {
        assert_eq!(code_span("a, b"), "`a, b`");
        assert_eq!(code_span("a` @everybody `"), "`` a` @everybody ` ``");
        let planned = Planned {
            kind: "ConfigSet".to_owned(),
            name: "a`\n# b".to_owned(),
            diff: " ````\n+@everybody\n".to_owned(),
            ..Planned::default()
        };
        assert_eq!(
            markdown(&[planned]),
            "### `ConfigSet a  # b`: changes\n\n`````diff\n ````\n+@everybody\n`````\n"
        );
    }
}
