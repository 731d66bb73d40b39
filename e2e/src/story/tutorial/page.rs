//! Runs the `sh` blocks of `docs/tutorial.md`. Each line of a `text` block must be in the output of the block before it.

use anyhow::Context as _;

use crate::harness::kubectl::shell_quote;
use crate::harness::repository_root;
use crate::story::DemoContext;

pub(super) const RUN_NGINX: &str = "1. Run nginx";
pub(super) const PROTECT: &str = "2. Protect it";
pub(super) const DEPLOY_TYPO: &str = "3. Deploy a typo";
pub(super) const ENABLE_REVIEW: &str = "4. Turn review on";
pub(super) const APPROVE: &str = "5. Approve a change";

const TUTORIAL: &str = "docs/tutorial.md";
/// The sections of the tutorial that begin with all the commands of a section of the README.
const README_SECTIONS: [(&str, &str); 2] = [(PROTECT, "Protect a Deployment"), (ENABLE_REVIEW, "Turn review on")];

pub(super) fn run_section(demo: &DemoContext<'_>, heading: &str) -> anyhow::Result<()> {
    let dir = shell_quote(&demo.dir.display().to_string());
    let mut printed = String::new();
    for block in tutorial_blocks(heading)? {
        if let Some(commands) = block.strip_prefix("sh\n") {
            let lines = format!("cd {dir}\n{commands}");
            printed = demo.kubectl.run_confirming_prompts(demo.console, &lines)?;
        } else if let Some(expected) = block.strip_prefix("text\n") {
            for line in expected.lines() {
                anyhow::ensure!(printed.contains(line), "{heading:?} does not print {line:?}");
            }
        }
    }
    Ok(())
}

fn tutorial_blocks(heading: &str) -> anyhow::Result<Vec<String>> {
    let blocks = code_blocks(TUTORIAL, heading)?;
    if let Some((_, in_readme)) = README_SECTIONS.iter().find(|(section, _)| *section == heading) {
        anyhow::ensure!(
            blocks.starts_with(&code_blocks("README.md", in_readme)?),
            "the tutorial's {heading:?} must begin with the commands of the README's {in_readme:?}"
        );
    }
    Ok(blocks)
}

/// Each block begins with its language.
fn code_blocks(path: &str, heading: &str) -> anyhow::Result<Vec<String>> {
    let page = read(path)?;
    let section = page.split("\n## ").find(|section| section.starts_with(heading));
    let parts = section.unwrap_or_default().split("```");
    let blocks: Vec<_> = parts.skip(1).step_by(2).map(str::to_owned).collect();
    anyhow::ensure!(!blocks.is_empty(), "{path} has no commands under {heading:?}");
    Ok(blocks)
}

fn read(path: &str) -> anyhow::Result<String> {
    std::fs::read_to_string(repository_root().join(path)).with_context(|| format!("read {path}"))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn sections_have_every_block_and_repeat_the_readme() -> anyhow::Result<()> {
        let mut blocks = 0;
        for heading in [RUN_NGINX, PROTECT, DEPLOY_TYPO, ENABLE_REVIEW, APPROVE] {
            blocks += tutorial_blocks(heading)?.len();
        }
        assert_eq!(blocks * 2, read(TUTORIAL)?.matches("```").count());
        Ok(())
    }
}
