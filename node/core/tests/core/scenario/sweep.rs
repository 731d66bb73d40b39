//! Builds a scenario's commands for erasures, and finds what a sweep has left.

use confman_core::proposal::{AuthenticatedReview, Command, DecideErasure, Review, ReviewRequest};
use confman_core::sweep::{ErasureTarget, Row};
use confman_testing::builders::{action_name, caller, key, request_id};
use confman_testing::sweeps::erasure_command;
use confman_testing::world::World;
use serde_json::json;

use super::step::Step;

impl Step<'_> {
    /// The command for `verb`, or `None` if the verb is unknown.
    pub(super) fn sweep_command(&self, world: &World, verb: &str) -> Option<Command> {
        Some(match verb {
            "erases" => erasure_command(self.who, self.target, self.erasure_target(world)),
            "decides" => Command::DecideErasure(DecideErasure {
                is_approval: !self.has("reject"),
                review: ReviewRequest {
                    request_id: request_id(self.target),
                    review: Review::Authenticated(AuthenticatedReview {
                        actor: caller(self.who),
                        digest: world.request(self.target).expect("a request").digest,
                        comment: None,
                        is_kubernetes_login: false,
                    }),
                    verdict: None,
                },
            }),
            _ => return None,
        })
    }

    /// `version=PATH/KEY@NUMBER`, `event=ACTION` for the last such event, or `request=ID` for its values. That takes
    /// `key=KEY`, `reason`, `comment=NUMBER` or `step=INDEX`.
    fn erasure_target(&self, world: &World) -> ErasureTarget {
        if let Some((at, number)) = self.option("version").and_then(|it| it.split_once('@')) {
            let (namespace, key) = Step::new(self.cluster_version, self.who, at, &[]).key_path();
            let version = number.parse().expect("a version");
            return ErasureTarget::Version {
                namespace,
                key,
                version,
            };
        }
        if let Some(action) = self.option("event") {
            let event = world.state.audit().iter().rfind(|it| action_name(it.action) == action);
            let id = event.expect("such an event").id.clone();
            return ErasureTarget::Event { id };
        }
        let request_id = request_id(self.option("request").expect("a target"));
        if self.has("reason") {
            ErasureTarget::Reason { request_id }
        } else if let Some(number) = self.number("comment") {
            ErasureTarget::Comment { request_id, number }
        } else if let Some(index) = self.option("step") {
            let index = index.parse().expect("an index");
            ErasureTarget::Step { request_id, index }
        } else {
            let key = self.option("key").map(key);
            ErasureTarget::Values { request_id, key }
        }
    }
}

/// Lists the kind of each row that has `text` anywhere in it.
pub(super) fn describe_copies(world: &World, text: &str) -> String {
    let stored = world.state.rows().into_iter().map(|row| match row {
        Row::Version(it) => ("version", json!(it)),
        Row::Request(it) => ("request", json!(it)),
        Row::Draft(it) => ("draft", json!(it)),
        Row::Comment(it) => ("comment", json!(it)),
        Row::Event(it) => ("event", json!(it)),
        Row::Idempotency(it) => ("response", json!(it)),
        Row::Settings(record) => ("settings", json!(record)),
        Row::Namespace(it) => ("namespace", json!(it)),
    });
    let copies = stored.filter(|(_, row)| row.to_string().contains(text));
    let kinds: Vec<&str> = copies.map(|(kind, _)| kind).collect();
    if !kinds.is_empty() {
        kinds.join(" ")
    } else if format!("{:?}", world.state).contains(text) {
        "elsewhere".to_owned()
    } else {
        "none".to_owned()
    }
}
