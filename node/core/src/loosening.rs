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
    const MAX_IN_SUMMARY: usize = 8;
    /// Ends a line that does not name all of them.
    pub const MORE: &str = "see the publish request";

    /// One of which the line says everything.
    pub(crate) const fn new(what: String) -> Self {
        Self {
            what,
            text: None,
            written_by: BTreeSet::new(),
        }
    }

    /// One that is another `text`.
    pub(crate) fn with_content(what: &str, text: &impl Serialize) -> Self {
        Self {
            text: Some(Digest::of_canonical(text)),
            ..Self::new(what.to_owned())
        }
    }

    /// All of `loosened` in a line; empty where there is nothing.
    pub(crate) fn summary(loosened: &[Self]) -> String {
        let named = loosened
            .iter()
            .take(Self::MAX_IN_SUMMARY)
            .map(|loosening| loosening.what.as_str());
        let named = named.collect::<Vec<_>>().join("; ");
        match loosened.len().saturating_sub(Self::MAX_IN_SUMMARY) {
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
    pub(crate) fn attribute(loosened: Vec<Self>, earlier: &[Self], author: &BTreeSet<Principal>) -> Vec<Self> {
        let written_by = |loosening: &Self| match earlier.iter().find(|before| before.what == loosening.what) {
            None => author.clone(),
            Some(before) if before.text == loosening.text => before.written_by.clone(),
            Some(before) => &before.written_by | author,
        };
        let attributed = loosened.into_iter().map(|loosening| Self {
            written_by: written_by(&loosening),
            ..loosening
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

    fn authors(loosened: &[Loosening]) -> Vec<BTreeSet<Principal>> {
        loosened.iter().map(|each| each.written_by.clone()).collect()
    }

    #[test]
    fn loosening_keeps_author_when_others_resubmit_it() {
        let loosening = |what: &str| Loosening::new(what.to_owned());
        let first = Loosening::attribute(vec![loosening("zoe")], &[], &people(&["ann"]));
        let second = Loosening::attribute(vec![loosening("yan"), loosening("zoe")], &first, &people(&["amy"]));
        assert_eq!(authors(&second), [people(&["amy"]), people(&["ann"])]);
        let third = Loosening::attribute(vec![loosening("yan")], &second, &people(&["bob"]));
        assert_eq!(authors(&third), [people(&["amy"])]);
        let anew = Loosening::attribute(vec![loosening("zoe")], &third, &people(&["bob"]));
        assert_eq!(authors(&anew), [people(&["bob"])]);
    }

    #[test]
    fn edited_content_is_attributed_to_every_editor() {
        let schema = |text: &str| vec![Loosening::with_content("schema", &text)];
        let first = Loosening::attribute(schema("one"), &[], &people(&["ann"]));
        let same = Loosening::attribute(schema("one"), &first, &people(&["amy"]));
        assert_eq!(authors(&same), [people(&["ann"])]);
        let edited = Loosening::attribute(schema("two"), &same, &people(&["amy"]));
        assert_eq!(authors(&edited), [people(&["amy", "ann"])]);
    }

    #[test]
    fn summary_lists_first_eight_and_counts_rest() {
        let all: Vec<_> = (1..=10).map(|number| Loosening::new(number.to_string())).collect();
        assert_eq!(Loosening::summary(&[]), "");
        assert_eq!(Loosening::summary(&all[..2]), "1; 2");
        let all = Loosening::summary(&all);
        assert_eq!(all, "1; 2; 3; 4; 5; 6; 7; 8; and 2 more, see the publish request");
    }
}
