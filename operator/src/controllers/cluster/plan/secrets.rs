//! Derives the cluster's phase from a referenced Secret or certificate that is missing or not in use yet.

use confman_crds::TlsMode;

use crate::controllers::cluster::model::{ClusterPhase, MissingSecret, Observed, SecretPurpose, ServingCertificate};
use crate::controllers::cluster::resources::pod::ENCRYPTION_KEYS_ENTRY;
use crate::controllers::cluster::resources::tls::{CERT_MANAGER_API_VERSION, CERTIFICATE_KIND};
use crate::names::ClusterNames;
use crate::reason::Reason;

/// Returns the phase if the API key Secret or the encryption key Secret is missing, or if some nodes have not loaded
/// the encryption keys.
pub(crate) fn key_secrets_phase(observed: &Observed) -> Option<ClusterPhase> {
    let namespace = ClusterNames::for_cluster(&observed.cluster).namespace;
    if let Some(MissingSecret { purpose, name }) = observed.missing_secrets.first() {
        let cause = match purpose {
            SecretPurpose::ApiKeys => Reason::ApiKeysSecretMissing.with(format!(
                "spec.auth.apiKeysSecretRef.name: there is no Secret {name} in Kubernetes namespace {namespace}; no \
                 API key works until it exists, with one entry a key: its name, and sha256:<hex> of its text \
                 (confman-node keys generate)"
            )),
            SecretPurpose::EncryptionKeys => Reason::EncryptionKeySecretMissing.with(format!(
                "spec.encryptionKeySecretRef.name: there is no Secret {name} in Kubernetes namespace {namespace}; \
                 secret values can neither be written nor read until it exists. A cluster with encrypted values needs \
                 its original keys: restore the Secret. For a new one: kubectl -n {namespace} create secret generic \
                 {name} --from-literal={ENCRYPTION_KEYS_ENTRY}=\"first:$(openssl rand -base64 32)\""
            )),
        };
        return Some(ClusterPhase::Stalled(cause));
    }
    let secret = observed.cluster.spec.encryption_key_secret_ref.as_ref()?;
    let without_key = observed.pods_where(|status| status.is_some_and(|status| status.sealing_key.is_none()));
    if without_key.is_empty() {
        return None;
    }
    let message = format!(
        "{} cannot use the keys in Secret {} yet, and refuse secret values. A Secret reaches pods within two minutes; after that, look \
         at its entry `{ENCRYPTION_KEYS_ENTRY}`: lines of NAME:BASE64 of 32 random bytes. The logs of the pods say what is wrong",
        without_key.join(", "),
        secret.name
    );
    Some(ClusterPhase::Changing(Reason::EncryptionKeysNotInUse.with(message)))
}

/// Returns the phase if the serving certificate does not exist yet.
pub(crate) fn tls_phase(observed: &Observed) -> Option<ClusterPhase> {
    let mode = observed.cluster.spec.tls.as_ref()?.mode;
    let consequence = "Until then no pod is created or replaced, because it could not start";
    certificate_phase(observed, mode, &observed.serving_certificate, consequence)
}

/// Returns the phase if a change of `spec.tls` is waiting for its certificate.
pub(crate) fn deferred_tls_phase(observed: &Observed) -> Option<ClusterPhase> {
    let (tls, certificate) = observed.deferred_tls.as_ref()?;
    let consequence = "Until then the pods keep their previous TLS settings; other changes are applied";
    certificate_phase(observed, tls.mode, certificate, consequence)
}

fn certificate_phase(
    observed: &Observed,
    mode: TlsMode,
    certificate: &ServingCertificate,
    consequence: &str,
) -> Option<ClusterPhase> {
    let namespace = ClusterNames::for_cluster(&observed.cluster).namespace;
    match certificate {
        ServingCertificate::Available(_) => None,
        ServingCertificate::Missing(name) if mode == TlsMode::CertManager => {
            Some(ClusterPhase::Changing(Reason::CertificatePending.with(format!(
                "cert-manager has not issued the certificate for clients yet: kubectl -n {namespace} describe \
                 certificate {name}. A public issuer needs spec.tls.includeServiceNames: false. {consequence}"
            ))))
        }
        ServingCertificate::Missing(name) => {
            Some(ClusterPhase::Stalled(Reason::CertificateSecretMissing.with(format!(
                "spec.tls.secretRef.name: there is no Secret {name} with tls.crt and tls.key in Kubernetes namespace \
                 {namespace}. Make it: kubectl -n {namespace} create secret tls {name} --cert=FILE --key=FILE. \
                 {consequence}"
            ))))
        }
        ServingCertificate::NoCertManager => Some(ClusterPhase::Stalled(Reason::CertManagerMissing.with(format!(
            "spec.tls.mode: certManager needs cert-manager, and this Kubernetes has no kind {CERTIFICATE_KIND} of \
             {CERT_MANAGER_API_VERSION}. Install it, or choose the mode managed or secret. {consequence}"
        )))),
    }
}
