//! Reads XML elements, their attributes and their text.

use super::words::{split_words, unquote, unquoted};
use super::{Label, Line, Tree};

pub(super) fn read(tree: &mut Tree, root: usize, lines: &[Line<'_>]) {
    let text = lines.iter().map(|(_, line)| *line).collect::<Vec<_>>().join("\n");
    let (mut rest, mut row, mut open) = (text.as_str(), 0, Vec::new());
    while !rest.is_empty() {
        let (token, after) = rest.split_at(token_length(rest).unwrap_or(rest.len()));
        let breaks = token.matches('\n').count();
        let spanned = &lines[row..=row + breaks];
        let parent = open.last().copied().unwrap_or(root);
        if token.starts_with("<!--") {
            tree.comments.push(split_words(token).join(" "));
        } else if token.starts_with("</") {
            open.pop();
        } else if token.starts_with('<') && !token.starts_with("<!") {
            let node = add_element(tree, parent, token, spanned);
            open.extend((!token.ends_with("/>") && !token.starts_with("<?")).then_some(node));
        } else {
            for (part, (number, _)) in token.lines().zip(spanned).filter(|(part, _)| !part.trim().is_empty()) {
                tree.add_value(parent, Label::Item, part.trim(), *number);
            }
        }
        (rest, row) = (after, row + breaks);
    }
}

fn token_length(text: &str) -> Option<usize> {
    for (start, end) in [("<!--", "-->"), ("<![CDATA[", "]]>")] {
        if text.starts_with(start) {
            return text.find(end).map(|offset| offset + end.len());
        }
    }
    if text.starts_with('<') {
        return unquoted(text)
            .find(|(_, character)| *character == '>')
            .map(|(offset, _)| offset + 1);
    }
    text.find('<')
}

/// The heading of an element includes the attribute that names it.
fn add_element(tree: &mut Tree, parent: usize, tag: &str, lines: &[Line<'_>]) -> usize {
    let (mut heading, mut attributes) = (Vec::new(), Vec::new());
    for (part, (number, _)) in tag.trim_matches(['<', '>', '/', '?']).lines().zip(lines) {
        for word in split_words(part) {
            match word.split_once('=') {
                Some(("name" | "id" | "key", value)) => heading.push(unquote(value)),
                Some((name, value)) => attributes.push((name, unquote(value), *number)),
                None => heading.push(word),
            }
        }
    }
    let node = tree.add(parent, Label::Directive(heading.join(" ")), lines[0].0);
    for (name, value, number) in attributes {
        tree.add_value(node, Label::Directive(format!("@{name}")), value, number);
    }
    node
}
