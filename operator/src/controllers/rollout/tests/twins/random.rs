//! Generates a history from a seed. Odd seeds use only a pipeline and `kubectl rollout`; even ones add edits by hand.

use rand::rngs::StdRng;
use rand::seq::IndexedRandom as _;
use rand::{RngExt as _, SeedableRng as _};

/// Each has a weight. A word in capitals stands for one of several steps.
const PIPELINE_EPISODES: [(u32, &str); 19] = [
    (10, "EDIT; deploy"),
    (6, "typo; deploy"),
    (2, "EDIT; typo; deploy"),
    (6, "REPAIR; major; DEPLOY"),
    (4, "REPAIR; EDIT; minor; DEPLOY"),
    (4, "revert; deploy"),
    (2, "REPAIR; deploy"),
    (2, "EDIT; deploy; restart"),
    (1, "restart"),
    (2, "EDIT; bad-image; deploy; wait 12; undo"),
    (2, "pair; deploy"),
    (2, "pause; EDIT; deploy; PAUSE; resume"),
    (1, "scale 0; PAUSE; EDIT; deploy maps; scale 2"),
    (3, "hotfix"),
    (2, "switch line"),
    (1, "switch key"),
    (4, "down PART; PAUSE; EDIT; deploy; PAUSE; up PART"),
    (2, "down PART; REPAIR; major; DEPLOY; PAUSE; up PART"),
    (2, "back-up; REPAIR; EDIT; deploy; PAUSE; restore; PAUSE; recover"),
];
const MANUAL_EPISODES: [(u32, &str); 9] = [
    (2, "get-and-apply b"),
    (4, "edit b"),
    (2, "patch v7"),
    (2, "patch v0"),
    (2, "get-and-replace a"),
    (2, "pause-map; edit b; PAUSE; resume-map"),
    (2, "EDIT; delete-map; create-map"),
    (2, "EDIT; delete-map; delete-workloads; wait 5; deploy"),
    (2, "delete-pods"),
];
const ENDINGS: [&str; 4] = [
    "REPAIR; deploy",
    "REPAIR; EDIT; deploy",
    "REPAIR; minor; deploy",
    "REPAIR; deploy; settle; delete-owner; PAUSE; EDIT; deploy",
];

pub(super) fn generate(seed: u64) -> String {
    let mut random = StdRng::seed_from_u64(seed);
    let is_by_hand = seed.is_multiple_of(2);
    let deployers = &["apply", "server-side", "helm", "replace"][..3 + usize::from(is_by_hand)];
    let mut setup = vec![pick(&mut random, deployers)];
    let options = [
        ("mounted", 0.5),
        ("four-pods", 0.2),
        ("two-maps", 0.3),
        ("two-workloads", 0.2),
        ("recreate", 0.15),
    ];
    for (option, probability) in options {
        setup.extend(random.random_bool(probability).then_some(option));
    }
    let mut episodes = PIPELINE_EPISODES.to_vec();
    episodes.extend(MANUAL_EPISODES.iter().filter(|_| is_by_hand));
    let mut outline = Vec::new();
    for _ in 0..random.random_range(2..=4) {
        let (_, episode) = episodes
            .choose_weighted(&mut random, |(weight, _)| *weight)
            .expect("a choice");
        let part = pick(&mut random, &["operator", "admission", "nodes"]);
        outline.push(format!("{}; PAUSE", episode.replace("PART", part)));
    }
    outline.push(format!("switch off; {}", pick(&mut random, &ENDINGS)));
    let (outline, has_two_maps) = (outline.join("; "), setup.contains(&"two-maps"));
    let steps = outline.split("; ").map(|step| expand(&mut random, step, has_two_maps));
    format!("{} | {}", setup.join(" "), steps.collect::<Vec<_>>().join("; "))
}

fn expand(random: &mut StdRng, step: &str, has_two_maps: bool) -> String {
    let edits = [
        "set a",
        "set a",
        "set b",
        "add-key",
        "remove-key",
        "set a cfg2",
        "set b cfg2",
    ];
    match step {
        "EDIT" => pick(random, &edits[..if has_two_maps { 7 } else { 5 }]).to_owned(),
        "PAUSE" => pick(random, &["wait 0", "wait 3", "wait 12", "wait 25", "settle"]).to_owned(),
        "REPAIR" => "untypo; good-image".to_owned(),
        "DEPLOY" => {
            let order = pick(random, &["maps-first", "workloads-first"]);
            format!("deploy {order} {}", pick(random, &["0", "0", "0", "5", "15", "60"]))
        }
        step => step.to_owned(),
    }
}

fn pick(random: &mut StdRng, choices: &[&'static str]) -> &'static str {
    choices.choose(random).expect("a choice")
}
