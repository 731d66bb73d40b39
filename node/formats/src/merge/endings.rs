//! Merges the line endings, the last newline and the byte-order mark apart from the lines, so that an editor which
//! changes them causes no conflict.

use super::diff::pick_changed;

const BOM: &str = "\u{feff}";

pub(super) struct Endings {
    /// `None` if a side mixes both kinds. Each line then keeps its own.
    newline: Option<&'static str>,
    has_last_newline: bool,
    has_bom: bool,
}

impl Endings {
    /// Takes the base, our side and their side.
    pub(super) fn merge(sides: [&str; 3]) -> Self {
        let is_mixed = |text: &str| (1..text.matches('\n').count()).contains(&text.matches("\r\n").count());
        let newlines = sides.map(|text| newline_of(if text.contains('\n') { text } else { sides[0] }));
        Self {
            newline: (!sides.into_iter().any(is_mixed)).then_some(pick_changed(newlines)),
            has_last_newline: pick_changed(sides.map(is_terminated)),
            has_bom: pick_changed(sides.map(|text| text.starts_with(BOM))),
        }
    }

    /// Returns `text` without a byte-order mark, and with an ending on every line.
    pub(super) fn normalize(&self, text: &str) -> String {
        let text = text.strip_prefix(BOM).unwrap_or(text);
        let whole = [text, if is_terminated(text) { "" } else { newline_of(text) }].concat();
        if self.newline.is_some() {
            whole.replace("\r\n", "\n")
        } else {
            whole
        }
    }

    pub(super) fn restore(&self, mut text: &str) -> String {
        // A blank line is nothing but its newline.
        if !self.has_last_newline && text.lines().next_back().is_some_and(|line| !line.is_empty()) {
            text = text
                .strip_suffix("\r\n")
                .or_else(|| text.strip_suffix('\n'))
                .unwrap_or(text);
        }
        let bom = if self.has_bom { BOM } else { "" };
        [bom, text].concat().replace('\n', self.newline.unwrap_or("\n"))
    }
}

fn newline_of(text: &str) -> &'static str {
    if text.contains("\r\n") { "\r\n" } else { "\n" }
}

fn is_terminated(text: &str) -> bool {
    text.is_empty() || text.ends_with('\n')
}
