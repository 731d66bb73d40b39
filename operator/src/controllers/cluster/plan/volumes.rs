//! Volumes grow where their storage class lets them. They never shrink.

use confman_api::internal::NodeStatus;

use crate::controllers::cluster::model::{Act, Change, Observed};
use crate::controllers::cluster::resources::statefulset;
use crate::names::Names;

/// Reason of the condition while volumes grow.
const GROWING: &str = "VolumesGrow";
/// Reason of the condition while volumes of no cluster yet are replaced.
const RENEWING: &str = "VolumesRenewed";

/// Until there is a cluster its volumes are empty: those that were asked for otherwise than the spec does now are made anew.
pub(crate) fn renew_unused(observed: &Observed) -> Option<Change> {
    let spec = &observed.cluster.spec;
    if spec.adopt_cluster_id.is_some() {
        return None;
    }
    let differs = |size: &str, class: Option<&String>| {
        let wanted = (bytes(&spec.storage.size), spec.storage.storage_class_name.as_ref());
        // Where the spec names no class, Kubernetes writes down which one that is.
        (bytes(size) - wanted.0).abs() >= 1.0 || (wanted.1.is_some() && class != wanted.1)
    };
    let template = observed.stateful_set.as_ref().and_then(statefulset::storage)?;
    let message = "the volume claims are being recreated to match spec.storage".to_owned();
    if differs(&template.size, template.storage_class_name.as_ref()) {
        return Some(Change::new(RENEWING, vec![Act::RemakeStatefulSet], message));
    }
    let is_wrong = |ordinal: &usize| {
        let is_fresh = |answer: &NodeStatus| answer.cluster_id.is_none();
        observed.claims[*ordinal].as_ref().is_some_and(|claim| {
            let is_empty = claim.capacity.is_none() || observed.answers[*ordinal].as_ref().is_some_and(is_fresh);
            is_empty && differs(&claim.requested, claim.class.as_ref())
        })
    };
    let wrong = (0..observed.nodes.len()).filter(is_wrong);
    let acts: Vec<_> = wrong.filter_map(|ordinal| renew(observed, ordinal)).collect();
    (!acts.is_empty()).then(|| Change::new(RENEWING, acts, message))
}

/// Gives a node an empty volume; none while its pod is going, for the next one may have its volume already.
pub(crate) fn renew(observed: &Observed, ordinal: usize) -> Option<Act> {
    let names = Names::of(&observed.cluster);
    let pod = observed.pods.get(ordinal)?.as_ref().filter(|pod| !pod.is_going)?;
    Some(Act::RenewVolume {
        pod: names.pod(ordinal),
        uid: pod.uid.clone(),
        claim: names.claim(ordinal),
        stranger: None,
    })
}

/// Asks for what the spec wants: first for new volumes, then for those that are there.
pub(crate) fn grow(observed: &Observed) -> Option<Change> {
    let wanted = &observed.cluster.spec.storage.size;
    let template = observed.stateful_set.as_ref().and_then(statefulset::storage);
    if template.is_some_and(|template| bytes(&template.size) < bytes(wanted)) {
        let message = format!("new volumes get {wanted}");
        return Some(Change::new(GROWING, vec![Act::RemakeStatefulSet], message));
    }
    let names = Names::of(&observed.cluster);
    let claims = observed.claims.iter().enumerate();
    let claims = claims.filter_map(|(ordinal, claim)| Some((names.claim(ordinal), claim.as_ref()?)));
    let (mut acts, mut small) = (Vec::new(), Vec::new());
    for (claim, seen) in claims {
        // One without a volume cannot be changed.
        let Some(capacity) = seen
            .capacity
            .as_ref()
            .filter(|capacity| bytes(capacity) < bytes(wanted))
        else {
            continue;
        };
        small.push(format!("{claim} has {capacity}"));
        if bytes(&seen.requested) < bytes(wanted) {
            let size = wanted.clone();
            acts.push(Act::GrowVolume { claim, size });
        }
    }
    if small.is_empty() {
        return None;
    }
    let message = format!("volumes grow to {wanted}: {}", small.join(", "));
    Some(Change::new(GROWING, acts, message))
}

/// A quantity in bytes; nothing that the schema lets through is beyond what is exact enough to compare.
fn bytes(quantity: &str) -> f64 {
    const UNITS: [&str; 6] = ["k", "M", "G", "T", "P", "E"];
    let digits = quantity.trim_end_matches(|character: char| character.is_ascii_alphabetic());
    let unit = &quantity[digits.len()..];
    // Kubernetes writes what is no whole number of bytes in thousandths.
    if unit == "m" {
        return digits.parse::<f64>().unwrap_or(0.0) / 1000.0;
    }
    let (letter, base) = match unit.strip_suffix('i') {
        Some("K") => ("k", 1024.0_f64),
        Some(letter) => (letter, 1024.0),
        None => (unit, 1000.0),
    };
    let power = UNITS
        .iter()
        .position(|known| *known == letter)
        .map_or(0, |index| index + 1);
    let factor = (0..power).fold(1.0, |factor, _| factor * base);
    digits.parse::<f64>().unwrap_or(0.0) * factor
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn sizes_are_compared_by_what_they_mean() {
        let ordered = [
            "900", "1k", "1Ki", "1M", "0.5Gi", "1G", "1024Mi", "1.5Gi", "10Gi", "1Ti",
        ];
        for pair in ordered.windows(2) {
            assert!(bytes(pair[0]) < bytes(pair[1]), "{pair:?}");
        }
        assert!((bytes("1Gi") - bytes("1024Mi")).abs() < 1.0);
        assert!((bytes("1.1Gi") - bytes("1181116006400m")).abs() < 1.0);
    }
}
