//! Warns when one host or zone holds a quorum, so that losing it would stop all changes.

use std::collections::BTreeMap;

use confman_crds::ConfmanClusterStatus;
use k8s_openapi::api::core::v1::Node;
use kube::{Api, ResourceExt as _};

use super::model::Observed;
use crate::reason::Reason;
use crate::runtime::conditions::{self, ConditionSpec};
use crate::runtime::context::{Context, EventSpec};

/// Condition type: whether a quorum outlasts the loss of any one host or zone. Absent for a single node.
const SPREAD: &str = "Spread";
pub(super) const ZONE_LABEL: &str = "topology.kubernetes.io/zone";

fn hosts(observed: &Observed) -> impl Iterator<Item = &str> {
    let pods = observed.pods.iter().flatten();
    pods.filter_map(|pod| pod.kubernetes_node.as_deref())
}

/// Returns the zone of each pod whose host has one; `None` if a host cannot be read.
pub(super) async fn observe_zones(observed: &Observed, context: &Context) -> Option<Vec<String>> {
    let api = Api::<Node>::all(context.client.clone());
    let reads = hosts(observed).map(|host| api.get_metadata(host));
    let found = futures::future::try_join_all(reads).await.ok()?;
    let zones = found.iter().filter_map(|host| host.labels().get(ZONE_LABEL));
    Some(zones.cloned().collect())
}

/// Returns the condition `Spread`, once every pod is scheduled or a quorum already shares a host or zone.
pub(super) fn spread_condition(observed: &Observed) -> Option<ConditionSpec> {
    let total = observed.pods.len();
    if total < 3 {
        return None;
    }
    let warning = |reason: Reason, kind: &str, (name, count): (&str, usize)| {
        let message = format!(
            "{count} of {total} nodes run in the {kind} {name}; nothing can be published while it is down. Spread them with \
             spec.placement: docs/operations/production.md#spreading-the-nodes"
        );
        reason.with(message).condition(SPREAD, "False")
    };
    if let Some(host) = find_quorum(hosts(observed), total) {
        return Some(warning(Reason::QuorumOnOneHost, "Kubernetes node", host));
    }
    if let Some(zone) = find_quorum(observed.zones.as_ref()?.iter().map(String::as_str), total) {
        return Some(warning(Reason::QuorumInOneZone, "zone", zone));
    }
    let cause = Reason::Spread.with("no host or zone holds a quorum");
    (hosts(observed).count() == total).then(|| cause.condition(SPREAD, "True"))
}

/// Returns the place that more than half of `total` pods share, and their number.
fn find_quorum<'a>(places: impl Iterator<Item = &'a str>, total: usize) -> Option<(&'a str, usize)> {
    let mut counts = BTreeMap::<&str, usize>::new();
    for place in places {
        *counts.entry(place).or_default() += 1;
    }
    counts.into_iter().find(|(_, count)| count * 2 > total)
}

/// Returns a warning Event if `new` reports a placement that `old` did not.
pub(super) fn warning_event(old: Option<&ConfmanClusterStatus>, new: &ConfmanClusterStatus) -> Option<EventSpec> {
    let warning = conditions::find(&new.conditions, SPREAD, "False")?;
    let is_known = old.is_some_and(|old| conditions::find(&old.conditions, SPREAD, "False").is_some());
    (!is_known).then(|| EventSpec::warning("NotSpread", "Place".to_owned(), warning.message.clone()))
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::controllers::cluster::plan::change::tests::running_cluster;

    /// Each character is one pod's host or zone, and `-` is an unscheduled pod.
    fn reason(hosts: &str, zones: &str) -> Option<String> {
        let mut observed = running_cluster(hosts.len(), hosts.len());
        for (pod, host) in observed.pods.iter_mut().flatten().zip(hosts.chars()) {
            pod.kubernetes_node = (host != '-').then(|| host.to_string());
        }
        observed.zones = Some(zones.chars().map(String::from).collect());
        spread_condition(&observed).map(|condition| condition.reason)
    }

    #[test]
    fn quorum_in_one_place_is_reported() {
        for (hosts, zones, expected) in [
            ("a", "x", None),
            ("ab-", "xy", None),
            ("aa-", "xx", Some("QuorumOnOneHost")),
            ("abc", "xxy", Some("QuorumInOneZone")),
            ("abc", "", Some("Spread")),
            ("aabbc", "xxyyz", Some("Spread")),
        ] {
            assert_eq!(reason(hosts, zones).as_deref(), expected, "{hosts} in {zones}");
        }
    }
}
