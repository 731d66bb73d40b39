//! Tests of the line merge.

use proptest::collection::vec;
use proptest::test_runner::{Config, RngSeed};
use proptest::{prop_assert_eq, proptest};

use super::{Conflict, FileMerge, describe_lost_lines, merge_for_winner};

/// Also checks that the merge can be repeated.
fn merged(base: &str, winner: &str, other: &str) -> (String, bool) {
    let result = merge_for_winner("a.conf", base, winner, other);
    assert_eq!(merge_for_winner("a.conf", base, winner, &result.text).text, result.text);
    (result.text, result.has_conflicts)
}

/// Takes `|` for a line break.
fn file(lines: &str) -> String {
    lines.replace('|', "\n") + "\n"
}

/// Each case is the base, the winner, the other side and the result, with `|` between lines.
fn assert_merges(cases: &[[&str; 4]], has_conflicts: bool) {
    for case in cases {
        for (start, newline, end) in [
            ("", "\n", "\n"),
            ("", "\n", ""),
            ("\u{feff}", "\r\n", "\r\n"),
            ("", "\r\n", ""),
        ] {
            let [base, winner, other, expected] =
                case.map(|text| format!("{start}{}{end}", text.replace('|', newline)));
            assert_eq!(merged(&base, &winner, &other), (expected, has_conflicts), "{case:?}");
        }
    }
}

#[test]
fn neighbouring_and_identical_edits_merge() {
    let cases = [
        ["a|b", "A|b", "a|B", "A|B"],
        ["a|b", "a|b|c", "a", "a|c"],
        ["a=1|b=1|c=1", "a=2|b=2|c=1", "a=1|b=2|x=2|c=2", "a=2|b=2|x=2|c=2"],
        ["a|b", "a|x|y|b", "a|y|z|b", "a|x|y|z|b"],
        ["a=1", "a=1|b=1", "a=1|c=1", "a=1|b=1|c=1"],
        ["ip a", "ip a|ip b", "ip a|ip c", "ip a|ip b|ip c"],
        ["a:|b:", "a:| x: 1|b:", "a:|b:| x: 2", "a:| x: 1|b:| x: 2"],
        ["[a]", "[a]||[b]|x=1", "[a]|x=2", "[a]|x=2||[b]|x=1"],
        ["x", "x|a {| on|}", "x|b {| on|}", "x|a {| on|}|b {| on|}"],
    ];
    assert_merges(&cases, false);
    let cases = [
        [
            "s {| n 0;|}",
            "s {| n 0;|}|s {| n 1;| deny;|}",
            "s {| n 0;|}|s {| n 2;| deny;|}",
            "s {| n 0;|}|s {| n 1;| deny;|}|s {| n 2;| deny;|}",
        ],
        [
            "a:",
            "a:|- k: x|  n: 1|  m: 0",
            "a:|- k: y|  n: 2|  m: 0",
            "a:|- k: x|  n: 1|  m: 0|- k: y|  n: 2|  m: 0",
        ],
        ["a: 1", "a: 1|m:| h: 1", "a: 1|m:| p: 2", "a: 1|m:| h: 1| p: 2"],
        ["[a]|x=1", "[a]|x=1|[m]|h=1", "[a]|x=1|[m]|p=2", "[a]|x=1|[m]|h=1|p=2"],
        [
            "size 1|policy a",
            "size 2|policy a",
            "size 1|policy b",
            "size 2|policy b",
        ],
    ];
    assert_merges(&cases, false);
}

#[test]
fn only_conflicting_lines_take_the_winners_side() {
    let cases = [
        ["a|b|c", "a|off|c", "A|B|C", "A|off|C"],
        ["a|b|c", "A|B|C", "a|off|c", "A|B|C"],
        ["a=1|b=1|c=1", "a=1|b=0|c=1", "a=2|x=2|b=2|c=2", "a=2|x=2|b=0|c=2"],
        ["a=1|b=1|c=1|d", "a=1|b=0|c=1|d", "d", "b=0|d"],
        ["a=1|b=1", "a=1", "a=2|b=2", "a=2"],
        ["ip a|ip b|ip c", "ip a|ip c", "ip a|ip b 5|ip c", "ip a|ip c"],
        ["ip a|ip b|ip c", "ip a|ip b 5|ip c", "ip a|ip c", "ip a|ip b 5|ip c"],
        ["a=1", "a=1|x=1", "a=1|x=2|y=2", "a=1|x=1|y=2"],
        ["a 1|b 1", "x 1|a 1|b 1", "a 1|b 2|x 2", "x 1|a 1|b 2"],
        ["a {| x 1|}|b=1", "a {| x 0|}|b=1", "b=2", "a {| x 0|}|b=2"],
        ["a {| x 1|}|b=1", "b=1", "a {| x 1| y 1|}|b=2", "b=2"],
        ["[| 1|]", "[| 1,| 2|]", "[| 1,| 3|]", "[| 1,| 2|]"],
    ];
    assert_merges(&cases, true);
}

