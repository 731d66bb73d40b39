//! Runs every scenario in `tests/scenarios`.

use std::path::Path;

use crate::scenario::run;

pub(crate) fn all() -> Vec<(String, String)> {
    let directory = Path::new(env!("CARGO_MANIFEST_DIR")).join("tests/scenarios");
    let files = std::fs::read_dir(&directory).expect("the folder of scenarios");
    let mut files: Vec<_> = files.map(|file| file.expect("a file of the folder").path()).collect();
    files.sort();
    assert!(!files.is_empty(), "there are scenarios in {}", directory.display());
    let read = |file: &Path| {
        let name = file.file_name().and_then(|name| name.to_str()).expect("a name");
        assert_eq!(
            Path::new(name).extension().and_then(|end| end.to_str()),
            Some("txt"),
            "{name}"
        );
        (name.to_owned(), std::fs::read_to_string(file).expect("a text file"))
    };
    files.iter().map(|file| read(file)).collect()
}

#[test]
fn every_scenario_gives_expected_results() {
    let failed: Vec<String> = all()
        .into_iter()
        // A step that cannot be built panics, which must not hide its file or the results of the others.
        .filter_map(|(name, text)| match std::panic::catch_unwind(|| run(&name, &text)) {
            Ok(result) => result.err(),
            Err(_) => Some(format!("{name}: a step panicked")),
        })
        .collect();
    assert!(failed.is_empty(), "{}", failed.join("\n"));
}
