//! Reads the references to requests in a sentence that the nodes have stored. Its form cannot change, since the log must
//! replay to the same text.

use crate::ids::RequestId;
use crate::stored_text::marks::own_words;

/// The nodes' own words have a request's ID only after one of these.
const NOUNS: [&str; 2] = ["request", "standby change"];

/// A stored sentence, with the requests that the nodes' own words refer to. What it quotes refers to none.
#[derive(Clone, Debug)]
pub struct StoredSentence<'a> {
    text: &'a str,
    /// Each reference with its offset in `text`, in order.
    references: Vec<(usize, RequestId)>,
}

impl<'a> StoredSentence<'a> {
    /// Reads a sentence of the form `OWN WORDS` or `OWN WORDS: TEXT`.
    pub fn read(text: &'a str) -> Self {
        Self::starting_with(own_words(text), text)
    }

    /// Reads `text`, of which the nodes wrote only the beginning `own`.
    pub(super) fn starting_with(own: &str, text: &'a str) -> Self {
        let mut references = Vec::new();
        for (space, _) in own.match_indices(' ') {
            let (before, after) = own.split_at(space);
            let word = after[1..].split([' ', ',', ';', ':']).next().unwrap_or_default();
            if NOUNS.into_iter().any(|noun| before.ends_with(noun))
                && let Ok(id) = RequestId::parse(word)
            {
                references.push((space + 1, id));
            }
        }
        Self { text, references }
    }

    /// Lists the requests that the sentence refers to.
    pub fn requests(&self) -> Vec<RequestId> {
        self.references.iter().map(|(_, id)| id.clone()).collect()
    }

    /// Composes the sentence again, with what `name_of` calls each request.
    pub fn compose(&self, name_of: impl Fn(&RequestId) -> String) -> String {
        let mut composed = String::new();
        let mut copied = 0;
        for (offset, id) in &self.references {
            composed.push_str(&self.text[copied..*offset]);
            composed.push_str(&name_of(id));
            copied = offset + id.as_str().len();
        }
        composed.push_str(&self.text[copied..]);
        composed
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_references_in_own_words_get_names() {
        for (stored, expected) in [
            (
                "withheld request r1, request r2: aborted by user:bob: see request r1",
                "withheld request <r1>, request <r2>: aborted by user:bob: see request r1",
            ),
            ("the value of r1 in request r1", "the value of r1 in request <r1>"),
            (
                "the standby change r1 has it; ask",
                "the standby change <r1> has it; ask",
            ),
            ("für request ", "für request "),
        ] {
            assert_eq!(StoredSentence::read(stored).compose(|id| format!("<{id}>")), expected);
        }
    }
}
