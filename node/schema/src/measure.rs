//! How large a value is, in the units that bound the work of judging it, and how large a regular expression.

use serde_json::Value;

/// Bytes of text that cost as much as one more place.
const BYTES_PER_PLACE: usize = 32;
/// Memory of one place in a copy, without its text.
const PLACE_BYTES: usize = 64;

/// Size of a value.
#[derive(Clone, Copy, Default)]
pub(super) struct Size {
    /// Places (objects, arrays, scalars), long texts counting as several.
    pub(super) places: u64,
    /// Bytes of text, names included: what regular expressions read.
    pub(super) letters: u64,
    /// Memory of a copy in bytes, about.
    pub(super) bytes: u64,
    /// Memory of a copy of every part, each with all below it.
    pub(super) copies: u64,
}

impl Size {
    /// Of a value and all below it.
    pub(super) fn of(value: &Value) -> Self {
        let mut size = Self::of_place(0);
        match value {
            Value::Null | Value::Bool(_) | Value::Number(_) => {}
            Value::String(text) => size = Self::of_place(text.len()),
            Value::Array(items) => items.iter().for_each(|item| size.add(Self::of(item))),
            Value::Object(members) => {
                for (name, member) in members {
                    size.bytes += name.len() as u64;
                    size.letters += name.len() as u64;
                    size.places += (name.len() / BYTES_PER_PLACE) as u64;
                    size.add(Self::of(member));
                }
            }
        }
        size.copies += size.bytes;
        size
    }

    fn of_place(text: usize) -> Self {
        Self {
            places: (1 + text / BYTES_PER_PLACE) as u64,
            letters: text as u64,
            bytes: (PLACE_BYTES + text) as u64,
            copies: 0,
        }
    }

    fn add(&mut self, part: Self) {
        self.places += part.places;
        self.letters += part.letters;
        self.bytes += part.bytes;
        self.copies += part.copies;
    }
}

/// Steps that a regular expression makes at worst for each letter that it reads: one for each place it can be at. A counted
/// repetition is compiled into as many copies of what it repeats.
pub(super) fn pattern_steps(pattern: &str) -> u64 {
    // Of each open group what is done, and its last part, which a repetition may multiply.
    let mut groups = vec![(0_u64, 0_u64)];
    let mut rest = pattern.chars();
    while let Some(letter) = rest.next() {
        let last = match letter {
            '(' => {
                groups.push((0, 0));
                continue;
            }
            ')' if groups.len() > 1 => groups.pop().map_or(0, |(done, last)| done.saturating_add(last)),
            '{' => {
                let (times, behind) = rest.as_str().split_once('}').unwrap_or_default();
                let most = times.rsplit(',').find_map(|count| count.trim().parse::<u64>().ok());
                if let (Some(most), Some((_, last))) = (most, groups.last_mut()) {
                    *last = last.saturating_mul(most.max(1));
                    rest = behind.chars();
                    continue;
                }
                1
            }
            '*' | '+' | '?' => continue,
            '[' => {
                let mut is_escaped = false;
                // The whole class is one place.
                for letter in rest.by_ref() {
                    if letter == ']' && !is_escaped {
                        break;
                    }
                    is_escaped = letter == '\\' && !is_escaped;
                }
                1
            }
            '\\' => {
                rest.next();
                1
            }
            _ => 1,
        };
        if let Some((done, before)) = groups.last_mut() {
            *done = done.saturating_add(*before);
            *before = last;
        }
    }
    groups
        .into_iter()
        .fold(0, |all, (done, last)| all.saturating_add(done).saturating_add(last))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_counted_repetition_counts_as_often_as_it_repeats() {
        for (pattern, steps) in [
            ("", 0),
            ("abc", 3),
            ("a[ab]{900}c", 902),
            (r"[\]{}()]{3}\\{2}", 5),
            ("(a{10}b){20}", 220),
            ("((a{10}){10}|b{3,}){10}", 1040),
            ("a{,5}a{2,7}", 5 + 7),
            ("{a{x}", 5),
            ("a)", 2),
            ("((a", 1),
            (&"(a{1000}){1000}".repeat(2), 2_000_000),
        ] {
            assert_eq!(pattern_steps(pattern), steps, "{pattern}");
        }
        assert_eq!(
            pattern_steps(&format!("{}a{}", "(".repeat(30), "){1000}".repeat(30))),
            u64::MAX
        );
    }
}
