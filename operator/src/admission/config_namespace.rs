//! Admission for `ConfigNamespace`: stamps the author of a governance change, and the reviews of a change that loosens
//! governance.

use confman_crds::ConfigNamespace;

use super::governance::{self, ClusterSource, GovernanceWrite, ReviewUpdate};
use super::review::{AdmissionRequest, AdmissionResult, Denial, parse, require_object, validate};
use super::state::Admission;
use confman_translate as translate;

/// Stamps the governance fields if they changed, and otherwise keeps the stored stamp.
///
/// A stamp covers a digest of those fields, and there are two digests. They differ only if `spec.workflow` omits
/// `requireApproval` or `minApprovers`. In `digest` the omitted field is inherited. In `with_defaults` it has its
/// default, as before cluster version 4. The operator reads the spec in the way that matches the stamp, so the choice
/// of digest decides what the omitted field means.
///
/// `with_defaults` is used if the stored stamp has it and no governance changes.
pub(super) async fn on_write(admission: &Admission, request: &AdmissionRequest<'_>) -> AdmissionResult {
    let new: ConfigNamespace = parse(require_object(request.object)?)?;
    let old: Option<ConfigNamespace> = request.old_object.and_then(|raw| serde_json::from_str(raw.get()).ok());
    let path = translate::namespace_path(&new.spec)?;
    let digest = translate::governance_digest(&new.spec)?;
    validate("spec", &new.spec)?;
    old.iter().try_for_each(|old| check_selections_kept(old, &new))?;

    let cluster_ref = &new.spec.cluster_ref;
    let cluster = admission.lookup.resolve_cluster(&request.namespace, cluster_ref).await;
    let status = old.as_ref().and_then(|old| old.status.as_ref());

    // The governance digest covers rollout stages only
    // if there are checks or a watch. So if the rollout settings changed, force a new stamp, which is the only record of who
    // changed them.
    let rollout_settings = |namespace: &ConfigNamespace| translate::reader_rollout::rollout_settings(&namespace.spec);
    let with_same_rollout_settings = old
        .as_ref()
        .filter(|old| rollout_settings(old) == rollout_settings(&new));
    let cluster = request.cluster_or_placeholder(cluster)?;

    let with_defaults = translate::governance_digest_with_defaults(&new.spec)?;
    // An update that changes no governance keeps the stamp, and with it the meaning of an omitted field.
    let keeps_defaults = with_same_rollout_settings.is_some_and(|old| {
        translate::governance_digest(&old.spec) == Ok(digest)
            && governance::stamped_digest(&old.metadata) == Some(with_defaults)
    });
    let digest = if keeps_defaults { with_defaults } else { digest };

    // `stored` and `old` both come from the object before this update. `stored` is set on every update, so that a new
    // stamp can take the previous edit into account. `old` offers its stamp for reuse, and is `None` if the rollout
    // settings have changed. `active_stamp` identifies the stamp that the nodes have applied, which is not the stored
    // one while an edit is pending or was refused. The status has it in `signedGovernanceStamp`, or else in
    // `governanceStamp`.
    let write = GovernanceWrite {
        new: &new.metadata,
        stored: old
            .as_ref()
            .map(|old| (old, status.and_then(|it| it.observed_generation))),
        old: with_same_rollout_settings.map(|old| &old.metadata),
        active_stamp: status.and_then(|it| it.signed_governance_stamp.as_deref().or(it.governance_stamp.as_deref())),
        cluster,
        path,
        digest,
    };
    governance::stamp_governance(admission, request, write).await
}

/// Denies an update that would give a `ConfigMap` other keys without a review.
fn check_selections_kept(old: &ConfigNamespace, new: &ConfigNamespace) -> Result<(), Denial> {
    for (index, projection) in new.spec.projections.iter().enumerate() {
        let mut stored = old.spec.projections.iter();
        if let Some(stored) = stored.find(|stored| stored.config_map_name == projection.config_map_name)
            && (stored.folder != projection.folder || (projection.files.is_empty() && !stored.files.is_empty()))
        {
            return Err(Denial::invalid(format!(
                "spec.projections[{index}]: folder cannot change, and files cannot be left out. Remove the \
                 projection and add it again"
            )));
        }
    }
    Ok(())
}

/// Returns a warning if a newly set freeze has already expired. The write is not denied, because applying an old
/// manifest must still succeed.
pub(super) fn expired_freeze_warning(request: &AdmissionRequest<'_>) -> Option<String> {
    let warning = |raw| {
        let object: ConfigNamespace = parse(raw).ok()?;
        translate::warnings::expired_freeze(&object.spec, super::signer::now())
    };
    let is_spec = request.resource.resource == "confignamespaces" && request.sub_resource.is_empty();
    let new = warning(request.object.filter(|_| is_spec)?)?;
    (request.old_object.and_then(warning).as_ref() != Some(&new)).then_some(new)
}

/// Warns if the default undo window is too short for the rollouts in the spec, or if a workload gets no canary.
pub(super) fn rollout_warnings(request: &AdmissionRequest<'_>) -> Vec<String> {
    let is_spec = request.resource.resource == "confignamespaces" && request.sub_resource.is_empty();
    let object: Option<ConfigNamespace> = request.object.filter(|_| is_spec).and_then(|raw| parse(raw).ok());
    let Some(ConfigNamespace { spec, .. }) = object else {
        return Vec::new();
    };
    let untried = spec
        .rollout
        .as_ref()
        .and_then(translate::reader_rollout::untried_warning);
    translate::rollout::soak_warning(&spec)
        .into_iter()
        .chain(untried)
        .collect()
}

/// Stamps each new or changed review of a governance loosening in a status update.
pub(super) async fn on_review(admission: &Admission, request: &AdmissionRequest<'_>) -> AdmissionResult {
    let new: ConfigNamespace = parse(require_object(request.object)?)?;
    let old: ConfigNamespace = parse(require_object(request.old_object)?)?;
    let (new_status, old_status) = (new.status.unwrap_or_default(), old.status.unwrap_or_default());
    let update = ReviewUpdate {
        resource: "confignamespaces",
        object: &old.metadata,
        cluster: ClusterSource::Referenced(&old.spec.cluster_ref),
        pending: old_status.governance.as_ref(),
        old_reviews: &old_status.reviews,
        new_reviews: &new_status.reviews,
    };
    governance::stamp_reviews(admission, request, update).await
}
