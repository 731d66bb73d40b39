//! Estimates the memory of a JSON value and the worst-case cost of a regular expression.

use serde_json::Value;

use super::compact::{JsonKind, JsonRef};

const VALUE_BYTES: u64 = 32;
pub(super) const MAP_NODE_BYTES: u64 = 640;

/// Returns the approximate memory of a copy of `value`, in bytes.
pub(super) fn memory_footprint(value: &Value) -> u64 {
    VALUE_BYTES
        + match value {
            Value::Null | Value::Bool(_) | Value::Number(_) => 0,
            Value::String(text) => text.len() as u64,
            Value::Array(items) => items.iter().map(memory_footprint).sum(),
            Value::Object(members) => {
                let members = members
                    .iter()
                    .map(|(name, member)| name.len() as u64 + memory_footprint(member));
                MAP_NODE_BYTES + members.sum::<u64>()
            }
        }
}

/// Returns the [`memory_footprint`] that `json` would have as a `Value`, which the validation budget is based on.
pub(super) fn expanded_footprint(json: JsonRef<'_>) -> u64 {
    VALUE_BYTES
        + match json.kind() {
            JsonKind::Null | JsonKind::Bool(_) | JsonKind::Number(_) => 0,
            JsonKind::String(text) => text.len() as u64,
            JsonKind::Array(items) => items.map(expanded_footprint).sum(),
            JsonKind::Object(members) => {
                let members = members.map(|(name, member)| name.len() as u64 + expanded_footprint(member));
                MAP_NODE_BYTES + members.sum::<u64>()
            }
        }
}

/// Estimates the memory of a compiled regular expression with its search cache. It has a forward and a reverse
/// automaton, each of at most `size_limit` bytes.
pub(super) fn regex_bytes(pattern: &str, size_limit: usize) -> u64 {
    let has_any = |parts: &[&str]| parts.iter().any(|part| pattern.contains(part));
    let bytes_per_state = if has_any(&[r"\p", r"\P"]) {
        48 << 10
    } else if !pattern.is_ascii() || has_any(&[".", "[^", r"\s", r"\S", r"\D", r"\W"]) {
        1 << 10
    } else {
        256
    };
    let automata = regex_steps_per_char(pattern).saturating_mul(bytes_per_state);
    (12 << 10) + automata.min(2 * size_limit as u64)
}

/// Returns the worst-case steps per input character: one for each state that the regex can be in. A counted repetition
/// compiles into that many copies of its operand.
pub(super) fn regex_steps_per_char(pattern: &str) -> u64 {
    // For each open group: the cost so far, and the cost of its last atom, which a repetition may multiply.
    let mut groups = vec![(0_u64, 0_u64)];
    let mut rest = pattern.chars();
    while let Some(character) = rest.next() {
        let atom = match character {
            '(' => {
                groups.push((0, 0));
                continue;
            }
            ')' if groups.len() > 1 => groups.pop().map_or(0, |(total, atom)| total.saturating_add(atom)),

            '{' => {
                let (times, remainder) = rest.as_str().split_once('}').unwrap_or_default();
                let max_count = times.rsplit(',').find_map(|count| count.trim().parse::<u64>().ok());
                if let (Some(max_count), Some((_, atom))) = (max_count, groups.last_mut()) {
                    *atom = atom.saturating_mul(max_count.max(1));
                    rest = remainder.chars();
                    continue;
                }
                1
            }
            '*' | '+' | '?' => continue,

            '[' => {
                let mut is_escaped = false;
                // A character class is a single state.
                for character in rest.by_ref() {
                    if character == ']' && !is_escaped {
                        break;
                    }
                    is_escaped = character == '\\' && !is_escaped;
                }
                1
            }
            '\\' => {
                // The digits of `\x{2028}` name a character, and are no count.
                if matches!(rest.next(), Some('x' | 'u')) && rest.as_str().starts_with('{') {
                    rest.find(|character| *character == '}');
                }
                1
            }
            _ => 1,
        };

        if let Some((total, previous_atom)) = groups.last_mut() {
            *total = total.saturating_add(*previous_atom);
            *previous_atom = atom;
        }
    }

    groups
        .into_iter()
        .fold(0, |all, (total, atom)| all.saturating_add(total).saturating_add(atom))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn counted_repetition_multiplies_pattern_steps() {
        for (pattern, steps) in [
            ("", 0),
            ("abc", 3),
            ("a[ab]{900}c", 902),
            (r"[\]{}()]{3}\\{2}", 5),
            ("(a{10}b){20}", 220),
            ("((a{10}){10}|b{3,}){10}", 1040),
            ("a{,5}a{2,7}", 5 + 7),
            ("{a{x}", 5),
            (r"\x{1000}\u{2028}{3}", 4),
            ("a)", 2),
            ("((a", 1),
            (&"(a{1000}){1000}".repeat(2), 2_000_000),
        ] {
            assert_eq!(regex_steps_per_char(pattern), steps, "{pattern}");
        }
        let nested = format!("{}a{}", "(".repeat(30), "){1000}".repeat(30));
        assert_eq!(regex_steps_per_char(&nested), u64::MAX);
    }
}
