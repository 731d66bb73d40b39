//! The team's manifests, and the steps of a history that edit them.

use std::collections::BTreeMap;
use std::fmt::Write as _;

use confman_api::digest::Digest;
use confman_crds::ADOPT_ANNOTATION;
use k8s_openapi::api::core::v1::ConfigMap;
use serde_json::json;

use super::application::{FILE, TYPO, with_line};

const FIRST_LINES: &str = "needs=1 pair=0 a=0 b=0 c=0 hot=0 switch=off";

#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) struct Git {
    pub image: String,
    pub workloads: Vec<String>,
    /// The files of each `ConfigMap`.
    pub config_maps: BTreeMap<String, BTreeMap<String, String>>,
    major: String,
    good_image: String,
}

impl Git {
    /// Each file gets `kib` of comments that cannot be compressed much.
    pub(super) fn new(config_maps: &[&str], workloads: &[&str], kib: usize) -> Self {
        let mut text = String::new();
        for line in FIRST_LINES.split(' ') {
            let (name, _) = line.split_once('=').expect("a setting");
            writeln!(text, "# about {name}\n{line}\n# end of {name}").expect("it is written");
        }
        for number in 0..kib * 1024 / 67 {
            writeln!(text, "# {}", Digest::of(&number.to_be_bytes()).hex()).expect("it is written");
        }
        let files = [(FILE, text.as_str()), ("K", "v0"), ("L", "v0"), ("SWITCH", "off")];
        let files: BTreeMap<_, _> = files.map(|(key, text)| (key.to_owned(), text.to_owned())).into();
        Self {
            image: "app:1.0".to_owned(),
            workloads: workloads.iter().map(ToString::to_string).collect(),
            config_maps: config_maps
                .iter()
                .map(|name| (name.to_string(), files.clone()))
                .collect(),
            major: "1".to_owned(),
            good_image: "app:1.0".to_owned(),
        }
    }

    pub(super) fn manifest(&self, name: &str) -> ConfigMap {
        let metadata = json!({"name": name, "annotations": {ADOPT_ANNOTATION: "shop"}});
        serde_json::from_value(json!({"metadata": metadata, "data": self.config_maps[name]})).expect("a ConfigMap")
    }

    fn files(&mut self, config_map: &str) -> &mut BTreeMap<String, String> {
        self.config_maps.get_mut(config_map).expect("a ConfigMap")
    }

    fn set_line(&mut self, config_map: &str, name: &str, value: &str) {
        let file = self.files(config_map).get_mut(FILE).expect("the file");
        *file = with_line(file, name, value);
    }

    fn set_everywhere(&mut self, name: &str, value: &str) {
        for config_map in self.config_maps.clone().keys() {
            self.set_line(config_map, name, value);
        }
    }

    fn release_image(&mut self, minor: &str) {
        self.image = format!("app:{}.{minor}", self.major);
        self.good_image.clone_from(&self.image);
    }

    /// Takes the step `words` with the `fresh` value, and returns false if it is no edit of a manifest.
    pub(super) fn edit(&mut self, words: &[&str], fresh: &str) -> bool {
        match *words {
            ["set", line] => self.set_line("cfg", line, fresh),
            ["set", line, config_map] => self.set_line(config_map, line, fresh),
            ["typo"] => self.set_line("cfg", "c", &format!("{TYPO}{fresh}")),
            ["untypo"] => self.set_line("cfg", "c", "0"),
            ["pair"] => self.set_everywhere("pair", fresh),
            ["add-key"] => drop(self.files("cfg").insert(format!("N{fresh}"), format!("v{fresh}"))),
            ["remove-key"] => drop(self.files("cfg").remove("K")),
            ["minor"] => self.release_image(fresh),
            ["major"] => {
                self.major = format!("{fresh}0");
                self.set_everywhere("needs", &self.major.clone());
                self.release_image("0");
            }
            ["bad-image"] => self.image = format!("app:{}.{fresh}bad", self.major),
            ["good-image"] => self.image.clone_from(&self.good_image),
            _ => return false,
        }
        true
    }
}
