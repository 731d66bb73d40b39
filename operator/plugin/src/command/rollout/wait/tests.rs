//! Tests of the wait, against the recorded states of a deploy.

use std::fs::File;
use std::io::BufReader;
use std::path::Path;

use flate2::read::GzDecoder;
use serde_json::{Value, from_value};

use super::*;

/// One team's objects, as release 0.7.0 has written them.
struct Recording(Vec<Value>);

impl Recording {
    fn of(state: &str) -> Self {
        let folder = Path::new("../../e2e/testdata/0.7.0/deploys");
        let file = File::open(folder.join(format!("{state}.json.gz"))).expect("a recording");
        Self(serde_json::from_reader(BufReader::new(GzDecoder::new(file))).expect("a list of objects"))
    }

    fn get(&mut self, kind: &str, prefix: &str) -> &mut Value {
        let has_prefix = |name: &str| name.starts_with(prefix);
        let mut of_kind = self.0.iter_mut().filter(|it| it["kind"] == kind);
        let found = of_kind.find(|it| it["metadata"]["name"].as_str().is_some_and(has_prefix));
        found.expect("the object exists")
    }

    fn web(&mut self) -> &mut Value {
        self.get("Deployment", "web")
    }

    fn judge(&mut self, may_list: bool) -> Verdict {
        let owner = from_value(self.get("ConfigNamespace", "").clone()).expect("a namespace");
        let map = from_value(self.get("ConfigMap", "web-files").clone()).expect("a ConfigMap");
        let mut listed = Vec::new();
        for kind in ["Deployment", "Pod"] {
            let objects = self.0.iter().filter(|it| it["kind"] == kind);
            listed.extend(objects.map(|it| User::new(kind, from_value(it.clone()).expect("an object"))));
        }
        let began_at = "2027-01-02T18:33:59Z".parse().expect("a time");
        Verdict::of(&owner, &map, may_list.then_some(listed.as_slice()), began_at)
    }

    #[track_caller]
    fn assert_judged(&mut self, outcome: Outcome, fragment: &str) {
        let verdict = self.judge(true);
        let text: String = verdict.lines().collect();
        assert_eq!(verdict.outcome, outcome, "{text}");
        assert!(text.contains(fragment), "{fragment:?} is not in: {text}");
    }
}

#[test]
fn config_map_alone_decides_without_permission_to_list() {
    for (state, outcome) in [
        ("delivered", Outcome::InEffect),
        ("unrecorded", Outcome::InEffect),
        ("waiting", Outcome::InProgress),
        ("baking", Outcome::InProgress),
        ("updating", Outcome::InProgress),
        ("undone", Outcome::Failing),
        ("ignored-edit", Outcome::Failed),
        ("operator-down-overwritten", Outcome::Stalled),
    ] {
        assert_eq!(Recording::of(state).judge(false).outcome, outcome, "{state}");
    }
}

#[test]
fn release_fails_at_its_progress_deadline() {
    let mut objects = Recording::of("updating");
    objects.assert_judged(Outcome::InProgress, "Deployment web has 1 of 2 pods updated");
    objects.web()["status"]["conditions"] = json!([{"type": "Progressing", "reason": "ProgressDeadlineExceeded"}]);
    objects.assert_judged(Outcome::Failing, "progress deadline");
    objects.web()["metadata"]["generation"] = json!(6);
    objects.assert_judged(Outcome::InProgress, "Deployment web");
}

#[test]
fn release_fails_only_by_crashes_of_its_own_template() {
    let (old_pod, new_pod) = ("web-c89d4cf69-5trmk", "web-6c89d9b9d9-42nj2");
    for (pod, started_at, updated, outcome) in [
        (new_pod, "2027-01-02T18:34:00Z", 1, Outcome::Failing),
        (new_pod, "2027-01-02T18:33:58Z", 1, Outcome::InProgress),
        (new_pod, "2027-01-02T18:33:00Z", 1, Outcome::InProgress),
        (new_pod, "2027-01-02T18:34:00Z", 0, Outcome::InProgress),
        (old_pod, "2027-01-02T18:34:00Z", 1, Outcome::InProgress),
    ] {
        let mut objects = Recording::of("updating");
        objects.web()["status"]["updatedReplicas"] = json!(updated);
        objects.get("Pod", pod)["status"]["containerStatuses"] =
            json!([{"ready": false, "restartCount": 2, "lastState": {"terminated": {"startedAt": started_at}}}]);
        objects.assert_judged(outcome, "Deployment web");
    }
}

#[test]
fn undone_edit_is_in_progress_again_with_a_new_template() {
    let mut objects = Recording::of("undone");
    objects.assert_judged(Outcome::Failing, "(Undone)");
    objects.web()["spec"]["template"]["spec"]["containers"][0]["image"] = json!("next");
    objects.assert_judged(Outcome::InProgress, "Deployment web has");
    assert_eq!(objects.judge(true).status, None);
}

#[test]
fn pods_from_before_a_deploy_without_a_canary_are_named() {
    Recording::of("repaired").assert_judged(Outcome::InEffect, "-n team-wq6ts rollout restart deployment/web");
    for state in ["updated", "delivered"] {
        assert!(Recording::of(state).judge(true).notes.is_empty(), "{state}");
    }
}

#[test]
fn wait_ends_once_an_outcome_has_lasted() {
    let start = Instant::now();
    let assess = |history: &mut History, outcomes: &[Outcome], seconds: u64| {
        let verdicts = outcomes.iter().enumerate().map(|(number, outcome)| Verdict {
            config_map: number.to_string(),
            outcome: *outcome,
            status: None,
            notes: vec![format!("{outcome:?}")],
        });
        history.assess(&verdicts.collect::<Vec<_>>(), start + Duration::from_secs(seconds))
    };
    let failure = |text: &str| ControlFlow::Break(Err(FailureKind::Rejected.with_message(text)));
    let history = &mut History::default();
    assert_eq!(assess(history, &[Outcome::InEffect], 0), ControlFlow::Break(Ok(())));
    assert_eq!(
        assess(history, &[Outcome::InProgress, Outcome::Failed], 0),
        failure("Failed")
    );
    for (outcome, seconds) in [(Outcome::Failing, 1), (Outcome::InProgress, 3), (Outcome::Failing, 9)] {
        assert!(assess(history, &[outcome], seconds).is_continue(), "{seconds}");
    }
    assert_eq!(assess(history, &[Outcome::Failing], 14), failure("Failing"));
    for seconds in [20, 49] {
        assert!(assess(history, &[Outcome::Stalled], seconds).is_continue(), "{seconds}");
    }
    assert_eq!(assess(history, &[Outcome::Stalled], 50), ControlFlow::Break(Ok(())));
}

#[test]
fn deleted_config_map_is_not_found() {
    let mut objects = Recording::of("delivered");
    let owner: ConfigNamespace = from_value(objects.get("ConfigNamespace", "").clone()).expect("a namespace");
    let mut map: ConfigMap = from_value(objects.get("ConfigMap", "web-files").clone()).expect("a ConfigMap");
    let select = |found: Option<ConfigMap>| select_deployed(&owner, "web-files", found).map_err(|it| it.kind);
    assert_eq!(select(Some(map.clone())), Ok(Some(map.clone())));
    map.metadata.deletion_timestamp = map.creation_timestamp();
    for found in [Some(map), None] {
        assert_eq!(select(found), Err(FailureKind::NotFound));
    }
}
