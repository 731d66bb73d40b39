//! A promotion or revert that reports no conflict has lost no line.

use confman_core::value::ConfigValue;
use proptest::collection::vec;
use proptest::test_runner::{Config, RngSeed};
use proptest::{prop_assert_eq, proptest};

use super::{merge_change, merge_inverse};

const DELETE: u8 = 0;
const REPLACE: u8 = 1;
const INSERT: u8 = 2;
const KEEP: u8 = 3;

fn text(lines: &str) -> ConfigValue {
    ConfigValue::from_text(lines).expect("text")
}

/// Makes one edit to each line of a file whose lines all differ. Unknown edits keep the line.
fn edited(side: &str, edits: &[u8]) -> Vec<String> {
    let mut lines = Vec::new();
    for (index, edit) in edits.iter().copied().enumerate() {
        if !matches!(edit, DELETE | REPLACE) {
            lines.push(format!("base{index}=1\n"));
        }
        if matches!(edit, REPLACE | INSERT) {
            lines.push(format!("{side}{index}=1\n"));
        }
    }
    lines
}

proptest! {
    #![proptest_config(Config { cases: 2_000, rng_seed: RngSeed::Fixed(4711), ..Config::default() })]

    #[test]
    fn clean_merge_has_every_edit_of_both_sides(ours in vec(0..9_u8, 6), theirs in vec(0..9_u8, 6)) {
        let (base, ours, theirs) = (edited("", &[KEEP; 6]), edited("ours", &ours), edited("theirs", &theirs));
        let mut expected: Vec<&str> = ours.iter().chain(&theirs)
            .filter(|line| !base.contains(line) || (ours.contains(line) && theirs.contains(line)))
            .map(|line| line.trim_end())
            .collect();
        expected.sort_unstable();
        expected.dedup();

        let [old, left, right] = [&base, &ours, &theirs].map(|lines| text(&lines.concat()));
        let promoted = merge_change(Some(&old), &left, &right).filter(|merged| merged.conflicts.is_empty());
        for value in promoted.map(|merged| merged.value).into_iter().chain(merge_inverse(&right, &old, &left)) {
            let file = value.json_string().expect("text");
            let mut lines: Vec<&str> = file.lines().collect();
            lines.sort_unstable();
            prop_assert_eq!(&lines, &expected);
        }
    }
}

#[test]
fn revert_skips_only_a_setting_that_has_another_value() {
    let (before, after) = (text("a=1\nb=1\nc=1\n"), text("a=2\nb=2\nc=1\n"));
    for (current, expected) in [
        ("a=2\nb=2\nc=3\n", Some("a=1\nb=1\nc=3\n")),
        ("a=3\nb=2\nc=1\n", Some("a=3\nb=1\nc=1\n")),
        ("  a=2\nb=2\nc=1\n", None),
        ("a=2 # why\nb=2\nc=1\n", None),
        ("renamed=2\nb=2\nc=1\n", None),
        ("b=2\nc=1\n", None),
        ("a=3\nb=2\nc=1\n[other]\na=2\n", None),
    ] {
        assert_eq!(
            merge_inverse(&before, &after, &text(current)),
            expected.map(text),
            "{current:?}"
        );
    }
}

#[test]
fn revert_conflicts_with_an_edited_line_that_keeps_part_of_the_change() {
    for (before, after, current, is_kept) in [
        ("to prod.svc:80;", "to staging.svc:80;", "to staging.svc:90;", true),
        ("to prod.svc:80;", "to staging.svc:80;", "to live.svc:80;", false),
        ("listen 443 ssl;", "listen 443;", "listen 8443;", true),
        ("listen 443 ssl;", "listen 443;", "listen 8443 ssl;", false),
        ("offset -1 s;", "offset 1 s;", "offset 1 ms;", true),
    ] {
        let file = |line: &str, rate: u8| text(&format!("{line}\nrate {rate};\n"));
        let reverted = merge_inverse(&file(before, 20), &file(after, 2), &file(current, 2));
        assert_eq!(reverted, (!is_kept).then(|| file(current, 20)), "{current}");
    }
}
