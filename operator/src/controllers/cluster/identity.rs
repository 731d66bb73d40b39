//! The `IdentityRules` and `ReviewOff` conditions: whether the cluster ensures that a second person approves.

use confman_api::internal::{ClusterGovernanceStatus, Preset};
use confman_crds::{ConfmanCluster, ENABLE_REVIEW_ANNOTATION, REVIEW_OFF};
use confman_translate::admins_warning;
use kube::ResourceExt as _;

use crate::reason::Reason;
use crate::runtime::conditions::{ConditionSpec, format_list};

pub(super) const IDENTITY_RULES: &str = "IdentityRules";
/// A stored `spec.rootAdmins` with this field manager was written to turn review on at once, and has no annotation for that.
const IMMEDIATE_FIELD_MANAGER: &str = "kubectl-confman";

pub(super) fn rules_condition(cluster: &ConfmanCluster, live: &ClusterGovernanceStatus) -> ConditionSpec {
    if !live.kept_admins.is_empty() {
        let message = describe_kept_admins(cluster, live);
        return Reason::LegacyRules.with(message).condition(IDENTITY_RULES, "False");
    }
    let preset = live.governance.identity.preset.unwrap_or(Preset::Generic);
    match admins_warning(&live.governance) {
        Some(warning) => Reason::TooFewAdmins.with(warning).condition(IDENTITY_RULES, "False"),
        None => Reason::Enforced
            .with(format!("only people approve, by the {preset} preset"))
            .condition(IDENTITY_RULES, "True"),
    }
}

fn describe_kept_admins(cluster: &ConfmanCluster, live: &ClusterGovernanceStatus) -> String {
    let admins = format_list(live.kept_admins.iter().map(ToString::to_string));
    let way_out = if live.governance.identity.preset.is_some() {
        "add those who are people to spec.identity.humans.include, or give each an alias if two names differ only \
         in case. Remove the others from spec.rootAdmins"
            .to_owned()
    } else {
        format!(
            "choose a preset (Generic, EKS, GKE, AKS or OpenShift): {}",
            set_preset_command(cluster, "PRESET")
        )
    };
    format!(
        "these root admins count as people by the rules from before cluster version 10, which could otherwise have \
         locked them out: {admins}. A machine among them can approve. To end that, {way_out}"
    )
}

pub(super) fn review_off_condition(live: &ClusterGovernanceStatus) -> Option<ConditionSpec> {
    let owner = live.governance.identity.owner.as_ref()?;
    let message = format!(
        "review is off: {owner} owns the cluster and publishes alone. To turn it on for good: kubectl confman enable-review \
         --admins NAME,NAME"
    );
    Some(Reason::HasOwner.with(message).condition(REVIEW_OFF, "True"))
}

/// Returns whether the writer of `spec.rootAdmins` wants review on without waiting for those admins to approve.
pub(super) fn wants_review_at_once(cluster: &ConfmanCluster) -> bool {
    let is_annotated = cluster.annotations().get(ENABLE_REVIEW_ANNOTATION) == Some(&cluster.spec.root_admins.join(","));
    let has_field_manager = cluster.managed_fields().iter().any(|entry| {
        let fields = entry.fields_v1.as_ref();
        entry.manager.as_deref() == Some(IMMEDIATE_FIELD_MANAGER)
            && fields.is_some_and(|fields| fields.0.pointer("/f:spec/f:rootAdmins").is_some())
    });
    is_annotated || has_field_manager
}

/// Returns the message that blocks a bootstrap on EKS if the spec has no identity preset. With the default preset,
/// nobody on EKS could approve a fix.
pub(super) fn missing_preset_message(cluster: &ConfmanCluster) -> Option<String> {
    let preset = cluster.spec.identity.as_ref().and_then(|identity| identity.preset);
    preset.is_none().then(|| {
        format!(
            "on EKS, spec.identity.preset must be set before the cluster is bootstrapped: EKS for IAM logins, or \
             Generic if people log in with OIDC. Check spec.rootAdmins against docs/security/platforms.md, then run: \
             {}",
            set_preset_command(cluster, "EKS")
        )
    })
}

fn set_preset_command(cluster: &ConfmanCluster, preset: &str) -> String {
    let (namespace, name) = (cluster.namespace().unwrap_or_default(), cluster.name_any());
    let patch = serde_json::json!({"spec": {"identity": {"preset": preset}}});
    format!("kubectl -n {namespace} patch confmancluster {name} --type merge -p '{patch}'")
}
