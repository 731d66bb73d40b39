//! Describes a rollout: who has which change, what the others wait for, and what to run next.
//!
//! The *unstaged* are applications that no stage can withhold a change from: they get it when it is published, and keep
//! it if it fails. A rollout is returning while pods still have a change that was taken back, and a *watch* is a
//! `spec.watch`, which withholds nothing. The nodes list the commands that the caller can run next.

use confman_api::delivery::ActionKind;
use confman_api::ids::Timestamp as NodeTime;
use confman_api::rollout::{
    AttemptView, ObservedWorkload, PodHealth, RolloutChangeState, RolloutChangeView, RolloutReaderView, RolloutView,
};
use jiff::Timestamp;

use crate::output::actions;
use crate::output::suggestion::shell_quote;
use crate::output::table::{Cell, DIM, ERROR, SUCCESS, Table, WARNING};
use crate::request::waiting::is_returning;
use crate::text::{comma_separated, excerpt, format_age, sanitize, shown_keys};

/// How many pods and readers are listed without `-o wide`.
const MAX_ROWS: usize = 20;
const STILL_PUBLISHED: &str = "Failed changes are still published: take them back, publish a fix, or retry.";

pub(super) struct Report<'a> {
    pub(super) view: &'a RolloutView,
    /// How suggested commands name the namespace.
    pub(super) target: &'a str,
    /// Whether suggested commands go through Kubernetes.
    pub(super) has_kubernetes: bool,
    pub(super) is_wide: bool,
    pub(super) now: Timestamp,
}

