//! Flattens nested objects into keys with joined names for an import, and nests them again for an export.

use confman_core::ids::ConfigKey;
use serde_json::{Map, Value as Json};

use crate::limits;
use crate::message::{Message, Report, excerpt};
use crate::options::ArrayStyle;
use crate::tree::{Members, Node, Value};

/// How nested names are joined into keys.
#[derive(Clone, Copy, Debug)]
pub struct Flattening<'a> {
    pub separator: &'a str,
    pub arrays: ArrayStyle,
}

impl Flattening<'_> {
    /// Returns one member per leaf. Empty objects, empty arrays and nulls are leaves, and so is an object with a member
    /// name that cannot be part of a key.
    pub(crate) fn flatten(self, members: Members, report: &mut Report) -> Members {
        let (mut flat, mut message) = (Members::new(), None);
        for (name, node) in members {
            self.check_separator(&name, node.line, &mut message);
            self.flatten_node(name, node, &mut flat, &mut message, report);
        }
        report.add_if_some(message);
        flat
    }

    /// Records a note for the first name that contains the separator.
    fn check_separator(self, name: &str, line: usize, message: &mut Option<Message>) {
        if message.is_none() && format!("{name}{}", self.separator).find(self.separator) != Some(name.len()) {
            let text = "a name contains the separator, so a nested export splits it";
            let note = Message::note(text).at_line(line).for_key(name);
            *message = Some(note.suggest_option("flatten", "chooses another separator"));
        }
    }

    /// Returns `true` if every member name of the object `name` can be joined into a valid key; otherwise reports a
    /// warning. Names such as `kubernetes.io/name` cannot.
    fn can_split(self, name: &str, members: &Members, report: &mut Report) -> bool {
        let is_key = |inner: &str| ConfigKey::parse(&format!("{name}{}{inner}", self.separator)).is_ok();
        let Some((inner, node)) = members.iter().find(|(inner, _)| !is_key(inner)) else {
            return true;
        };
        let inner = excerpt(inner);
        let text = format!("kept as one object, because {inner:?} cannot be part of a key");
        report.add(Message::warning(text).at_line(node.line).for_key(name));
        false
    }

    fn flatten_node(
        self,
        name: String,
        node: Node,
        flat: &mut Members,
        message: &mut Option<Message>,
        report: &mut Report,
    ) {
        // Past a limit the import is rejected anyway, so stop flattening.
        let is_within_limits = name.len() <= ConfigKey::MAX_BYTES && flat.len() <= limits::MAX_KEYS;
        let (separator, Node { line, value }) = (self.separator, node);
        match value {
            Value::Map(members)
                if is_within_limits && !members.is_empty() && self.can_split(&name, &members, report) =>
            {
                for (inner, member) in members {
                    self.check_separator(&inner, member.line, message);
                    self.flatten_node(format!("{name}{separator}{inner}"), member, flat, message, report);
                }
            }
            Value::List(items) if is_within_limits && !items.is_empty() && self.arrays != ArrayStyle::Keep => {
                for (index, item) in items.into_iter().enumerate() {
                    let joined = match self.arrays {
                        ArrayStyle::Brackets => format!("{name}[{index}]"),
                        ArrayStyle::Index | ArrayStyle::Keep => format!("{name}{separator}{index}"),
                    };
                    self.flatten_node(joined, item, flat, message, report);
                }
            }
            leaf @ (Value::Null
            | Value::Bool(_)
            | Value::Number(_)
            | Value::Text(_)
            | Value::Styled(..)
            | Value::YamlBool(..)
            | Value::Date(_)
            | Value::Bytes(_)
            | Value::List(_)
            | Value::Map(_)) => flat.push((name, Node::new(line, leaf))),
        }
    }

    /// Nests flattened keys into objects and arrays again. On failure, returns the key that has both a value and nested
    /// keys.
    pub(crate) fn nest(self, flat: &Map<String, Json>) -> Result<Map<String, Json>, String> {
        let paths = flat
            .iter()
            .map(|(key, value)| (key.as_str(), self.split_key(key), value));
        self.nest_leaves(paths.collect(), 0)
    }

    fn split_key(self, key: &str) -> Vec<&str> {
        let mut path = Vec::new();
        for mut name in key.split(self.separator) {
            let at = path.len();
            while let Some(open) = name
                .rfind('[')
                .filter(|open| self.arrays == ArrayStyle::Brackets && *open > 0)
                && self.parse_index(&name[open..]).is_some()
            {
                path.insert(at, &name[open..]);
                name = &name[..open];
            }
            path.insert(at, name);
        }
        path
    }

    fn parse_index(self, name: &str) -> Option<usize> {
        let digits = match self.arrays {
            ArrayStyle::Keep => return None,
            ArrayStyle::Brackets => name.strip_prefix('[')?.strip_suffix(']')?,
            ArrayStyle::Index => name,
        };
        digits.parse().ok().filter(|index: &usize| index.to_string() == digits)
    }

    /// Builds the object at nesting level `depth` from `leaves`, whose paths are equal above that level.
    fn nest_leaves(self, mut leaves: Vec<Leaf<'_>>, depth: usize) -> Result<Map<String, Json>, String> {
        leaves.sort_by(|one, other| one.1[depth..].cmp(&other.1[depth..]));
        let mut members = Map::new();
        for group in leaves.chunk_by(|one, other| one.1[depth] == other.1[depth]) {
            let (key, path, value) = &group[0];
            let value = match (path.len() == depth + 1, group.len()) {
                (true, 1) => (*value).clone(),
                (true, _) => return Err((*key).to_owned()),
                (false, _) => self.build_array_or_object(self.nest_leaves(group.to_vec(), depth + 1)?),
            };
            members.insert(path[depth].to_owned(), value);
        }
        Ok(members)
    }

    /// Returns an array if the member names are exactly the indexes `0..len`, and otherwise an object.
    fn build_array_or_object(self, members: Map<String, Json>) -> Json {
        let is_item = |name: &String| self.parse_index(name).is_some_and(|index| index < members.len());
        if !members.keys().all(is_item) {
            return Json::Object(members);
        }
        let mut items: Vec<_> = members.into_iter().collect();
        items.sort_by_key(|(name, _)| self.parse_index(name));
        items.into_iter().map(|(_, item)| item).collect()
    }
}

/// A key, its path of nested names, and its value.
type Leaf<'a> = (&'a str, Vec<&'a str>, &'a Json);
