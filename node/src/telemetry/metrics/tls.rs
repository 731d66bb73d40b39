//! Certificates: when the own ones end, and whom this node does not let in.

use std::ops::Range;

use confman_core::ids::Timestamp;

use super::register::{Counters, Levels, Register};

/// Ports where only parts of the cluster are let in.
const PORTS: [&str; 2] = ["peer", "internal"];

pub(super) struct TlsMetrics {
    starts_at: Levels<1>,
    ends_at: Levels<1>,
    refused: Counters<2>,
}

impl TlsMetrics {
    pub(super) fn new(register: &mut Register) -> Self {
        let refused = register.counters(
            "tls_refused",
            ["port", "reason"],
            "Connections and calls refused for their certificate: `expired`, `unknown-issuer`, `other-holder` (of another cluster \
             or kind), `no-member` (of another or a removed member), and others.",
        );
        for port in PORTS {
            refused.expect([port, "expired"]);
        }
        Self {
            ends_at: register.levels(
                "tls_certificate_end_timestamp_seconds",
                ["port"],
                "Expiry of the certificate served on a port, as Unix time: `peer` (also served to the operator), and \
                 `http` where clients use TLS.",
            ),
            starts_at: register.levels(
                "tls_certificate_start_timestamp_seconds",
                ["port"],
                "Start of that certificate's validity (notBefore), as Unix time.",
            ),
            refused,
        }
    }
}

impl super::Metrics {
    /// The certificate that is shown at `port` is valid for so long.
    pub(crate) fn certificate(&self, port: &'static str, validity: &Range<Timestamp>) {
        let seconds = |at: Timestamp| u64::try_from(at.as_millis() / 1000).unwrap_or(0);
        self.inner.tls.starts_at.set([port], seconds(validity.start));
        self.inner.tls.ends_at.set([port], seconds(validity.end));
    }

    /// Somebody was not let in at `port`.
    pub(crate) fn tls_refused(&self, port: &'static str, reason: &'static str) {
        self.inner.tls.refused.count([port, reason]);
    }
}
