//! One person is one person, however their name is spelt. The oracle knows who is behind each spelling, because it made them.

use std::collections::BTreeSet;

use confman_core::access::Role;
use confman_core::cluster::NEWEST_VERSION;
use confman_core::identity::Identity;
use confman_core::namespace::Workflow;
use confman_core::principal::Principal;
use confman_core::publish_request::RequestState;
use confman_testing::builders::{governance, initialise_at, result_label, spec, workflow};
use confman_testing::world::World;
use proptest::prelude::RngExt as _;
use proptest::test_runner::{RngAlgorithm, TestRng};

/// Different people, although some of their names are close.
const PEOPLE: [&str; 5] = [
    "kim@example.com",
    "kim@example.org",
    "josé.straße",
    "jose.strasse2",
    "bob",
];
const SEEDS: u8 = 60;

fn respell(name: &str, random: &mut TestRng) -> String {
    let spell = |letter: char| match (random.random_range(0..12), letter) {
        (0 | 1, _) => letter.to_uppercase().to_string(),
        (2..=5, 'é') => "e\u{301}".to_owned(),
        (2, 'a'..='z') => char::from_u32(u32::from(letter) + 0xfee0)
            .expect("a full-width letter")
            .to_string(),
        (3, _) => format!("{letter}\u{200b}"),
        _ => letter.to_string(),
    };
    name.chars().map(spell).collect()
}

/// Returns whether the request is published exactly if two people other than its authors approve it.
fn counts_people(version: u16, seed: u8) -> bool {
    let mut random = TestRng::from_seed(RngAlgorithm::ChaCha, &[seed; 32]);
    let mut pick = || {
        let person = random.random_range(0..PEOPLE.len());
        (person, respell(PEOPLE[person], &mut random))
    };
    let (requester, co_author, approvers) = (pick(), pick(), [pick(), pick(), pick(), pick()]);

    let mut world = World::created_at(version, workflow(2));
    let publishers: Vec<&str> = approvers.iter().map(|(_, name)| name.as_str()).collect();
    let roles: &[(Role, &[&str])] = &[(Role::Editor, &[&requester.1]), (Role::Publisher, &publishers)];
    world.add_namespace("/payments", governance(roles));
    let mut request = spec("payments", "rate", "1");
    request.on_behalf_of.insert(co_author.1.clone());
    world.submit_spec(&requester.1, "r1", request).expect("a submission");

    let mut people = BTreeSet::new();
    approvers.iter().all(|(person, name)| {
        drop(world.approve(name, "r1"));
        people.extend((![requester.0, co_author.0].contains(person)).then_some(*person));
        let is_published = world.request("r1").expect("it exists").state == RequestState::Published;
        is_published == (people.len() >= 2)
    })
}

#[test]
fn random_spellings_are_counted_as_their_people() {
    let wrong_seeds = |version: u16| -> Vec<u8> { (0..SEEDS).filter(|seed| !counts_people(version, *seed)).collect() };
    assert_eq!(wrong_seeds(NEWEST_VERSION), [0_u8; 0]);
    assert!(
        !wrong_seeds(8).is_empty(),
        "old log entries replay as they were applied"
    );
}

#[test]
fn spelling_widens_no_role() {
    let mut world = World::with_request(Workflow::REVIEWED);
    assert_eq!(result_label(&world.approve("Bob", "r1")), "Forbidden");
}

#[test]
fn aliases_are_found_in_any_spelling_and_tell_namesakes_apart() {
    let may_be_same = |aliases: &[(&str, &str)], one: &str, other: &str| {
        let aliases = aliases
            .iter()
            .map(|(login, person)| (Principal::user(login), Principal::user(person)));
        let identity = Identity {
            aliases: aliases.collect(),
            ..Identity::default()
        };
        identity.may_be_same_person(&Principal::user(one), &Principal::user(other))
    };
    assert!(may_be_same(&[("kim@example.com", "kim")], "Kim@Example.com", "kim"));
    assert!(may_be_same(&[("kim", "kim.lee")], "kim", "Kim"));
    assert!(!may_be_same(&[("kim", "kim.lee"), ("Kim", "kim.park")], "kim", "Kim"));
}

#[test]
fn namesake_is_found_among_many_names_through_the_aliases_of_both() {
    let user = |name: String| Principal::user(&name);
    let others = (0..500).map(|number| (user(format!("zoë.müller.{number}")), user(format!("zoë{number}"))));
    let own = ["josé@example.com", "josé@example.org"].map(|login| (Principal::user(login), Principal::user("jose")));
    let identity = Identity {
        aliases: others.chain(own).collect(),
        ..Identity::default()
    };
    let login = Principal::user("JOSÉ@example.com");
    let strangers: Vec<Principal> = (0..64).map(|number| user(format!("ZOË.MÜLLER.{number}"))).collect();

    for (name, is_namesake) in [
        ("Jose", true),
        ("josé@example.org", true),
        (" Jose\u{301}@example.org", true),
        ("jose@example.org", false),
    ] {
        let name = Principal::user(name);
        let found = identity.find_namesake(&login, strangers.iter().chain([&name]));
        assert_eq!(found, is_namesake.then_some(&name), "{name}");
    }
}

#[test]
fn case_pairs_of_single_languages_are_one_name_from_version_ten() {
    for (one, other, at_nine, at_ten) in [
        ("ipek", "İpek", false, true),
        ("ipek", "İPEK", false, true),
        ("i\u{307}pek", "IPEK", false, true),
        ("ışık", "IŞIK", true, true),
        ("Ìnas", "i\u{307}\u{300}nas", false, true),
        ("Νίκος@example.com", "ΝΙΚΟΣ@example.com", false, true),
        ("Αθηνά", "Αθήνα", false, false),
        ("żak", "ZAK", false, false),
        ("ėgle", "egle", false, false),
        ("íñigo", "IÑIGO", false, false),
    ] {
        let (one, other) = (Principal::user(one), Principal::user(other));
        let found = [9, 10].map(|version| Identity::default().at_version(version).may_be_same_person(&one, &other));
        assert_eq!(found, [at_nine, at_ten], "{one} and {other}");
    }
}

#[test]
fn two_spellings_are_not_two_root_admins() {
    let bootstrap = |version: u16, admins: &[&str]| {
        let command = initialise_at(version, "c1", admins, Workflow::REVIEWED, None);
        World::empty().apply(command).is_ok()
    };
    assert!(!bootstrap(NEWEST_VERSION, &["kim", "Kim"]));
    assert!(bootstrap(NEWEST_VERSION, &["kim", "Kim", "bob"]) && bootstrap(8, &["kim", "Kim"]));
}
