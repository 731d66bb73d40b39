//! Compares the merge with `git merge-file`, on random edits of generated files.

use std::path::Path;
use std::process::Command;

use confman_testing::files::{Author, FORMATS, text_of};
use confman_testing::seeds::seeds;

use super::{FileMerge, merge_for_winner};

/// Returns `None` if Git finds a conflict.
fn merge_with_git(folder: &Path, [base, ours, theirs]: [&str; 3]) -> Option<String> {
    let mut git = Command::new("git");
    git.current_dir(folder).args(["merge-file", "--stdout"]);
    for (name, text) in [("ours", ours), ("base", base), ("theirs", theirs)] {
        std::fs::write(folder.join(name), text).expect("the folder is writable");
        git.arg(name);
    }
    let output = git.output().expect("Git is installed");
    assert!(output.stderr.is_empty(), "{output:?}");
    output
        .status
        .success()
        .then(|| String::from_utf8(output.stdout).expect("text"))
}

fn is_valid(file_name: &str, text: &str) -> bool {
    match file_name.rsplit('.').next() {
        Some("yml") => serde_yaml::from_str::<serde_yaml::Value>(text).is_ok(),
        Some("json") => serde_json::from_str::<serde_json::Value>(text).is_ok(),
        Some("xml") => roxmltree::Document::parse(text).is_ok(),
        _ => true,
    }
}

#[test]
fn merge_agrees_with_git_or_conflicts_and_keeps_files_valid() {
    let folder = tempfile::tempdir().expect("a folder");
    let (mut clean_in_git, mut refused) = (0, 0);
    for seed in seeds("CONFMAN_FILE_SEEDS", 200) {
        for format in &FORMATS {
            let (name, mut author) = (format.file_name, Author::new(format, seed));
            let base = author.write_file();
            let [ours, theirs] = [(); 2].map(|()| {
                let edited = author.edit(&base);
                let retuned = author.retune(&edited, |_| seed % 2 == 0);
                text_of(&retuned.unwrap_or(edited))
            });
            let base = text_of(&base);
            let case = format!("seed {seed}:\n{base}--- ours\n{ours}--- theirs\n{theirs}");

            let merged = FileMerge::new(name, &base, &ours, &theirs);
            let settled = merge_for_winner(name, &base, &ours, &theirs);
            if is_valid(name, &ours) && is_valid(name, &theirs) {
                assert!(
                    is_valid(name, &merged.text()) && is_valid(name, &settled.text),
                    "{case}"
                );
            }
            assert_eq!(
                merge_for_winner(name, &base, &ours, &settled.text).text,
                settled.text,
                "{case}"
            );

            let Some(expected) = merge_with_git(folder.path(), [&base, &ours, &theirs]) else {
                continue;
            };
            clean_in_git += 1;
            if merged.conflicts().next().is_some() {
                refused += 1;
            } else {
                assert_eq!(merged.text(), expected, "{case}");
                assert!(settled.text == expected || settled.has_conflicts, "{case}");
                refused += usize::from(settled.has_conflicts);
            }
        }
    }
    eprintln!("{refused} conflicts in {clean_in_git} merges that Git makes");
    assert!(refused * 5 < clean_in_git);
}