impl Report<'_> {
    pub(super) fn render(&self) -> String {
        let mut sections = vec![
            self.summary(),
            self.changes(),
            self.workloads(),
            self.observed_pods(),
            self.checks(),
            self.pods(),
            self.readers(),
            self.next_steps(),
        ];
        sections.retain(|section| !section.is_empty());
        sections.join("\n")
    }

    fn changes_in(&self, state: RolloutChangeState) -> Vec<&RolloutChangeView> {
        let changes = self.view.changes.iter();
        changes.filter(|change| change.state == state).collect()
    }

    fn observed_workloads(&self) -> impl Iterator<Item = &ObservedWorkload> {
        self.view.observed.iter().flat_map(|observed| &observed.workloads)
    }

    /// Whether `workload` may get no values at all. One that uses no `ConfigMap` is otherwise assumed to read over
    /// HTTP.
    ///
    /// That is in doubt if the rollout is blocked, and the operator has a message about the workload or nobody has read
    /// over HTTP.
    fn may_be_disconnected(&self, workload: &ObservedWorkload) -> bool {
        let is_suspect = workload.message.is_some() || self.view.readers.is_empty();
        self.view.blocked.is_some() && workload.config_maps.is_empty() && is_suspect
    }

    /// Describes a rollout in which no stage or bake is running.
    fn describe_rest(&self) -> &'static str {
        let view = self.view;
        if is_returning(view) {
            "returning; some pods still have a change that was taken back"
        } else if view.blocked.is_some() && (view.changes.is_empty() || view.is_watch) {
            "blocked; some applications may not get the published values"
        } else if view.changes.is_empty() {
            "idle; all applications get the published values"
        } else if view.is_watch {
            "watching; all applications get the published values"
        } else if view.changes.iter().any(|change| change.is_activation) {
            "stopped; an activation has not finished its stages"
        } else if view.unstaged.is_empty()
            && self
                .observed_workloads()
                .any(|workload| self.may_be_disconnected(workload))
        {
            "withheld; some applications may not get the last good values"
        } else if view.unstaged.is_empty() {
            "withheld; all applications get the last good values"
        } else {
            "withheld from all but the unstaged"
        }
    }

    /// Says which applications get `change`, for the column GOES TO.
    fn audience(&self, change: &RolloutChangeView) -> String {
        let view = self.view;
        let staged = match change.state {
            _ if view.is_watch => return "everyone".to_owned(),
            RolloutChangeState::Baking => return "everyone".to_owned(),
            RolloutChangeState::Unknown => return "unknown".to_owned(),
            RolloutChangeState::RollingOut => "the selected",
            _ if change.is_activation => "those it has reached",
            _ if is_returning(view) => "perhaps pods not yet replaced",
            _ if !view.unstaged.is_empty() => return "the unstaged".to_owned(),
            RolloutChangeState::Queued => "nobody yet",
            RolloutChangeState::Failed => "nobody",
        };
        let unstaged = if view.unstaged.is_empty() { "" } else { ", the unstaged" };
        format!("{staged}{unstaged}")
    }

    fn summary(&self) -> String {
        let view = self.view;
        let stages = view.stages.iter().map(String::as_str).chain(["bake"]);
        let mut fields = vec![
            ("Namespace:", view.namespace.to_string()),
            ("Stages:", comma_separated(stages)),
        ];

        if let Some(attempt) = &view.attempt {
            let stage = attempt.stage.as_ref();
            let stage = stage.map_or_else(|| "bake".to_owned(), |name| format!("stage {name}"));
            let age = format_age(self.now, to_jiff(attempt.since));
            fields.push(("State:", format!("{stage}, for {age}")));
            fields.push(("Selected:", describe_selection(view, attempt)));
            fields.push(("Waits for:", self.describe_wait(attempt)));
        } else {
            fields.push(("State:", self.describe_rest().to_owned()));
        }

        if view.is_watch {
            fields.push(("Unstaged:", "all applications; a watch withholds nothing".to_owned()));
        } else if !view.unstaged.is_empty() {
            let who = comma_separated(&view.unstaged);
            fields.push((
                "Unstaged:",
                format!("{who}; they get each change at once, and keep a failed one"),
            ));
        }

        if view.is_orphaned {
            let text = "none, since the ConfigNamespace was deleted; create it again, or promote each change";
            fields.push(("Operator:", text.to_owned()));
        } else if let Some(observed) = &view.observed {
            let age = format_age(self.now, to_jiff(observed.at));
            let message = observed.message.as_ref().filter(|_| observed.revision == view.revision);
            let message = message.map_or_default(|text| format!(": {text}"));
            fields.push(("Operator:", format!("reported {age} ago{message}")));
        }
        fields.extend(view.blocked.clone().map(|why| ("Blocked:", why)));

        // Once the soak is over, a request to skip only that needs no second reviewer.
        let has_soaked = view.attempt.as_ref().is_some_and(|attempt| attempt.has_soaked);
        if let Some(person) = view
            .promoted_by
            .as_ref()
            .filter(|_| view.is_promoted_fully || !has_soaked)
        {
            let text = format!("{person} asks to skip; a second reviewer repeats their command");
            fields.push(("Promotion:", text));
        }

        let lines = fields.iter().map(|(label, text)| line(&format!("{label:<11}{text}")));
        lines.collect()
    }

    fn describe_wait(&self, attempt: &AttemptView) -> String {
        let period = period_name(attempt);
        match attempt.ends_at {
            _ if attempt.awaits_pods => "a new pod to start and read".to_owned(),
            // An urgent stage can be promoted before any pod has the change.
            _ if attempt.is_urgent && attempt.stage.is_some() => {
                "healthy applications with the change, or a promotion; an urgent change soaks only briefly".to_owned()
            }
            _ if attempt.has_soaked => format!("a promotion; the {period} is over"),
            Some(end) if to_jiff(end) > self.now => {
                let left = format_age(to_jiff(end), self.now);
                format!("the {period} to end at {end}, in {left}")
            }
            Some(end) => format!("the operator to confirm the {period}, which was to end at {end}"),
            None => format!("the operator to see healthy applications; the {period} begins then"),
        }
    }

    fn changes(&self) -> String {
        if self.view.changes.is_empty() && self.view.covered.is_empty() {
            return String::new();
        }
        let mut table = Table::new(&["REQUEST", "NAMESPACE", "STATE", "GOES TO", "KEYS"]);
        let mut messages = String::new();
        for change in self.view.covered.iter().chain(&self.view.changes) {
            let (state, style) = match change.state {
                RolloutChangeState::Queued if change.is_activation => ("Queued", WARNING),
                RolloutChangeState::Queued => ("Queued", DIM),
                RolloutChangeState::RollingOut => ("RollingOut", WARNING),
                RolloutChangeState::Baking => ("Baking", SUCCESS),
                RolloutChangeState::Failed => ("Failed", ERROR),
                RolloutChangeState::Unknown => ("Unknown", WARNING),
            };
            let (name, keys) = (self.change_name(change), shown_keys(&change.keys));
            if let Some(message) = &change.message {
                messages.push_str(&line(&format!("{name}: {message}")));
            }
            table.add_row([
                Cell::from(name),
                Cell::from(change.namespace.as_str()),
                Cell::styled(state, style),
                Cell::from(self.audience(change)),
                Cell::from(if self.is_wide { keys } else { excerpt(&keys, 50) }),
            ]);
        }
        format!("{table}{messages}")
    }

    fn change_name(&self, change: &RolloutChangeView) -> String {
        let name = change
            .id()
            .map_or_default(|id| request_argument(self.view, id.as_str()));
        if let Some(standby) = change.standby {
            return format!("{standby} ({name})");
        }
        match change.first_index {
            Some(first) => format!("{name} and others since index {first}"),
            None => name,
        }
    }

    fn workloads(&self) -> String {
        let rows = self.observed_workloads().map(|workload| {
            let source = match workload.config_maps.as_slice() {
                [] if workload.is_missing => "<none>".to_owned(),
                [] if self.may_be_disconnected(workload) => "<unknown>".to_owned(),
                [] => "HTTP".to_owned(),
                names => format!("ConfigMap {}", comma_separated(names)),
            };
            let pods = if workload.is_missing {
                Cell::styled("does not exist", ERROR)
            } else if workload.is_returning {
                Cell::styled("being replaced", WARNING)
            } else if self.view.attempt.is_some() && workload.updated == 0 {
                // The changes may not be meant for this workload at all.
                Cell::styled(format!("{} unchanged", workload.desired), DIM)
            } else if self.view.attempt.is_some() {
                Cell::from(format!("{} of {} have the changes", workload.updated, workload.desired))
            } else {
                Cell::from(workload.desired.to_string())
            };
            vec![
                Cell::from(workload.name.as_str()),
                Cell::from(source),
                pods,
                Cell::optional(workload.message.as_ref()),
            ]
        });
        self.format_rows(&["WORKLOAD", "READS", "PODS", "MESSAGE"], rows.collect())
    }

    /// Without `-o wide`, lists only the pods that are not ready or have the running changes.
    fn observed_pods(&self) -> String {
        let is_running = self.view.attempt.is_some();
        let mut pods: Vec<_> = self.observed_workloads().flat_map(|workload| &workload.pods).collect();
        pods.retain(|pod| self.is_wide || (is_running && pod.has_changes) || pod.health != PodHealth::Ready);
        pods.sort_by_key(|pod| pod.health == PodHealth::Ready);
        let rows = pods.iter().map(|pod| {
            let style = if pod.health == PodHealth::Ready {
                SUCCESS
            } else {
                WARNING
            };
            vec![
                Cell::from(pod.name.as_str()),
                Cell::styled(format!("{:?}", pod.health), style),
                Cell::from(if is_running && pod.has_changes { "yes" } else { "no" }),
            ]
        });
        self.format_rows(&["POD", "HEALTH", "RUNNING CHANGES"], rows.collect())
    }

    fn checks(&self) -> String {
        let checks = self.view.observed.iter().flat_map(|observed| &observed.checks);
        let rows = checks.map(|check| {
            vec![
                Cell::from(check.name.as_str()),
                Cell::from(check.threshold.as_str()),
                Cell::from(check.value.as_deref().unwrap_or("no data")),
            ]
        });
        self.format_rows(&["CHECK", "THRESHOLD", "VALUE"], rows.collect())
    }

    fn pods(&self) -> String {
        let mut pods: Vec<_> = self.view.attempt.iter().flat_map(|attempt| &attempt.pods).collect();
        pods.sort_by_key(|pod| pod.has_fetched);
        let rows = pods.iter().map(|pod| {
            let fetched = if pod.has_fetched {
                Cell::styled("yes", SUCCESS)
            } else {
                Cell::styled("not yet", WARNING)
            };
            vec![Cell::from(pod.name.as_str()), fetched]
        });
        self.format_rows(&["SELECTED POD", "FETCHED"], rows.collect())
    }

    fn readers(&self) -> String {
        let mut readers: Vec<_> = self.view.readers.iter().collect();
        // What the nodes record of readers describes only those whose values the rollout decides. The API lists
        // the others only in words.
        if self.view.is_watch || self.view.unstaged.iter().any(|who| who.starts_with("HTTP readers")) {
            return String::new();
        }
        if readers.is_empty() {
            return line("No application has read over HTTP in the last 24 hours.");
        }
        // Those with the changes come first, then the outdated ones, so that a shortened list keeps them.
        readers.sort_by_key(|reader| (!reader.has_changes, reader.current, reader.is_spared));
        let rows = readers.iter().map(|reader| {
            let address = reader.address.map(|address| address.to_string());
            let pod = reader.pod.clone().or(address);
            let age = format_age(self.now, to_jiff(reader.last_read));
            vec![
                Cell::from(reader.principal.as_str()),
                Cell::from(pod.as_deref().unwrap_or("<none>")),
                Cell::styled(format!("{age} ago"), DIM),
                self.values_of(reader),
            ]
        });
        self.format_rows(&["READER", "POD", "LAST READ", "HAS"], rows.collect())
    }

    fn values_of(&self, reader: &RolloutReaderView) -> Cell {
        let mut running = self.changes_in(RolloutChangeState::RollingOut);
        running.extend(self.changes_in(RolloutChangeState::Baking));
        if reader.has_changes && !running.is_empty() {
            let names = running.iter().map(|change| self.change_name(change));
            Cell::styled(comma_separated(names), SUCCESS)
        } else if reader.current && self.view.changes.is_empty() {
            Cell::from("published values")
        } else if reader.current {
            Cell::from("last good values")
        } else if reader.is_spared {
            Cell::from("values without the failed changes")
        } else if self.changes_in(RolloutChangeState::Failed).is_empty() {
            Cell::styled("outdated values", WARNING)
        } else {
            Cell::styled("outdated values, perhaps a failed change", ERROR)
        }
    }

    fn format_rows(&self, headings: &[&str], rows: Vec<Vec<Cell>>) -> String {
        if rows.is_empty() {
            return String::new();
        }
        let limit = if self.is_wide { usize::MAX } else { MAX_ROWS };
        let omitted = rows.len().saturating_sub(limit);
        let mut table = Table::new(headings);
        for row in rows.into_iter().take(limit) {
            table.add_row(row);
        }
        if omitted == 0 {
            table.to_string()
        } else {
            format!("{table}… and {omitted} more; -o wide lists them\n")
        }
    }

    fn next_steps(&self) -> String {
        let mut text = String::new();
        let failed = self.changes_in(RolloutChangeState::Failed);
        if failed.iter().any(|change| !change.is_activation) {
            text = line(STILL_PUBLISHED);
        }
        for mut action in self.view.actions.iter().cloned() {
            // The name of a `ConfigNamespace` also selects its cluster, which a path may not.
            let moves_rollout = matches!(
                action.action,
                ActionKind::Abort | ActionKind::Promote | ActionKind::Retry
            );
            if moves_rollout && action.namespace == self.view.namespace {
                action.command = action
                    .command
                    .replacen(action.namespace.as_str(), &shell_quote(self.target), 1);
                if let Some((id, offered)) = action.request.as_ref().zip(action.name()) {
                    let name = request_argument(self.view, id.as_str());
                    action.command = action
                        .command
                        .replace(&format!("--request {offered}"), &format!("--request {name}"));
                    action.request_name = Some(name);
                }
            }
            text.push_str(&actions::describe(&action, self.has_kubernetes));
        }
        text
    }
}

