//! Renders the changes in a request as a unified diff, which has line numbers if a value is text of several lines. The
//! operator writes a truncated form to `status.diff`; the plugin shows the full form.

mod long_lines;

use std::ops::Range;

use confman_api::diff::{BinaryView, DiffEntryView, DiffView};
use confman_api::ids::RequestId;
use confman_api::setting_name::to_shown;
use confman_api::text::is_file;
use confman_api::value::{ConfigValue, ValueType};
use confman_formats::merge::diff_lines;
use serde_json::Value;
use serde_json::value::RawValue;

use crate::text::{escape_unprintable, truncate};

/// Size limit of the diff in a status, which must stay small.
const MAX_STATUS_DIFF_BYTES: usize = 16 * 1024;
/// Start of the last line of a truncated diff.
const TRUNCATION_PREFIX: &str = " (cut here: ";
/// Start of the note that a value's type changes.
const TYPE_CHANGE_PREFIX: &str = "(the type changes from ";
/// Start of the note that replaces a secret value.
const SECRET_PREFIX: &str = "a secret value, which is not shown: ";
const HUNK_PREFIX: &str = "@@ -";
const MAX_LINE_BYTES: usize = 2 * 1024;
const CONTEXT_LINES: usize = 3;

/// Renders `diff` for the status of request `id`, in at most 16 KiB. If truncated, the last line says where to find the
/// rest.
pub fn render_for_status(diff: &DiffView, id: &RequestId) -> String {
    let hint = format!("{TRUNCATION_PREFIX}all of it is at /api/v1/publish-requests/{id} of a node)");
    let mut writer = DiffWriter::new(MAX_STATUS_DIFF_BYTES - hint.len(), MAX_LINE_BYTES);
    write_diff(diff, &mut writer);
    if writer.is_truncated || diff.truncated {
        writer.text.push_str(&hint);
    }
    writer.text.trim_end_matches('\n').to_owned()
}

/// Reads the rendered text, because a status stores nothing else of a diff.
pub fn is_truncated(text: &str) -> bool {
    text.lines()
        .last()
        .is_some_and(|line| line.starts_with(TRUNCATION_PREFIX))
}

/// Returns whether the rendered diff `new` may hide a value that `old` showed. A stored diff may lack line numbers
/// or the marks in long lines, and gaining them hides no change.
pub fn may_hide_more(old: &str, new: &str) -> bool {
    let has_numbers = |text: &str| text.lines().any(|line| line.starts_with(HUNK_PREFIX));
    let shows_everything = !new.contains(SECRET_PREFIX) && !is_truncated(new);
    let has_gained_numbers = has_numbers(new) && !has_numbers(old);
    let has_gained_marks = long_lines::has_marks(new) && !long_lines::has_marks(old);
    let is_only_reformatted = shows_everything && (has_gained_numbers || has_gained_marks);
    old != new && !is_only_reformatted
}

/// Renders the diff between two values, without a size limit. `None` stands for no value.
pub fn render_between(before: Option<&ConfigValue>, after: Option<&ConfigValue>) -> String {
    let mut writer = DiffWriter::new(usize::MAX, usize::MAX);
    let [before, after] = [before, after].map(|value| value.map(DiffSide::from_value));
    write_value_diff(before, after, &mut writer);
    writer.text
}

/// Renders all of `diff`, without a size limit.
pub fn render_full(diff: &DiffView) -> String {
    let mut writer = DiffWriter::new(usize::MAX, usize::MAX);
    write_diff(diff, &mut writer);
    writer.text
}

