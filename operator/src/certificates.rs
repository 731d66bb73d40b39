//! Issues X.509 certificates: CAs, and leaf certificates for the nodes, the operator's client and the admission
//! webhook. The names in a leaf certificate determine what its holder may do.

use std::time::Duration;

use jiff::Timestamp;
use jiff::tz::TimeZone;
use rcgen::{
    BasicConstraints, CertificateParams, DnType, ExtendedKeyUsagePurpose, IsCa, Issuer, KeyPair, KeyUsagePurpose,
    SanType,
};

/// A cluster's CA is never renewed, so it is valid for ten years.
const CA_TTL: Duration = Duration::from_hours(24 * 3650);
/// Certificates are backdated by this much to tolerate clock skew.
const MAX_CLOCK_SKEW: Duration = Duration::from_hours(1);

#[derive(Debug, thiserror::Error)]
pub enum CertificateError {
    #[error("make a certificate")]
    Make(#[from] rcgen::Error),
}

pub struct Authority {
    certificate_pem: String,
    issuer: Issuer<'static, KeyPair>,
}

pub struct LeafCertificate {
    pub certificate_pem: String,
    pub key_pem: String,
}

impl Authority {
    pub fn new(name: &str) -> Result<Self, CertificateError> {
        let key = KeyPair::generate()?;
        let params = ca_params(name)?;
        Ok(Self {
            certificate_pem: params.self_signed(&key)?.pem(),
            issuer: Issuer::new(params, key),
        })
    }

    /// Loads an existing CA. `name` must be the common name that it was created with.
    pub(crate) fn load(name: &str, certificate_pem: String, key_pem: &str) -> Result<Self, CertificateError> {
        Ok(Self {
            certificate_pem,
            issuer: Issuer::new(ca_params(name)?, KeyPair::from_pem(key_pem)?),
        })
    }

    pub fn certificate_pem(&self) -> &str {
        &self.certificate_pem
    }

    pub fn key_pem(&self) -> String {
        self.issuer.key().serialize_pem()
    }

    /// Issues a client and server certificate for `hosts` (DNS names or IP addresses) and an optional URI identity.
    pub fn issue_leaf(
        &self,
        name: &str,
        hosts: &[String],
        uri: Option<&str>,
        ttl: Duration,
    ) -> Result<LeafCertificate, CertificateError> {
        let mut params = CertificateParams::new(hosts)?;
        params.distinguished_name.push(DnType::CommonName, name);
        if let Some(uri) = uri {
            params.subject_alt_names.push(SanType::URI(uri.try_into()?));
        }
        params.extended_key_usages = vec![ExtendedKeyUsagePurpose::ServerAuth, ExtendedKeyUsagePurpose::ClientAuth];
        params.key_usages = vec![KeyUsagePurpose::DigitalSignature];
        params.use_authority_key_identifier_extension = true;
        set_validity(&mut params, ttl);
        let key = KeyPair::generate()?;
        Ok(LeafCertificate {
            certificate_pem: params.signed_by(&key, &self.issuer)?.pem(),
            key_pem: key.serialize_pem(),
        })
    }
}

fn ca_params(name: &str) -> Result<CertificateParams, CertificateError> {
    let mut params = CertificateParams::new(Vec::<String>::new())?;
    params.distinguished_name.push(DnType::CommonName, name);
    params.is_ca = IsCa::Ca(BasicConstraints::Constrained(0));
    params.key_usages = vec![KeyUsagePurpose::KeyCertSign, KeyUsagePurpose::CrlSign];
    set_validity(&mut params, CA_TTL);
    Ok(params)
}

fn set_validity(params: &mut CertificateParams, ttl: Duration) {
    let to_datetime = |time: Timestamp| {
        let date = time.to_zoned(TimeZone::UTC).date();
        let (month, day) = (date.month().unsigned_abs(), date.day().unsigned_abs());
        let second = time.as_second().rem_euclid(24 * 3600).unsigned_abs();
        rcgen::date_time_ymd(i32::from(date.year()), month, day) + Duration::from_secs(second)
    };
    params.not_before = to_datetime(Timestamp::now() - MAX_CLOCK_SKEW);
    params.not_after = to_datetime(Timestamp::now() + ttl);
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn loaded_ca_matches_original_and_issues_leaves() {
        let made = Authority::new("confman demo").expect("made");
        let loaded = Authority::load("confman demo", made.certificate_pem().to_owned(), &made.key_pem());
        let loaded = loaded.expect("loaded");
        assert_eq!(made.certificate_pem(), loaded.certificate_pem());
        assert_eq!(made.key_pem(), loaded.key_pem());
        let hosts = ["demo-0.demo-peers.apps.svc".to_owned(), "127.0.0.1".to_owned()];
        let leaf = loaded.issue_leaf("node", &hosts, Some("spiffe://confman.io/1/node"), MAX_CLOCK_SKEW);
        assert!(leaf.expect("signed").certificate_pem.contains("BEGIN CERTIFICATE"));
    }
}