/// Returns what `--request` takes for the change `id`: its name, unless another change of the rollout has that too.
pub(super) fn request_argument(view: &RolloutView, id: &str) -> String {
    let (own, others): (Vec<&RolloutChangeView>, Vec<_>) = view
        .changes
        .iter()
        .chain(&view.covered)
        .partition(|change| change.request_id.as_ref().is_some_and(|own| own.as_str() == id));
    own.first()
        .filter(|change| others.iter().all(|other| other.request_name != change.request_name))
        .map_or_else(|| id.to_owned(), |change| change.name())
}

fn describe_selection(view: &RolloutView, attempt: &AttemptView) -> String {
    if attempt.is_for_everyone {
        return "all applications".to_owned();
    }
    let mut parts = attempt.readers.clone();
    parts.extend(attempt.namespaces.iter().map(|path| format!("readers of {path}")));
    match attempt.pods.len() {
        0 if parts.is_empty() => return "the pods that this stage reaches".to_owned(),
        0 => {}
        1 => parts.push("1 pod".to_owned()),
        count => parts.push(format!("{count} pods")),
    }
    let mut workloads = view.observed.iter().flat_map(|observed| &observed.workloads);
    let has_others = !view.unstaged.is_empty() || workloads.any(|workload| !workload.config_maps.is_empty());
    let others = if has_others { "other HTTP readers" } else { "all others" };
    format!("{}; {others} get the last good values", parts.join(", "))
}

