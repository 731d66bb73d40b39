//! Tests `e2e/suites/nightly` with a Makefile of stand-in suites.

use crate::checkout::{Checkout, assert_contains};

const NIGHTLY: &str = "bash e2e/suites/nightly";

/// `hangs` starts a daemon outside its session, and a watcher that cleans up after it as `e2e/kube/end-with` does.
const MAKEFILE: &str = r"
passes other:
	@echo $@ >>runs; echo output of $@
fails advisories:
	@echo $@ >>runs; bash e2e/build/step 'second step' false
hangs:
	@setsid sleep 600 & echo $$! >daemon
	@(trap '' TERM; echo yes >started; while kill -0 $$$$; do sleep 0.1; done; echo yes >cleaned) & sleep 600
";

fn checkout(name: &str, list: &str) -> Checkout {
    let checkout = Checkout::new(name, &["e2e/suites/nightly", "e2e/build/step"]);
    checkout.write("Makefile", MAKEFILE);
    checkout.write("e2e/suites/nightly.txt", list);
    checkout
}

/// The suite's row in the table, without its duration and commit.
fn row(output: &str, suite: &str) -> String {
    let line = output.lines().find(|line| line.starts_with(&format!("{suite} ")));
    let words: Vec<_> = line.expect(output).split(' ').collect();
    [&words[1..2], &words[4..]].concat().join(" ")
}

#[track_caller]
fn assert_cleaned_up(checkout: &Checkout) {
    assert_eq!(checkout.read("cleaned"), "yes\n", "the watcher had time to finish");
    let status = std::fs::read_to_string(format!("/proc/{}/status", checkout.read("daemon").trim()));
    assert!(status.ok().is_none_or(|status| status.contains("(zombie)")));
}

#[test]
fn failure_fails_the_run_but_does_not_stop_it() {
    let checkout = checkout("failure", "# A comment\nfails 1m\n\npasses 1m\nother - excluded\n");
    let output = checkout.run(NIGHTLY, 1);
    assert_eq!(row(&output, "fails"), "failed target/nightly/fails.log second step");
    assert_eq!(row(&output, "passes"), "passed target/nightly/passes.log");
    assert!(output.ends_with("1 passed, 1 failed, 0 skipped, 0 not run\n"));
    assert_eq!(checkout.read("target/nightly/passes.log"), "output of passes\n");
    assert_eq!(checkout.read("runs"), "fails\npasses\n");
}

#[test]
fn name_of_suite_or_benchmark_runs_its_rule() {
    let checkout = checkout("choices", "fuzz 1m\ncost 1m\n");
    checkout.write(
        "Makefile",
        "suite/fuzz:\n\t@echo $@ >>runs\nbench/cost:\n\t@echo $@ >>runs\n",
    );
    checkout.run(NIGHTLY, 0);
    assert_eq!(checkout.read("runs"), "suite/fuzz\nbench/cost\n");
}

#[test]
fn missing_prerequisite_skips_with_reason() {
    let checkout = checkout("skip", "fails 1m bash absent-a|absent-b\npasses 1m absent-a|bash\n");
    let output = checkout.run(NIGHTLY, 0);
    let expected = "skipped target/nightly/fails.log needs absent-a or absent-b";
    assert_eq!(row(&output, "fails"), expected);
    assert_eq!(checkout.read("runs"), "passes\n");
}

#[test]
fn skipped_suite_fails_the_run_in_ci() {
    let checkout = checkout("skip-in-ci", "other 1m absent\npasses 1m\n");
    assert_contains(&checkout.run(&format!("CI=true {NIGHTLY}"), 1), "0 failed, 1 skipped");
    checkout.run(&format!("CI=true SUITES=passes {NIGHTLY}"), 0);
}

#[test]
fn timeout_fails_the_suite_and_ends_its_processes() {
    let checkout = checkout("timeout", "hangs 3s\npasses 1m\n");
    let output = checkout.run(&format!("CONFMAN_NIGHTLY_GRACE=3 {NIGHTLY}"), 1);
    let expected = "failed target/nightly/hangs.log timed out after 3s";
    assert_eq!(row(&output, "hangs"), expected);
    assert_eq!(checkout.read("runs"), "passes\n");
    assert_cleaned_up(&checkout);
}

#[test]
fn interrupted_run_cleans_up_and_resumes() {
    let checkout = checkout("resume", "passes 1m\nfails 1m\nhangs 1m\nother 1m\n");
    checkout.run(&format!("SUITES=other {NIGHTLY} && rm runs"), 0);
    let interrupt = format!(
        "CONFMAN_NIGHTLY_GRACE=3 {NIGHTLY} & until [[ -s started ]]; do kill -0 $! || exit; sleep 0.1; done
        {NIGHTLY}; kill $!; wait $!"
    );
    let output = checkout.run(&interrupt, 143);
    assert_contains(&output, "another run is using target/nightly");
    assert_contains(&output, "1 passed, 1 failed, 0 skipped, 2 not run");
    assert_cleaned_up(&checkout);

    checkout.write("Makefile", "passes fails hangs other:\n\t@echo $@ >>runs\n");
    let resume = format!("RESUME=1 {NIGHTLY}");
    assert_contains(&checkout.run(&resume, 1), "3 passed, 1 failed");
    assert_contains(&checkout.run(&format!("SUITES=fails {NIGHTLY}"), 0), "1 passed");
    assert_contains(&checkout.run(&resume, 0), "4 passed, 0 failed");
    assert_eq!(checkout.read("runs"), "passes\nfails\nhangs\nother\nfails\n");
}

#[test]
fn invalid_parameter_runs_nothing() {
    let checkout = checkout("invalid", "passes 1m\nother - excluded\n");
    for parameter in ["SUITES='passes other'", "TIME_LIMIT=soon", "RESUME=yes"] {
        checkout.run(&format!("{parameter} {NIGHTLY}"), 2);
    }
    assert_eq!(checkout.read("runs"), "");
}

#[test]
fn advisories_are_skipped_only_if_the_download_fails() {
    let checkout = checkout("advisories", "advisories 1m advisory-database\n");
    checkout.write("e2e/build/tool", "#!/bin/sh\necho ./cargo-deny\n");
    for (fetch, status, result) in [
        ("echo failed to fetch advisory database; exit 1", 0, "skipped"),
        ("echo invalid configuration; exit 1", 1, "failed"),
        ("exit 0", 1, "failed"),
    ] {
        checkout.write("cargo-deny", &format!("#!/bin/sh\n{fetch}\n"));
        let output = checkout.run(&format!("chmod +x cargo-deny e2e/build/tool; {NIGHTLY}"), status);
        assert!(row(&output, "advisories").starts_with(result), "{output}");
    }
}
