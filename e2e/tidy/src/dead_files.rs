//! Finds dead files: every tracked `.rs` file must be a workspace target, or a module reachable from one.

use std::collections::BTreeSet;

use super::{Finding, TrackedFile, source};

/// `roots` are the root files of all targets, including build scripts.
pub fn check(files: &[TrackedFile], roots: &BTreeSet<String>) -> Vec<Finding> {
    let modules = roots.iter().flat_map(|root| source::modules(files, root, true));
    let reached: BTreeSet<&str> = modules.map(|module| module.file).collect();
    let sources = files.iter().filter(|file| file.has_extension("rs"));
    let dead = sources.filter(|file| !reached.contains(file.path.as_str()));
    let text = "nothing compiles it: declare the module or delete the file";
    dead.map(|file| Finding::new(&file.path, 0, text)).collect()
}

/// The root files of a crate outside the workspace: the targets that its manifest lists, and its library.
pub fn roots_of_manifest(manifest: &TrackedFile) -> BTreeSet<String> {
    let dir = manifest.path.rsplit_once('/').map_or("", |(dir, _)| dir);
    let lines = manifest.text.lines();
    let paths = lines.filter_map(|line| line.strip_prefix("path = \"")?.strip_suffix('"'));
    paths
        .chain(["src/lib.rs"])
        .map(|path| format!("{dir}/{path}"))
        .collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    fn dead_files(files: &[(&str, &str)]) -> Vec<String> {
        let files: Vec<_> = files.iter().map(|(path, text)| TrackedFile::new(path, text)).collect();
        let roots = BTreeSet::from(["node/src/lib.rs".to_owned(), "node/tests/http.rs".to_owned()]);
        check(&files, &roots).into_iter().map(|finding| finding.path).collect()
    }

    #[test]
    fn declared_modules_are_reachable() {
        let files = [
            ("node/src/lib.rs", "pub mod http;\n#[cfg(test)]\nmod checks;\n"),
            ("node/src/http.rs", "pub(crate) mod audit;\n"),
            ("node/src/http/audit.rs", ""),
            ("node/src/checks.rs", ""),
            ("node/tests/http.rs", "mod cases { mod wait; }"),
            ("node/tests/cases/wait.rs", ""),
        ];
        assert_eq!(dead_files(&files), Vec::<String>::new());
    }

    #[test]
    fn external_manifest_yields_target_roots() {
        let text = "[dependencies]\ncore = { path = \"../core\" }\n[[bin]]\nname = \"body\"\npath = \"fuzz_targets/body.rs\"\n";
        let roots = roots_of_manifest(&TrackedFile::new("node/fuzz/Cargo.toml", text));
        let expected = ["node/fuzz/fuzz_targets/body.rs", "node/fuzz/src/lib.rs"];
        assert_eq!(roots, expected.map(str::to_owned).into());
    }

    #[test]
    fn undeclared_file_is_reported() {
        let files = [
            ("node/src/lib.rs", "pub mod http;\n// mod old;\n"),
            ("node/src/old.rs", ""),
        ];
        assert_eq!(dead_files(&files), ["node/src/old.rs"]);
    }

    #[test]
    fn module_of_dead_file_is_also_reported() {
        let files = [
            ("node/src/lib.rs", ""),
            ("node/src/old.rs", "mod older;"),
            ("node/src/old/older.rs", ""),
        ];
        assert_eq!(dead_files(&files), ["node/src/old.rs", "node/src/old/older.rs"]);
    }
}
