//! Plays the person on call, who knows only which change is harmful, and does what its page offers. The operator goes on
//! delivering whatever it can, since no health check notices the harm.

use serde_json::{Value, json};

use super::command::Cases;
use super::incident::{HARM, HARMFUL_STEP, Incident, settings};
use crate::delivery::unsettled::site::{LEVELS, way_back};

const MAX_COMMANDS: usize = 3;

pub(super) const REQUIRED_CASES: &[&str] = &["undo", "revert", "applications have the harm", "a second command"];

pub(super) async fn run(seed: u64, cases: &mut Cases) {
    let mut incident = Box::pin(Incident::new(seed)).await;
    if find_harm(&incident).await.is_some() {
        cases.add("applications have the harm");
    }
    let before = other_settings(&incident).await;

    incident.note("on call:".to_owned());
    let mut announced = Vec::new();
    for command in 0..MAX_COMMANDS {
        let page = incident.site.on_screen(&incident.changes[&HARMFUL_STEP].request).await;
        let Some(action) = way_back(&page) else { break };
        let shown = incident.take(action).await;
        announced.push(json!([action["request"], shown["warnings"]]));
        cases.add(action["action"].as_str().expect("an action"));
        if command == 1 {
            cases.add("a second command");
        }
        deliver(&incident).await;
    }
    deliver(&incident).await;
    assert_eq!(find_harm(&incident).await, None, "the incident goes on");

    let after = other_settings(&incident).await;
    let announced = json!(announced).to_string();
    for (id, name) in before.iter().filter(|setting| !after.contains(setting)) {
        let mut words = announced.split([' ', '"', '`']);
        assert!(words.any(|word| id == word), "{name} of {id} is lost unannounced");
    }

    // They all last equally long, so they expire in the order of their steps.
    for change in incident.changes.values().filter(|change| change.is_temporary) {
        if incident.site.try_undo(&change.request).await.is_ok() {
            assert_eq!(
                find_harm(&incident).await,
                None,
                "the harm returns when {} ends",
                change.request["id"]
            );
        } else {
            let state = incident.site.on_screen(&change.request).await["delivery"]["state"].take();
            assert!(
                state != "Baking" && state != "RollingOut",
                "{} cannot end",
                change.request["id"]
            );
        }
    }
    deliver(&incident).await;
    assert_eq!(find_harm(&incident).await, None, "the harm is rolled out again");
}

async fn deliver(incident: &Incident) {
    for &level in &incident.staged {
        incident.site.deliver_all(level).await;
    }
}

/// Asks every application what it has, and returns the level of one that has the harm.
async fn find_harm(incident: &Incident) -> Option<usize> {
    for level in LEVELS {
        if json!(incident.site.views(level).await).to_string().contains(HARM) {
            return Some(level);
        }
    }
    None
}

/// Lists the settings of the harmless changes that are published, each with the ID of its request.
async fn other_settings(incident: &Incident) -> Vec<(Value, String)> {
    let mut found = Vec::new();
    for level in LEVELS {
        let published = settings(&incident.site.published(level).await);
        for (_, change) in incident
            .changes
            .iter()
            .filter(|(step, change)| **step != HARMFUL_STEP && change.level == level)
        {
            let standing = change
                .written
                .iter()
                .filter(|(name, value)| published[*name] == **value);
            found.extend(standing.map(|(name, _)| (change.request["id"].clone(), name.clone())));
        }
    }
    found
}
