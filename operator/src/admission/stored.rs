//! Implements `/sign`: reads a stamp from the stored object, verifies its MAC and signs it.
//!
//! A MAC alone is not enough, because anyone who calls the webhook directly can get one for any username. Only a stored
//! stamp is trusted: the admission policies see the authenticated user, and let only the user named in a stamp store
//! it.

use confman_api::ids::{ClusterId, NamespacePath};
use confman_api::internal::Decision;
use confman_api::publish_request::spec_digest;
use confman_api::stamp::{GovernanceStatement, RequesterStatement, ReviewStatement, Signed};
use confman_crds::{ConfigNamespace, ConfmanCluster, GOVERNANCE_STAMP_ANNOTATION, PublishRequest, Review};
use confman_translate as translate;
use kube::ResourceExt;

use super::config_set::check_matches_latest_edit;
use super::governance::stamp_to_annotation;
use super::review::Denial;
use super::state::Admission;
use crate::names::original_uid;
use crate::signing_api::{SignRequest, SignResponse};

/// A stamp that was read from an object and checked to match that object.
enum StoredStamp {
    Requester(Signed<RequesterStatement>),
    Review(Signed<ReviewStatement>),
    Governance(Signed<GovernanceStatement>),
}

impl StoredStamp {
    /// Whether the stamp submits, approves or publishes a request.
    fn advances_request(&self) -> bool {
        match self {
            Self::Requester(_) => true,
            Self::Review(stamp) => matches!(stamp.statement.decision, Decision::Approve | Decision::Publish),
            Self::Governance(_) => false,
        }
    }
}

/// Finds the stored stamp that `request` identifies, verifies its MAC and signs it.
pub(super) async fn sign(admission: &Admission, request: &SignRequest) -> Result<SignResponse, Denial> {
    // Use the same error for a missing object and a missing stamp, so as not to reveal which objects exist.
    let stamp = find_stamp(admission, request).await?;
    let stamp =
        stamp.ok_or_else(|| Denial::conflict("Kubernetes has not stored this stamp, or it has been replaced"))?;
    admission.recheck_guards(&request.namespace).await?;
    let signer = &admission.signer;
    let respond = |cluster_id: &ClusterId, key_id, signature| {
        Ok(SignResponse {
            key_id,
            signature,
            vouchers: signer.vouchers(cluster_id)?,
        })
    };
    match stamp {
        StoredStamp::Requester(stored) => {
            let stamp = signer.sign_with_current_key(signer.verify_mac(stored)?)?;
            respond(&stamp.statement.cluster_id, stamp.key_id, stamp.signature)
        }
        StoredStamp::Review(stored) => {
            let stamp = signer.sign_with_current_key(signer.verify_mac(stored)?)?;
            respond(&stamp.statement.cluster_id, stamp.key_id, stamp.signature)
        }
        // Always sign with the original key, because the next governance stamp refers to this exact signature.
        StoredStamp::Governance(stored) => {
            let stamp = signer.verify_mac(stored)?;
            respond(&stamp.statement.cluster_id, stamp.key_id, stamp.signature)
        }
    }
}

async fn find_stamp(admission: &Admission, request: &SignRequest) -> Result<Option<StoredStamp>, Denial> {
    let (lookup, namespace, name, mac) = (&admission.lookup, &request.namespace, &request.name, &request.mac);
    match request.resource.as_str() {
        "publishrequests" => {
            let Some(object) = lookup.get_object::<PublishRequest>(namespace, name).await? else {
                return Ok(None);
            };
            let stamp = find_in_request(&object, mac)?;
            if stamp.as_ref().is_some_and(StoredStamp::advances_request) {
                check_matches_latest_edit(lookup, namespace, name, &object.spec).await?;
            }
            Ok(stamp)
        }
        "confignamespaces" => {
            let found = lookup.get_object::<ConfigNamespace>(namespace, name).await?;
            found.map_or(Ok(None), |object| find_in_namespace(&object, mac))
        }
        "confmanclusters" => {
            let found = lookup.get_object::<ConfmanCluster>(namespace, name).await?;
            found.map_or(Ok(None), |object| find_in_cluster(&object, mac))
        }
        _ => Ok(None),
    }
}

fn find_in_request(object: &PublishRequest, mac: &[u8]) -> Result<Option<StoredStamp>, Denial> {
    let (namespace, name) = (object.namespace().unwrap_or_default(), object.name_any());
    let requester = object.spec.requested_by.as_ref();
    let requester = requester.and_then(|by| translate::requester_stamp(by, &namespace, &name).ok());
    if let Some(stamp) = requester.filter(|stamp| stamp.signature == mac) {
        let digest = spec_digest(&translate::request_spec(&object.spec)?);
        ensure_stamp_matches(stamp.statement.spec_digest == digest, "another spec")?;
        return Ok(Some(StoredStamp::Requester(stamp)));
    }
    let reviews = object.status.iter().flat_map(|status| &status.reviews);
    find_review_stamp(reviews, &object.uid().unwrap_or_default(), mac)
}