#[test]
fn changed_endings_and_empty_files_do_not_conflict() {
    for [base, winner, other, expected] in [
        ["a\nb\n", "\u{feff}a\r\nb", "A\nB\n", "\u{feff}A\r\nB"],
        ["a\r\nb\nc", "A\r\nb\nc", "a\r\nB\nc", "A\r\nB\nc"],
        ["", "a=1\n", "b=1\n", "a=1\nb=1\n"],
    ] {
        assert_eq!(merged(base, winner, other), (expected.to_owned(), false));
    }
}

#[test]
fn winner_takes_only_the_hunks_that_would_break_the_file_or_move_a_value() {
    for (name, sides, expected, lost) in [
        (
            "a.yml",
            [
                "pool: 5|log: info|mail:|  enabled: true",
                "pool: 5|log: info|mail:|  enabled: false",
                "pool: 50|log: info|mail:|  enabled: true|cache:|  enabled: true",
            ],
            "pool: 50|log: info|mail:|  enabled: false|cache:|  enabled: true",
            "",
        ),
        (
            "a.json",
            [
                r#"{|"pool": 5,|"b": 1,|"c": 1|}"#,
                r#"{|"pool": 5,|"b": 1,|"c": 1,|"d": 1|}"#,
                r#"{|"pool": 50,|"b": 1,|"c": 1,|"e": 1|}"#,
            ],
            r#"{|"pool": 50,|"b": 1,|"c": 1,|"d": 1|}"#,
            r#""\"e\": 1""#,
        ),
        (
            "a.yml",
            [
                "n: 1|env:|- name: POOL|  value: 5",
                "n: 1|env:|- name: RETRIES|  value: 5",
                "n: 2|env:|- name: POOL|  value: 50",
            ],
            "n: 2|env:|- name: RETRIES|  value: 5",
            r#""value: 50""#,
        ),
        (
            "a.yml",
            [
                "- var: POOL|  kind: int|  value: 5",
                "- var: RETRIES|  kind: int|  value: 5",
                "- var: POOL|  kind: int|  value: 50",
            ],
            "- var: RETRIES|  kind: int|  value: 5",
            r#""value: 50""#,
        ),
        (
            "a.yml",
            [
                "db:|  pool: 5|  url: shop|log: info",
                "db:|    pool: 5|    url: shop|log: info",
                "db:|  pool: 5|  ssl: true|  url: shop|log: debug",
            ],
            "db:|    pool: 5|    url: shop|log: debug",
            r#""ssl: true""#,
        ),
        (
            "a.env",
            ["A=1|B=1|C=1", "B=1|C=1|A=1", "B=1|C=1"],
            "B=1|C=1|A=1",
            r#"the removal of "A=1""#,
        ),
        ("a.env", ["A=1|B=1", "X=1|A=1|B=1", "A=1|B=1|X=1"], "X=1|A=1|B=1", ""),
    ] {
        let [base, winner, other] = sides.map(file);
        let result = merge_for_winner(name, &base, &winner, &other);
        assert_eq!(result.text, file(expected));
        assert_eq!(result.has_conflicts, !lost.is_empty(), "{expected}");
        if result.has_conflicts {
            assert_eq!(describe_lost_lines(&base, &other, &result.text), lost);
        }
    }
}

#[test]
fn conflict_marks_only_the_hunks_of_their_side() {
    for (sides, expected) in [
        (["a|b|c", "A|b|c", "a|B|c"], "A|B|c"),
        (["a|b|c", "a|c", "a|B|c"], "a|<|=|B|>|c"),
        (["a|b", "a|x|b", "a|y|b"], "a|<|x|=|y|>|b"),
        (["a|b|x|x|c", "A|b|x|x|x|c", "a|b|x|x|x|c"], "A|b|x|x|x|c"),
        (
            ["db: s|n: 1|mail: s", "db: p|x: p|n: 2|mail: p", "db: s|n: 3|mail: s"],
            "db: p|x: p|<|n: 2|=|n: 3|>|mail: p",
        ),
        (
            ["a: 1|b: 1", "a: 1|b: 1|n: 5", "n: 30|a: 1|b: 1"],
            "<|=|n: 30|>|a: 1|b: 1|<|n: 5|=|>",
        ),
    ] {
        let [base, ours, theirs] = sides.map(file);
        let markers = file(expected)
            .replace('<', "<<<<<<< ours")
            .replace('=', "=======")
            .replace('>', ">>>>>>> theirs");
        assert_eq!(FileMerge::new("", &base, &ours, &theirs).marked_text(), markers);
    }
}

