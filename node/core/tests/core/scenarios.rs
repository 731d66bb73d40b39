//! Runs every scenario in `tests/scenarios`.

use confman_core::cluster::NEWEST_VERSION;

use std::path::Path;

use crate::scenario::run;

pub(crate) fn all() -> Vec<(String, String)> {
    let directory = Path::new("tests/scenarios");
    let files = std::fs::read_dir(directory).expect("the folder of scenarios");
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
    let mut failed = Vec::new();
    for (name, text) in all() {
        // A step that cannot be built panics, which must not hide the results of the other files. The thread's name
        // also tells a captured log where it comes from.
        let (thread, file) = (std::thread::Builder::new().name(name.clone()), name.clone());
        let ended = thread.spawn(move || run(&file, &text)).expect("a thread").join();
        failed.extend(ended.unwrap_or_else(|_| Err(format!("{name}: a step panicked"))).err());
    }
    assert!(failed.is_empty(), "{}", failed.join("\n"));
}

#[test]
fn merged_writes_stay_withheld_after_a_temporary_change() {
    let writes = |key: &str, last: u32| {
        let steps = (2..=last).map(|number| format!("bob writes /p/{key} value={number}"));
        steps.collect::<Vec<_>>().join("; ")
    };
    // The last write of `rate` has an entry of its own in the first case, and is merged in the second.
    for (rates, sizes) in [(70, 2), (5, 70)] {
        // At the older versions, the writes are merged before the upgrade.
        for version in [4, 5, NEWEST_VERSION] {
            let (rate_writes, size_writes) = (writes("rate", rates), writes("size", sizes));
            let text = format!(
                "operator initialises c1 admins=root,ruth unreviewed version={version}
                root makes /p editor=ada publisher=bob keep=2 rollout; bob writes /p/rate value=1
                operator starts /p; operator advances /p; operator advances /p
                {rate_writes}; {size_writes}; operator raises 5; ledger /p => [queued (merged) queued *
                ada asks /p/rate value=0 urgent expires=1h called=t; bob approves t http
                operator advances /p; operator advances /p; good /p rate => 0
                at 9000 leader triggers t; good /p rate => 1
                live /p rate => {rates} version *
                operator starts /p; operator advances /p; operator advances /p; ledger /p => []
                good /p rate => {rates}"
            );
            assert_eq!(run("merged", &text), Ok(()), "{rates} writes at version {version}");
        }
    }
}
