//! Decides whether two names may be the same person. An identity provider can spell one account's name differently from
//! one login to the next, and so can whoever types it into a manifest.
//!
//! The answer only ever refuses something. Roles and rules still name a login exactly.

use std::borrow::Cow;

use icu_normalizer::DecomposingNormalizerBorrowed;

use super::Identity;
use crate::principal::{Principal, PrincipalKind};
use crate::text::is_invisible;

impl Identity {
    /// Returns whether the logins `one` and `other` resolve to the same person, or could if one were spelt like the other.
    /// Two people whose logins are spelt alike are told apart by giving each an alias.
    pub fn may_be_same_person(&self, one: &Principal, other: &Principal) -> bool {
        self.may_be_among(other, &self.possible_people(one))
    }

    /// Returns the first of `names` that may be the person behind `login`, although it does not resolve to them.
    pub fn find_namesake<'n>(
        &self,
        login: &Principal,
        names: impl IntoIterator<Item = &'n Principal>,
    ) -> Option<&'n Principal> {
        let (person, people) = (self.person_of(login), self.possible_people(login));
        let is_namesake = |name: &&Principal| self.person_of(name) != person && self.may_be_among(name, &people);
        names.into_iter().find(is_namesake)
    }

    fn may_be_among(&self, login: &Principal, people: &[Cow<'_, Principal>]) -> bool {
        let is_among = |person: &Cow<'_, Principal>| people.iter().any(|other| is_spelt_alike(person, other));
        self.possible_people(login).iter().any(is_among)
    }

    /// A login without an alias may be another spelling of one that has an alias.
    fn possible_people<'a>(&'a self, login: &'a Principal) -> Vec<Cow<'a, Principal>> {
        let login = self.session_user(login).map_or(Cow::Borrowed(login), Cow::Owned);
        if let Some(person) = self.aliases.get(&login) {
            return vec![Cow::Borrowed(person)];
        }
        let alike = self.aliases.iter().filter(|(other, _)| is_spelt_alike(other, &login));
        let mut people: Vec<_> = alike.map(|(_, person)| Cow::Borrowed(person)).collect();
        people.push(login);
        people
    }
}

/// Only the names of users vary. Kubernetes and the nodes fix those of service accounts and API keys.
fn is_spelt_alike(one: &Principal, other: &Principal) -> bool {
    if one.kind != PrincipalKind::User || other.kind != PrincipalKind::User {
        return one == other;
    }
    one.realm.eq_ignore_ascii_case(&other.realm) && have_same_letters(&one.name, &other.name)
}

/// Ignores case, the encoding of accents, the width of letters, invisible characters and surrounding spaces.
fn have_same_letters(one: &str, other: &str) -> bool {
    if one.is_ascii() && other.is_ascii() {
        return one.trim().eq_ignore_ascii_case(other.trim());
    }
    fold(one).trim() == fold(other).trim()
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
