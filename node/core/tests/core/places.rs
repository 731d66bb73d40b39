//! What a change has edited, and what later values make of it.

mod laws;

use confman_core::places::Fate::{Dropped, Edited, Kept};
use confman_core::places::{Edits, Fate};
use confman_core::value::ConfigValue;
use confman_testing::builders::{key, value};
use proptest::prelude::*;

const LAYOUT: &str = "the layout or comments";

fn text(text: &str) -> ConfigValue {
    ConfigValue::from_text(text).expect("a text")
}

/// Checks the `places` of the change to `after`, and its fate in each later text.
#[track_caller]
fn check(name: &str, [before, after]: [&str; 2], places: &[&str], fates: &[(&str, Fate)]) {
    let edits = Edits::between(&key(name), Some(&text(before)), Some(&text(after)));
    assert_eq!(edits.places().map(ToString::to_string).collect::<Vec<_>>(), places);
    // The blank line keeps equal digests from deciding.
    let sides = [(before, Dropped), (after, Kept)];
    for (later, fate) in fates.iter().chain(&sides) {
        assert_eq!(edits.fate_in(Some(&text(&format!("{later}\n")))), *fate, "{later}");
    }
}

#[test]
fn swap_is_two_edits() {
    let file = |blue: u32, green: u32, level: &str| {
        format!(
            "blue:\n  host: blue.shop\n  weight: {blue}\ngreen:\n  host: green.shop\n  weight: {green}\n\
        log:\n  format: json\n  level: {level}\n"
        )
    };
    check(
        "a.yml",
        [&file(100, 0, "info"), &file(0, 100, "info")],
        &["blue.weight", "green.weight"],
        &[
            (&file(0, 100, "debug"), Kept),
            (&file(50, 50, "info"), Edited),
            ("blue.weight: 0 # why", Kept),
            ("blue: {weight: 0}", Kept),
        ],
    );
}

#[test]
fn equal_line_in_another_section_is_another_setting() {
    let file = |pay: bool, news: bool| {
        format!("payments:\n  enabled: {pay}\n  retries: 3\nnewsletter:\n  sender: shop\n  enabled: {news}\n")
    };
    check(
        "a.yml",
        [&file(true, false), &file(false, false)],
        &["payments.enabled"],
        &[(&file(false, true), Kept)],
    );
    check(
        "a.yml",
        [&file(true, true), &file(false, true)],
        &["payments.enabled"],
        &[(&file(true, false), Dropped)],
    );
}

#[test]
fn removal_counts_beside_another_edit() {
    let file = |deny: &str, timeout: u32| {
        format!("location /admin {{\n  allow 10.0.0.0/8;\n{deny}}}\ngzip on;\nkeepalive_timeout {timeout};\n")
    };
    check(
        "a.conf",
        [&file("  deny all;\n", 10), &file("", 20)],
        &["location /admin > deny", "keepalive_timeout"],
        &[(&file("", 30), Kept), (&file("deny all;", 30), Edited)],
    );
}

#[test]
fn property_is_followed_wherever_it_stands() {
    let before = "db.pool=50\nserver.port=8080\nshop.name=corner\nshop.currency=EUR\nlog.level=info\n";
    check(
        "a.properties",
        [before, &format!("db.schema=recreate\n{before}")],
        &["db.schema"],
        &[
            (&format!("{before}db.schema : recreate"), Kept),
            (&format!("{before}cache.ttl=60"), Dropped),
            ("#db.schema=recreate", Dropped),
        ],
    );
    check(
        "a.properties",
        [before, &before.replace("50", "2")],
        &["db.pool"],
        &[(&before.replace("50", "3"), Edited)],
    );
}

#[test]
fn renamed_block_keeps_its_line_unless_the_change_named_it() {
    let file = |path: &str, rule: &str| format!("gzip on;\nlocation {path} {{\n  {rule} all;\n}}\n");
    check(
        "a.conf",
        [&file("/preview", "deny"), &file("/preview", "allow")],
        &["location /preview > allow", "location /preview > deny"],
        &[(&file("/admin", "allow"), Kept), (&file("/admin", "deny"), Edited)],
    );
    check(
        "a.yml",
        ["a:\n  x: 1", "a:\n  x: 1\n  y: 2"],
        &["a.y"],
        &[("b:\n  x: 1\n  y: 2", Kept)],
    );
    check(
        "a.yml",
        ["x: 1", "x: 1\ncach:\n  y: 2"],
        &["cach.y"],
        &[("x: 1\ncache:\n  y: 2", Edited)],
    );
}

#[test]
fn order_of_all_siblings_counts() {
    check(
        "a.conf",
        ["a { allow x; deny all; }", "a { deny all; allow x; }"],
        &["a"],
        &[("a { deny all; allow y; allow x; }", Kept)],
    );
    check(
        "a.yml",
        ["a:\n- x\n- y", "a:\n- y\n- x"],
        &["a"],
        &[("a: [z, y, x]", Kept), ("a: [x, z, y]", Dropped)],
    );
    check(
        "a.yml",
        ["a:\n  x: 1\n  y: 2", "a:\n\n    y: 2\n    x: 1"],
        &["a"],
        &[("a:\n y: 3\n x: 1", Kept)],
    );
}