fn find_in_namespace(object: &ConfigNamespace, mac: &[u8]) -> Result<Option<StoredStamp>, Denial> {
    if let Some(stamp) = find_governance_stamp(object, mac)? {
        let (statement, spec) = (&stamp.statement, &object.spec);
        ensure_stamp_matches(statement.path == translate::namespace_path(spec)?, "another path")?;
        // A stamp from before cluster version 4 covers the defaults of omitted fields, and stays until the next edit.
        let covers_spec = statement.governance_digest == translate::governance_digest(spec)?
            || statement.governance_digest == translate::governance_digest_with_defaults(spec)?;
        ensure_stamp_matches(covers_spec, "other governance fields")?;
        return Ok(Some(StoredStamp::Governance(stamp)));
    }
    let reviews = object.status.iter().flat_map(|status| &status.reviews);
    find_review_stamp(reviews, &object.uid().unwrap_or_default(), mac)
}

fn find_in_cluster(object: &ConfmanCluster, mac: &[u8]) -> Result<Option<StoredStamp>, Denial> {
    if let Some(stamp) = find_governance_stamp(object, mac)? {
        ensure_stamp_matches(stamp.statement.path == NamespacePath::root(), "another path")?;
        let digest = translate::cluster_governance(&object.spec)?.digest();
        ensure_stamp_matches(stamp.statement.governance_digest == digest, "other governance fields")?;
        return Ok(Some(StoredStamp::Governance(stamp)));
    }
    let reviews = object.status.iter().flat_map(|status| &status.reviews);
    find_review_stamp(reviews, &original_uid(object), mac)
}

fn find_governance_stamp(object: &impl ResourceExt, mac: &[u8]) -> Result<Option<Signed<GovernanceStatement>>, Denial> {
    let annotations = object.annotations();
    let Some(stamp) = translate::mac::parse_governance_stamp(annotations).filter(|stamp| stamp.signature == mac) else {
        return Ok(None);
    };
    // Accept only the exact JSON text that admission writes. In any other form, the admission policy might have matched
    // a different author than the one that the parser reads.
    if annotations.get(GOVERNANCE_STAMP_ANNOTATION) != Some(&stamp_to_annotation(&stamp)) {
        return Err(Denial::invalid("the stamp is not in the form that admission writes"));
    }
    let statement = &stamp.statement;
    let is_same_namespace = object.namespace().as_ref() == Some(&statement.kubernetes_namespace);
    let is_same_name = statement.name == object.name_any();
    ensure_stamp_matches(is_same_namespace && is_same_name, "another object")?;
    Ok(Some(stamp))
}

fn find_review_stamp<'a>(
    mut reviews: impl Iterator<Item = &'a Review>,
    uid: &str,
    mac: &[u8],
) -> Result<Option<StoredStamp>, Denial> {
    let found = reviews.find_map(|review| {
        let stamp = translate::to_signed_review(review, review.stamp.as_ref()?).ok()?;
        (stamp.signature == mac).then_some((review, stamp))
    });
    let Some((review, stamp)) = found else {
        return Ok(None);
    };
    ensure_stamp_matches(stamp.statement.user.username == review.reviewer, "another reviewer")?;
    ensure_stamp_matches(stamp.statement.object_uid == uid, "another object")?;
    Ok(Some(StoredStamp::Review(stamp)))
}

/// Unless `matches` is true, fails with "the stamp was made for `mismatch`".
fn ensure_stamp_matches(matches: bool, mismatch: &str) -> Result<(), Denial> {
    if matches {
        return Ok(());
    }
    Err(Denial::invalid(format!("the stamp was made for {mismatch}")))
}

#[cfg(test)]
mod tests {
    use confman_api::digest::Digest;
    use confman_api::ids::Timestamp;
    use confman_api::stamp::StampedUser;
    use serde_json::json;

    use super::*;

    const MAC: &[u8] = b"mac";

    fn with_stamp(mut object: ConfigNamespace, governance_digest: Digest) -> ConfigNamespace {
        let statement = GovernanceStatement {
            cluster_id: ClusterId::parse("c1").expect("an id"),
            kubernetes_namespace: "team".to_owned(),
            name: "payments".to_owned(),
            path: NamespacePath::parse("/payments").expect("a path"),
            governance_digest,
            previous: None,
            user: StampedUser {
                username: "ann".to_owned(),
                uid: None,
                groups: Vec::new(),
            },
            time: Timestamp::from_millis(0),
        };
        let annotation = stamp_to_annotation(&Signed {
            statement,
            key_id: "k1".to_owned(),
            signature: MAC.to_vec(),
        });
        object
            .annotations_mut()
            .insert(GOVERNANCE_STAMP_ANNOTATION.to_owned(), annotation);
        object
    }

    #[test]
    fn stamp_may_cover_the_defaults_of_omitted_fields() {
        let object = json!({"metadata": {"name": "payments", "namespace": "team"},
            "spec": {"clusterRef": {"name": "demo"}, "path": "/payments", "workflow": {"requireApproval": true}}});
        let object: ConfigNamespace = serde_json::from_value(object).expect("a namespace");
        let inheriting = translate::governance_digest(&object.spec).expect("a valid spec");
        let with_defaults = translate::governance_digest_with_defaults(&object.spec).expect("a valid spec");
        assert_ne!(inheriting, with_defaults);
        for digest in [inheriting, with_defaults] {
            let found = find_in_namespace(&with_stamp(object.clone(), digest), MAC).expect("the stamp matches");
            assert!(matches!(found, Some(StoredStamp::Governance(_))));
        }
        assert_eq!(
            find_in_namespace(&with_stamp(object, Digest::ZERO), MAC).err(),
            Some(Denial::invalid("the stamp was made for other governance fields"))
        );
    }
}
