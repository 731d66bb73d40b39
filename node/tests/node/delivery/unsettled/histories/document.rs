//! A tree of settings, the edits that people make to it, and the files that it is written as. Every block has the same
//! few names and values, so the text of a line never tells which setting it is.

use std::collections::{BTreeMap, BTreeSet};

use serde_json::{Value, json};

use super::generator::Generator;

const BLOCKS: [&str; 3] = ["db", "blue", "green"];
/// The block inside each of the others.
const INNER: &str = "retry";
const NAMES: [&str; 3] = ["weight", "pool", "limit"];
/// No edit touches this setting, so no block becomes empty.
const FIXED: &str = "port";
const VALUES: [u64; 3] = [0, 1, 100];

/// Values by their dotted paths.
pub(super) type Settings = BTreeMap<String, u64>;

/// Lists the paths that have another value, or none, on one side.
pub(super) fn differences(left: &Settings, right: &Settings) -> BTreeSet<String> {
    let paths = left.keys().chain(right.keys());
    paths
        .filter(|path| left.get(*path) != right.get(*path))
        .cloned()
        .collect()
}

/// Lists the settings that changed from `good` to `bad`, and that `later` has as that change left them.
pub(super) fn kept(good: &Settings, bad: &Settings, later: &Settings) -> BTreeSet<String> {
    &differences(good, bad) - &differences(bad, later)
}

fn paths(name: &str) -> Vec<String> {
    BLOCKS
        .map(|block| [format!("{block}.{name}"), format!("{block}.{INNER}.{name}")])
        .concat()
}

#[derive(Clone, Copy, Debug, PartialEq)]
pub(super) enum Format {
    Yaml,
    Properties,
    JsonFile,
    JsonObject,
    Nginx,
}

impl Format {
    pub(super) const ALL: [Self; 5] = [
        Self::Yaml,
        Self::Properties,
        Self::JsonFile,
        Self::JsonObject,
        Self::Nginx,
    ];

    pub(super) fn key(self) -> &'static str {
        match self {
            Self::Yaml => "application.yml",
            Self::Properties => "application.properties",
            Self::JsonFile => "shop.json",
            Self::JsonObject => "shop",
            Self::Nginx => "nginx.conf",
        }
    }

    /// Reads `value` as an application would, with none of the node's code.
    pub(super) fn read(self, value: &Value) -> Settings {
        let text = value.as_str().unwrap_or_default();
        let found = match self {
            Self::Yaml => flatten("", &serde_yaml::from_str(text).expect("valid YAML")),
            Self::JsonFile => flatten("", &serde_json::from_str(text).expect("valid JSON")),
            Self::JsonObject => flatten("", value),
            Self::Properties | Self::Nginx => read_lines(text),
        };
        found.into_iter().collect()
    }
}

fn flatten(path: &str, value: &Value) -> Vec<(String, u64)> {
    let Some(members) = value.as_object() else {
        return vec![(
            path.trim_start_matches('.').to_owned(),
            value.as_u64().expect("a number"),
        )];
    };
    members
        .iter()
        .flat_map(|(name, member)| flatten(&format!("{path}.{name}"), member))
        .collect()
}

fn read_lines(text: &str) -> Vec<(String, u64)> {
    let (mut open, mut found) = (Vec::new(), Vec::new());
    for line in text
        .lines()
        .map(str::trim)
        .filter(|line| !line.is_empty() && !line.starts_with('#'))
    {
        if let Some(heading) = line.strip_prefix("location /") {
            open.push(heading.replace(" {", "."));
        } else if line == "}" {
            open.pop().expect("a block is open");
        } else {
            let (name, value) = line.trim_end_matches(';').split_once(['=', ' ']).expect("a setting");
            found.push((open.concat() + name, value.parse().expect("a number")));
        }
    }
    assert!(open.is_empty(), "a block is not closed: {text}");
    found
}

#[derive(Clone, PartialEq)]
pub(super) struct Document {
    pub(super) settings: Settings,
    /// The outer blocks, in the order of the file.
    blocks: [&'static str; 3],
    indent: usize,
    /// Settings that are written as comments, and so have no effect.
    comments: Settings,
}

impl Document {
    pub(super) fn new(random: &mut Generator) -> Self {
        let mut settings: Settings = paths(FIXED).into_iter().map(|path| (path, 80)).collect();
        for path in NAMES.map(paths).concat() {
            if random.below(4) > 0 {
                settings.insert(path, random.pick(&VALUES));
            }
        }
        Self {
            settings,
            blocks: BLOCKS,
            indent: 2,
            comments: Settings::new(),
        }
    }