#[test]
fn items_and_blocks_are_followed_past_an_insertion() {
    check(
        "a.yml",
        ["a:\n- name: x\n  n: 1", "a:\n- name: x\n  n: 2"],
        &["a[x].n"],
        &[("a:\n- name: y\n  n: 2\n- name: x\n  n: 1", Dropped)],
    );
    check(
        "a.yml",
        ["a:\n- n: 1", "a:\n- n: 2"],
        &["a[0].n"],
        &[("a:\n- n: 1\n- n: 2", Kept)],
    );
    check(
        "a.conf",
        ["s { a 1; b 1; }", "s { a 1; }"],
        &["s > b"],
        &[("s { a 2; b 1; }\ns { a 1; }", Kept)],
    );
}

#[test]
fn common_setting_of_another_new_item_is_no_remainder() {
    let rule = |name: &str| format!("- name: {name}\n  query: {name}\n  severity: warning\n");
    let [before, added, other] = [rule("a"), rule("a") + &rule("b"), rule("a") + &rule("c")];
    check(
        "a.yml",
        [&before, &added],
        &["[b].name", "[b].query", "[b].severity"],
        &[(&other, Dropped)],
    );
}

#[test]
fn every_format_has_places() {
    for (name, template, place) in [
        ("a", r#"{"db":{"pool":VALUE,"x":"a,b"}}"#, "db.pool"),
        ("a.yml", "n: 1\n---\nn: VALUE", "[1].n"),
        ("a.yml", "a.conf: |\n  s {\n    n VALUE;\n  }\nb: 1", "a.conf > s > n"),
        ("a.env", "export N=VALUE # why\nM=1", "N"),
        ("a", "[x]\nn = 1\n[y]\nn = VALUE", "y.n"),
        ("a.toml", "[[x]]\nname = \"y\"\nn = [\n  VALUE,\n]", "x[y].n"),
        (
            "a.xml",
            "<a>\n<b name=\"x\" n=\"VALUE\"/><b n=\"1\"/></a>",
            "a > b x > @n",
        ),
        ("a.xml", "<a><!-- <c> --><b>VALUE</b></a>", "a > b"),
        ("a.hcl", "job \"x\" {\n  n = VALUE\n}", "job \"x\" > n"),
        (
            "a.conf",
            "server\n{\n  server_name x;\n  listen VALUE;\n}",
            "server[x] > listen",
        ),
        (
            "a.cfg",
            "backend x\n  timeout server VALUE\n  timeout connect 1",
            "backend x > timeout server",
        ),
        ("a", "one\nVALUE", ""),
    ] {
        let [before, after, later] = ["1", "2", "3"].map(|it| template.replace("VALUE", it));
        check(name, [&before, &after], &[place], &[(&later, Edited)]);
    }
}

#[test]
fn lines_that_no_place_explains_are_the_edit() {
    for (name, good, bad) in [
        ("a.conf", "http {\n  listen 80;\n}\n", "http {\n  listen 80;\n"),
        ("a.json", "\"b\": {\n\"c\": 1\n}\n}", "\"b\": {\n\"c\": 1,\n}\n}"),
        ("a.yml", "b:\n  c: 1\n", "b:\n\tc: 1\n"),
        ("a.xml", "<b>\n<c>1</c>\n</b>\n", "<b>\n<c>1</d>\n</b>\n"),
        ("a.properties", "user=shop\n", "user=shop \n"),
        ("a.sh", "echo one\n", "echo one\r\n"),
        ("a.yml", "b: 1\n", "# why\nb: 1\n"),
    ] {
        let file = |level: u8, body: &str| match name {
            "a.json" => format!("{{\"level\": {level},\n\"a\": 1,\n{body}"),
            "a.xml" => format!("<level>{level}</level>\n<a>1</a>\n{body}"),
            "a.conf" => format!("level {level};\na 1;\n{body}"),
            _ => format!("level: {level}\na: 1\n{body}"),
        };
        let fates = [(&*file(2, bad), Kept), (&*file(2, good), Dropped)];
        check(name, [&file(1, good), &file(1, bad)], &[LAYOUT], &fates);

        // Beside a setting, those lines warn and do not block.
        let edits = Edits::between(&key(name), Some(&text(&file(1, good))), Some(&text(&file(2, bad))));
        assert_eq!(edits.fate_in(Some(&text(&file(1, bad)))), Edited, "{bad}");
    }
}

#[test]
fn unrelated_lines_do_not_hide_an_edit() {
    let [good, bad] = ["a {\n  b {\n  }\n}\n", "a {\n  b {\n  }\n"];
    check(
        "a.conf",
        [good, bad],
        &[LAYOUT],
        &[(&format!("{bad}c {{\n  d {{\n  }}\n}}"), Kept)],
    );
    check(
        "a.yml",
        ["url: x\nn: 1", "url: x\nn: 2"],
        &["n"],
        &[("url: \"x\"\nn: 2", Kept)],
    );
}

#[test]
fn correcting_the_syntax_of_new_lines_may_be_the_fix() {
    for (name, before, broken, fixed) in [
        ("a.conf", "a 1;\n", "a 1;\nb {\n  c 1;\n", "a 1;\nb {\n  c 1;\n}\n"),
        (
            "a.json",
            "{\n\"a\": 1\n}",
            "{\n\"a\": 1,\n\"b\": 1,\n}",
            "{\n\"a\": 1,\n\"b\": 1\n}",
        ),
        ("a.properties", "a=1\n", "a=1\nb=x \n", "a=1\nb=x\n"),
    ] {
        let edits = Edits::between(&key(name), Some(&text(before)), Some(&text(broken)));
        assert_eq!(edits.fate_in(Some(&text(fixed))), Edited, "{fixed}");
    }
}

#[test]
fn scalars_objects_and_deletions_have_fates() {
    for (sides, fate) in [
        ([Some("1"), Some("2"), Some("3")], Edited),
        ([Some("1"), None, Some("3")], Edited),
        ([None, Some("2"), None], Dropped),
        ([Some("1"), Some(r#"{"a":1}"#), Some(r#"{"a":2}"#)], Edited),
        ([Some(r#"{"a":1}"#), Some("{}"), Some(r#"{"b":1}"#)], Kept),
    ] {
        let [before, after, later] = sides.map(|side| side.map(value));
        let edits = Edits::between(&key("a"), before.as_ref(), after.as_ref());
        assert_eq!(edits.fate_in(later.as_ref()), fate, "{sides:?}");
    }
}

/// Lists the lines of `after` at the places where it differs from `before`.
fn edited_lines(name: &str, before: &str, after: &str) -> Vec<usize> {
    let edits = Edits::between(&key(name), Some(&text(before)), Some(&text(after)));
    let places: Vec<_> = edits.places().cloned().collect();
    edits.lines_in(&text(after), &places).into_iter().collect()
}

#[test]
fn repeated_setting_has_all_its_lines() {
    let file = |last: &str| format!("a {{\n  allow x;\n\n  allow {last};\n}}");
    assert_eq!(edited_lines("a.conf", &file("y"), &file("z")), [2, 4]);
}

#[test]
fn deep_nesting_needs_no_deep_stack() {
    for opening in ["[", "a {", "<a>", "- "] {
        let file = |depth| opening.repeat(depth) + "\n";
        assert_eq!(edited_lines("a", &file(1), &file(50_000)), [1], "{opening}");
    }
}

#[test]
fn continued_value_has_no_lines_of_the_gap() {
    let openings = (0..100).map(|depth| " ".repeat(depth) + "a:\n");
    let values = (1..=100).rev().map(|depth| " ".repeat(depth) + "x\n");
    let file: String = openings.chain(["\n".repeat(50_000)]).chain(values).collect();
    let edited = file.replace("\n x\n", "\n y\n");
    assert_eq!(edited_lines("a.yml", &file, &edited), [1, 2, 50_199, 50_200]);
}

#[test]
fn adding_a_missing_comma_is_a_fix() {
    for (before, fixed, fate) in [
        ("{\"a\": 1,\n\"b\": 1}", "{\"a\": 2,\n\"b\": 1}", Edited),
        ("{\"a\": 1}", "{\"a\": 1,\n\"b\": 1}", Edited),
        ("{\"a\": [1]}", "{\"a\": [1],\n\"b\": 1}", Edited),
        ("[1]", "[1,\n2]", Edited),
        ("[1, 2]", "[1,\n2]", Dropped),
    ] {
        let broken = fixed.replace(',', "");
        let edits = Edits::between(&key("a.json"), Some(&text(before)), Some(&text(&broken)));
        assert_eq!(edits.fate_in(Some(&text(fixed))), fate, "{fixed}");
        assert_eq!(edits.fate_in(Some(&text(&format!("{broken}\n")))), Kept, "{broken}");
    }
    check("a.hcl", ["m = {\na = 1\n}", "m = {\na = 1\nb = 1\n}"], &["m.b"], &[]);
}

proptest! {
    #[test]
    fn any_text_can_be_compared(texts in prop::array::uniform3(r#"[ab é\n\-:=;,#|$/<>{}\[\]"'\\]{0,40}"#)) {
        let [before, after, later] = texts.map(|it| text(&it));
        for name in ["a", "a.json", "a.yml", "a.properties", "a.toml", "a.hcl"] {
            let edits = Edits::between(&key(name), Some(&before), Some(&after));
            prop_assert!(edits.fates_in(Some(&later)).len() >= edits.places().count());
            prop_assert_eq!(edits.is_empty(), before == after);
        }
    }
}