fn period_name(attempt: &AttemptView) -> &'static str {
    if attempt.stage.is_some() { "soak" } else { "bake" }
}

fn to_jiff(time: NodeTime) -> Timestamp {
    Timestamp::from_millisecond(time.as_millis()).unwrap_or_default()
}

/// Returns untrusted text as one line, so that it cannot pose as a suggested command.
pub(super) fn line(text: &str) -> String {
    sanitize(text).replace('\n', " ") + "\n"
}

#[cfg(test)]
mod tests {
    use serde_json::{Value, json};

    use super::*;

    fn canary() -> Value {
        json!({"namespace": "/shop", "revision": 12, "stages": ["canary", "half"],
            "changes": [{"index": 11, "namespace": "/shop", "requestId": "id-1", "requestName": "limit-2000",
                "keys": ["limit"], "state": "RollingOut"}],
            "attempt": {"id": 12, "stage": "canary", "since": "2026-01-02T11:55:00Z", "endsAt": "2026-01-02T12:10:00Z",
                "hasSoaked": false, "isForEveryone": false, "readers": ["key:canary"], "namespaces": [],
                "pods": [{"name": "web-0", "uid": "u", "hasFetched": false}]},
            "readers": [
                {"principal": "key:web", "address": "10.0.0.7", "lastRead": "2026-01-02T11:59:50Z",
                    "hasChanges": false, "current": true},
                {"principal": "key:canary", "lastRead": "2026-01-02T11:59:00Z", "hasChanges": true, "current": true}]})
    }

