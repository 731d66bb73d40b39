//! Runs the `sh` blocks of a page. Each line of a `text` block must be in the output of the block before it, where
//! spacing does not count and `…` stands for anything.

use anyhow::Context as _;

use crate::harness::console::PollResult;
use crate::harness::kubectl::shell_quote;
use crate::harness::repository_root;
use crate::story::{DemoContext, STEP_TIMEOUT};

/// A page, and one of its second-level headings.
pub(super) type Section = (&'static str, &'static str);

const GUIDE: &str = "docs/guides/protecting-a-configmap.md";
pub(super) const RUN_NGINX: Section = (GUIDE, "1. Run nginx");
pub(super) const PROTECT: Section = (GUIDE, "2. Protect it");
pub(super) const DEPLOY_TYPO: Section = (GUIDE, "3. Deploy a typo");
pub(super) const ENABLE_REVIEW: Section = (GUIDE, "4. Turn review on");
pub(super) const APPROVE: Section = (GUIDE, "5. Approve a change");

pub(super) fn run_page(demo: &DemoContext<'_>, path: &str) -> anyhow::Result<()> {
    run_blocks(demo, &code_blocks(&read(path)?))
}

pub(super) fn run_section(demo: &DemoContext<'_>, section: Section) -> anyhow::Result<()> {
    run_blocks(demo, &section_blocks(section)?)
}

fn run_blocks(demo: &DemoContext<'_>, blocks: &[String]) -> anyhow::Result<()> {
    for (index, block) in blocks.iter().enumerate() {
        if let Some(commands) = block.strip_prefix("sh\n") {
            let expected = blocks.get(index + 1).and_then(|next| next.strip_prefix("text\n"));
            run_commands(demo, commands, expected.unwrap_or_default())?;
        }
    }
    Ok(())
}

/// Commands that only look are repeated until they show what is expected. None may fail, and all others run once.
fn run_commands(demo: &DemoContext<'_>, commands: &str, expected: &str) -> anyhow::Result<()> {
    let dir = shell_quote(&demo.dir.display().to_string());
    // Each block has a shell of its own, and a file carries the page's functions to the next.
    let lines = format!("cd {dir}; touch functions; source ./functions\n{commands}declare -f > functions");
    demo.console.wait_for("the page's output", STEP_TIMEOUT, || {
        let printed = demo.kubectl.run_confirming_prompts(demo.console, &lines)?;
        let Some(missing) = expected.lines().find(|line| !has_line(&printed, line)) else {
            return Ok(PollResult::Found(()));
        };
        anyhow::ensure!(commands.lines().all(only_looks), "{commands}does not print {missing:?}");
        Ok(PollResult::NotYet(format!("{missing:?} is missing")))
    })
}

fn only_looks(command: &str) -> bool {
    let words: Vec<_> = command.split_whitespace().collect();
    matches!(words.as_slice(), ["kubectl", "-n", _, "get" | "logs", ..])
}

fn has_line(printed: &str, expected: &str) -> bool {
    let expected = single_spaced(expected);
    let mut lines = printed.lines().map(single_spaced);
    lines.any(|line| expected.split('…').all(|part| line.contains(part.trim())))
}

fn single_spaced(line: &str) -> String {
    line.split_whitespace().collect::<Vec<_>>().join(" ")
}

fn section_blocks((path, heading): Section) -> anyhow::Result<Vec<String>> {
    let page = read(path)?;
    let section = page.split("\n## ").find(|section| section.starts_with(heading));
    let blocks = code_blocks(section.unwrap_or_default());
    anyhow::ensure!(!blocks.is_empty(), "{path} has no commands under {heading:?}");
    Ok(blocks)
}

/// Each block begins with its language.
fn code_blocks(text: &str) -> Vec<String> {
    text.split("```").skip(1).step_by(2).map(str::to_owned).collect()
}

fn read(path: &str) -> anyhow::Result<String> {
    std::fs::read_to_string(repository_root().join(path)).with_context(|| format!("read {path}"))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn sections_have_every_block_of_the_guide() -> anyhow::Result<()> {
        let mut blocks = Vec::new();
        for section in [RUN_NGINX, PROTECT, DEPLOY_TYPO, ENABLE_REVIEW, APPROVE] {
            blocks.extend(section_blocks(section)?);
        }
        assert_eq!(blocks, code_blocks(&read(GUIDE)?));
        Ok(())
    }

    #[test]
    fn expected_line_must_match_within_one_line() {
        let printed = "first    /shop   Published\nsecond   /shop   Rejected";
        assert!(has_line(printed, "first /shop"));
        assert!(has_line(printed, "first … Published"));
        assert!(!has_line(printed, "second … Published"));
    }
}
