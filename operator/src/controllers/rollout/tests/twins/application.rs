//! The pretended application: which settings it reads when it starts, and whether it can run on them.

use std::collections::{BTreeMap, BTreeSet};

use k8s_openapi::api::core::v1::ConfigMap;

/// The file of each `ConfigMap` that has a `name=value` on each line.
pub(super) const FILE: &str = "app.conf";
/// The application crashes on a value that contains this.
pub(super) const TYPO: &str = "TYPO";

/// Values by `CONFIGMAP.LINE` or `CONFIGMAP/KEY`.
pub(super) type Settings = BTreeMap<String, String>;

/// Reads the `ConfigMap`s `names`. Returns `None` if one is missing.
pub(super) fn read(names: &[String], config_maps: &BTreeMap<String, ConfigMap>) -> Option<Settings> {
    let mut settings = Settings::new();
    for name in names {
        let original = name.split('-').next().expect("a name");
        for (key, text) in config_maps.get(name)?.data.iter().flatten() {
            if key != FILE {
                settings.insert(format!("{original}/{key}"), text.clone());
                continue;
            }
            for (line, value) in text.lines().filter_map(|line| line.split_once('=')) {
                settings.insert(format!("{original}.{line}"), value.to_owned());
            }
        }
    }
    Some(settings)
}

/// An image is `app:MAJOR.MINOR`. A file works with the major version that it `needs`, and two files must have the same
/// `pair`.
pub(super) fn can_run(image: &str, settings: &Settings) -> bool {
    let values_of = |line: &str| -> BTreeSet<&str> {
        let found = settings.iter().filter(|(name, _)| name.ends_with(line));
        found.map(|(_, value)| value.as_str()).collect()
    };
    let major = image.split([':', '.']).nth(1).expect("a version");
    !image.ends_with("bad")
        && !settings.values().any(|value| value.contains(TYPO))
        && values_of(".needs").iter().all(|needed| *needed == major)
        && values_of(".pair").len() <= 1
}

/// Returns `text` with another value on one line.
pub(super) fn with_line(text: &str, name: &str, value: &str) -> String {
    let edit = |line: &str| match line.split_once('=') {
        Some((found, _)) if found == name => format!("{name}={value}\n"),
        Some(_) | None => format!("{line}\n"),
    };
    text.lines().map(edit).collect()
}