/// Inverts the rendered diff `text`: returns the diff that would undo it.
pub fn invert(text: &str) -> String {
    let mut lines: Vec<String> = Vec::new();
    for line in text.lines() {
        // The note about a missing newline moves with its line.
        if line.starts_with('\\')
            && let Some(previous) = lines.last_mut()
        {
            previous.extend(["\n", line]);
        } else {
            lines.push(line.to_owned());
        }
    }
    let is_change = |line: &str| line.starts_with(['-', '+']);
    let mut inverse = Vec::new();
    for run in lines.chunk_by(|one, next| is_change(one) && is_change(next)) {
        for (old, new) in [('+', '-'), ('-', '+')] {
            let changed = run.iter().filter_map(|line| line.strip_prefix(old));
            inverse.extend(changed.map(|line| format!("{new}{line}")));
        }
        let notes = run.iter().filter(|line| !is_change(line));
        inverse.extend(notes.map(|line| invert_note(line)));
    }
    inverse.join("\n")
}

/// Reverses the notes that have a direction: line numbers, type changes, and added or removed secrets.
fn invert_note(line: &str) -> String {
    let ranges = line
        .strip_prefix(HUNK_PREFIX)
        .and_then(|rest| rest.strip_suffix(" @@")?.split_once(" +"));
    if let Some((old, new)) = ranges {
        return format!("{HUNK_PREFIX}{new} +{old} @@");
    }
    let note = line.trim_start();
    let types = note
        .strip_prefix(TYPE_CHANGE_PREFIX)
        .and_then(|rest| rest.strip_suffix(')')?.split_once(" to "));
    match (types, note.strip_prefix(SECRET_PREFIX)) {
        (Some((old, new)), _) => format!(" {TYPE_CHANGE_PREFIX}{new} to {old})"),
        (None, Some("add")) => format!(" {SECRET_PREFIX}remove"),
        (None, Some("remove")) => format!(" {SECRET_PREFIX}add"),
        (None, _) => line.to_owned(),
    }
}

fn write_diff(diff: &DiffView, writer: &mut DiffWriter) {
    if diff.entries.is_empty() {
        writer.push_line(' ', "nothing changes");
    }
    for entry in &diff.entries {
        write_entry(entry, writer);
    }
}

fn write_entry(entry: &DiffEntryView, writer: &mut DiffWriter) {
    if !entry.pointer.is_empty() {
        // Only the first token can be a key. The others name members of a value.
        let second_slash = entry.pointer.match_indices('/').nth(1);
        let key_end = second_slash.map_or(entry.pointer.len(), |(index, _)| index);
        let (key, members) = entry.pointer.split_at(key_end);
        writer.push_line(' ', &format!("{}{members}", to_shown(key)));
    }
    let side = |json: Option<&RawValue>, binary: Option<BinaryView>| {
        let json = json.map(|json| DiffSide::from_json(json.get()));
        json.or_else(|| binary.map(DiffSide::from_binary))
    };
    let before = side(entry.before.as_deref(), entry.before_binary);
    match (before, side(entry.after.as_deref(), entry.after_binary)) {
        (None, None) => writer.push_line(' ', &format!("{SECRET_PREFIX}{}", entry.op)),
        (before, after) => write_value_diff(before, after, writer),
    }
}

struct DiffSide {
    value_type: ValueType,
    /// Each line with its line break, which only the last line of a file can lack.
    lines: Vec<String>,
    is_file: bool,
}

impl DiffSide {
    fn from_value(value: &ConfigValue) -> Self {
        if value.value_type() == ValueType::Binary {
            let (size, digest) = (value.canonical_bytes().len(), value.digest());
            return Self::from_binary(BinaryView { size, digest });
        }
        Self::from_json(&value.to_json_text())
    }

    fn from_binary(BinaryView { size, digest }: BinaryView) -> Self {
        Self {
            value_type: ValueType::Binary,
            lines: vec![format!("{size} bytes, {digest}\n")],
            is_file: false,
        }
    }

