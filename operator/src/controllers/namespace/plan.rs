//! The plan step: builds the desired declaration from the spec, and compares it with the cluster's namespace.

use confman_api::first_values;
use confman_api::internal::{Claim, ConfigNamespace as Declared, DeclareNamespace, ReleaseNamespace};
use confman_api::rollout_settings::SAFEGUARDS_LABEL;
use confman_api::stamp::{GovernanceStatement, Signed};
use confman_crds::{ConfigNamespaceSpec, GOVERNANCE_STAMP_ANNOTATION};
use confman_translate as translate;
use kube::{Resource as _, ResourceExt as _};

use super::model::{ClusterView, Observed, Plan};
use super::schema;
use crate::controllers::governance::{restamp_hint, with_restamp_hint};
use crate::reason::Reason;
use crate::rollout_phase::{is_undeclared, unadopted_rollouts};

pub(super) fn plan(observed: &Observed) -> Plan {
    let object = &observed.object;
    if object.meta().deletion_timestamp.is_some() {
        return Plan::Deleting;
    }
    let mut command = match build_declaration(observed) {
        Ok(command) => command,
        Err(fallback_plan) => return fallback_plan,
    };
    let namespaces = match &observed.view {
        ClusterView::Unavailable(cause) => return Plan::Wait(cause.clone()),
        ClusterView::Namespaces(namespaces, _) => namespaces,
    };
    let has_rollout_settings =
        |declared: &Declared| declared.path == command.path && !declared.settings.rollout_settings().is_empty();
    let mut rollouts = object.status.iter().flat_map(unadopted_rollouts);
    if rollouts.any(is_undeclared) && !namespaces.iter().any(has_rollout_settings) {
        command.settings.labels.remove(SAFEGUARDS_LABEL);
    }

    let stamp = translate::mac::signed_digest(&command.governance);
    let is_up_to_date = |declared: &&Declared| {
        declared.path == command.path
            && declared.claim.as_ref() == Some(&command.claim)
            && declared.settings.is_stored_form_of(&command.settings)
            && declared.governance_stamp == Some(stamp)
    };
    match namespaces.iter().find(is_up_to_date) {
        Some(declared) => Plan::UpToDate(Box::new(declared.clone())),
        None => Plan::Declare(stale_claim_releases(namespaces, &command), Box::new(command)),
    }
}

/// Returns the commands that release other paths claimed under this object's name. Claims are looked up by name, so the
/// stale ones must be released before the new path is declared.
fn stale_claim_releases(namespaces: &[Declared], command: &DeclareNamespace) -> Vec<ReleaseNamespace> {
    let own_claim = &command.claim;
    let release_if_stale = |declared: &Declared| {
        let claim = declared.claim.clone()?;
        let same_name =
            (&claim.kubernetes_namespace, &claim.name) == (&own_claim.kubernetes_namespace, &own_claim.name);
        (same_name && declared.path != command.path).then(|| ReleaseNamespace {
            path: declared.path.clone(),
            claim,
            grace: None,
        })
    };
    namespaces.iter().filter_map(release_if_stale).collect()
}

/// Builds the declaration from the spec. The error is the plan to follow instead.
fn build_declaration(observed: &Observed) -> Result<DeclareNamespace, Plan> {
    let object = &observed.object;
    let invalid = |error: translate::FieldError| Plan::Stall(Reason::InvalidSpec.with(error.to_string()));
    let path = translate::namespace_path(&object.spec).map_err(invalid)?;
    let spec = ConfigNamespaceSpec {
        projections: object.resolved_projections(),
        ..object.spec.clone()
    };
    let mut settings = translate::namespace_settings(&spec).map_err(invalid)?;
    settings.labels.extend(first_values::to_labels(&observed.awaited));
    let mut settings = schema::inline_schema(settings, observed)?;
    let governance = parse_governance_stamp(observed)?;
    if translate::governance_digest_with_defaults(&object.spec) == Ok(governance.statement.governance_digest) {
        settings = settings.with_explicit_defaults();
    }
    Ok(DeclareNamespace {
        claim: Claim {
            kubernetes_namespace: object.namespace().unwrap_or_default(),
            name: object.name_any(),
            uid: object.uid().unwrap_or_default(),
        },
        path,
        settings,
        governance,
    })
}

fn parse_governance_stamp(observed: &Observed) -> Result<Signed<GovernanceStatement>, Plan> {
    let Some(text) = observed.object.annotations().get(GOVERNANCE_STAMP_ANNOTATION) else {
        let message = format!(
            "annotation {GOVERNANCE_STAMP_ANNOTATION} is missing: admission did not see who wrote this object. Check that the admission \
             service runs. {}",
            restamp_hint(&observed.object)
        );
        return Err(Plan::Stall(Reason::NotStamped.with(message)));
    };
    serde_json::from_str(text).map_err(|error| {
        let message = format!("annotation {GOVERNANCE_STAMP_ANNOTATION} is not a valid stamp: {error}");
        Plan::Stall(with_restamp_hint(&observed.object, Reason::InvalidStamp.with(message)))
    })
}
