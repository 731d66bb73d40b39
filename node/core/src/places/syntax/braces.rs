//! Reads blocks in braces, as in nginx and HCL.

use super::words::{assignment, mapping, split_words, unquoted};
use super::{Label, Line, Rules, Tree};

/// Returns whether a line suggests this format.
pub(super) fn is_typical(code: &str, rules: Rules) -> bool {
    // Braces without a statement are a condition, as in `HAProxy`.
    let has_statement = code.contains(';') || rules == Rules::Legacy;
    let has_syntax = code.ends_with(['{', ';']) || (code.ends_with('}') && code.contains(" { ") && has_statement);
    has_syntax && !code.starts_with([';', '-', '{']) && assignment(code).is_none() && mapping(code).is_none()
}

pub(super) fn read(tree: &mut Tree, root: usize, mut lines: &[Line<'_>]) {
    let mut reader = Reader {
        tree,
        root,
        open: Vec::new(),
        unfinished: None,
    };
    while let Some((&(number, line), following)) = lines.split_first() {
        lines = following;
        let code = reader.tree.take_comment(line, &["#", "//"]);
        if code.starts_with("/*") && !code.ends_with([';', '{']) {
            let mut comment = line;
            reader.tree.comments.push(code.to_owned());
            while let Some((next, rest)) = lines.split_first().filter(|_| !comment.contains("*/")) {
                (comment, lines) = (next.1, rest);
                reader.tree.comments.push(comment.trim().to_owned());
            }
        } else if let Some((name, value)) =
            assignment(code).filter(|(name, _)| *name != "location" || !code.contains(" {"))
        {
            // The filter leaves out nginx's `location = /path {`, which looks like an assignment but opens a block.
            let node = reader
                .tree
                .add(reader.parent(), Label::Directive(name.to_owned()), number);
            lines = &following[reader.tree.read_value(node, (number, value), following)..];
            reader.unfinished = None;
        } else {
            reader.read_statements(code, number, line.len() - line.trim_start().len());
        }
    }
}

struct Reader<'t> {
    tree: &'t mut Tree,
    root: usize,
    open: Vec<usize>,
    /// The last statement and its column, if it had no semicolon. A deeper line continues it.
    unfinished: Option<(usize, usize)>,
}

impl Reader<'_> {
    fn parent(&self) -> usize {
        self.open.last().copied().unwrap_or(self.root)
    }

    fn read_statements(&mut self, code: &str, line: usize, column: usize) {
        let (mut start, mut is_in_variable) = (0, false);
        for (offset, character) in unquoted(code).filter(|(_, character)| matches!(character, '{' | '}' | ';')) {
            let text = &code[start..offset];
            if is_in_variable || (character == '{' && text.ends_with('$')) {
                is_in_variable = character != '}';
                continue;
            }
            if character == '{' {
                self.open_block(text, line);
            } else {
                self.add_statement(text.trim(), line, column);
                self.open.pop_if(|_| character == '}');
            }
            self.unfinished = None;
            start = offset + 1;
        }
        // A statement without its semicolon gets a line break at the end of its value. Forgetting the semicolon then
        // counts as an edit of that setting, and adding it as another one. `add_statement` removes the mark if the next
        // line continues the statement.
        let rest = code[start..].trim();
        self.add_statement(rest, line, column);
        if let Some((node, _)) = self.unfinished.filter(|_| !rest.is_empty()) {
            self.tree.nodes[node].value.push('\n');
        }
    }

    fn open_block(&mut self, heading: &str, line: usize) {
        let heading = split_words(heading).join(" ");
        let Some((index, _)) = self.unfinished.filter(|_| heading.is_empty()) else {
            let node = self.tree.add(self.parent(), Label::Directive(heading), line);
            self.open.push(node);
            return;
        };
        // The brace has a line of its own, so the last statement was the heading.
        let node = &mut self.tree.nodes[index];
        let mut words = std::mem::take(&mut node.value);
        if let Label::Directive(name) = &node.label {
            words = format!("{name} {words}");
        }
        node.label = Label::Directive(split_words(&words).join(" "));
        self.open.push(index);
    }

    fn add_statement(&mut self, code: &str, line: usize, column: usize) {
        if code.is_empty() {
            return;
        }
        if let Some((node, _)) = self.unfinished.filter(|(_, began_at)| *began_at < column) {
            self.tree.nodes[node].value.pop();
            self.tree.append(node, &split_words(code).join(" "), line);
        } else if let Some((name, value)) = assignment(code) {
            let node = self.tree.add(self.parent(), Label::Directive(name.to_owned()), line);
            self.tree.read_value(node, (line, value), &[]);
        } else {
            self.unfinished = Some((self.tree.add_directive(self.parent(), code, line), column));
        }
    }
}