    /// Shows multi-line text verbatim, and everything else as pretty-printed JSON.
    fn from_json(json: &str) -> Self {
        // Values from the cluster always parse, so the fallback is only defensive.
        let value = serde_json::from_str(json).unwrap_or_else(|_| Value::from(json));
        let value_type = match &value {
            Value::Null => ValueType::Null,
            Value::Bool(_) => ValueType::Boolean,
            Value::Number(_) => ValueType::Number,
            Value::String(_) => ValueType::String,
            Value::Array(_) | Value::Object(_) => ValueType::Json,
        };
        let text = value.as_str().filter(|text| is_file(text.as_bytes()));
        let is_file = text.is_some();
        let text = text.map_or_else(|| format!("{value:#}\n"), str::to_owned);
        let lines = text.split_inclusive('\n').map(str::to_owned).collect();
        Self {
            value_type,
            lines,
            is_file,
        }
    }
}

/// Writes the diff of two values. A type change gets a note, because a string can look exactly like the JSON it
/// replaces.
fn write_value_diff(before: Option<DiffSide>, after: Option<DiffSide>, writer: &mut DiffWriter) {
    if let (Some(before), Some(after)) = (&before, &after) {
        let (old, new) = (before.value_type, after.value_type);
        if old != new {
            writer.push_line(' ', &format!("{TYPE_CHANGE_PREFIX}{old} to {new})"));
        } else if before.lines == after.lines {
            // A string and a secret reference have the same JSON form.
            writer.push_line(' ', "(the type changes, and what it says does not)");
        }
    }
    let has_numbers = before.iter().chain(&after).any(|side| side.is_file);
    let lines = |side: Option<DiffSide>| side.map_or_default(|side| side.lines);
    write_line_diff(&lines(before), &lines(after), has_numbers, writer);
}

/// Writes a line diff. Changes whose context would touch share one header.
fn write_line_diff(before: &[String], after: &[String], has_numbers: bool, writer: &mut DiffWriter) {
    let [before, after] = [before, after].map(|lines| lines.iter().map(String::as_str).collect::<Vec<_>>());
    let hunks = diff_lines(&before, &after);
    let groups = hunks.chunk_by(|one, next| next.old.start - one.old.end <= 2 * CONTEXT_LINES);
    for (index, group) in groups.enumerate() {
        let (first, last) = (&group[0], &group[group.len() - 1]);
        let above = CONTEXT_LINES.min(first.old.start);
        let below = CONTEXT_LINES.min(before.len() - last.old.end);
        let (mut next, end) = (first.old.start - above, last.old.end + below);
        if has_numbers {
            writer.push_hunk_header([next..end, first.new.start - above..last.new.end + below]);
        } else if index > 0 {
            writer.push_line(' ', "...");
        }
        for hunk in group {
            // Comparing long lines takes time, which is wasted on what will be dropped.
            if writer.is_full {
                return;
            }
            let [removed, added] = long_lines::show_replaced(&before[hunk.old.clone()], &after[hunk.new.clone()]);
            writer.push_content(' ', &long_lines::show_unchanged(&before[next..hunk.old.start]));
            writer.push_content('-', &removed);
            writer.push_content('+', &added);
            next = hunk.old.end;
        }
        writer.push_content(' ', &long_lines::show_unchanged(&before[next..end]));
    }
}

/// Collects diff lines up to a size limit, and records whether anything was dropped.
struct DiffWriter {
    text: String,
    max_bytes: usize,
    max_line_bytes: usize,
    is_full: bool,
    is_truncated: bool,
}

impl DiffWriter {
    fn new(max_bytes: usize, max_line_bytes: usize) -> Self {
        Self {
            text: String::new(),
            max_bytes,
            max_line_bytes,
            is_full: false,
            is_truncated: false,
        }
    }

    /// Writes the old and new line numbers as Git does.
    fn push_hunk_header(&mut self, ranges: [Range<usize>; 2]) {
        let [old, new] = ranges.map(|range| match (range.start, range.len()) {
            (start, 0) => format!("{start},0"),
            (start, 1) => (start + 1).to_string(),
            (start, count) => format!("{},{count}", start + 1),
        });
        self.push_line('@', &format!("@ -{old} +{new} @@"));
    }

