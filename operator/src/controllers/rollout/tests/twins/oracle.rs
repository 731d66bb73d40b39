//! Judges the adopted twin by the plain one. It reads only pods, templates and the content of `ConfigMap`s.

use std::collections::BTreeSet;

use super::application::{self, Settings};
use super::deployment::Deployment;
use super::pod::{Pod, Template};
use super::twin::Twin;

/// Shorter gaps in service happen in plain Kubernetes too, at other moments.
const MAX_EXTRA_DOWNTIME_SECONDS: usize = 7;
const RESTART_SECONDS: usize = 3;

/// A way in which the application is worse off than its plain twin, or lacks what Confman has promised.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum Fault {
    /// A command has failed that works in plain Kubernetes.
    CommandFailed,
    Downtime,
    /// A pod refers to a `ConfigMap` that does not exist.
    MissingConfigMap,
    OtherImage,
    Unhealthy,
    /// A container that started now would not get what the team has written.
    OtherContent,
    /// More pods run on earlier content than in plain Kubernetes.
    StalePods,
    HotfixMissing,
    SwitchWrong,
    /// A typo that had been undone has reached a pod or its `ConfigMap`.
    TypoReleased,
    /// The `ConfigNamespace` is deleted, and a copy stays that no pod needs.
    CopyLeftBehind,
}

/// What was published through Confman, and the faults so far.
#[derive(Default)]
pub(super) struct Expectations {
    /// How often someone has asked for other values.
    pub changes: usize,
    pub hotfix: Option<String>,
    /// The setting that is switched on.
    pub switch: Option<&'static str>,
    pub faults: BTreeSet<Fault>,
}

impl Expectations {
    fn report_if(&mut self, is_found: bool, fault: Fault) {
        self.faults.extend(is_found.then_some(fault));
    }
}

/// Leaves out what only Confman changes.
fn deployed(settings: Option<&Settings>) -> Option<Settings> {
    let mut settings = settings?.clone();
    settings.retain(|name, _| !["cfg.hot", "cfg.switch", "cfg/SWITCH"].contains(&name.as_str()));
    Some(settings)
}

fn read_now(twin: &Twin, template: &Template) -> Option<Settings> {
    deployed(application::read(&template.config_maps, &twin.kubernetes.config_maps).as_ref())
}

pub(super) fn judge(adopted: &Twin, plain: &Twin, expected: &mut Expectations) {
    expected.report_if(adopted.failures > plain.failures, Fault::CommandFailed);
    // Under `Recreate`, `onboard` turns restarts on only if asked. The plain twin's pods do not get those changes.
    let is_recreate = plain.kubernetes.deployments.values().any(|it| it.spec.is_recreate);
    let restarts = if is_recreate { expected.changes } else { 0 };
    let allowed_downtime = plain.seconds_without_ready_pod + MAX_EXTRA_DOWNTIME_SECONDS.max(restarts * RESTART_SECONDS);
    expected.report_if(adopted.seconds_without_ready_pod > allowed_downtime, Fault::Downtime);
    let mut extra = adopted.kubernetes.config_maps.keys();
    let has_unused_copy =
        extra.any(|name| !plain.kubernetes.config_maps.contains_key(name) && !adopted.kubernetes.is_used(name));
    let is_released = adopted.confman.as_ref().is_some_and(|confman| !confman.has_owner());
    expected.report_if(is_released && has_unused_copy, Fault::CopyLeftBehind);
    for (name, control) in &plain.kubernetes.deployments {
        if let Some(wanted) = read_now(plain, &control.spec.template) {
            judge_workload(
                adopted,
                &adopted.kubernetes.deployments[name],
                control,
                &wanted,
                expected,
            );
        }
    }
}

pub(super) fn judge_undone(twin: &Twin, expected: &mut Expectations) {
    for deployment in twin.kubernetes.deployments.values() {
        let template = &deployment.spec.template;
        let is_good = read_now(twin, template).is_some_and(|it| application::can_run(&template.image, &it));
        expected.report_if(
            !is_good || !deployment.pods.iter().all(Pod::is_ready),
            Fault::TypoReleased,
        );
    }
}

fn judge_workload(twin: &Twin, own: &Deployment, control: &Deployment, wanted: &Settings, expected: &mut Expectations) {
    let image = &control.spec.template.image;
    let lacks_config_map = own.pods.iter().any(|pod| read_now(twin, &pod.template).is_none());
    expected.report_if(lacks_config_map, Fault::MissingConfigMap);
    if own.spec.template.image != *image {
        return expected.report_if(true, Fault::OtherImage);
    }
    let is_good = application::can_run(image, wanted);
    let is_healthy = |deployment: &Deployment| deployment.pods.iter().all(Pod::is_ready);
    let is_sicker = own.ready_pods() < control.ready_pods() || (is_good && is_healthy(control) && !is_healthy(own));
    expected.report_if(is_sicker, Fault::Unhealthy);
    if !is_good {
        return;
    }
    let current = || own.pods.iter().filter(|pod| pod.template.image == *image);
    let mut templates = current().map(|pod| &pod.template).chain([&own.spec.template]);
    let has_other_content = templates.any(|template| read_now(twin, template).as_ref() != Some(wanted));
    expected.report_if(has_other_content, Fault::OtherContent);
    let stale_pods = |deployment: &Deployment| {
        let ready = deployment.pods.iter().filter(|pod| pod.is_ready());
        ready
            .filter(|pod| deployed(pod.settings.as_ref()).as_ref() != Some(wanted))
            .count()
    };
    expected.report_if(stale_pods(own) > stale_pods(control), Fault::StalePods);
    for settings in current().filter(|pod| pod.is_ready()).flat_map(|pod| &pod.settings) {
        let lacks_hotfix = expected.hotfix.iter().any(|value| settings["cfg.hot"] != *value);
        expected.report_if(lacks_hotfix, Fault::HotfixMissing);
        for name in ["cfg.switch", "cfg/SWITCH"] {
            let is_wrong = (settings[name] == "on") != (expected.switch == Some(name));
            expected.report_if(is_wrong, Fault::SwitchWrong);
        }
    }
}

/// Lists each pod with its image, its `ConfigMap`s and the settings that it has started with, if they were edited.
pub(super) fn describe(twin: &Twin) -> String {
    let describe_pod = |pod: &Pod| {
        let mut edited = pod.settings.clone().unwrap_or_default();
        edited.retain(|_, value| !["0", "1", "v0", "off"].contains(&value.as_str()));
        let Template { image, config_maps, .. } = &pod.template;
        let state = if pod.is_ready() { "" } else { " unready" };
        format!("{image} {} {edited:?}{state}", config_maps.join(" ")).replace('"', "")
    };
    twin.kubernetes.pods().map(describe_pod).collect::<Vec<_>>().join(", ")
}
