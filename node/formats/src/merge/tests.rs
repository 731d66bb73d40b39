//! Tests of the line merge.

use proptest::collection::vec;
use proptest::test_runner::{Config, RngSeed};
use proptest::{prop_assert_eq, proptest};

use super::{MAX_LINES, merge_lines};

/// Also checks that the merge can be repeated.
fn merged(base: &str, winner: &str, other: &str) -> (String, bool) {
    let result = merge_lines(base, winner, other);
    let text = result.text.as_str();
    let swapped = (!result.has_conflicts).then_some((other, text));
    for (first, second) in [(winner, text), (text, winner), (text, other)]
        .into_iter()
        .chain(swapped)
    {
        assert_eq!(merge_lines(base, first, second).text, text);
    }
    (result.text, result.has_conflicts)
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
        ["a|b|c", "A|B|c", "a|B|x|C", "A|B|x|C"],
        ["a|b", "a|x|y|b", "a|y|z|b", "a|x|y|z|b"],
        ["a=1", "a=1|b=1", "a=1|c=1", "a=1|b=1|c=1"],
        ["ip a", "ip a|ip b", "ip a|ip c", "ip a|ip b|ip c"],
        ["a:|b:", "a:| x: 1|b:", "a:|b:| x: 2", "a:| x: 1|b:| x: 2"],
        ["[a]", "[a]||[b]|x=1", "[a]|x=2", "[a]|x=2||[b]|x=1"],
        ["x", "x|a {| on|}", "x|b {| on|}", "x|a {| on|}|b {| on|}"],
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
fn large_file_merges_unless_it_is_too_costly() {
    let mut lines: Vec<_> = (0..10_000).map(|index| format!("key{index:096}=1\n")).collect();
    let base = lines.concat();
    let (winner, other) = (base.replace("0=1", "0=2"), base.replace("1=1", "1=3"));
    assert_eq!(merge_lines(&base, &winner, &other).text, winner.replace("1=1", "1=3"));
    lines.reverse();
    for costly in [lines.concat(), "\n".repeat(MAX_LINES + 1)] {
        let result = merge_lines(&base, &winner, &costly);
        assert!(result.has_conflicts && result.text == winner);
    }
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
    fn any_merge_can_be_repeated(sides in vec("( ?(a|b=1|b=2|c:|#|- é|)\r?\n){0,6}a?", 3)) {
        merged(&sides[0], &sides[1], &sides[2]);
    }
}
