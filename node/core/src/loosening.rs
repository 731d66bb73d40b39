//! What a change of governance loosens, and whose words that is.

use std::collections::BTreeSet;

use serde::{Deserialize, Serialize};

use crate::digest::Digest;
use crate::principal::Principal;

/// One thing that a change of governance loosens.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase", deny_unknown_fields)]
pub struct Loosening {
    /// In a line: the field, or whose role, and what it becomes.
    pub what: String,
    /// Digest of a text that several people may write in, such as a schema; none where the line says everything.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub text: Option<Digest>,
    /// Whose words it is, under every name of theirs: none of them agrees to it.
    #[serde(default)]
    pub written_by: BTreeSet<Principal>,
}

impl Loosening {
    /// Most of them that are named in a line.
    const MOST_NAMED: usize = 8;
    /// Ends a line that does not name all of them.
    pub const MORE: &str = "see the publish request";

    /// One of which the line says everything.
    pub(crate) const fn said(what: String) -> Self {
        Self {
            what,
            text: None,
            written_by: BTreeSet::new(),
        }
    }

    /// One that is another `text`.
    pub(crate) fn of_text(what: &str, text: &impl Serialize) -> Self {
        Self {
            text: Some(Digest::of_canonical(text)),
            ..Self::said(what.to_owned())
        }
    }

    /// All of `loosened` in a line; empty where there is nothing.
    pub(crate) fn in_a_line(loosened: &[Self]) -> String {
        let named = loosened.iter().take(Self::MOST_NAMED).map(|each| each.what.as_str());
        let named = named.collect::<Vec<_>>().join("; ");
        match loosened.len().saturating_sub(Self::MOST_NAMED) {
            0 => named,
            more => format!("{named}; and {more} more, {}", Self::MORE),
        }
    }

    /// Says whose words each of `loosened` is, which `author` asks for.
    ///
    /// An object is edited from what it said before, also where that was refused. So whoever writes it anew, for whatever reason,
    /// asks for the words of others too: what was `asked_before` stays theirs for as long as it is asked for, and they do not
    /// agree to it. Where a text is another one than before, nobody can tell whose part is whose: it is everybody's. The author
    /// is no writer of what was there before: were they one, two admins could never agree on it.
    pub(crate) fn attribute(loosened: Vec<Self>, asked_before: &[Self], author: &BTreeSet<Principal>) -> Vec<Self> {
        let written_by = |each: &Self| match asked_before.iter().find(|before| before.what == each.what) {
            None => author.clone(),
            Some(before) if before.text == each.text => before.written_by.clone(),
            Some(before) => &before.written_by | author,
        };
        let attributed = loosened.into_iter().map(|each| Self {
            written_by: written_by(&each),
            ..each
        });
        attributed.collect()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn people(names: &[&str]) -> BTreeSet<Principal> {
        names.iter().map(|name| Principal::user(name)).collect()
    }

    fn writers(loosened: &[Loosening]) -> Vec<BTreeSet<Principal>> {
        loosened.iter().map(|each| each.written_by.clone()).collect()
    }

    #[test]
    fn words_stay_with_their_writer_while_others_ask_for_them() {
        let said = |what: &str| Loosening::said(what.to_owned());
        let first = Loosening::attribute(vec![said("zoe")], &[], &people(&["ann"]));
        let second = Loosening::attribute(vec![said("yan"), said("zoe")], &first, &people(&["amy"]));
        assert_eq!(writers(&second), [people(&["amy"]), people(&["ann"])]);
        let third = Loosening::attribute(vec![said("yan")], &second, &people(&["bob"]));
        assert_eq!(writers(&third), [people(&["amy"])]);
        let anew = Loosening::attribute(vec![said("zoe")], &third, &people(&["bob"]));
        assert_eq!(writers(&anew), [people(&["bob"])]);
    }

    #[test]
    fn a_text_is_of_everybody_who_changed_it() {
        let schema = |text: &str| vec![Loosening::of_text("schema", &text)];
        let first = Loosening::attribute(schema("one"), &[], &people(&["ann"]));
        let same = Loosening::attribute(schema("one"), &first, &people(&["amy"]));
        assert_eq!(writers(&same), [people(&["ann"])]);
        let edited = Loosening::attribute(schema("two"), &same, &people(&["amy"]));
        assert_eq!(writers(&edited), [people(&["amy", "ann"])]);
    }

    #[test]
    fn a_line_names_the_first_ones_and_counts_the_others() {
        let all: Vec<_> = (1..=10).map(|number| Loosening::said(number.to_string())).collect();
        assert_eq!(Loosening::in_a_line(&[]), "");
        assert_eq!(Loosening::in_a_line(&all[..2]), "1; 2");
        let all = Loosening::in_a_line(&all);
        assert_eq!(all, "1; 2; 3; 4; 5; 6; 7; 8; and 2 more, see the publish request");
    }
}
