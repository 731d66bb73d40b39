//! Loosenings: the parts of a governance change that weaken a rule and so need approval, each with its authors.

use std::collections::BTreeSet;

use serde::{Deserialize, Serialize};

use crate::digest::Digest;
use crate::principal::Principal;
use crate::stored_text::{self, HasText, StoredText, marks};

/// A *loosening*: one way in which a governance change weakens a safeguard, such as granting a role.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase", deny_unknown_fields)]
pub struct Loosening {
    /// A one-line description: the field or role that changes, and its new value.
    pub what: String,
    /// Digest of content that several people may edit, such as a schema. `None` if `what` describes the change fully.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub text: Option<Digest>,
    /// The authors of this loosening, each with their login and the person that it resolved to. None of them may
    /// approve it.
    #[serde(default)]
    pub written_by: BTreeSet<Principal>,
}

impl HasText for Loosening {
    fn text(&self) -> &str {
        &self.what
    }
}

impl Loosening {
    /// The text that ends a summary from which some loosenings were left out.
    pub const TRUNCATION_SUFFIX: &str = marks::MORE_LOOSENINGS;

    pub(crate) fn new(what: StoredText) -> Self {
        Self {
            what: what.into(),
            text: None,
            written_by: BTreeSet::new(),
        }
    }

    /// Builds a loosening that replaces content, such as a schema. `text` is the new content, of which only the digest
    /// is kept.
    pub(crate) fn with_content(what: StoredText, text: &impl Serialize) -> Self {
        Self {
            text: Some(Digest::of_canonical(text)),
            ..Self::new(what)
        }
    }

    /// Joins the descriptions into one line, which is empty if there are none.
    pub(crate) fn summarize(loosened: &[Self]) -> StoredText {
        let descriptions: Vec<_> = loosened.iter().map(StoredText::text_of).collect();
        stored_text::summary_of_loosenings(&descriptions)
    }

    /// Sets the authors of each loosening in `loosened`, which `author` requests now.
    ///
    /// An object keeps its content after a rejection, so the next user to edit it also requests the loosenings of
    /// others again:
    ///
    /// - A loosening that is not in `earlier` is written by `author`.
    /// - One that is in `earlier` unchanged keeps its authors. Adding `author` could leave two admins unable to approve
    ///   it.
    /// - One whose content has changed gets both sets of authors, since their parts cannot be separated.
    pub(crate) fn assign_authors(loosened: Vec<Self>, earlier: &[Self], author: &BTreeSet<Principal>) -> Vec<Self> {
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

    fn loosening(what: &str) -> Loosening {
        Loosening {
            what: what.to_owned(),
            text: None,
            written_by: BTreeSet::new(),
        }
    }

    fn authors(loosened: &[Loosening]) -> Vec<BTreeSet<Principal>> {
        loosened.iter().map(|each| each.written_by.clone()).collect()
    }

    #[test]
    fn loosening_keeps_author_when_others_resubmit_it() {
        let first = Loosening::assign_authors(vec![loosening("zoe")], &[], &people(&["ann"]));
        let second = Loosening::assign_authors(vec![loosening("yan"), loosening("zoe")], &first, &people(&["amy"]));
        assert_eq!(authors(&second), [people(&["amy"]), people(&["ann"])]);
        let third = Loosening::assign_authors(vec![loosening("yan")], &second, &people(&["bob"]));
        assert_eq!(authors(&third), [people(&["amy"])]);
        let anew = Loosening::assign_authors(vec![loosening("zoe")], &third, &people(&["bob"]));
        assert_eq!(authors(&anew), [people(&["bob"])]);
    }

    #[test]
    fn edited_content_is_attributed_to_every_editor() {
        let schema = |text: &str| {
            vec![Loosening::with_content(
                StoredText::text_of(&loosening("schema")),
                &text,
            )]
        };
        let first = Loosening::assign_authors(schema("one"), &[], &people(&["ann"]));
        let same = Loosening::assign_authors(schema("one"), &first, &people(&["amy"]));
        assert_eq!(authors(&same), [people(&["ann"])]);
        let edited = Loosening::assign_authors(schema("two"), &same, &people(&["amy"]));
        assert_eq!(authors(&edited), [people(&["amy", "ann"])]);
    }

    #[test]
    fn summary_lists_first_eight_and_counts_rest() {
        let all: Vec<_> = (1..=10).map(|number| loosening(&number.to_string())).collect();
        assert_eq!(Loosening::summarize(&[]).as_str(), "");
        assert_eq!(Loosening::summarize(&all[..2]).as_str(), "1; 2");
        let all = Loosening::summarize(&all).to_string();
        assert_eq!(all, "1; 2; 3; 4; 5; 6; 7; 8; and 2 more, see the publish request");
    }
}
