//! Reads texts whose indentation is their structure: YAML, sections as in `HAProxy`, and plain lines.
//!
//! The result is a `Tree`, which tells which setting each line belongs to. The module `places` compares the trees of a
//! file's versions, to find that a change edited `pool` under `db`, and whether a later version keeps that edit.
//! Replaying the Raft log must give the same tree, so reading any text differently needs a new cluster version. No text
//! is rejected.
//!
//! Nodes are referred to by index. A line belongs to the nearest open node that is indented less. `pool: 10` is a
//! member, and `- a` is a list item. Any other line is plain, such as `backend web` and the `timeout server 5s` below
//! it, which become a section and one of its directives.

use super::words::{assignment, mapping, split_words};
use super::{Label, Line, Tree};

/// With `has_directives`, the first word of a line names a setting even outside a section.
pub(super) fn read(tree: &mut Tree, parent: usize, mut lines: &[Line<'_>], has_directives: bool) {
    let mut reader = Reader {
        tree,
        root: parent,
        document: None,
        open: Vec::new(),
        has_directives,
    };
    while let Some((line, following)) = lines.split_first() {
        lines = &following[reader.read_line(*line, following)..];
    }
}

struct Reader<'t> {
    tree: &'t mut Tree,
    root: usize,
    document: Option<usize>,
    /// The nodes that a deeper line can belong to, each with its column.
    open: Vec<(usize, usize)>,
    has_directives: bool,
}

impl Reader<'_> {
    /// Returns how many of the `following` lines it has read as well.
    fn read_line(&mut self, (number, line): Line<'_>, following: &[Line<'_>]) -> usize {
        let mut code = self.tree.take_comment(line, &["#"]);
        if matches!(code, "---" | "...") {
            self.document = None;
            self.open.clear();
            return 0;
        }
        if code.is_empty() {
            return 0;
        }
        let mut column = indentation(line);
        let mut parent = self.find_parent(column, after_dash(code).is_some(), number);
        // Each leading dash opens a list item, and the rest of the line is read as if it began after the dash.
        let mut item_column = None;
        while let Some(rest) = after_dash(code) {
            parent = self.tree.add(parent, Label::Item, number);
            self.open.push((parent, column));
            item_column = Some(column);
            column += code.len() - rest.len();
            code = rest;
        }
        // `name=value` is a setting, except in a list item such as `- LEVEL=debug`, which is one text. Only `name:` can
        // have deeper lines as its children.
        let assigned = assignment(code).filter(|_| item_column.is_none());
        if let Some((name, value)) = assigned.or_else(|| mapping(code)) {
            let node = self.tree.add(parent, Label::Member(name.to_owned()), number);
            self.open.extend(assigned.is_none().then_some((node, column)));
            return self.read_value(node, column, (number, value), following);
        }
        // The rest is the value of the item just opened, or a bracketed value on the line after its name.
        if item_column.is_some() || code.starts_with(['[', '{']) && !self.tree.nodes[parent].has_children {
            return self.read_value(parent, item_column.unwrap_or(column), (number, code), following);
        }
        self.add_plain_line(parent, column, (number, code), following);
        0
    }

    /// Returns the node that a line starting at `column` belongs to, and closes the open nodes that it is not inside.
    ///
    /// The parent must be indented less, with one exception: YAML allows `- a` in the same column as the `hosts:` above
    /// it, so a list item (`is_item`) also belongs to a member in its own column. If no node is left open, the parent
    /// is the current YAML document, which is created at `line` if needed.
    fn find_parent(&mut self, column: usize, is_item: bool, line: usize) -> usize {
        while let Some(&(node, opened_at)) = self.open.last() {
            let is_its_list = is_item && matches!(self.tree.nodes[node].label, Label::Member(_));
            if opened_at < column || (opened_at == column && is_its_list) {
                return node;
            }
            self.open.pop();
        }
        *self
            .document
            .get_or_insert_with(|| self.tree.add(self.root, Label::Document, line))
    }

    /// Gives `node` its value, and returns how many of the `following` lines that took. A YAML block scalar (`|` or
    /// `>`) takes all deeper lines, which are read as a file of their own.
    fn read_value(&mut self, node: usize, column: usize, first: Line<'_>, following: &[Line<'_>]) -> usize {
        let modifiers = first.1.strip_prefix(['|', '>']);
        if !modifiers.is_some_and(|it| it.len() <= 2 && it.bytes().all(|byte| b"+-123456789".contains(&byte))) {
            return self.tree.read_value(node, first, following);
        }
        let is_inside = |line: &str| line.trim().is_empty() || indentation(line) > column;
        let taken = following.iter().take_while(|(_, line)| is_inside(line)).count();
        self.tree.read_embedded(node, &following[..taken]);
        taken
    }

    /// Adds a line that is neither a member nor a list item.
    ///
    /// Below a member or item, it continues that value. Outside any section, it opens one if the next line is deeper.
    /// Otherwise it is a directive where those are expected, and else an item without a name.
    fn add_plain_line(&mut self, parent: usize, column: usize, (number, code): Line<'_>, following: &[Line<'_>]) {
        let is_code = |line: &str| !line.trim().is_empty() && !line.trim_start().starts_with('#');
        let next = following.iter().find(|(_, line)| is_code(line));
        let is_in_section = !self.open.is_empty();
        if matches!(self.tree.nodes[parent].label, Label::Member(_) | Label::Item) {
            self.tree.append(parent, code, number);
        } else if !is_in_section && next.is_some_and(|(_, line)| indentation(line) > column) {
            let node = self
                .tree
                .add(parent, Label::Directive(split_words(code).join(" ")), number);
            self.open.push((node, column));
        } else if is_in_section || self.has_directives {
            self.tree.add_directive(parent, code, number);
        } else {
            self.tree.add_value(parent, Label::Item, code, number);
        }
    }
}

fn indentation(line: &str) -> usize {
    line.len() - line.trim_start().len()
}

fn after_dash(code: &str) -> Option<&str> {
    let rest = code.strip_prefix('-')?;
    (rest.is_empty() || rest.starts_with(' ')).then(|| rest.trim_start())
}