    fn push_content(&mut self, sign: char, lines: &[String]) {
        for line in lines {
            self.push_line(sign, line.strip_suffix('\n').unwrap_or(line));
            if !line.ends_with('\n') {
                self.push_line('\\', " No newline at end of file");
            }
        }
    }

    fn push_line(&mut self, sign: char, line: &str) {
        let escaped = escape_unprintable(&truncate(line, self.max_line_bytes));
        let shown = truncate(&escaped, self.max_line_bytes);
        self.is_full |= self.text.len() + shown.len() + 2 > self.max_bytes;
        self.is_truncated |= self.is_full || line.len() > self.max_line_bytes || shown.len() < escaped.len();
        if !self.is_full {
            self.text.push(sign);
            self.text.push_str(&shown);
            self.text.push('\n');
        }
    }
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    fn render_view(view: &Value) -> String {
        let id = RequestId::parse("0b1f6c1e-5a55-4f0c-9a3e-2d8f1c7d9b10").expect("an id");
        render_for_status(&serde_json::from_str(&view.to_string()).expect("a diff"), &id)
    }

    fn render_entries(entries: &Value) -> String {
        render_view(&json!({"entries": entries, "truncated": false, "masked": false}))
    }

    fn render_replacement(before: &str, after: &str) -> String {
        render_entries(&json!([{"op": "replace", "path": "", "before": before, "value": after}]))
    }

    #[test]
    fn each_change_shows_pointer_and_both_sides() {
        let entries = json!([
            {"op": "replace", "path": "/limits/0", "before": 100, "value": {"perMinute": 200}},
            {"op": "remove", "path": "/old", "before": "1"},
            {"op": "add", "path": "/none", "value": null},
        ]);
        let expected = " /limits/0\n (the type changes from number to json)\n-100\n+{\n+  \"perMinute\": 200\n+}\n /old\n-\"1\"\n /none\n+null";
        assert_eq!(render_entries(&entries), expected);
        assert_eq!(render_entries(&json!([])), " nothing changes");
    }

    #[test]
    fn nested_key_has_slashes_and_its_value_is_unchanged() {
        let entries = json!([{"op": "add", "path": "/db¦pool/a¦b", "value": "c¦d"}]);
        assert_eq!(render_entries(&entries), " /db/pool/a¦b\n+\"c¦d\"");
    }

    #[test]
    fn inverse_equals_diff_of_reverse_change() {
        let change = |before: Value, after: Value, secret: &str| {
            render_entries(&json!([
                {"op": "replace", "path": "/limit", "before": before[0], "value": after[0]},
                {"op": "replace", "path": "/lines", "before": before[1], "value": after[1]},
                {"op": secret, "path": "/token"},
            ]))
        };
        let (old, new) = (json!([-1, "a\nb\nc"]), json!(["many", "a\n+x\ny\nc"]));
        let forward = change(old.clone(), new.clone(), "add");
        assert_eq!(invert(&forward), change(new, old, "remove"));
    }

    #[test]
    fn file_has_line_numbers_and_shows_missing_newline() {
        let text = render_replacement("a\nb", "a\nb\nc\n");
        assert_eq!(text, "@@ -1,2 +1,3 @@\n a\n-b\n\\ No newline at end of file\n+b\n+c");
        assert_eq!(invert(&text), render_replacement("a\nb\nc\n", "a\nb"));
        let added = render_entries(&json!([{"op": "add", "path": "", "value": "a\n"}]));
        assert_eq!(added, "@@ -0,0 +1 @@\n+a");
        assert!(!may_hide_more("+a\n+", &added));
        assert!(may_hide_more("+a\n+", &format!("{added}\n {SECRET_PREFIX}add")));
    }

