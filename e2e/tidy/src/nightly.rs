//! Checks that `e2e/suites/nightly.txt` either runs or excludes each suite and benchmark of the Makefile, so that a new
//! one cannot be forgotten.

use super::{Finding, TrackedFile};

const LIST: &str = "e2e/suites/nightly.txt";

/// The groups of `make help-all` whose targets need no line in the list.
const GROUPS_WITHOUT_SUITES: [&str; 3] = ["Getting started", "Development", "Release"];

pub fn check(files: &[TrackedFile]) -> Vec<Finding> {
    let text_of = |path: &str| {
        let file = files.iter().find(|file| file.path == path);
        file.map_or("", |file| file.text.as_str())
    };
    let targets = documented_targets(text_of("Makefile"));
    let mut findings = Vec::new();
    let mut listed = Vec::new();
    for (number, line) in (1..).zip(text_of(LIST).lines()) {
        let mut words = line.split_whitespace();
        let Some(name) = words.next().filter(|word| !word.starts_with('#')) else {
            continue;
        };
        let mut report = |text: String| findings.push(Finding::new(LIST, number, text));
        match targets.iter().filter(|target| target.name == name).count() {
            0 => report(format!("the Makefile describes no target or NAME {name}")),
            1 => {}
            _ => report(format!("several rules of the Makefile are named {name}")),
        }
        if listed.contains(&name) {
            report(format!("{name} is listed twice"));
        }
        let limit = words.next().unwrap_or_default();
        let is_excluded = limit == "-" && words.next().is_some();
        if !is_excluded && !is_duration(limit) {
            report(format!("{name} needs a time limit such as 90m, or a dash and a reason"));
        }
        listed.push(name);
    }
    for target in targets {
        if !GROUPS_WITHOUT_SUITES.contains(&target.group) && !listed.contains(&target.name) {
            let text = format!("add {} to {LIST}, as a suite or as an exclusion", target.name);
            findings.push(Finding::new("Makefile", target.line, text));
        }
    }
    findings
}

struct Target<'a> {
    /// For a rule such as `bench/cost`, the `NAME` that selects it.
    name: &'a str,
    group: &'a str,
    line: usize,
}

fn documented_targets(makefile: &str) -> Vec<Target<'_>> {
    let mut targets = Vec::new();
    let mut group = "";
    for (line, text) in (1..).zip(makefile.lines()) {
        if let Some(heading) = text.strip_prefix("##@ ") {
            group = heading;
        } else if let Some((name, rest)) = text.split_once(':')
            && rest.contains("## ")
            && !name.contains(char::is_whitespace)
        {
            let name = name.split_once('/').map_or(name, |(_, choice)| choice);
            targets.push(Target { name, group, line });
        }
    }
    targets
}

fn is_duration(text: &str) -> bool {
    let count = text.strip_suffix(['s', 'm', 'h']);
    count.is_some_and(|count| count.parse::<u32>().is_ok_and(|count| count > 0))
}

#[cfg(test)]
mod tests {
    use super::*;

    const MAKEFILE: &str = "##@ Development\nbuild: ## Build\n##@ Tests\nsim: build ## Simulate\nalias: sim\n";

    fn findings(list: &str) -> Vec<String> {
        let files = [TrackedFile::new("Makefile", MAKEFILE), TrackedFile::new(LIST, list)];
        check(&files).iter().map(Finding::to_string).collect()
    }

    #[test]
    fn listed_or_excluded_target_passes() {
        for list in ["# Suites\n\nsim 2h root\n", "sim - too slow\nbuild 10m\n"] {
            assert_eq!(findings(list), [""; 0], "{list}");
        }
    }

    #[test]
    fn unlisted_target_is_reported() {
        let expected = "Makefile:4: add sim to e2e/suites/nightly.txt, as a suite or as an exclusion";
        assert_eq!(findings(""), [expected]);
    }

    #[test]
    fn choice_is_listed_by_its_unique_name() {
        for (rules, problems) in [("bench/cost: ## A\n", 0), ("bench/cost: ## A\nsuite/cost: ## B\n", 1)] {
            let files = [TrackedFile::new("Makefile", rules), TrackedFile::new(LIST, "cost 1h\n")];
            assert_eq!(check(&files).len(), problems, "{rules}");
        }
    }

    #[test]
    fn invalid_line_is_reported() {
        for list in [
            "sim\n",
            "sim -\n",
            "sim root\n",
            "sim 0m\n",
            "sim 1h\nsim 2h\n",
            "sim 1h\ngone 1h\n",
        ] {
            assert_eq!(findings(list).len(), 1, "{list}");
        }
    }
}