#[test]
fn edit_beneath_a_heading_that_the_outline_misses_is_a_conflict() {
    for (name, template) in [
        ("a.conf", "Listen 80|<Location /NAME>|Require all RULE|</Location>"),
        (
            "a.xml",
            r#"<a>|<filter pattern="NAME">|<rule>RULE</rule>|</filter>|</a>"#,
        ),
        ("ssh_config", "Host NAME|ForwardAgent RULE"),
    ] {
        let sides = [("preview", "no"), ("admin", "no"), ("preview", "yes")];
        let [base, ours, theirs] =
            sides.map(|(name, rule)| file(&template.replace("NAME", name).replace("RULE", rule)));
        let merged = FileMerge::new(name, &base, &ours, &theirs);
        assert_eq!(merged.conflicts().collect::<Vec<_>>(), [&Conflict::Heading]);
        assert_eq!(merged.text(), ours);
    }
}

#[test]
fn large_file_merges_beside_an_edit_that_is_too_costly_to_compare() {
    let mut lines: Vec<_> = (0..5_000).map(|index| format!("key{index}=1\n")).collect();
    let base = lines.concat();
    lines[100..].reverse();
    let (winner, other) = (lines.concat(), base.replace("key7=1", "key7=2"));
    assert_eq!(
        merged(&base, &winner, &other),
        (winner.replace("key7=1", "key7=2"), false)
    );
}

#[test]
fn many_misplaced_edits_do_not_cost_the_others() {
    let file = |name: &str, value: u8| {
        let sections =
            (0..400).map(|index| format!("{name}{index}:\n  a: 1\n  n: {value}\nkept{index}:\n  a: 1\n  n: {value}\n"));
        sections.collect::<Vec<_>>().concat()
    };
    let result = merge_for_winner("a.yml", &file("old", 1), &file("new", 1), &file("old", 2));
    assert_eq!(result.text.matches("n: 2").count(), 400);
}

/// Value 0 leaves a setting out. The same names occur in each section.
fn render(values: &[u8]) -> String {
    let mut lines = Vec::new();
    for (section, values) in values.chunks(4).enumerate() {
        lines.push(format!("[section{section}]\n"));
        let present = values.iter().enumerate().filter(|(_, value)| **value != 0);
        lines.extend(present.map(|(name, value)| format!("key{name}={section}.{value}\n")));
    }
    lines.concat()
}

proptest! {
    #![proptest_config(Config { cases: 1_000, rng_seed: RngSeed::Fixed(4711), ..Config::default() })]

    /// Sides either add or remove settings, since both at one place would read as a renaming.
    #[test]
    fn settings_merge_like_a_map(settings in vec((0..2_u8, 0..7_u8, 0..7_u8), 8), lowest in 0..2_u8) {
        let mut files: [Vec<u8>; 4] = Default::default();
        let mut disagree = false;
        for (old, first, second) in settings {
            let old = old.max(1 - lowest);
            let [first, second] = [first, second].map(|new| if (lowest..4).contains(&new) { new } else { old });
            disagree |= first != old && second != old && first != second;
            for (file, value) in files.iter_mut().zip([old, first, second, if first == old { second } else { first }]) {
                file.push(value);
            }
        }
        let [base, winner, other, expected] = files.map(|values| render(&values));
        let (text, has_conflicts) = merged(&base, &winner, &other);
        let [actual, expected] = [&text, &expected].map(|file| {
            let sections = file.split('[').enumerate();
            let mut lines: Vec<_> = sections.flat_map(|(at, part)| part.lines().map(move |line| (at, line))).collect();
            lines.sort_unstable();
            lines
        });
        prop_assert_eq!((actual, has_conflicts), (expected, disagree));
    }

    #[test]
    fn any_merge_can_be_repeated(sides in vec("( ?(a|b=1|b=2|c:|#|- é|)\n){0,6}a?", 3)) {
        merged(&sides[0], &sides[1], &sides[2]);
    }
}
