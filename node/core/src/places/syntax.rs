//! Reads a text into a tree. The readers accept anything: what they do not understand stays a plain line.
//!
//! The module `places` uses the tree to tell which setting of a file a change has edited. For example, the YAML lines
//! `db:` and `pool: 10` below it give a member `db` with the child `pool`, whose value is `10`. Nodes are kept in one
//! list, and a `usize` called `parent` or `node` is an index into it. Replaying the Raft log must give the same tree in
//! every release, which is why no parser library is used.

mod braces;
mod flow;
mod indented;
mod sections;
mod words;
mod xml;

use self::words::{assignment, directive, scalar, split_comment};
use super::rules::Rules;

/// How many levels of files within files are read, as in a YAML block scalar.
const MAX_EMBEDDING: usize = 2;

/// The index of the node that stands for the whole text.
pub(super) const ROOT: usize = 0;

pub(super) enum Label {
    /// A name that its parent has once.
    Member(String),
    /// A name or heading that can be repeated.
    Directive(String),
    /// A list item or a plain line.
    Item,
    /// One document of a YAML stream.
    Document,
}

pub(super) struct Node {
    pub(super) parent: usize,
    pub(super) label: Label,
    pub(super) value: String,
    /// Its first line and those that continue it. Ranges would repeat a long gap for every node around it.
    pub(super) lines: Vec<usize>,
    pub(super) has_children: bool,
}

#[derive(Default)]
pub(super) struct Tree {
    /// In the order of the text, so parents come first.
    pub(super) nodes: Vec<Node>,
    /// Sorted, because a comment has no place.
    pub(super) comments: Vec<String>,
    rules: Rules,
    embedding: usize,
}

/// A line with its number.
type Line<'t> = (usize, &'t str);

impl Tree {
    /// Reads `text` in the format that the file's `name` or else the text itself suggests.
    pub(super) fn of(name: &str, text: &str, rules: Rules) -> Self {
        let mut tree = Self {
            rules,
            ..Self::default()
        };
        tree.add(ROOT, Label::Document, 1);
        let lines: Vec<_> = (1..).zip(text.trim_start_matches('\u{feff}').lines()).collect();
        tree.read(ROOT, name, &lines);
        tree.comments.sort();
        tree
    }

    /// Chooses a reader, which adds the nodes of `lines` below `parent`. A known extension decides, and otherwise the
    /// text does.
    fn read(&mut self, parent: usize, name: &str, lines: &[Line<'_>]) {
        let extension = name.rsplit_once('.').map_or("", |(_, extension)| extension);
        let code = || lines.iter().map(|(_, line)| split_comment(line, &["#", "//"]).0);
        let first = code().find(|line| !line.is_empty()).unwrap_or("");
        let has_sections = || code().any(sections::is_heading) && code().any(|line| assignment(line).is_some());
        let rules = self.rules;
        let has_braces = || code().any(|line| braces::is_typical(line, rules));
        match extension.to_ascii_lowercase().as_str() {
            "json" => flow::read(self, parent, lines),
            "properties" => sections::read_properties(self, parent, lines),
            "env" | "ini" | "toml" => sections::read(self, parent, lines),
            // The last argument makes the first word of a plain line, such as `maxmemory 1gb`, the name of a setting.
            "yaml" | "yml" => indented::read(self, parent, lines, true),
            "hcl" | "tf" | "tfvars" => braces::read(self, parent, lines),
            // The first match wins. `<<` starts a heredoc or a YAML merge key rather than XML, and `[name]` is the
            // heading of a section rather than a JSON list.
            _ if first.starts_with('<') && !first.starts_with("<<") => xml::read(self, parent, lines),
            _ if first.starts_with(['{', '[']) && !sections::is_heading(first) => flow::read(self, parent, lines),
            _ if has_braces() && !sections::is_heading(first) => braces::read(self, parent, lines),
            _ if has_sections() => sections::read(self, parent, lines),
            other => indented::read(self, parent, lines, matches!(other, "conf" | "cfg")),
        }
    }

    /// Reads a string of several lines, which is the value of `node`.
    fn read_embedded(&mut self, node: usize, lines: &[Line<'_>]) {
        if self.embedding == MAX_EMBEDDING {
            for (number, line) in lines.iter().filter(|(_, line)| !line.trim().is_empty()) {
                self.add_value(node, Label::Item, line.trim(), *number);
            }
            return;
        }
        let name = match &self.nodes[node].label {
            Label::Member(name) => name.clone(),
            Label::Directive(_) | Label::Item | Label::Document => String::new(),
        };
        self.embedding += 1;
        self.read(node, &name, lines);
        self.embedding -= 1;
    }

    fn add(&mut self, parent: usize, label: Label, line: usize) -> usize {
        self.add_value(parent, label, "", line)
    }

    fn add_value(&mut self, parent: usize, label: Label, value: &str, line: usize) -> usize {
        if let Some(parent) = self.nodes.get_mut(parent) {
            parent.has_children = true;
        }
        self.nodes.push(Node {
            parent,
            label,
            value: value.to_owned(),
            lines: vec![line],
            has_children: false,
        });
        self.nodes.len() - 1
    }

    /// Adds `text` to the value of `node`, which goes on in `line`.
    fn append(&mut self, node: usize, text: &str, line: usize) {
        let node = &mut self.nodes[node];
        if !node.value.is_empty() {
            node.value.push(' ');
        }
        node.value.push_str(text);
        if node.lines.last() != Some(&line) {
            node.lines.push(line);
        }
    }

    /// Gives `node` the value that begins with `first`. Returns how many of the `following` lines belong to it.
    fn read_value(&mut self, node: usize, first: Line<'_>, following: &[Line<'_>]) -> usize {
        let (number, text) = first;
        // A heredoc (`<<EOF`) or unclosed triple quotes run up to their end marker, and are read as a file of their
        // own.
        let heredoc = text.strip_prefix("<<").map(|end| end.trim_start_matches('-'));
        let quotes = ["\"\"\"", "'''"].into_iter().find(|it| text.matches(it).count() == 1);
        if let Some(end) = heredoc.or(quotes) {
            let last = following.iter().position(|(_, line)| line.trim_end().ends_with(end));
            let taken = last.map_or(following.len(), |last| last + 1);
            let mut lines = vec![(number, quotes.map_or("", |it| text.trim_start_matches(it)))];
            let body = following[..taken].iter();
            lines.extend(body.map(|(number, line)| (*number, line.strip_suffix(end).unwrap_or(line))));
            self.read_embedded(node, &lines);
            return taken;
        }
        // `{{` starts a template action, which is text.
        if text.starts_with(['[', '{']) && !text.starts_with("{{") {
            return flow::read_value(self, node, first, following);
        }
        self.append(node, scalar(text), number);
        0
    }

    /// Adds a line such as `listen 80`. A single word names no setting, and is a plain line.
    fn add_directive(&mut self, parent: usize, code: &str, line: usize) -> usize {
        match directive(code) {
            Some((name, value)) => self.add_value(parent, Label::Directive(name), &value, line),
            None => self.add_value(parent, Label::Item, code, line),
        }
    }

    /// Notes the comment of `line`, and returns the rest without its indentation.
    fn take_comment<'t>(&mut self, line: &'t str, markers: &[&str]) -> &'t str {
        let (code, comment) = split_comment(line, markers);
        self.comments.extend(comment.map(str::to_owned));
        code
    }
}