    #[test]
    fn small_change_in_long_text_is_found() {
        let before: Vec<_> = (0..5_000).map(|line| format!("line {line}")).collect();
        let mut after = before.clone();
        after[2_500] = "changed".to_owned();
        let text = render_replacement(&before.join("\n"), &after.join("\n"));
        let expected = "@@ -2498,7 +2498,7 @@\n line 2497\n line 2498\n line 2499\n-line 2500\n+changed\n line 2501\n line 2502\n line 2503";
        assert_eq!(text, expected);
        after[1_500] = "this too".to_owned();
        let text = render_replacement(&before.join("\n"), &after.join("\n"));
        assert!(text.contains("-line 1500\n+this too\n"), "{text}");
        assert!(text.contains("\n@@ -2498,7 +2498,7 @@\n"), "{text}");
    }

    #[test]
    fn change_at_the_end_of_a_long_line_fits_into_a_status() {
        let url = |version: u32| format!("https://example.com/?s={}&v={version}", "x".repeat(3_000));
        let text = render_replacement(&url(41), &url(42));
        assert!(text.contains("&v=⟦41⟧\"\n+") && text.ends_with("&v=⟦42⟧\""), "{text}");
        assert!(text.len() < 400 && !is_truncated(&text), "{text}");
        assert_eq!(invert(&text), render_replacement(&url(42), &url(41)));
        assert!(!may_hide_more(&format!("-\"{}\"\n+\"{}\"", url(41), url(42)), &text));
    }

    #[test]
    fn oversized_diff_is_truncated_with_hint() {
        let lines = vec!["a line"; 9_000].join("\n");
        for (before, after) in [
            ("", lines.as_str()),
            ("", &"x".repeat(40_000)),
            (&lines, &"\u{7}\n".repeat(40_000)),
        ] {
            let text = render_replacement(before, after);
            assert!(text.len() <= MAX_STATUS_DIFF_BYTES, "{}", text.len());
            let hint =
                " (cut here: all of it is at /api/v1/publish-requests/0b1f6c1e-5a55-4f0c-9a3e-2d8f1c7d9b10 of a node)";
            assert_eq!(text.lines().last(), Some(hint));
            assert!(is_truncated(&text));
        }
        let value = |text: &str| ConfigValue::from_text(text).expect("a value");
        let whole = render_between(Some(&value("old")), Some(&value(&lines)));
        assert!(whole.lines().count() == 9_003 && !is_truncated(&whole));
    }

    #[test]
    fn json_replaced_by_identical_string_notes_type_change() {
        let (json, text) = (json!({"a": 1}), "{\n  \"a\": 1\n}");
        let shown = render_entries(&json!([{"op": "replace", "path": "", "before": json, "value": text}]));
        assert!(shown.starts_with(" (the type changes from json to string)"), "{shown}");
    }

    #[test]
    fn string_becoming_secret_reference_is_shown_as_change() {
        let text = render_replacement("vault://a#b", "vault://a#b");
        assert_eq!(text, " (the type changes, and what it says does not)");
    }

    #[test]
    fn control_characters_in_values_are_escaped() {
        let text = render_replacement("a\nb\n", "a\u{1b}[2K\rb\n\u{202e}c\n");
        assert_eq!(text, "@@ -1,2 +1,2 @@\n-a\n-b\n+a\\u{1b}[2K\\rb\n+\\u{202e}c");
    }

    #[test]
    fn secret_value_is_masked() {
        let view = json!({"entries": [{"op": "replace", "path": ""}], "truncated": false, "masked": true});
        assert_eq!(render_view(&view), " a secret value, which is not shown: replace");
    }

    #[test]
    fn two_edits_far_apart_are_two_hunks() {
        for count in [2_100, 100_000] {
            let before: Vec<_> = (1..=count).map(|line: usize| line.to_string()).collect();
            let mut after = before.clone();
            after[4].push('x');
            after[count - 11].push('x');
            let text = render_replacement(&before.join("\n"), &after.join("\n"));
            assert_eq!((text.matches(HUNK_PREFIX).count(), text.lines().count()), (2, 18));
        }
    }
}
