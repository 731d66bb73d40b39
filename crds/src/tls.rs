//! TLS settings of a cluster's client port, and the `SecretRef` type that other settings share.

use garde::Validate;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

/// A Secret in the same Kubernetes namespace.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema, Validate)]
#[serde(rename_all = "camelCase")]
pub struct SecretRef {
    /// Name of the Secret, in the same Kubernetes namespace.
    #[garde(length(chars, min = 1, max = 253))]
    pub name: String,
}

/// TLS on the client ports; see `docs/operations/configuration.md`. Nodes reload certificates without a restart.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema, Validate)]
#[serde(rename_all = "camelCase")]
#[schemars(extend("x-kubernetes-validations" = [
    {"rule": "(self.mode == 'secret') == has(self.secretRef)", "message": "tls.secretRef belongs to the mode secret, which needs it"},
    {"rule": "(self.mode == 'certManager') == has(self.issuerRef)", "message": "tls.issuerRef belongs to the mode certManager, which needs it"},
    {"rule": "self.mode != 'secret' || !has(self.hosts)", "message": "tls.hosts: in the mode secret, the names are those of your certificate"},
    {"rule": "!has(self.includeServiceNames) || self.includeServiceNames || (self.mode == 'certManager' && has(self.hosts) && size(self.hosts) > 0)",
        "message": "tls.includeServiceNames: false needs the mode certManager and at least one name in tls.hosts"}
]))]
#[garde(allow_unvalidated)]
pub struct Tls {
    /// Source of the certificate. `managed`: the operator issues it from the cluster's CA and renews it every eight
    /// hours. `secret`: you provide it in `secretRef`. `certManager`: cert-manager issues it from `issuerRef`. Default:
    /// `managed`.
    #[serde(default)]
    pub mode: TlsMode,
    /// For the mode `secret`: a `kubernetes.io/tls` Secret that you renew. The operator publishes its `ca.crt`, if any,
    /// for clients.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[garde(dive)]
    pub secret_ref: Option<SecretRef>,
    /// For the mode `certManager`: the issuer, as in a cert-manager `Certificate`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[garde(dive)]
    pub issuer_ref: Option<IssuerRef>,
    /// DNS names for the certificate, in addition to the Service names: at most 32.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    #[schemars(inner(regex(pattern = r"^(\*\.)?[a-z0-9]([a-z0-9-]*[a-z0-9])?(\.[a-z0-9]([a-z0-9-]*[a-z0-9])?)*$")))]
    #[garde(length(max = 32), inner(length(chars, min = 1, max = 253)))]
    pub hosts: Vec<String>,
    /// Set to false to request only `hosts` from cert-manager: public issuers such as Let's Encrypt refuse Service
    /// names. Default: true.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub include_service_names: Option<bool>,
    /// Serves plain HTTP on port 8080, so that tokens and values travel unencrypted there. Port 8443 always uses TLS.
    /// Default: false.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub keep_plain_http: bool,
}

/// The source of the certificate that nodes serve to clients.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
pub enum TlsMode {
    /// The operator issues the certificate from the cluster's CA, and renews it every eight hours.
    #[default]
    Managed,
    /// The certificate is in a Secret that you provide and renew.
    Secret,
    /// cert-manager issues and renews the certificate.
    CertManager,
}

/// A reference to a cert-manager issuer.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema, Validate)]
#[serde(rename_all = "camelCase")]
pub struct IssuerRef {
    /// Name of the issuer.
    #[garde(length(chars, min = 1, max = 253))]
    pub name: String,
    /// `Issuer`, `ClusterIssuer`, or the kind of an external issuer. Default: `Issuer`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[garde(length(chars, min = 1, max = 63))]
    pub kind: Option<String>,
    /// API group of an external issuer. Default: `cert-manager.io`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[garde(length(chars, min = 1, max = 253))]
    pub group: Option<String>,
}
