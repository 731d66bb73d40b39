//! Checks shell scripts: each must use bash in strict mode, be executable, and describe itself on its second line.

use super::{Finding, TrackedFile};

const SHEBANG: &str = "#!/usr/bin/env bash";
const STRICT_MODE: &str = "set -euo pipefail";

pub fn check(files: &[TrackedFile]) -> Vec<Finding> {
    let scripts = files.iter().filter(|file| is_script(file));
    scripts.flat_map(check_script).collect()
}

pub fn is_script(file: &TrackedFile) -> bool {
    let first = file.text.lines().next().unwrap_or_default();
    file.has_extension("sh") || (first.starts_with("#!") && first.ends_with("sh"))
}

fn check_script(file: &TrackedFile) -> Vec<Finding> {
    let mut findings = Vec::new();
    let mut report = |line, text: &str| findings.push(Finding::new(&file.path, line, text));
    let mut lines = file.text.lines();
    if lines.next() != Some(SHEBANG) {
        report(1, &format!("scripts are bash: begin with `{SHEBANG}`"));
    }
    if !lines.next().is_some_and(|line| line.starts_with("# ")) {
        report(2, "the second line says the script's job: `# …`");
    }
    let first_command = file
        .text
        .lines()
        .find(|line| !line.is_empty() && !line.starts_with('#'));
    if first_command != Some(STRICT_MODE) {
        report(0, &format!("the first command is `{STRICT_MODE}`"));
    }
    if !file.executable {
        report(0, "git does not record it as executable: `git add --chmod=+x`");
    }
    findings
}

#[cfg(test)]
mod tests {
    use super::*;

    const VALID: &str = "#!/usr/bin/env bash\n# Does it.\nset -euo pipefail\ntrue\n";

    fn findings(text: &str, executable: bool) -> Vec<String> {
        let mut file = TrackedFile::new("e2e/build/prepare", text);
        file.executable = executable;
        check(&[file]).into_iter().map(|finding| finding.text).collect()
    }

    #[test]
    fn strict_script_passes() {
        assert_eq!(findings(VALID, true), Vec::<String>::new());
    }

    #[test]
    fn each_script_violation_is_reported() {
        let cases = [
            (VALID.replace("/usr/bin/env bash", "/bin/sh"), true),
            (VALID.replace("# Does it.\n", ""), true),
            (VALID.replace("set -euo pipefail", "set -e"), true),
            (VALID.to_owned(), false),
        ];
        for (text, executable) in cases {
            assert_eq!(findings(&text, executable).len(), 1, "{text}");
        }
    }

    #[test]
    fn non_script_file_is_ignored() {
        assert_eq!(check(&[TrackedFile::new("README.md", "set -e\n")]), []);
    }
}
