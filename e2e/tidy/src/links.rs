//! Checks Markdown pages: relative links must point to existing files and headings, and every `make` target mentioned
//! must exist.

use std::collections::{BTreeMap, BTreeSet};

use super::{Finding, TrackedFile};

pub fn check(files: &[TrackedFile]) -> Vec<Finding> {
    let by_path: BTreeMap<&str, &TrackedFile> = files.iter().map(|file| (file.path.as_str(), file)).collect();
    let targets = make_targets(by_path.get("Makefile").map_or("", |file| file.text.as_str()));
    let pages = files.iter().filter(|file| file.has_extension("md"));
    pages.flat_map(|page| check_page(page, &by_path, &targets)).collect()
}

fn check_page(page: &TrackedFile, files: &BTreeMap<&str, &TrackedFile>, targets: &BTreeSet<&str>) -> Vec<Finding> {
    let mut findings = Vec::new();
    let mut in_code = false;
    for (number, line) in (1..).zip(page.text.lines()) {
        for target in mentioned_make_targets(line, in_code).filter(|target| !targets.contains(target.as_str())) {
            findings.push(Finding::new(&page.path, number, format!("there is no `make {target}`")));
        }
        if line.trim_start().starts_with("```") {
            in_code = !in_code;
        }
        if in_code {
            continue;
        }
        for link in link_targets(line) {
            if let Some(problem) = link_problem(page, link, files) {
                findings.push(Finding::new(&page.path, number, format!("link {link}: {problem}")));
            }
        }
    }
    findings
}

/// Targets of inline links and of reference definitions.
fn link_targets(line: &str) -> Vec<&str> {
    let mut found: Vec<_> = line
        .split("](")
        .skip(1)
        .filter_map(|rest| rest.split([')', ' ']).next())
        .collect();
    if let Some((label, target)) = line.split_once("]: ")
        && label.starts_with('[')
    {
        found.extend(target.split_whitespace().next());
    }
    found
}

fn link_problem(page: &TrackedFile, link: &str, files: &BTreeMap<&str, &TrackedFile>) -> Option<&'static str> {
    if link.contains("://") || link.starts_with("mailto:") {
        return None;
    }
    let (path, heading) = link
        .split_once('#')
        .map_or((link, None), |(path, heading)| (path, Some(heading)));
    let target = if path.is_empty() {
        Some(page.path.clone())
    } else {
        resolve(&page.path, path)
    };
    let Some(target) = target else {
        return Some("leads out of the repository");
    };
    let dir = format!("{target}/");
    let is_dir = files.keys().any(|known| known.starts_with(&dir));
    match (files.get(target.as_str()), heading) {
        (Some(file), Some(heading)) if !heading_anchors(&file.text).contains(heading) => Some("no such heading"),
        (Some(_), _) => None,
        (None, None) if is_dir => None,
        (None, _) => Some("no such file"),
    }
}

/// `None` if the link leaves the repository.
fn resolve(page: &str, link: &str) -> Option<String> {
    let mut parts: Vec<&str> = page.split('/').collect();
    parts.pop();
    for part in link.split('/').filter(|part| !part.is_empty() && *part != ".") {
        if part == ".." {
            parts.pop()?;
        } else {
            parts.push(part);
        }
    }
    Some(parts.join("/"))
}

/// The anchors of the headings, as GitHub generates them.
fn heading_anchors(text: &str) -> BTreeSet<String> {
    let anchor = |heading: &str| {
        let letters = heading.trim_start_matches('#').trim().chars();
        let kept = letters.filter(|letter| letter.is_alphanumeric() || matches!(letter, ' ' | '-' | '_'));
        kept.collect::<String>().to_lowercase().replace(' ', "-")
    };
    text.lines().filter(|line| line.starts_with('#')).map(anchor).collect()
}

fn make_targets(makefile: &str) -> BTreeSet<&str> {
    let rules = makefile.lines().filter_map(|line| line.split_once(':'));
    rules
        .map(|(name, _)| name)
        .filter(|name| !name.is_empty() && !name.contains([' ', '\t', '.']))
        .collect()
}

/// The `make` targets that a line mentions: in code spans, and in code blocks at the start of a command.
/// `make bench NAME=cost` mentions the rule `bench/cost`.
fn mentioned_make_targets(line: &str, in_code: bool) -> impl Iterator<Item = String> {
    let spans = line.split("`make ").skip(1);
    let command = line.trim_start().trim_start_matches("$ ").strip_prefix("make ");
    let rests = spans.chain(command.filter(|_| in_code));
    rests.map(|rest| {
        let (target, rest) = split_name(rest);
        match rest.strip_prefix(" NAME=").map(split_name) {
            Some((choice, _)) if !choice.is_empty() => format!("{target}/{choice}"),
            _ => target.to_owned(),
        }
    })
}

fn split_name(text: &str) -> (&str, &str) {
    let end = text.find(|letter: char| !(letter.is_ascii_lowercase() || letter == '-' || letter.is_ascii_digit()));
    text.split_at(end.unwrap_or(text.len()))
}

#[cfg(test)]
mod tests {
    use super::*;

    fn findings(text: &str) -> Vec<String> {
        let files = [
            TrackedFile::new("Makefile", "test: build ## Run\nbuild:\nbench/cost:\n"),
            TrackedFile::new("docs/adr/0001-pure-core.md", "# 1. A pure core\n"),
            TrackedFile::new("docs/page.md", text),
        ];
        check(&files).iter().map(Finding::to_string).collect()
    }

    #[test]
    fn valid_links_and_targets_pass() {
        let text = "# Top\n[a](adr/0001-pure-core.md) [b](../docs/adr) [c](https://example.org) [d](#top)\n\
                    [e](adr/0001-pure-core.md#1-a-pure-core)\n[f]: ../Makefile\nRun `make test`.\n```\nmake build\n[x](y)\n```\n";
        assert_eq!(findings(text), Vec::<String>::new());
        assert_eq!(findings("Run `make bench NAME=cost`.\n"), Vec::<String>::new());
    }

    #[test]
    fn broken_link_or_unknown_make_target_is_reported() {
        for (text, line, problem) in [
            ("see [a](adr/0002.md)\n", 1, "link adr/0002.md: no such file"),
            ("[a]: gone.md\n", 1, "link gone.md: no such file"),
            ("# Top\n[a](#bottom)\n", 2, "link #bottom: no such heading"),
            ("[a](../../x)\n", 1, "link ../../x: leads out of the repository"),
            ("Run `make tset`.\n", 1, "there is no `make tset`"),
            ("Run `make bench NAME=cots`.\n", 1, "there is no `make bench/cots`"),
            ("```\nmake bild\n```\n", 2, "there is no `make bild`"),
        ] {
            assert_eq!(findings(text), [format!("docs/page.md:{line}: {problem}")]);
        }
    }
}
