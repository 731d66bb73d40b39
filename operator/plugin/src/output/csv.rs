//! Writes CSV that a spreadsheet cannot execute, by the same rules as the console's downloads.

use crate::text::sanitize;

const FORMULA_SIGNS: [char; 8] = ['=', '+', '-', '@', '＝', '＋', '－', '＠'];
/// Spreadsheets in many locales split at these and then ignore the quotes, so a cell can start after one.
const SEPARATORS: [char; 4] = [';', '\t', '\r', '\n'];

/// Writes RFC 4180, with the byte-order mark that Excel needs to read UTF-8.
pub(crate) fn to_csv<const N: usize>(headings: [&str; N], rows: impl Iterator<Item = [String; N]>) -> String {
    let mut text = String::from('\u{feff}');
    for row in [headings.map(str::to_owned)].into_iter().chain(rows) {
        text.push_str(&row.map(|cell| quote(&cell)).join(","));
        text.push_str("\r\n");
    }
    text
}

fn quote(cell: &str) -> String {
    let (mut inert, mut is_at_start) = (String::new(), true);
    for character in sanitize(cell).chars() {
        if is_at_start && FORMULA_SIGNS.contains(&character) {
            inert.push('\'');
        }
        inert.push(character);
        let is_skipped = character.is_whitespace() || character == '"';
        is_at_start = SEPARATORS.contains(&character) || (is_at_start && is_skipped);
    }
    format!("\"{}\"", inert.replace('"', "\"\""))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn formula_stays_text_wherever_a_cell_can_start() {
        for (cell, expected) in [
            ("a-b, \"c\"", r#""a-b, ""c""""#),
            ("=1+1", r#""'=1+1""#),
            ("\t=1", "\"\t'=1\""),
            ("\r=1", r#""\r=1""#),
            (" \"@A1", r#"" ""'@A1""#),
            ("a;-1\n＋2", "\"a;'-1\n'＋2\""),
        ] {
            assert_eq!(quote(cell), expected);
        }
    }
}
