//! The cases of `make rollouts`. Each has its own `ConfigNamespace` and workloads, so several run at the same time.

mod assertions;
mod blocked;
mod canaries;
mod case;
mod checks;
mod consul_readers;
mod crashes;
mod drill;
mod exposure;
mod governance;
mod http_readers;
mod journal;
mod manifests;
mod on_call;
mod onboarding;
mod prometheus;
mod readiness;
mod retry;
mod tls;

use std::sync::atomic::{AtomicUsize, Ordering};
use std::sync::mpsc;
use std::time::{Duration, Instant};

use self::case::Case;
use self::prometheus::Prometheus;
use super::{DemoContext, OPERATOR_KILL_STEPS};
use crate::harness::watcher::Watcher;

type CaseFn = fn(&Case<'_>) -> anyhow::Result<String>;
type NamedCase = (&'static str, CaseFn);
/// The name of a case, and its result and duration.
type Outcome = (&'static str, anyhow::Result<(String, Duration)>);

/// Slowest first; `checks-outage` waits for the other users of Prometheus. A case's objects are named after it, so no
/// name may be a prefix of another.
const CASES: &[NamedCase] = &[
    ("governance", governance::removal_needs_two_admins),
    ("checks-failing", checks::failing_before_blocks),
    ("checks-errors", checks::errors_are_undone),
    ("checks-http", http_readers::errors_are_undone),
    ("checks-good", checks::good_value_passes),
    ("checks-no-data", checks::no_data_blocks),
    ("quota", blocked::full_quota),
    ("admission", blocked::admission_denial),
    ("mount", blocked::missing_volume),
    ("liveness", crashes::failed_liveness_probe),
    ("slow-crash", crashes::slow_crash),
    ("retry", retry::failure_without_undo),
    ("unready-once", readiness::lost_once),
    ("flapping", readiness::lost_repeatedly),
    ("checks-outage", checks::unreachable_prometheus_blocks),
    ("bake-crash", crashes::crash_during_bake),
    ("no-node", blocked::unschedulable_pod),
    ("slow-stop", blocked::terminating_pod),
    ("reloader", crashes::reloader_edit),
    ("http-crash", http_readers::crash_is_undone),
    ("zero-replicas", blocked::zero_replicas),
    ("no-trigger", http_readers::undo_without_trigger_warns),
];
/// These have nothing but what `onboard` sets up, so they run before the operator is given a role for the others.
const ONBOARDED_CASES: &[NamedCase] = &[
    (SPRING_CASE, canaries::spring),
    ("drill", drill::switch_outlasts_abort_and_fix),
    ("onboard-consul", canaries::consul),
    ("onboard-env", canaries::environment),
    ("budget", canaries::disruption_budget),
];
const SPRING_CASE: &str = "onboard-spring";
/// These run eight pods each, so only a few fit on two cores.
const CONSUL_CASES: &[NamedCase] = &[
    ("checks-consul-kill-canary", consul_readers::canary_is_killed),
    ("checks-consul-inherited", consul_readers::inherited_values_are_undone),
    ("checks-consul-bad", consul_readers::bad_values_are_undone),
    ("checks-consul-good", consul_readers::good_value_reaches_all),
];
/// These would disturb any other case, or measure a time that other cases would distort.
const SOLITARY_CASES: &[NamedCase] = &[
    ("checks-consul-kill-leader", consul_readers::leader_is_killed),
    ("checks-consul-kill-operator", consul_readers::operator_is_killed),
    ("on-call-urgent", on_call::urgent_fix_passes_freeze_and_bake),
    ("on-call-standby", on_call::activation_ends_without_its_leader),
    ("tls-move", tls::reader_moves_and_plain_http_closes),
];
/// After [`ONBOARDED_CASES`], the groups run one after the other, each with that many cases at a time.
const GROUPS: [(&[NamedCase], usize); 3] = [(CASES, MAX_CONCURRENT_CASES), (CONSUL_CASES, 2), (SOLITARY_CASES, 1)];
/// The onboarded cases, and those with this prefix, need the image of `e2e/clients/application`.
const CONSUL_PREFIX: &str = "checks-consul-";
/// The cases with this prefix need Prometheus.
const CHECKS_PREFIX: &str = "checks-";
/// Selects [`OPERATOR_KILL_STEPS`]. Those steps kill the operator, so they run after the other cases.
const OPERATOR_KILLS: &str = "operator-kills";
/// With many more, two cores take longer to start a pod than the cases' deadlines allow.
const MAX_CONCURRENT_CASES: usize = 8;
const MAX_CONCURRENT_ONBOARDED_CASES: usize = 3;
/// Delay between the starts of the first cases.
const STAGGER_DELAY: Duration = Duration::from_secs(5);
const WATCHED_KINDS: &[&str] = &[
    "confignamespace",
    "configset",
    "publishrequest",
    "configmap",
    "deployment",
    "statefulset",
    "pod",
];

#[derive(Debug)]
pub struct RolloutCases {
    names: Vec<&'static str>,
    operator_kills: bool,
}

impl RolloutCases {
    /// Selects the cases whose name starts with one of the words in `filter`, or all of them if it has none.
    ///
    /// # Errors
    /// When a word matches no case.
    pub fn select(filter: &str) -> anyhow::Result<Self> {
        let words: Vec<_> = filter.split_whitespace().collect();
        let names: Vec<_> = case_names().chain([OPERATOR_KILLS]).collect();
        for word in &words {
            let is_known = names.iter().any(|name| name.starts_with(word));
            anyhow::ensure!(is_known, "no case starts with {word:?}; there are: {}", names.join(" "));
        }
        let is_selected = |name: &str| words.is_empty() || words.iter().any(|word| name.starts_with(word));
        Ok(Self {
            names: case_names().filter(|name| is_selected(name)).collect(),
            operator_kills: is_selected(OPERATOR_KILLS),
        })
    }

    /// Runs the selected cases on a serving cluster.
    ///
    /// # Errors
    /// If any case fails; the others still run to completion.
    pub fn run(&self, demo: &mut DemoContext<'_>) -> anyhow::Result<()> {
        let cases = self.run_groups(demo);
        let kills = if self.operator_kills {
            demo.run_steps(OPERATOR_KILL_STEPS)
        } else {
            Ok(())
        };
        cases.and(kills)
    }

    fn selected(&self, group: &[NamedCase]) -> Vec<NamedCase> {
        let selected = group.iter().filter(|(name, _)| self.names.contains(name));
        selected.copied().collect()
    }

    fn run_groups(&self, demo: &DemoContext<'_>) -> anyhow::Result<()> {
        if self.names.is_empty() {
            return Ok(());
        }
        let console = demo.console;
        let count = self.names.len();
        console.title(&format!(
            "{count} rollout cases, up to {MAX_CONCURRENT_CASES} at a time"
        ));
        let started = Instant::now();
        let onboarded = self.selected(ONBOARDED_CASES);
        let prometheus = Prometheus::new(demo);
        if self.names.iter().any(|name| name.starts_with(CHECKS_PREFIX)) {
            prometheus.install()?;
        }
        if !onboarded.is_empty() || self.names.iter().any(|name| name.starts_with(CONSUL_PREFIX)) {
            consul_readers::load_image(demo)?;
        }
        if self.names.contains(&SPRING_CASE) {
            onboarding::load_spring_image(demo)?;
        }
        let watcher = Watcher::start(&demo.kubectl, WATCHED_KINDS)?;
        let mut outcomes = run_concurrently(&onboarded, MAX_CONCURRENT_ONBOARDED_CASES, demo, &watcher, &prometheus);
        // The other cases stand for teams that have never let the operator evict pods.
        demo.kubectl
            .run_silently(&["delete", "rolebinding", "confman-evict", "--ignore-not-found"])?;
        case::apply(demo, None, &[manifests::operator_binding()])?;
        for (group, limit) in GROUPS {
            let cases = self.selected(group);
            outcomes.extend(run_concurrently(&cases, limit, demo, &watcher, &prometheus));
        }

        console.title("Results");
        let mut failed = Vec::new();
        for (name, outcome) in outcomes {
            match outcome {
                Ok((result, elapsed)) => console.done(&format!("{name}: {result}"), elapsed),
                Err(error) => {
                    console.failed(&format!("{name}: {error:#}"));
                    failed.push(name);
                }
            }
        }
        anyhow::ensure!(failed.is_empty(), "these cases failed: {}", failed.join(" "));
        console.done(&format!("{count} cases"), started.elapsed());
        Ok(())
    }
}

fn case_names() -> impl Iterator<Item = &'static str> {
    let others = GROUPS.into_iter().flat_map(|(group, _)| group);
    ONBOARDED_CASES.iter().chain(others).map(|(name, _)| *name)
}

fn run_concurrently(
    cases: &[NamedCase],
    limit: usize,
    demo: &DemoContext<'_>,
    watcher: &Watcher,
    prometheus: &Prometheus<'_>,
) -> Vec<Outcome> {
    let next = AtomicUsize::new(0);
    let (sender, outcomes) = mpsc::channel();
    std::thread::scope(|scope| {
        for _ in 0..limit.min(cases.len()) {
            scope.spawn(|| {
                while let Some(&(name, run)) = cases.get(next.fetch_add(1, Ordering::Relaxed)) {
                    // The receiver outlives this thread.
                    let _ = sender.send((name, Case::new(name, demo, watcher, prometheus).run(run)));
                }
            });
            std::thread::sleep(STAGGER_DELAY);
        }
    });
    outcomes.try_iter().collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn full_name_selects_one_case() -> anyhow::Result<()> {
        for name in case_names() {
            let selected = RolloutCases::select(name)?;
            assert_eq!(selected.names, [name]);
            assert!(!selected.operator_kills, "{name}");
        }
        Ok(())
    }

    #[test]
    fn empty_filter_selects_all_and_typo_is_rejected() -> anyhow::Result<()> {
        let all = RolloutCases::select("")?;
        assert_eq!((all.names.len(), all.operator_kills), (case_names().count(), true));
        assert!(RolloutCases::select("quota qouta").is_err());
        Ok(())
    }
}
