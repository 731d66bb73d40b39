//! Commands, flags, environment variables and defaults, as each binary's `--help` lists them.

use std::collections::BTreeSet;
use std::path::Path;
use std::process::Command;

use anyhow::Context as _;
use confman_e2e::harness::release::{Release, released_binaries};

use crate::supported_releases;

const PLUGIN: &str = "kubectl-confman";
const BINARIES: [&str; 3] = ["confman-node", "confman-operator", PLUGIN];

/// One line for each fact about the binaries in `directory`.
fn facts(directory: &Path) -> anyhow::Result<BTreeSet<String>> {
    let mut facts = BTreeSet::new();
    let mut commands = Vec::from(BINARIES.map(str::to_owned));
    while let Some(command) = commands.pop() {
        let words: Vec<_> = command.split(' ').collect();
        let mut process = Command::new(directory.join(words[0]));
        let output = process.args(&words[1..]).arg("-h").env_clear().output();
        let output = output.with_context(|| format!("run {command} -h; `make build` builds it"))?;
        anyhow::ensure!(output.status.success(), "{command} -h: {output:?}");
        let (mut section, mut subject) = ("", command.clone());
        for line in std::str::from_utf8(&output.stdout)?.lines() {
            let text = line.trim_start();
            let indent = line.len() - text.len();
            let first = text.split(' ').next().unwrap_or_default();
            if indent == 0 {
                section = text;
            } else if section.starts_with("Commands") && indent == 2 && first != "help" {
                commands.push(format!("{command} {first}"));
            } else if !section.starts_with("Commands") {
                // Deeper lines continue the description of the flag above them.
                if indent <= 6 {
                    subject = format!("{command} {}", first.trim_end_matches(','));
                    let names = text.split(' ').take_while(|word| word.starts_with('-'));
                    // `--wait[=<UNTIL>]` is still given as `--wait`.
                    let names = names.filter_map(|name| name.split('[').next());
                    facts.extend(names.map(|name| format!("{command} {}", name.trim_end_matches(','))));
                }
                facts.extend(attributes(text).map(|attribute| format!("{subject} {attribute}")));
            }
        }
        if words.len() > 1 && words[0] == PLUGIN {
            facts.extend(shared_options(&facts, &command));
        }
        facts.insert(command);
    }
    Ok(facts)
}

/// The plugin lists the options of every command once, in its overview. Returns them as facts about `command`.
fn shared_options(facts: &BTreeSet<String>, command: &str) -> Vec<String> {
    let options = facts
        .iter()
        .filter_map(|fact| fact.strip_prefix(PLUGIN)?.strip_prefix(" -"));
    let shared = options.filter(|option| !["V", "-version"].contains(option));
    shared.map(|option| format!("{command} -{option}")).collect()
}

/// The `[env: …]`, `[default: …]` and `[possible values: …]` of one line, with one item for each value.
fn attributes(line: &str) -> impl Iterator<Item = String> {
    let pairs = line.split('[').skip(1);
    let pairs = pairs.filter_map(|rest| rest.split_once(']')?.0.split_once(": "));
    pairs.flat_map(|(name, values)| values.split(", ").map(move |value| format!("{name}: {value}")))
}

#[test]
fn every_released_flag_is_still_offered() -> anyhow::Result<()> {
    let test = std::env::current_exe()?;
    let binaries = test.ancestors().find(|dir| dir.join("confman-node").is_file());
    let offered = facts(binaries.context("confman-node is not built: run `make build`")?)?;
    for release in supported_releases()? {
        let released = std::fs::read_to_string(release.file("flags.txt"))?;
        // The default node image is that of the binary's own version.
        let image = |version| format!("confman-node:{version}");
        let released = released.replace(&image(release.version), &image(env!("CARGO_PKG_VERSION")));
        assert!(released.contains("confman-node run --data-dir env: CONFMAN_DATA_DIR=\n"));
        let missing: Vec<_> = released.lines().filter(|fact| !offered.contains(*fact)).collect();
        assert_eq!(missing, [""; 0], "release {}", release.version);
    }
    Ok(())
}

#[test]
#[ignore = "replaces the recording; needs the released binaries"]
fn record_the_released_flags() -> anyhow::Result<()> {
    let directory = released_binaries()?;
    // A random default differs between two runs, and is no promise.
    let (first, second) = (facts(&directory)?, facts(&directory)?);
    let facts = Vec::from_iter(&first & &second);
    let path = Release::of_binaries(&directory)?.file("flags.txt");
    Ok(std::fs::write(path, facts.join("\n") + "\n")?)
}
