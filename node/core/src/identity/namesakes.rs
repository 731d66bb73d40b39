//! Decides whether two names may be the same person. An identity provider can spell one account's name differently from
//! one login to the next, and so can whoever types it into a manifest.
//!
//! The answer only ever refuses something. Roles and rules still name a login exactly.

use std::borrow::Cow;
use std::collections::BTreeSet;

use icu_normalizer::DecomposingNormalizerBorrowed;

use super::Identity;
use crate::principal::{Principal, PrincipalKind};
use crate::text::is_invisible;

const ACUTE_ACCENT: char = '\u{301}';
const DOT_ABOVE: char = '\u{307}';

impl Identity {
    /// Returns whether the logins `one` and `other` resolve to the same person, or could if one were spelt like the other.
    /// Two people whose logins are spelt alike are told apart by giving each an alias.
    pub fn may_be_same_person(&self, one: &Principal, other: &Principal) -> bool {
        let are_kept = [one, other].iter().all(|login| self.is_kept(login, &BTreeSet::new()));
        let is_strict = self.has_strict_rules() && !are_kept;
        let [ones, others] = [one, other].map(|login| self.possible_people(login, is_strict));
        ones.iter()
            .any(|one| others.iter().any(|other| is_spelt_alike(one, other, is_strict)))
    }

    /// Returns the first of `names` that may be the person behind `login`, although it does not resolve to them.
    pub fn find_namesake<'n>(
        &self,
        login: &Principal,
        names: impl IntoIterator<Item = &'n Principal>,
    ) -> Option<&'n Principal> {
        let person = self.person_of(login);
        let is_namesake = |name: &&Principal| self.person_of(name) != person && self.may_be_same_person(login, name);
        names.into_iter().find(is_namesake)
    }

    /// A login without an alias may be another spelling of one that has an alias.
    fn possible_people<'a>(&'a self, login: &'a Principal, is_strict: bool) -> Vec<Cow<'a, Principal>> {
        let login = self.session_user(login).map_or(Cow::Borrowed(login), Cow::Owned);
        if let Some(person) = self.aliases.get(&login) {
            return vec![Cow::Borrowed(person)];
        }
        let alike = self
            .aliases
            .iter()
            .filter(|(other, _)| is_spelt_alike(other, &login, is_strict));
        let mut people: Vec<_> = alike.map(|(_, person)| Cow::Borrowed(person)).collect();
        people.push(login);
        people
    }
}

/// Only the names of users vary. Kubernetes and the nodes fix those of service accounts and API keys.
fn is_spelt_alike(one: &Principal, other: &Principal, is_strict: bool) -> bool {
    if one.kind != PrincipalKind::User || other.kind != PrincipalKind::User {
        return one == other;
    }
    one.realm.eq_ignore_ascii_case(&other.realm) && have_same_letters(&one.name, &other.name, is_strict)
}

/// Ignores case, the encoding of accents, the width of letters, invisible characters and surrounding spaces.
fn have_same_letters(one: &str, other: &str, is_strict: bool) -> bool {
    if one.is_ascii() && other.is_ascii() {
        return one.trim().eq_ignore_ascii_case(other.trim());
    }
    let mut folded = [one, other].map(fold);
    if is_strict {
        // Greek is written without accents in capitals. Between two names that have them, they still tell.
        let is_in_capitals = |name: &str, folded: &str| {
            !name.chars().any(|letter| is_greek(letter) && letter.is_lowercase()) && !folded.contains(ACUTE_ACCENT)
        };
        let drops_greek_accents = is_in_capitals(one, &folded[0]) || is_in_capitals(other, &folded[1]);
        folded = folded.map(|name| without_case_marks(&name, drops_greek_accents));
    }
    folded[0].trim() == folded[1].trim()
}

/// Removes from a folded name the marks that come or go when a language changes case. Turkish and Azeri pair `i` with
/// `İ`, and Lithuanian keeps the dot of `i` and `j` under an accent. Their `ı` and `I` are a pair for [`fold`] already.
fn without_case_marks(folded: &str, drops_greek_accents: bool) -> String {
    let mut base = ' ';
    let stays = |letter: &char| {
        if !matches!(*letter, '\u{300}'..='\u{36f}') {
            base = *letter;
            return true;
        }
        let is_dot_of_i = *letter == DOT_ABOVE && matches!(base, 'I' | 'J');
        !(is_dot_of_i || (drops_greek_accents && is_greek(base)))
    };
    folded.chars().filter(stays).collect()
}

fn is_greek(letter: char) -> bool {
    matches!(letter, '\u{370}'..='\u{3ff}' | '\u{1f00}'..='\u{1fff}')
}

fn fold(name: &str) -> String {
    let decomposed = DecomposingNormalizerBorrowed::new_nfkd().normalize_iter(name.chars());
    // Upper case alone would keep `ẞ` apart from `ß`, and lower case alone `ς` from `σ`.
    let letters = decomposed.filter(|letter| !is_invisible(*letter));
    letters
        .flat_map(char::to_lowercase)
        .flat_map(char::to_uppercase)
        .collect()
}
