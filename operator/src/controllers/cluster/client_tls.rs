//! Decides what a cluster offers to TLS clients: the second port once every node serves it, and a bundle of CAs that
//! covers every certificate that a node may serve.

use std::time::Duration;

use confman_api::digest::Digest;
use confman_crds::ConfmanClusterStatus;
use jiff::Timestamp;

use super::model::{CaBundle, Observed, Plan, PublishedTls, ServingCertificate, Step};
use super::resources::{is_kind, settings, tls};

/// How long a replaced CA stays in the bundle. A kubelet takes minutes at most to bring a node its new certificate.
const CA_OVERLAP: Duration = Duration::from_hours(1);
const PEM_END: &str = "-----END CERTIFICATE-----";

pub(super) fn desired(observed: &Observed, now: Timestamp) -> PublishedTls {
    let published = observed.published_tls.ca.as_ref();
    let digest = Some(settings::digest(&observed.cluster.spec));
    let is_rolling = observed.pods.iter().flatten().any(|pod| pod.settings_digest != digest);
    let ca = match &observed.serving_certificate {
        ServingCertificate::Available(ca) => next_bundle(ca.as_deref().unwrap_or_default(), published, is_rolling, now),
        ServingCertificate::Missing(_) | ServingCertificate::NoCertManager => published.cloned(),
    };
    // A node that does not answer delays the port's opening, but never closes it.
    let was_open = observed.published_tls.has_port;
    let mut statuses = observed.node_statuses.iter();
    let has_port = statuses.all(|status| status.as_ref().map_or(was_open, |status| status.serves_https));
    PublishedTls { has_port, ca }
}

/// Returns `current`, followed by the other CAs of `published` until their overlap has passed.
fn next_bundle(current: &str, published: Option<&CaBundle>, is_rolling: bool, now: Timestamp) -> Option<CaBundle> {
    let stored = published.map_or("", |bundle| bundle.pem.as_str());
    let certificates = stored.split_inclusive(PEM_END).map(str::trim);
    let earlier: Vec<_> = certificates
        .filter(|pem| pem.ends_with(PEM_END) && !current.contains(*pem))
        .collect();
    // Each change of the CA starts the overlap anew.
    let deadline = published.and_then(|bundle| bundle.earlier_until);
    let deadline = deadline.filter(|_| stored.starts_with(current.trim_end()));
    let earlier_until = (!is_rolling).then(|| deadline.unwrap_or(now + CA_OVERLAP));
    if earlier.is_empty() || earlier_until.is_some_and(|until| until <= now) {
        return (!current.is_empty()).then(|| CaBundle {
            pem: current.to_owned(),
            earlier_until: None,
        });
    }
    let pem = format!("{}\n{}\n", current.trim_end(), earlier.join("\n"));
    Some(CaBundle { pem, earlier_until })
}

/// Advertises only what is in Kubernetes after `plan`, which a paused or stalled cluster leaves as it was.
pub(super) fn apply_to_status(observed: &Observed, plan: &Plan, status: &mut ConfmanClusterStatus) {
    let applies_services =
        |step: &Step| matches!(step, Step::Apply(objects) if objects.iter().any(|object| is_kind(object, "Service")));
    let published = if plan.steps.iter().any(applies_services) {
        &observed.desired_tls
    } else {
        &observed.published_tls
    };
    let is_served = published.has_port && observed.desired_tls.has_port;
    status.tls_endpoint = tls::https_url(&observed.cluster).filter(|_| is_served);
    let ca = published.ca.as_ref();
    status.server_ca_digest = ca.map(|bundle| Digest::of(bundle.pem.as_bytes()).to_string());
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::controllers::cluster::model::ClusterPhase;
    use crate::controllers::cluster::plan::change::tests::running_cluster;

    #[test]
    fn port_opens_with_the_last_node_and_survives_an_outage() {
        for (was_open, serves, expected) in [
            (false, [Some(true), Some(true), Some(true)], true),
            (false, [Some(true), Some(true), Some(false)], false),
            (false, [Some(true), Some(true), None], false),
            (true, [None, None, None], true),
            (true, [Some(true), None, Some(false)], false),
        ] {
            let mut observed = running_cluster(3, 3);
            observed.published_tls.has_port = was_open;
            for (status, serves) in observed.node_statuses.iter_mut().zip(serves) {
                status.as_mut().expect("a status").serves_https = serves == Some(true);
                *status = status.take().filter(|_| serves.is_some());
            }
            let found = desired(&observed, Timestamp::UNIX_EPOCH).has_port;
            assert_eq!(found, expected, "{was_open} {serves:?}");
        }
    }

    #[test]
    fn endpoint_is_advertised_only_with_its_service_port() {
        let mut observed = running_cluster(3, 3);
        observed.desired_tls.has_port = true;
        let endpoint = |steps| {
            let (phase, mut status) = (ClusterPhase::Steady, ConfmanClusterStatus::default());
            apply_to_status(&observed, &Plan { steps, phase }, &mut status);
            status.tls_endpoint
        };
        assert_eq!(endpoint(Vec::new()), None);
        let apply = Step::Apply(observed.resources_to_apply.clone().expect("objects"));
        assert_eq!(endpoint(vec![apply]).as_deref(), Some("https://demo.apps.svc:8443"));
    }

    #[test]
    fn replaced_ca_stays_until_an_hour_after_the_last_pod() {
        let [old, new, third] =
            ["old", "new", "third"].map(|it| format!("-----BEGIN CERTIFICATE-----\n{it}\n{PEM_END}\n"));
        let both = format!("{new}{old}");
        let mut bundle = None;
        for (minute, current, is_rolling, expected) in [
            (0, &old, false, old.clone()),
            (1, &new, true, both.clone()),
            (200, &new, true, both.clone()),
            (201, &new, false, both.clone()),
            (260, &new, false, both.clone()),
            (261, &new, false, new.clone()),
            (300, &old, false, format!("{old}{new}")),
            (359, &third, false, format!("{third}{old}{new}")),
            (361, &third, false, format!("{third}{old}{new}")),
            (419, &third, false, third.clone()),
        ] {
            let now = Timestamp::UNIX_EPOCH + Duration::from_mins(minute);
            bundle = next_bundle(current, bundle.as_ref(), is_rolling, now);
            assert_eq!(bundle.as_ref().map(|it| &it.pem), Some(&expected), "minute {minute}");
        }
        assert_eq!(next_bundle("", None, false, Timestamp::UNIX_EPOCH), None);
    }
}
