//! Decides whether two names may be the same person. An identity provider can spell one account's name differently from
//! one login to the next, and so can whoever types it into a manifest.
//!
//! The answer only ever refuses something. Roles and rules still name a login exactly.

use std::borrow::Cow;
use std::cell::OnceCell;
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
        Namesakes::new(self, one).includes(other)
    }

    /// Returns the first of `names` that may be the person behind `login`, although it does not resolve to them.
    pub fn find_namesake<'n>(
        &self,
        login: &Principal,
        names: impl IntoIterator<Item = &'n Principal>,
    ) -> Option<&'n Principal> {
        let (person, namesakes) = (self.person_of(login), Namesakes::new(self, login));
        let is_namesake = |name: &&Principal| self.person_of(name) != person && namesakes.includes(name);
        names.into_iter().find(is_namesake)
    }

    fn without_session<'a>(&self, login: &'a Principal) -> Cow<'a, Principal> {
        self.session_user(login).map_or(Cow::Borrowed(login), Cow::Owned)
    }

    /// A login without an alias may be another spelling of one that has an alias.
    fn possible_people<'a>(&'a self, login: &'a Principal, is_strict: bool) -> Vec<Cow<'a, Principal>> {
        let login = self.without_session(login);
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

/// The names that may be the person behind one login. The passes over the aliases are shared by all names that are tested.
struct Namesakes<'a> {
    identity: &'a Identity,
    login: &'a Principal,
    /// Under the lenient rules, and under the strict ones.
    candidates: [Candidates<'a>; 2],
}

#[derive(Default)]
struct Candidates<'a> {
    /// Who may be behind the login.
    people: OnceCell<Vec<Cow<'a, Principal>>>,
    /// The logins that an alias gives to one of those people.
    logins: OnceCell<Vec<&'a Principal>>,
}

impl<'a> Namesakes<'a> {
    fn new(identity: &'a Identity, login: &'a Principal) -> Self {
        Self {
            identity,
            login,
            candidates: Default::default(),
        }
    }

    fn includes(&self, name: &Principal) -> bool {
        let identity: &'a Identity = self.identity;
        let is_kept = |login: &Principal| identity.is_kept(login, &BTreeSet::new());
        let is_strict = identity.has_strict_rules() && !(is_kept(self.login) && is_kept(name));
        let [lenient, strict] = &self.candidates;
        let candidates = if is_strict { strict } else { lenient };

        let people = candidates
            .people
            .get_or_init(|| identity.possible_people(self.login, is_strict));
        let is_candidate = |person: &Principal| people.iter().any(|it| is_spelt_alike(it, person, is_strict));
        let session_user = identity.session_user(name);
        let name = session_user.as_ref().unwrap_or(name);
        if let Some(person) = identity.aliases.get(name) {
            return is_candidate(person);
        }

        let logins = candidates.logins.get_or_init(|| {
            let aliases = identity.aliases.iter().filter(|(_, person)| is_candidate(person));
            aliases.map(|(login, _)| login).collect()
        });
        is_candidate(name) || logins.iter().any(|login| is_spelt_alike(login, name, is_strict))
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
    // Nearly all names differ in an early letter, which this finds without folding the rest.
    let is_base = |letter: &char| !letter.is_whitespace() && !is_combining_mark(*letter);
    if fold(one).filter(is_base).ne(fold(other).filter(is_base)) {
        return false;
    }
    let mut folded: [String; 2] = [one, other].map(|name| fold(name).collect());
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
        if !is_combining_mark(*letter) {
            base = *letter;
            return true;
        }
        let is_dot_of_i = *letter == DOT_ABOVE && matches!(base, 'I' | 'J');
        !(is_dot_of_i || (drops_greek_accents && is_greek(base)))
    };
    folded.chars().filter(stays).collect()
}

fn is_combining_mark(letter: char) -> bool {
    matches!(letter, '\u{300}'..='\u{36f}')
}

fn is_greek(letter: char) -> bool {
    matches!(letter, '\u{370}'..='\u{3ff}' | '\u{1f00}'..='\u{1fff}')
}

fn fold(name: &str) -> impl Iterator<Item = char> {
    let decomposed = DecomposingNormalizerBorrowed::new_nfkd().normalize_iter(name.chars());
    // Upper case alone would keep `ẞ` apart from `ß`, and lower case alone `ς` from `σ`.
    let letters = decomposed.filter(|letter| !is_invisible(*letter));
    letters.flat_map(char::to_lowercase).flat_map(char::to_uppercase)
}
