//! Checks that every test that the threat model cites as evidence exists.

use super::{Finding, TrackedFile};

/// The page whose tables list test names in their last column.
const THREAT_MODEL_PAGE: &str = "docs/security/threat-model.md";

pub fn check(files: &[TrackedFile]) -> Vec<Finding> {
    let Some(page) = files.iter().find(|file| file.path == THREAT_MODEL_PAGE) else {
        return vec![Finding::new(THREAT_MODEL_PAGE, 0, "the page is gone")];
    };
    let exists = |name: &str| {
        let definition = format!("fn {name}(");
        let mut sources = files.iter().filter(|file| file.has_extension("rs"));
        sources.any(|file| file.text.contains(&definition))
    };
    let mut findings = Vec::new();
    for (number, line) in (1..).zip(page.text.lines()) {
        let row = line.strip_suffix(" |").unwrap_or_default();
        let test_column = row.rsplit('|').next().unwrap_or_default();
        for name in test_column.split('`').skip(1).step_by(2).filter(|name| !exists(name)) {
            let text = format!("there is no test {name}");
            findings.push(Finding::new(THREAT_MODEL_PAGE, number, text));
        }
    }
    findings
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn missing_test_is_reported_with_line() {
        let table = "| Tried | Test |\n|---|---|\n| `--as` | `is_there`, `is_gone` |\n";
        let page = TrackedFile::new(THREAT_MODEL_PAGE, table);
        let source = TrackedFile::new("a.rs", "async fn is_there() {}");
        let expected = [Finding::new(THREAT_MODEL_PAGE, 3, "there is no test is_gone")];
        assert_eq!(check(&[page, source]), expected);
        assert_eq!(check(&[]).len(), 1);
    }
}
