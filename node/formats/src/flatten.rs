//! Flattens nested objects into keys with joined names for an import, and nests them again for an export.
//!
//! With the separator `.`, `{db: {url: x}}` becomes the key `db.url`. With `--flatten /`, the separator is
//! `FOLDER_SEPARATOR`, and the names become folders: paths such as `db/url`, as clients of Consul's API read them.

use confman_core::ids::ConfigKey;
use confman_core::setting_name::FOLDER_SEPARATOR;
use serde_json::{Map, Value as Json};

use crate::folders::{self, stored_name};
use crate::key_vault::{mentions_secret, sole_uri};
use crate::limits;
use crate::lists::{self, ListNames};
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
    /// name that cannot be part of a key. Adds the names of the arrays to `lists`.
    ///
    /// Folders hold only text. There an empty object or array becomes empty text and a null member is left out, which
    /// is how Traefik reads them from a file.
    pub(crate) fn flatten(self, members: Members, lists: &mut ListNames, report: &mut Report) -> Members {
        let (mut flat, mut message) = (Members::new(), None);
        for (name, node) in members {
            self.check_separator(&name, node.line, &mut message);
            let name = stored_name(&name, self.separator);
            self.flatten_node(name, node, &mut flat, &mut message, lists, report);
        }
        report.add_if_some(message);
        flat
    }

    /// Records a note for the first name that ends with an index, or contains the separator outside brackets.
    pub(crate) fn check_separator(self, name: &str, line: usize, message: &mut Option<Message>) {
        if message.is_some() {
            return;
        }
        // Appending the separator also finds a name whose end would run into it, such as `a_` before `__`.
        if (lists::mask_brackets(name).into_owned() + self.separator).find(self.separator) != Some(name.len()) {
            let text = "a name contains the separator, so a nested export splits it";
            let note = Message::note(text).at_line(line).for_key(name);
            *message = Some(note.suggest_option("flatten", "chooses another separator"));
        } else if self.arrays == ArrayStyle::Brackets && name.ends_with("[0]") && name != "[0]" {
            let note = Message::note("the name ends with an index, so a nested export writes a list");
            *message = Some(note.at_line(line).for_key(name));
        }
    }

    fn join(self, name: &str, inner: &str) -> String {
        format!("{name}{}{}", self.separator, stored_name(inner, self.separator))
    }

    /// Returns `true` if every member name of the object `name` can be joined into a valid key; otherwise reports a
    /// warning. Names such as `kubernetes.io/name` cannot.
    fn can_split(self, name: &str, members: &Members, report: &mut Report) -> bool {
        let is_key = |inner: &str| ConfigKey::parse(&self.join(name, inner)).is_ok();
        let Some((inner, node)) = members.iter().find(|(inner, _)| !is_key(inner)) else {
            return true;
        };
        let inner = excerpt(inner);
        let text = format!("kept as one object, because {inner:?} cannot be part of a key");
        report.add(Message::warning(text).at_line(node.line).for_key(name));
        false
    }

    /// Adds the leaves of `node`, whose joined name is `name`, to `flat`.
    ///
    /// `message` holds the one note per file about a name that would not survive a nested export. `lists` collects the
    /// names of lists, so that the import can delete the items that a longer live list has beyond the new one.
    fn flatten_node(
        self,
        name: String,
        node: Node,
        flat: &mut Members,
        message: &mut Option<Message>,
        lists: &mut ListNames,
        report: &mut Report,
    ) {
        // A Key Vault reference is one value.
        if sole_uri(&node).is_some_and(mentions_secret) {
            flat.push((name, node));
            return;
        }

        // Past a limit the import is rejected anyway, so stop flattening.
        let is_within_limits = name.len() <= ConfigKey::MAX_BYTES && flat.len() <= limits::MAX_KEYS;
        let (separator, Node { line, text_line, value }) = (self.separator, node);
        // A null also replaces a live list of its name. With the separator, `hosts.0` counts as an item just as
        // `hosts[0]` does. For a null, only `arrays=index` says that such numbers are indexes rather than names.
        if is_within_limits && matches!(value, Value::List(_) | Value::Null) {
            let has_indexes = self.arrays == ArrayStyle::Index || value != Value::Null;
            lists.add_list(&name, has_indexes.then_some(separator));
        }

        let makes_folders = separator == FOLDER_SEPARATOR;
        if makes_folders && let Value::List(items) = &value {
            let warning = folders::check_list(&name, items, self.arrays);
            report.add_if_some(warning.map(|warning| warning.at_line(line).for_key(&name)));
        }
        if makes_folders && let Some(text) = value.scalar_text() {
            let warning = folders::check_text(&name, text);
            report.add_if_some(warning.map(|warning| warning.at_line(line).for_key(&name)));
        }

        let empty_text = Node::new(line, Value::Text(String::new()));
        match value {
            Value::Null if makes_folders => {
                let text = r#"left out, because folders have no null; write "" for an empty value"#;
                report.add(Message::warning(text).at_line(line).for_key(&name));
            }
            Value::Map(members) if makes_folders && members.is_empty() => flat.push((name, empty_text)),
            Value::List(items) if makes_folders && items.is_empty() && self.arrays == ArrayStyle::Index => {
                flat.push((name, empty_text));
            }

            Value::Map(members)
                if is_within_limits && !members.is_empty() && self.can_split(&name, &members, report) =>
            {
                let is_index = |inner: &str| lists::parse_index(inner).is_some_and(|index| index < members.len());
                if self.arrays == ArrayStyle::Index && members.iter().all(|(inner, _)| is_index(inner)) {
                    let text = "the members are numbered from 0, so a nested export writes a list";
                    report.add(Message::note(text).at_line(line).for_key(&name));
                }

                // The object is there even if all its members are left out.
                if makes_folders && members.iter().all(|(_, member)| member.value == Value::Null) {
                    flat.push((name.clone(), empty_text));
                }
                for (inner, member) in members {
                    self.check_separator(&inner, member.line, message);
                    self.flatten_node(self.join(&name, &inner), member, flat, message, lists, report);
                }
            }

            Value::List(items) if is_within_limits && !items.is_empty() && self.arrays != ArrayStyle::Keep => {
                for (index, item) in items.into_iter().enumerate() {
                    let joined = match self.arrays {
                        ArrayStyle::Brackets => format!("{name}[{index}]"),
                        ArrayStyle::Index | ArrayStyle::Keep => format!("{name}{separator}{index}"),
                    };
                    // Leaving an item out would make a gap in the list.
                    let is_gap = makes_folders && item.value == Value::Null;
                    let item = if is_gap { empty_text.clone() } else { item };
                    self.flatten_node(joined, item, flat, message, lists, report);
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
            | Value::Map(_)) => flat.push((name, Node::new(line, leaf).with_text_line(text_line))),
        }
    }

    /// Nests flattened keys into objects and arrays again. Names stay joined where nesting is impossible: below a key
    /// that has a value itself, and in a list with gaps.
    pub(crate) fn nest(self, flat: &Map<String, Json>) -> Map<String, Json> {
        let mut leaves: Vec<Leaf<'_>> = flat.iter().map(|(key, value)| (self.split_key(key), value)).collect();
        leaves.sort_by(|one, other| one.0.cmp(&other.0));
        self.nest_leaves(&leaves, 0)
    }

    /// Splits `a.b[0]` into the segments `a`, `.b` and `[0]`. Brackets that are a whole name, as in `a.[0]`, are no
    /// index.
    fn split_key(self, key: &str) -> Vec<&str> {
        let (mut path, mut start) = (Vec::new(), 0);
        for end in separator_offsets(key, self.separator).into_iter().chain([key.len()]) {
            let (at, mut name) = (path.len(), &key[start..end]);
            let name_start = if at == 0 { 0 } else { self.separator.len() };
            while let Some(open) = name
                .rfind('[')
                .filter(|open| self.arrays == ArrayStyle::Brackets && *open > name_start)
                && self.parse_index(&name[open..]).is_some()
            {
                path.insert(at, &name[open..]);
                name = &name[..open];
            }
            path.insert(at, name);
            start = end;
        }
        path
    }

    fn parse_index(self, segment: &str) -> Option<usize> {
        lists::parse_index(match self.arrays {
            ArrayStyle::Keep => return None,
            ArrayStyle::Brackets => segment.strip_prefix('[')?.strip_suffix(']')?,
            ArrayStyle::Index => segment.strip_prefix(self.separator)?,
        })
    }

    /// Returns the value of each segment at `depth` of the sorted `leaves`, whose paths are equal above that level.
    fn nest_leaves(self, leaves: &[Leaf<'_>], depth: usize) -> Map<String, Json> {
        let mut members = Map::new();
        for group in leaves.chunk_by(|one, other| one.0[depth] == other.0[depth]) {
            // A key that ends at this segment sorts first in its group. If there is one, the segment has a value and
            // cannot also be an object, so the keys below it keep their joined names. The same happens if
            // `take_collection` finds neither a list nor an object, and leaves them in `below`.
            let (path, value) = &group[0];
            let (name, has_value) = (path[depth], path.len() == depth + 1);
            let mut below = self.nest_leaves(&group[usize::from(has_value)..], depth + 1);
            let value = if has_value {
                Some((*value).clone())
            } else {
                self.take_collection(&mut below)
            };
            members.extend(value.map(|value| (name.to_owned(), value)));
            members.extend(below.into_iter().map(|(rest, value)| (format!("{name}{rest}"), value)));
        }
        members
    }

    /// Moves `segments` into an array if they are exactly the indexes `0..len`, or into an object if all are names.
    fn take_collection(self, segments: &mut Map<String, Json>) -> Option<Json> {
        let is_item = |name: &String| self.parse_index(name).is_some_and(|index| index < segments.len());
        if segments.keys().all(is_item) {
            let mut items: Vec<_> = std::mem::take(segments).into_iter().collect();
            items.sort_by_key(|(name, _)| self.parse_index(name));
            return Some(items.into_iter().map(|(_, item)| item).collect());
        }
        let member = |(name, value): (String, Json)| (name[self.separator.len()..].to_owned(), value);
        let is_object = segments.keys().all(|name| name.starts_with(self.separator));
        is_object.then(|| std::mem::take(segments).into_iter().map(member).collect())
    }
}

/// Returns the offset of each `separator` of `key` that is not between brackets.
pub(crate) fn separator_offsets(key: &str, separator: &str) -> Vec<usize> {
    let masked = lists::mask_brackets(key);
    let offsets = masked.match_indices(separator).map(|(at, _)| at);
    // The mask consists of slashes, so keep only the offsets where `key` itself has the separator.
    offsets
        .filter(|at| key.get(*at..).is_some_and(|rest| rest.starts_with(separator)))
        .collect()
}

/// The segments of a key, and its value.
type Leaf<'a> = (Vec<&'a str>, &'a Json);
