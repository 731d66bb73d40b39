//! A promotion or revert that reports no conflict has lost no line.

use confman_core::ids::ConfigKey;
use confman_core::value::ConfigValue;
use proptest::collection::vec;
use proptest::test_runner::{Config, RngSeed};
use proptest::{prop_assert_eq, proptest};

use super::ValueEdit;

const DELETE: u8 = 0;
const REPLACE: u8 = 1;
const INSERT: u8 = 2;
const KEEP: u8 = 3;

fn text(lines: &str) -> ConfigValue {
    ConfigValue::from_text(lines).expect("text")
}

fn key() -> ConfigKey {
    ConfigKey::parse("app.conf").expect("a key")
}

fn merge_inverse(before: &ConfigValue, after: &ConfigValue, later: &ConfigValue) -> Option<ConfigValue> {
    ValueEdit::new(&key(), before, after).take_out_of(later)
}

fn marked_text(edit: &ValueEdit<'_>, target: &ConfigValue) -> String {
    edit.apply_to(target).expect_err("a conflict").expect("a file").text
}

fn take_ours(marked: &str) -> String {
    let parts = marked
        .split("<<<<<<< ours\n")
        .flat_map(|part| part.split(">>>>>>> theirs\n"));
    parts.filter_map(|part| part.split("=======\n").next()).collect()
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
        let promoted = ValueEdit::new(&key(), &old, &left).apply_to(&right);
        for value in promoted.ok().into_iter().chain(merge_inverse(&right, &old, &left)) {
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
        ("a=3\nb=2\nc=1\n[other]\na=2\n", Some("a=3\nb=1\nc=1\n[other]\na=2\n")),
    ] {
        assert_eq!(
            merge_inverse(&before, &after, &text(current)),
            expected.map(text),
            "{current:?}"
        );
    }
}

#[test]
fn change_of_another_place_is_a_conflict_with_lines() {
    for (before, after, target, sides) in [
        (
            "location /preview {\n  deny all;\n}\n",
            "location /preview {\n  allow all;\n}\n",
            "location /admin {\n  deny all;\n}\n",
            "ours\n  deny all;\n=======\n  allow all;\n>",
        ),
        (
            "a=1\nb=1\n",
            "wait=30\na=1\nb=1\n",
            "a=1\nb=1\nwait=5\n",
            "ours\nwait=5\n=======\n>",
        ),
        (
            "wait=30\na=1\nb=1\n",
            "a=1\nb=1\n",
            "a=1\nb=1\nwait=30\n",
            "ours\nwait=30\n=======\n>",
        ),
    ] {
        let (key, [before, after, target]) = (key(), [before, after, target].map(text));
        let edit = ValueEdit::new(&key, &before, &after);
        let marked = marked_text(&edit, &target);
        assert!(marked.contains(sides), "{marked}");
    }
}

#[test]
fn list_that_has_half_of_a_change_gets_the_rest() {
    let [before, after, target] = ["b\nc\nd\n", "a\nb\nc\nd\ne\n", "a\nb\nown\nc\nd\n"].map(text);
    let promoted = ValueEdit::new(&key(), &before, &after).apply_to(&target).ok();
    assert_eq!(promoted, Some(text("a\nb\nown\nc\nd\ne\n")));
}

#[test]
fn unnamed_item_is_promoted_only_into_the_same_one() {
    for template in [
        "routes:\n- prefix: PATH\n  port: 80\n  auth: true\n- prefix: /shop\n  port: OWN\n",
        "routes:\n- prefix: PATH\n  port: 80\n  auth: true\nlog: info\npool: OWN\n",
        "server {\n  root PATH;\n  listen 80;\n  auth true;\n}\nworkers OWN;\n",
        "server {\n  root PATH;\n  listen 80;\n  auth true;\n}\nserver {\n  listen OWN;\n}\n",
    ] {
        let file = |path: &str, auth: &str, own: &str| {
            text(&template.replace("PATH", path).replace("true", auth).replace("OWN", own))
        };
        let (key, before, after) = (key(), file("/preview", "true", "1"), file("/preview", "false", "1"));
        let edit = ValueEdit::new(&key, &before, &after);
        assert!(edit.apply_to(&file("/admin", "true", "1")).is_err(), "{template}");
        let promoted = edit.apply_to(&file("/preview", "true", "2")).ok();
        assert_eq!(promoted, Some(file("/preview", "false", "2")), "{template}");

        // A conflict elsewhere must not leave the edit outside the markers.
        let (wider, admin) = (file("/preview", "false", "3"), file("/admin", "true", "2"));
        let marked = marked_text(&ValueEdit::new(&key, &before, &wider), &admin);
        assert_eq!(text(&take_ours(&marked)), admin);
    }
}
