//! The last result of a webhook delivery.

use super::StoredText;

sentences! {
    answered(status: u16) = "answered {status}";
    target_removed() = "the target was removed";
    secret_unusable() = "the secret file cannot be used for this namespace";
    name_unresolved() = "the name of the host has no address";
    address_forbidden() = "the host has an address that is not connected to";
    connect_failed() = "no connection";
    tls_failed() = "tls failed, is the certificate trusted?";
    timed_out() = "no answer in time";
    answer_broken() = "the answer broke off or was not http";
}

// What the history of settings keeps of a webhook's credentials.
sentences! {
    hidden_url(origin: &str, fingerprint: &StoredText) = "{origin}/… {fingerprint}";
    hidden_header(fingerprint: &StoredText) = "… {fingerprint}";
}
