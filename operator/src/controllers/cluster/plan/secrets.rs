//! Conditions for a referenced Secret or certificate that is missing or not in use yet.

use confman_crds::TlsMode;

use crate::controllers::cluster::model::{Missing, Observed, Purpose, Shown, Standing};
use crate::controllers::cluster::resources::pod::SEALING_KEYS;
use crate::controllers::cluster::resources::tls::{CERT_MANAGER, CERTIFICATE_KIND};
use crate::names::Names;

/// What does not work for want of a Secret; none if everything does.
pub(crate) fn keys_standing(observed: &Observed) -> Option<Standing> {
    let namespace = Names::of(&observed.cluster).namespace;
    if let Some(Missing { purpose, name }) = observed.missing.first() {
        let (reason, message) = match purpose {
            Purpose::ApiKeys => (
                "ApiKeysSecretMissing",
                format!(
                    "spec.auth.apiKeysSecretRef.name: there is no Secret {name} in Kubernetes namespace {namespace}; no API key \
                     works until it exists, with one entry a key: its name, and sha256:<hex> of its text (confman-node keys generate)"
                ),
            ),
            Purpose::SealingKeys => (
                "EncryptionKeySecretMissing",
                format!(
                    "spec.encryptionKeySecretRef.name: there is no Secret {name} in Kubernetes namespace {namespace}; secret values \
                     can neither be written nor read until it exists. A cluster with encrypted values needs its original keys: \
                     restore the Secret. For a new one: kubectl -n {namespace} create secret generic {name} \
                     --from-literal={SEALING_KEYS}=\"first:$(openssl rand -base64 32)\""
                ),
            ),
        };
        return Some(Standing::Stalled(reason, message));
    }
    let secret = observed.cluster.spec.encryption_key_secret_ref.as_ref()?;
    let without = observed.pods_where(|answer| answer.is_some_and(|answer| answer.sealing_key.is_none()));
    if without.is_empty() {
        return None;
    }
    let message = format!(
        "{} cannot use the keys in Secret {} yet, and refuse secret values. A Secret reaches pods within two minutes; after that, look \
         at its entry `{SEALING_KEYS}`: lines of NAME:BASE64 of 32 random bytes. The logs of the pods say what is wrong",
        without.join(", "),
        secret.name
    );
    Some(Standing::Changing("EncryptionKeysNotInUse", message))
}

/// Why there is no certificate yet; none where nothing is missing.
pub(crate) fn tls_standing(observed: &Observed) -> Option<Standing> {
    let mode = observed.cluster.spec.tls.as_ref()?.mode;
    let until = "Until then no pod is created or replaced, because it could not start";
    certificate_standing(observed, mode, &observed.shown, until)
}

/// Why a new `spec.tls` is not in effect yet; none if it is.
pub(crate) fn deferred_tls_standing(observed: &Observed) -> Option<Standing> {
    let (tls, shown) = observed.deferred_tls.as_ref()?;
    let until = "Until then the pods keep their previous TLS settings; other changes are applied";
    certificate_standing(observed, tls.mode, shown, until)
}

fn certificate_standing(observed: &Observed, mode: TlsMode, shown: &Shown, until: &str) -> Option<Standing> {
    let namespace = Names::of(&observed.cluster).namespace;
    match shown {
        Shown::Nothing | Shown::Certificate(_) => None,
        Shown::Missing(name) if mode == TlsMode::CertManager => Some(Standing::Changing(
            "CertificatePending",
            format!(
                "cert-manager has not issued the certificate for clients yet: kubectl -n {namespace} describe certificate {name}. \
                 A public issuer needs spec.tls.includeServiceNames: false. {until}"
            ),
        )),
        Shown::Missing(name) => Some(Standing::Stalled(
            "CertificateSecretMissing",
            format!(
                "spec.tls.secretRef.name: there is no Secret {name} with tls.crt and tls.key in Kubernetes namespace {namespace}. Make \
                 it: kubectl -n {namespace} create secret tls {name} --cert=FILE --key=FILE. {until}"
            ),
        )),
        Shown::NoCertManager => Some(Standing::Stalled(
            "CertManagerMissing",
            format!(
                "spec.tls.mode: certManager needs cert-manager, and this Kubernetes has no kind {CERTIFICATE_KIND} of {CERT_MANAGER}. \
                 Install it, or choose the mode managed or secret. {until}"
            ),
        )),
    }
}