    fn view_with_change(state: &str) -> Value {
        let mut view = canary();
        view["attempt"] = Value::Null;
        view["changes"][0]["state"] = json!(state);
        view["readers"][1]["hasChanges"] = json!(false);
        view["readers"][1]["current"] = json!(false);
        view
    }

    fn render(view: &Value, has_kubernetes: bool) -> String {
        let view: RolloutView = serde_json::from_value(view.clone()).expect("a rollout");
        let report = Report {
            view: &view,
            target: "shop",
            has_kubernetes,
            is_wide: false,
            now: "2026-01-02T12:00:00Z".parse().expect("a time"),
        };
        anstream::adapter::strip_str(&report.render()).to_string()
    }

    fn commands(text: &str) -> Vec<&str> {
        let lines = text.lines();
        lines.filter_map(|it| it.strip_prefix("  kubectl confman ")).collect()
    }

    #[test]
    fn blocked_idle_rollout_claims_no_delivery() {
        let view =
            json!({"namespace": "/shop", "revision": 1, "stages": [], "changes": [], "readers": [], "blocked": "why"});
        let text = render(&view, true);
        assert!(text.contains("may not get the published values"), "{text}");
    }

    #[test]
    fn next_steps_are_only_the_actions_of_the_nodes() {
        let mut view = canary();
        view["actions"] = json!([{"action": "promote", "namespace": "/shop", "needs": "secondPublisher",
            "command": "kubectl confman rollout promote /shop"}]);
        let text = render(&view, true);
        assert!(text.contains("To move it on (needs a second reviewer):"), "{text}");
        assert!(
            text.contains("kubectl confman rollout promote shop") && !text.contains("abort"),
            "{text}"
        );
    }

    #[test]
    fn changes_that_share_a_name_go_by_their_ids() {
        let mut view = canary();
        view["actions"] = json!([{"action": "abort", "namespace": "/shop", "needs": "nobody", "request": "id-1",
            "requestName": "limit-2000", "command": "kubectl confman rollout abort /shop --request limit-2000"}]);
        assert_eq!(
            commands(&render(&view, false)),
            ["rollout abort shop --request limit-2000"]
        );
        view["covered"] = view["changes"].clone();
        view["covered"][0]["requestId"] = json!("id-2");
        assert_eq!(commands(&render(&view, false)), ["rollout abort shop --request id-1"]);
    }

    #[test]
    fn soaking_stage_shows_who_has_the_change_and_until_when() {
        let expected = "\
Namespace: /shop
Stages:    canary, half, bake
State:     stage canary, for 5m
Selected:  key:canary, 1 pod; all others get the last good values
Waits for: the soak to end at 2026-01-02T12:10:00.000Z, in 10m

REQUEST      NAMESPACE   STATE        GOES TO        KEYS
limit-2000   /shop       RollingOut   the selected   limit

SELECTED POD   FETCHED
web-0          not yet

READER       POD        LAST READ   HAS
key:canary   <none>     60s ago     limit-2000
key:web      10.0.0.7   10s ago     last good values
";
        assert_eq!(render(&canary(), true), expected);
    }

