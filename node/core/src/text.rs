//! Detects invisible Unicode characters, which keys must not contain, recognises files, and truncates text.

pub use smol_str::{SmolStr, ToSmolStr};

/// Returns whether `character` is in the general category Cf, Zl or Zp, or is a `Default_Ignorable_Code_Point`, which
/// includes every direction mark. The table is from `UnicodeData.txt` and `DerivedCoreProperties.txt` of Unicode 16.
///
/// Stored keys were validated with this table, so it must not grow.
pub fn is_invisible(character: char) -> bool {
    matches!(character,
        '\u{ad}' | '\u{34f}' | '\u{600}'..='\u{605}' | '\u{61c}' | '\u{6dd}' | '\u{70f}' | '\u{890}'..='\u{891}' | '\u{8e2}'
        | '\u{115f}'..='\u{1160}' | '\u{17b4}'..='\u{17b5}' | '\u{180b}'..='\u{180f}' | '\u{200b}'..='\u{200f}'
        | '\u{2028}'..='\u{202e}' | '\u{2060}'..='\u{206f}' | '\u{3164}' | '\u{fe00}'..='\u{fe0f}' | '\u{feff}' | '\u{ffa0}'
        | '\u{fff0}'..='\u{fffb}' | '\u{110bd}' | '\u{110cd}' | '\u{13430}'..='\u{1343f}' | '\u{1bca0}'..='\u{1bca3}'
        | '\u{1d173}'..='\u{1d17a}' | '\u{e0000}'..='\u{e0fff}')
}

/// Returns whether `text` is a file, which is compared and merged by line. One line with a final newline counts.
pub fn is_file(text: &[u8]) -> bool {
    text.contains(&b'\n')
}

/// Truncates `text` to at most `limit` bytes, at a character boundary.
pub fn truncate(text: &str, limit: usize) -> String {
    text[..text.floor_char_boundary(limit)].to_owned()
}
