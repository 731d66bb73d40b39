//! Reads JSON, and the bracketed lists and tables of YAML, TOML and HCL.
//!
//! The result is a `Tree`, whose nodes are referred to by index. `{"hosts": ["a", "b"]}` gives a member `hosts` with
//! two items. Invalid text is read as far as possible, because the edit that broke a file must still be found in it.

use super::words::{scalar, unquote, unquoted};
use super::{Label, Line, Tree};

/// Reads all `lines` as JSON, in which entries need commas between them, and adds the entries below `node`.
pub(super) fn read(tree: &mut Tree, node: usize, mut lines: &[Line<'_>]) {
    while let Some((first, following)) = lines.split_first() {
        lines = &following[read_brackets(tree, node, *first, following, true)..];
    }
}

/// Reads until the brackets of `first` are closed. Returns how many of the `following` lines that took.
pub(super) fn read_value(tree: &mut Tree, node: usize, first: Line<'_>, following: &[Line<'_>]) -> usize {
    read_brackets(tree, node, first, following, false)
}

fn read_brackets(tree: &mut Tree, node: usize, first: Line<'_>, following: &[Line<'_>], needs_commas: bool) -> usize {
    let mut reader = Reader {
        tree,
        root: node,
        open: Vec::new(),
        // The first opening bracket is the value of `node` itself, and adds no node.
        named: Some(node),
        needs_commas,
        unfinished: None,
    };
    reader.read_line(first);
    let mut taken = 0;
    while let Some(line) = following.get(taken).filter(|_| !reader.open.is_empty()) {
        reader.read_line(*line);
        taken += 1;
    }
    taken
}

struct Reader<'t> {
    tree: &'t mut Tree,
    root: usize,
    /// The unclosed nodes, each with its bracket.
    open: Vec<(usize, char)>,
    /// The node that awaits its value.
    named: Option<usize>,
    /// True for JSON. In HCL, a line break separates entries too.
    needs_commas: bool,
    /// The last entry, until a comma follows it.
    unfinished: Option<usize>,
}

impl Reader<'_> {
    fn read_line(&mut self, (number, line): Line<'_>) {
        let code = self.tree.take_comment(line, &["#", "//"]);
        let mut start = 0;
        for (offset, character) in unquoted(code) {
            let text = &code[start..offset];
            match character {
                // Only the first `:` or `=` of an entry in braces ends a name. Any other is part of a value.
                ':' | '=' if self.named.is_none() && matches!(self.open.last(), Some((_, '{'))) => {
                    let label = Label::Member(unquote(text.trim()).to_owned());
                    self.named = Some(self.add_entry(label, number));
                }
                '{' | '[' => {
                    self.add_scalar(text, number);
                    let node = self.next_node(number);
                    self.open.push((node, character));
                }
                ',' | '}' | ']' => {
                    self.add_scalar(text, number);
                    self.named = None;
                    // A comma finishes the entry. After a closing bracket, the whole list or table awaits its comma.
                    self.unfinished = self.open.pop_if(|_| character != ',').map(|(node, _)| node);
                }
                _ => continue,
            }
            start = offset + 1;
        }
        self.add_scalar(&code[start..], number);
    }

    fn parent(&self) -> usize {
        self.open.last().map_or(self.root, |(node, _)| *node)
    }

    /// Returns the node that gets the next value: the member that has just been named, or else a new list item.
    fn next_node(&mut self, line: usize) -> usize {
        self.named.take().unwrap_or_else(|| self.add_entry(Label::Item, line))
    }

    fn add_entry(&mut self, label: Label, line: usize) -> usize {
        let node = self.tree.add(self.parent(), label, line);
        // A missing comma is marked with a line break in the values of both neighbours, since either may be the entry
        // that was edited. Forgetting the comma then counts as an edit of that setting, and adding it as another one.
        if let Some(previous) = self.unfinished.take().filter(|_| self.needs_commas) {
            self.tree.nodes[previous].value.push('\n');
            self.tree.nodes[node].value.push('\n');
        }
        node
    }

    fn add_scalar(&mut self, text: &str, line: usize) {
        let text = text.trim();
        if text.is_empty() {
            return;
        }
        // Text outside all brackets becomes an item below the root, rather than the root's own value.
        self.named.take_if(|node| *node == self.root);
        let node = self.next_node(line);
        self.unfinished = Some(node);
        // A string with escaped line breaks is read as a file of its own, so that its settings get places too.
        if text.starts_with('"') && text.contains("\\n") && !text.contains("\\\\n") {
            let content = unquote(text).replace("\\\"", "\"").replace("\\t", "\t");
            let lines: Vec<_> = content.split("\\n").map(|part| (line, part)).collect();
            self.tree.read_embedded(node, &lines);
        } else {
            self.tree.append(node, scalar(text), line);
        }
    }
}
