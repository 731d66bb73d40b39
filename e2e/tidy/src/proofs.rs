//! Tests that a page names as its proof must exist.

use super::{Finding, TrackedFile};

/// The page whose tables end with a column of tests.
const PAGE: &str = "docs/security/threat-model.md";

/// Every test in the last column that no source file has.
pub fn check(files: &[TrackedFile]) -> Vec<Finding> {
    let Some(page) = files.iter().find(|file| file.path == PAGE) else {
        return vec![Finding::new(PAGE, 0, "the page is gone")];
    };
    let exists = |name: &str| {
        let written = format!("fn {name}(");
        let mut sources = files.iter().filter(|file| file.is("rs"));
        sources.any(|file| file.text.contains(&written))
    };
    let mut findings = Vec::new();
    for (number, line) in (1..).zip(page.text.lines()) {
        let proofs = line
            .strip_suffix(" |")
            .and_then(|row| row.rsplit('|').next())
            .unwrap_or("");
        for name in proofs.split('`').skip(1).step_by(2).filter(|name| !exists(name)) {
            findings.push(Finding::new(PAGE, number, format!("there is no test {name}")));
        }
    }
    findings
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_test_that_is_gone_is_found_with_its_line() {
        let page = TrackedFile::new(
            PAGE,
            "| Tried | Test |\n|---|---|\n| `--as` | `is_there`, `is_gone` |\n",
        );
        let source = TrackedFile::new("a.rs", "async fn is_there() {}");
        let expected = [Finding::new(PAGE, 3, "there is no test is_gone")];
        assert_eq!(check(&[page, source]), expected);
        assert_eq!(check(&[]).len(), 1);
    }
}
