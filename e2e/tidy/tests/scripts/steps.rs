//! Tests `.ci/run` and `e2e/build/steps.py` with a Makefile of stand-in steps.

use crate::checkout::{Checkout, assert_contains};

/// A step fails while a file has its name.
const MAKEFILE: &str = r"
test-build:
lint test test-rest:
	@e2e/build/steps.py $@ 'echo $@ >>runs; test ! -e $@.fails'
";

fn checkout(name: &str) -> Checkout {
    let checkout = Checkout::new(name, &[".ci/run", "e2e/build/steps.py"]);
    checkout.write("Makefile", MAKEFILE);
    checkout.run("chmod +x .ci/run e2e/build/steps.py", 0);
    checkout
}

#[test]
fn failed_lint_stops_the_run_before_the_tests() {
    let checkout = checkout("failed-lint");
    assert_contains(&checkout.run("touch lint.fails; .ci/run", 2), "lint FAILED 0:");
    assert_eq!(checkout.read("runs"), "lint\n");
    checkout.run("rm lint.fails runs; .ci/run --failed", 0);
    assert_eq!(checkout.read("runs"), "lint\ntest\ntest-rest\n");
}

#[test]
fn rerun_runs_only_failed_steps_and_lists_all() {
    let checkout = checkout("rerun");
    checkout.run("touch test.fails; .ci/run", 1);
    assert_eq!(checkout.read("runs"), "lint\ntest\ntest-rest\n");
    checkout.run(".ci/run --failed", 1);
    let output = checkout.run("rm test.fails runs; .ci/run --failed", 0);
    assert_eq!(checkout.read("runs"), "test\n");
    for step in ["lint", "make test", "test-rest"] {
        assert_contains(&output, &format!("\n{step} passed 0:"));
    }
    checkout.run("rm runs; .ci/run", 0);
    assert_eq!(checkout.read("runs"), "lint\ntest\ntest-rest\n");
}

#[test]
fn hung_test_fails_by_name_and_later_steps_run() {
    let checkout = checkout("hung");
    let harness_output = "test slow has been running for over 60 seconds\n\
        test store::hangs has been running for over 60 seconds\n\
        test slow ... ok\n";
    checkout.write("output", harness_output);
    let script = "CONFMAN_TEST_TIMEOUT=60 e2e/build/steps.py suite 'cat output; sleep 600' later true";
    let output = checkout.run(script, 1);
    assert_contains(&output, "error: test store::hangs timed out after 60 s");
    assert!(!output.contains("error: test slow"), "{output}");
    assert_contains(&output, "later: done");
}

#[test]
fn silent_step_times_out() {
    let output = checkout("silent").run("CONFMAN_STEP_TIMEOUT=1 e2e/build/steps.py silent 'sleep 600'", 1);
    assert_contains(&output, "error: step silent timed out after 1 s");
}

#[test]
#[cfg(target_os = "linux")]
fn cpu_time_includes_detached_processes() {
    let checkout = checkout("detached");
    // The kernel ends the loop after two seconds of CPU time. Nothing waits for its process.
    checkout.write("busy", "(ulimit -t 2; while :; do :; done); touch ended");
    let step = "'setsid --fork bash busy; until test -e ended; do sleep 0.1; done'";
    let script = format!(
        "export CONFMAN_STEP_RESULTS=results; e2e/build/steps.py busy {step}; e2e/build/steps.py --table | tail -n 1"
    );
    let output = checkout.run(&script, 0);
    assert_contains(&output, "CPU time: setup 0:00, lint 0:00, test ");
    assert!(!output.contains("test 0:00"), "{output}");
}

#[test]
fn steps_do_not_overlap_when_measured_alone() {
    let step = "'mkdir running && sleep 0.3 && rmdir running'";
    let script = format!("CONFMAN_ALONE=true e2e/build/steps.py --jobs 2 first {step} second {step}");
    checkout("alone").run(&script, 0);
}

#[test]
fn rerun_runs_only_failed_tests_if_the_suite_ran_to_its_end() {
    let checkout = checkout("failed-tests");
    let rerun = |output: &str, status| {
        checkout.write("output", output);
        let step = format!("'echo only=$CONFMAN_ONLY_TESTS >seen; cat output; exit {status}'");
        let settings = "CONFMAN_STEP_RESULTS=results CONFMAN_SKIP_PASSED=true";
        checkout.run(&format!("{settings} e2e/build/steps.py suite {step} || true"), 0);
        checkout.read("seen")
    };
    let failed = "running 3 tests\n\nfailures:\n    a::b\n    c\n\ntest result: FAILED. 1 passed; 2 failed\n";
    let crashed = format!("{failed}running 9 tests\n");
    let renamed = "running 1 test\n\ntest result: ok. 1 passed; 0 failed\n";

    assert_eq!(rerun(&crashed, 1), "only=\n");
    assert_eq!(rerun(failed, 1), "only=\n");
    assert_eq!(rerun(renamed, 0), "only=a::b c\n");
    assert_eq!(rerun(failed, 1), "only=\n");
}