    #[test]
    fn request_to_skip_is_shown_until_the_soak_is_over() {
        let mut view = canary();
        view["promotedBy"] = json!("user:ada");
        assert!(render(&view, true).contains("Promotion: user:ada asks to skip; a second reviewer"));
        view["attempt"]["hasSoaked"] = json!(true);
        let text = render(&view, true);
        assert!(text.contains("Waits for: a promotion; the soak is over"), "{text}");
        assert!(!text.contains("Promotion:"), "{text}");
    }

    #[test]
    fn failed_activation_stays_with_those_it_has_reached() {
        let mut view = view_with_change("Failed");
        view["changes"][0]["isActivation"] = json!(true);
        let text = render(&view, true);
        assert!(text.contains("those it has reached"), "{text}");
        assert!(!text.contains(STILL_PUBLISHED), "{text}");
    }

    #[test]
    fn bake_selects_all_applications() {
        let mut view = canary();
        view["attempt"]["stage"] = Value::Null;
        view["attempt"]["isForEveryone"] = json!(true);
        let text = render(&view, true);
        assert!(text.contains("Selected:  all applications\n"), "{text}");
    }

    #[test]
    fn failed_change_is_still_published_and_may_be_in_outdated_readers() {
        let text = render(&view_with_change("Failed"), true);
        assert!(text.contains("outdated values, perhaps a failed change"), "{text}");
        assert!(text.contains(STILL_PUBLISHED), "{text}");
    }

    #[test]
    fn reader_that_never_had_the_failed_change_is_not_suspected() {
        let mut view = view_with_change("Failed");
        view["readers"][1]["isSpared"] = json!(true);
        let text = render(&view, true);
        assert!(
            text.contains("values without the failed changes") && !text.contains("perhaps"),
            "{text}"
        );
    }

    #[test]
    fn queued_change_says_that_it_waits_for_an_ancestor() {
        let mut view = view_with_change("Queued");
        view["changes"][0]["message"] = json!("waits for the rollout of /");
        let text = render(&view, true);
        assert!(text.contains("limit-2000: waits for the rollout of /\n"), "{text}");
    }

    #[test]
    fn idle_rollout_shortens_its_readers() {
        let mut view = view_with_change("Queued");
        view["changes"] = json!([]);
        view["readers"] = Value::Array(vec![view["readers"][0].clone(); MAX_ROWS + 3]);
        let text = render(&view, true);
        assert!(text.contains("State:     idle"), "{text}");
        assert!(text.ends_with("… and 3 more; -o wide lists them\n"), "{text}");
    }

    #[test]
    fn message_cannot_control_the_terminal_or_add_a_command() {
        let mut view = view_with_change("Failed");
        view["changes"][0]["message"] = json!("aborted\u{1b}[2K\n  kubectl confman approve other");
        let text = render(&view, true);
        assert!(text.contains("aborted\\u{1b}[2K"), "{text}");
        assert!(!commands(&text).contains(&"approve other"), "{text}");
    }

    #[test]
    fn urgent_stage_does_not_claim_that_its_soak_is_over() {
        let mut view = canary();
        view["attempt"]["isUrgent"] = json!(true);
        view["attempt"]["hasSoaked"] = json!(true);
        let text = render(&view, true);
        assert!(
            text.contains("soaks only briefly") && !text.contains("is over"),
            "{text}"
        );
    }

    #[test]
    fn failed_change_is_not_called_withheld_from_those_who_have_it() {
        let pod = json!({"name": "web-1", "uid": "u", "addresses": [], "hasChanges": false, "health": "Crashing"});
        let observed = json!({"at": "2026-01-02T11:59:58Z", "revision": 12, "checks": [], "workloads": [
            {"name": "Deployment web", "configMaps": ["live"], "isMissing": false, "isReturning": true, "desired": 8,
                "updated": 0, "pods": [pod]}]});
        for (member, value, expected) in [
            ("isWatch", json!(true), "a watch withholds nothing"),
            ("unstaged", json!(["HTTP readers"]), "Unstaged:  HTTP readers"),
            ("observed", observed, "ConfigMap live   being replaced"),
        ] {
            let mut view = view_with_change("Failed");
            view[member] = value;
            let text = render(&view, true);
            assert!(text.contains(expected), "{text}");
            assert!(
                !text.contains("nobody") && !text.contains("get the last good"),
                "{text}"
            );
        }
    }
}