    pub(super) fn set(&mut self, path: &str, value: Option<u64>) {
        self.settings.remove(path);
        self.settings.extend(value.map(|value| (path.to_owned(), value)));
    }

    /// Returns a copy in which at least one setting has changed, and none of `spared`.
    pub(super) fn edited(&self, random: &mut Generator, spared: &BTreeSet<String>) -> Self {
        loop {
            let mut copy = self.clone();
            for _ in 0..=random.below(2) {
                copy.edit(random);
            }
            let changed = differences(&self.settings, &copy.settings);
            if !changed.is_empty() && changed.is_disjoint(spared) {
                copy.restyle(random);
                return copy;
            }
        }
    }

    fn edit(&mut self, random: &mut Generator) {
        let namesakes = paths(random.pick(&NAMES));
        let path = &namesakes[random.below(namesakes.len())];
        let value = self.settings.get(path).copied();
        match random.below(7) {
            0 | 1 => self.set(path, Some(random.pick(&VALUES))),
            2 => self.set(path, None),
            3 => self.comments.extend(self.settings.remove_entry(path)),
            // A swap or, if only one of the two blocks has the setting, a move.
            _ => {
                let other = &namesakes[random.below(namesakes.len())];
                self.set(path, self.settings.get(other).copied());
                self.set(other, value);
            }
        }
    }

    fn restyle(&mut self, random: &mut Generator) {
        if random.below(5) == 0 {
            self.indent = if self.indent == 2 { 4 } else { 2 };
        }
        if random.below(4) == 0 {
            let path = format!("{}.{}", random.pick(&BLOCKS), random.pick(&NAMES));
            self.comments.insert(path, random.pick(&VALUES));
        }
    }

    pub(super) fn has_layout_of(&self, other: &Self) -> bool {
        self.indent == other.indent && self.comments == other.comments
    }

    pub(super) fn move_first_block_to_end(&mut self) {
        self.blocks.rotate_left(1);
    }

    /// Gives a block another heading, and leaves its lines where they are.
    pub(super) fn rename_block(&mut self, random: &mut Generator) {
        let old = std::mem::replace(&mut self.blocks[random.below(BLOCKS.len())], "admin");
        self.settings = self
            .settings
            .iter()
            .map(|(path, value)| (path.replace(old, "admin"), *value))
            .collect();
    }

    pub(super) fn render(&self, format: Format) -> Value {
        let blocks = self.blocks.map(|block| self.render_block(format, block));
        let object = || format!("{{\n{}\n}}\n", blocks.join(",\n"));
        let value = match format {
            Format::JsonFile => json!(object()),
            Format::JsonObject => serde_json::from_str(&object()).expect("valid JSON"),
            Format::Yaml | Format::Properties | Format::Nginx => json!(blocks.join("\n") + "\n"),
        };
        assert_eq!(format.read(&value), self.settings, "the test cannot read its own file");
        value
    }

    fn render_block(&self, format: Format, block: &str) -> String {
        let is_json = matches!(format, Format::JsonFile | Format::JsonObject);
        let is_inner = block.ends_with(INNER);
        let depth = usize::from(is_json) + usize::from(is_inner);
        let [outer, inner] = [depth, depth + 1].map(|depth| " ".repeat(depth * self.indent));
        let mut lines = Vec::new();
        for name in NAMES.into_iter().chain([FIXED]) {
            let path = format!("{block}.{name}");
            let line = |mark: &str, value: u64| match format {
                Format::Yaml => format!("{inner}{mark}{name}: {value}"),
                Format::Properties => format!("{outer}{mark}{path}={value}"),
                Format::JsonFile | Format::JsonObject => format!("{inner}\"{name}\": {value}"),
                Format::Nginx => format!("{inner}{mark}{name} {value};"),
            };
            lines.extend(
                self.comments
                    .get(&path)
                    .filter(|_| !is_json)
                    .map(|value| line("# ", *value)),
            );
            lines.extend(self.settings.get(&path).map(|value| line("", *value)));
        }
        if !is_inner {
            lines.push(self.render_block(format, &format!("{block}.{INNER}")));
        }
        let heading = if is_inner { INNER } else { block };
        let body = lines.join(if is_json { ",\n" } else { "\n" });
        match format {
            Format::Yaml => format!("{outer}{heading}:\n{body}"),
            Format::Properties => body,
            Format::JsonFile | Format::JsonObject => format!("{outer}\"{heading}\": {{\n{body}\n{outer}}}"),
            Format::Nginx => format!("{outer}location /{heading} {{\n{body}\n{outer}}}"),
        }
    }
}
