//! Reads texts with one assignment a line: properties, dotenv, INI and TOML.

use super::words::{assignment, mapping};
use super::{Label, Line, Tree};

/// Tells `[section]` from a JSON array.
pub(super) fn is_heading(code: &str) -> bool {
    let name = code.trim_start_matches(['[', ' ']);
    code.starts_with('[')
        && code.ends_with(']')
        && name.starts_with(|it: char| it.is_ascii_alphabetic())
        && !name.contains(',')
}

pub(super) fn read(tree: &mut Tree, root: usize, mut lines: &[Line<'_>]) {
    let mut section = root;
    // The last `[[name]]`, to which a later `[name.part]` belongs.
    let mut item = None::<(&str, usize)>;
    while let Some((&(number, line), following)) = lines.split_first() {
        lines = following;
        let code = tree.take_comment(line, &["#", ";"]);
        let spaced = || code.split_once('=').map(|(name, value)| (name.trim(), value.trim()));
        if code.starts_with('[') && code.ends_with(']') {
            let name = code.trim_matches(['[', ']', ' ']);
            let part = item.and_then(|(list, node)| Some((node, name.strip_prefix(list)?.strip_prefix('.')?)));
            let (parent, member) = part.unwrap_or((root, name));
            section = tree.add(parent, Label::Member(member.to_owned()), number);
            if code.starts_with("[[") {
                section = tree.add(section, Label::Item, number);
                if part.is_none() {
                    item = Some((name, section));
                }
            }
        } else if let Some((name, value)) = assignment(code).or_else(|| mapping(code)).or_else(spaced) {
            let node = tree.add(section, Label::Member(name.to_owned()), number);
            lines = &following[tree.read_value(node, (number, value), following)..];
        } else if !code.is_empty() {
            tree.add_directive(section, code, number);
        }
    }
}

/// A properties file has neither quotes nor trailing comments. Spring separates its documents with `#---`.
pub(super) fn read_properties(tree: &mut Tree, root: usize, lines: &[Line<'_>]) {
    let (mut document, mut continued) = (None, None);
    for &(number, line) in lines {
        let line = line.trim();
        let goes_on = line.bytes().rev().take_while(|byte| *byte == b'\\').count() % 2 == 1;
        let code = line[..line.len() - usize::from(goes_on)].trim_end();
        if let Some(node) = continued {
            tree.append(node, code, number);
            continued = goes_on.then_some(node);
        } else if matches!(line, "#---" | "!---") {
            document = None;
        } else if line.starts_with(['#', '!']) {
            tree.comments.push(line.to_owned());
        } else if !line.is_empty() {
            let mut separators = code.match_indices(['=', ':', ' ', '\t']).map(|(offset, _)| offset);
            let end = separators.find(|offset| !code[..*offset].ends_with('\\'));
            let (name, rest) = code.split_at(end.unwrap_or(code.len()));
            let value = rest.trim_start().strip_prefix(['=', ':']).unwrap_or(rest).trim_start();
            let parent = *document.get_or_insert_with(|| tree.add(root, Label::Document, number));
            let node = tree.add_value(parent, Label::Member(name.to_owned()), value, number);
            continued = goes_on.then_some(node);
        }
    }
}
