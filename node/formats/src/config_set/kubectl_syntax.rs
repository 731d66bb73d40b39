//! Finds YAML that kubectl refuses, although both YAML 1.2 and libyaml allow it.

use std::collections::BTreeSet;

use granit_parser::{Event, ScalarKind, StructureStyle};

use crate::syntax::{self, SyntaxError};

/// Checks one document, given the line and text of each of its unquoted keys.
pub(super) fn check(text: &str, unquoted_keys: &BTreeSet<(usize, String)>) -> Result<(), SyntaxError> {
    let after_separator = text.strip_prefix("---").and_then(|rest| rest.lines().next());
    let after_separator = after_separator.unwrap_or_default().trim();
    if !after_separator.is_empty() && !after_separator.starts_with('#') {
        return Err(SyntaxError::new(
            1,
            "kubectl allows only a comment after ---; start a new line",
        ));
    }
    for (line, key) in unquoted_keys {
        let is_null = matches!(key.as_str(), "" | "~" | "null" | "Null" | "NULL");
        let is_beyond_int64 = key.parse::<u64>().is_ok() && key.parse::<i64>().is_err();
        if is_null || is_beyond_int64 {
            return Err(SyntaxError::new(
                *line,
                "kubectl cannot convert this key to JSON; quote it",
            ));
        }
    }
    check_scalars(text)
}

fn check_scalars(text: &str) -> Result<(), SyntaxError> {
    let mut flow_depth = 0_usize;
    for event in syntax::yaml_events(text) {
        let (event, span) = event?;
        let line = span.start.line();
        if matches!(
            event,
            Event::SequenceStart {
                style: StructureStyle::Flow,
                ..
            } | Event::MappingStart {
                style: StructureStyle::Flow,
                ..
            }
        ) {
            flow_depth += 1;
        } else if matches!(event, Event::SequenceEnd { .. } | Event::MappingEnd { .. }) {
            flow_depth = flow_depth.saturating_sub(1);
        }
        let Some((value, style)) = event.scalar() else {
            continue;
        };
        if style.kind() == ScalarKind::Plain && flow_depth > 0 && value.contains('?') {
            return Err(SyntaxError::new(
                line,
                "kubectl refuses an unquoted ? inside [ ] or { }; quote the text",
            ));
        }
        let range = span.start.byte_offset().zip(span.end.byte_offset());
        let written = range.and_then(|(start, end)| text.get(start..end)).unwrap_or_default();
        if style.kind() == ScalarKind::DoubleQuoted && written.replace(r"\\", "").contains(r"\/") {
            return Err(SyntaxError::new(line, r"kubectl does not know the escape \/; write /"));
        }
    }
    Ok(())
}
