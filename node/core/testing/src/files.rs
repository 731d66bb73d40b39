//! Generated configuration files, and random edits of their lines and characters. An edit can leave a file invalid.

use proptest::prelude::RngExt as _;
use proptest::test_runner::TestRng;

use crate::seeds::seeded_rng;

/// A format with a list of unnamed items. `#` stands for a number.
pub struct Format {
    pub file_name: &'static str,
    head: &'static str,
    item: &'static str,
    tail: &'static str,
}

pub const FORMATS: [Format; 6] = [
    Format {
        file_name: "prometheus.yml",
        head: "global:\n  interval: #\n  timeout: #\nrelabel_configs:\n",
        item: "- source: s#\n  regex: r#\n  action: drop\n",
        tail: "log:\n  level: #\n",
    },
    Format {
        file_name: "routes.json",
        head: "{\n  \"pool\": #,\n  \"routes\": [\n",
        item: "    {\n      \"prefix\": \"/p#\",\n      \"port\": #,\n      \"auth\": true\n    },\n",
        tail: "    {\n      \"prefix\": \"/\"\n    }\n  ],\n  \"level\": #\n}\n",
    },
    Format {
        file_name: "nginx.conf",
        head: "worker_processes #;\nhttp {\n  keepalive_timeout #;\n",
        item: "  server {\n    listen #;\n    root /srv/#;\n    deny all;\n  }\n",
        tail: "}\n",
    },
    Format {
        file_name: "pg_hba.conf",
        head: "local all user# peer\n",
        item: "host db# user# 10.0.0.0/8 md5\n",
        tail: "host all all 0.0.0.0/0 reject\n",
    },
    Format {
        file_name: "logback.xml",
        head: "<configuration>\n  <queue>#</queue>\n",
        item: "  <filter pattern=\"p#\">\n    <limit>#</limit>\n    <action>drop</action>\n  </filter>\n",
        tail: "</configuration>\n",
    },
    Format {
        file_name: "application.properties",
        head: "db.pool=#\ndb.timeout=#\n",
        item: "route.r#.port=#\n",
        tail: "log.level=#\n",
    },
];

/// A line of a generated file. An edit keeps the `id`, so that a test can tell which lines it has touched.
#[derive(Clone, PartialEq, Eq)]
pub struct Line {
    pub id: usize,
    pub text: String,
    /// Whether an item can be inserted before it.
    follows_item: bool,
}

pub fn text_of(lines: &[Line]) -> String {
    lines.iter().flat_map(|line| [&line.text, "\n"]).collect()
}

/// Every number that it writes is new.
pub struct Author {
    format: &'static Format,
    random: TestRng,
    last_number: usize,
}

impl Author {
    pub fn new(format: &'static Format, seed: u64) -> Self {
        Self {
            format,
            random: seeded_rng(seed),
            last_number: 1_000,
        }
    }

    pub fn write_file(&mut self) -> Vec<Line> {
        let mut lines = self.write(self.format.head, false);
        for _ in 0..self.random.random_range(1..5) {
            lines.extend(self.write(self.format.item, true));
        }
        lines.extend(self.write(self.format.tail, true));
        lines
    }

    /// Inserts a new item before another one, or at the end of the list.
    pub fn add_item(&mut self, file: &[Line]) -> Option<Vec<Line>> {
        let position = self.pick(file, |line| line.follows_item)?;
        let item = self.write(self.format.item, true);
        Some([&file[..position], &item, &file[position..]].concat())
    }

    /// Replaces the last number in one of the lines that `may_edit`.
    pub fn retune(&mut self, file: &[Line], may_edit: impl Fn(&Line) -> bool) -> Option<Vec<Line>> {
        let last_number = |text: &str| {
            let mut words = text.rsplit(|character: char| !character.is_ascii_digit());
            words.find(|digits| digits.len() == 4).map(str::to_owned)
        };
        let position = self.pick(file, |line| may_edit(line) && last_number(&line.text).is_some())?;
        let mut edited = file.to_vec();
        let old = last_number(&file[position].text)?;
        edited[position].text = file[position].text.replace(&old, &self.number().to_string());
        Some(edited)
    }

    /// Makes one edit of any kind.
    pub fn edit(&mut self, file: &[Line]) -> Vec<Line> {
        loop {
            let edited = match self.random.random_range(0..12) {
                0 => self.add_item(file),
                1 => self.retune(file, |_| true),
                kind => Some(self.edit_text(file, kind)),
            };
            if let Some(edited) = edited.filter(|edited| text_of(edited) != text_of(file)) {
                return edited;
            }
        }
    }

    fn edit_text(&mut self, file: &[Line], kind: u8) -> Vec<Line> {
        let mut edited = file.to_vec();
        let [one, other] = [(); 2].map(|()| self.random.random_range(0..file.len()));
        let column = self.random.random_range(0..=file[one].text.len());
        let typo = b" \t,;:#{}\"x"[self.random.random_range(0..10)];
        match kind {
            2 => drop(edited.remove(one)),
            3 => edited.swap(one, other),
            4 => {
                let moved = edited.remove(one);
                edited.insert(other, moved);
            }
            5 => {
                let new = self.write(["\n", "}\n", "// note #\n"][other % 3], false);
                edited.splice(one..one, new);
            }
            6 => edited[one].text.insert(column, char::from(typo)),
            7 => edited[one].text.push(char::from(typo)),
            8 => edited[one].text.insert(0, char::from(b" \t"[other % 2])),
            9 => drop(edited[one].text.pop()),
            10 if column < file[one].text.len() => drop(edited[one].text.remove(column)),
            _ => edited.iter_mut().for_each(|line| line.text.push('\r')),
        }
        edited
    }

    fn pick(&mut self, file: &[Line], is_wanted: impl Fn(&Line) -> bool) -> Option<usize> {
        let positions: Vec<_> = (0..file.len()).filter(|position| is_wanted(&file[*position])).collect();
        (!positions.is_empty()).then(|| positions[self.random.random_range(0..positions.len())])
    }

    fn write(&mut self, template: &str, follows_item: bool) -> Vec<Line> {
        let mut lines = Vec::new();
        for pattern in template.lines() {
            let mut text = pattern.to_owned();
            while text.contains('#') {
                text = text.replacen('#', &self.number().to_string(), 1);
            }
            lines.push(Line {
                id: self.number(),
                text,
                follows_item: follows_item && lines.is_empty(),
            });
        }
        lines
    }

    const fn number(&mut self) -> usize {
        self.last_number += 1;
        self.last_number
    }
}
