//! Laws of edits on generated files. Each later version is built from its parts, so the test knows what it keeps.

use confman_core::places::{Edits, Fate};
use confman_testing::builders::key;
use confman_testing::files::{Author, FORMATS, Line, text_of};
use confman_testing::seeds::seeds;

use super::text;

/// A good file, a bad edit of it, and later versions.
type History = ([Vec<Line>; 2], Vec<Option<Vec<Line>>>);

/// Checks that every later version `is_right`, and returns their fates.
fn check_law(write: impl Fn(&mut Author) -> History, is_right: impl Fn(Fate) -> bool) -> Vec<Fate> {
    let (mut fates, mut wrong) = (Vec::new(), Vec::new());
    for seed in seeds("CONFMAN_FILE_SEEDS", 200) {
        for format in &FORMATS {
            let (sides, later_versions) = write(&mut Author::new(format, seed));
            let [good, bad] = sides.map(|side| text_of(&side));
            let edits = Edits::between(&key(format.file_name), Some(&text(&good)), Some(&text(&bad)));
            for later in later_versions.iter().flatten().map(|later| text_of(later)) {
                let fate = edits.fate_in(Some(&text(&later)));
                if !is_right(fate) {
                    wrong.push(format!("seed {seed} is {fate:?}:\n{good}---\n{bad}---\n{later}"));
                }
                fates.push(fate);
            }
        }
    }
    assert!(
        wrong.is_empty(),
        "{} of {}, such as {}",
        wrong.len(),
        fates.len(),
        wrong[0]
    );
    fates
}

#[test]
fn version_that_keeps_an_edit_is_announced_and_nearly_always_stopped() {
    let write = |author: &mut Author| {
        let good = author.write_file();
        let bad = author.edit(&good);
        let later = vec![author.add_item(&bad), author.retune(&bad, |line| good.contains(line))];
        ([good, bad], later)
    };
    let fates = check_law(write, |fate| fate != Fate::Dropped);
    let stopped = fates.iter().filter(|fate| **fate == Fate::Kept).count();
    assert!(stopped * 100 >= fates.len() * 95, "{stopped} of {}", fates.len());
}

#[test]
fn version_without_an_edit_never_repeats_it() {
    let write = |author: &mut Author| {
        let good = author.write_file();
        let bad = author.edit(&good);
        let later = vec![author.add_item(&good), author.retune(&good, |line| bad.contains(line))];
        ([good, bad], later)
    };
    check_law(write, |fate| fate != Fate::Kept);
}

#[test]
fn correction_of_a_new_item_is_never_held() {
    let write = |author: &mut Author| {
        let good = author.write_file();
        let bad = author.add_item(&good).expect("the file has a list");
        let fix = author.retune(&bad, |line| !good.contains(line));
        ([good, bad], vec![fix])
    };
    check_law(write, |fate| fate != Fate::Kept);
}
