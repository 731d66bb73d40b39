//! Signs stamps as admission would, so that controller tests can run without admission and can forge stamps.

use base64::Engine as _;
use base64::engine::general_purpose::STANDARD;
use confman_api::ids::{ClusterId, NamespacePath, RequestId, Timestamp};
use confman_api::internal::{Decision, ReviewRequest, ReviewSource, StampKey};
use confman_api::publish_request::spec_digest;
use confman_api::stamp::{GovernanceStatement, RequesterStatement, ReviewStatement, Signed, StampedUser, Statement};
use confman_crds::{
    ConfigNamespaceSpec, ConfmanCluster, PendingGovernance, PublishRequest, PublishRequestSpec, RequestedBy,
    ReviewStamp,
};
use confman_translate as translate;
use ed25519_dalek::SigningKey;
use kube::ResourceExt as _;
use serde_json::{Value, json};

const MONTH_MS: i64 = 30 * 24 * 3_600_000;

/// Signs stamps with a test key, in place of admission.
#[derive(Clone)]
pub(crate) struct Stamper {
    key_id: String,
    key: SigningKey,
}

impl Stamper {
    pub(crate) fn new() -> Self {
        let mut seed = [0; 32];
        getrandom::fill(&mut seed).expect("a random seed");
        Self {
            key_id: "test".to_owned(),
            key: SigningKey::from_bytes(&seed),
        }
    }

    /// Signs with a key pair in the form that admission stores.
    pub(crate) fn from_key_pair_json(pair: &Value) -> Self {
        let seed = STANDARD.decode(pair["seed"].as_str().expect("a seed")).expect("base64");
        let seed: [u8; 32] = seed.try_into().expect("32 bytes");
        Self {
            key_id: pair["public"]["keyId"].as_str().expect("an id").to_owned(),
            key: SigningKey::from_bytes(&seed),
        }
    }

    pub(crate) fn sign<S: Statement>(&self, statement: S) -> Signed<S> {
        Signed::sign(statement, &self.key_id, &self.key)
    }

    pub(crate) fn public_key(&self) -> StampKey {
        StampKey {
            key_id: self.key_id.clone(),
            public_key: self.key.verifying_key().to_bytes().to_vec(),
            not_after: Timestamp::from_millis(now().as_millis() + MONTH_MS),
        }
    }

    /// Returns the key pair in the form that admission stores.
    pub(crate) fn key_pair_json(&self) -> Value {
        json!({"public": self.public_key(), "seed": STANDARD.encode(self.key.to_bytes())})
    }

    /// Returns the governance stamp annotation for a namespace written by `username`, chained to the applied stamp.
    pub(crate) fn governance(
        &self,
        cluster_id: &str,
        namespace: &str,
        name: &str,
        spec: &ConfigNamespaceSpec,
        username: &str,
        in_force: Option<String>,
    ) -> String {
        let statement = GovernanceStatement {
            cluster_id: parse_cluster_id(cluster_id),
            kubernetes_namespace: namespace.to_owned(),
            name: name.to_owned(),
            path: translate::namespace_path(spec).expect("a valid path"),
            governance_digest: translate::governance_digest(spec).expect("valid governance"),
            previous: in_force.map(|digest| digest.try_into().expect("a digest")),
            user: stamped_user(username),
            time: now(),
        };
        serde_json::to_string(&self.sign(statement)).expect("a stamp is JSON")
    }

    /// Returns `requestedBy` for a request submitted by `username`.
    pub(crate) fn requester(
        &self,
        cluster_id: &str,
        namespace: &str,
        name: &str,
        spec: &PublishRequestSpec,
        username: &str,
    ) -> RequestedBy {
        let statement = RequesterStatement {
            cluster_id: parse_cluster_id(cluster_id),
            kubernetes_namespace: namespace.to_owned(),
            name: name.to_owned(),
            spec_digest: spec_digest(&translate::request_spec(spec).expect("a valid spec")),
            user: stamped_user(username),
            nonce: uuid::Uuid::new_v4().simple().to_string(),
            time: now(),
        };
        translate::to_requested_by(&self.sign(statement))
    }

    /// Returns the governance stamp annotation for a cluster changed by `username`, chained to the applied stamp.
    pub(crate) fn cluster_governance(&self, cluster: &ConfmanCluster, username: &str) -> String {
        let status = cluster.status.as_ref();
        let in_force = status.and_then(|status| status.governance_stamp.clone());
        let governance = translate::cluster_governance(&cluster.spec).expect("valid governance");
        let statement = GovernanceStatement {
            cluster_id: parse_cluster_id(&cluster.uid().expect("it is stored")),
            kubernetes_namespace: cluster.namespace().expect("it is stored"),
            name: cluster.name_any(),
            path: NamespacePath::root(),
            governance_digest: governance.digest(),
            previous: in_force.map(|digest| digest.try_into().expect("a digest")),
            user: stamped_user(username),
            time: now(),
        };
        serde_json::to_string(&self.sign(statement)).expect("a stamp is JSON")
    }

    /// Returns a stamped review of the loosening that is pending on the object `uid`.
    pub(crate) fn governance_review(
        &self,
        cluster_id: &str,
        uid: &str,
        pending: &PendingGovernance,
        username: &str,
        decision: Decision,
    ) -> Value {
        let digest = &pending.digest;
        let statement = ReviewStatement {
            cluster_id: parse_cluster_id(cluster_id),
            object_uid: uid.to_owned(),
            requester: pending.requested_by.clone(),
            digest: digest.clone().try_into().expect("a digest"),
            user: stamped_user(username),
            decision,
            comment: None,
            time: now(),
        };
        let stamp = translate::to_review_stamp(&self.sign(statement));
        json!({"reviewer": username, "decision": decision.to_string(), "reviewedDigest": digest, "stamp": stamp})
    }

    pub(crate) fn review(&self, object: &PublishRequest, username: &str, decision: Decision) -> ReviewStamp {
        self.review_in(&[], object, username, decision)
    }

    /// Like `review`, for a user who is in `groups`.
    pub(crate) fn review_in(
        &self,
        groups: &[&str],
        object: &PublishRequest,
        username: &str,
        decision: Decision,
    ) -> ReviewStamp {
        let requested_by = object.spec.requested_by.as_ref().expect("it is stamped");
        let status = object.status.as_ref().expect("a status");
        let digest = status.digest.clone().expect("it has a digest");
        let statement = ReviewStatement {
            cluster_id: parse_cluster_id(&requested_by.cluster_id),
            object_uid: object.uid().expect("it is stored"),
            requester: requested_by.username.clone(),
            digest: digest.try_into().expect("a digest"),
            user: StampedUser {
                groups: groups.iter().map(ToString::to_string).collect(),
                ..stamped_user(username)
            },
            decision,
            comment: None,
            time: now(),
        };
        translate::to_review_stamp(&self.sign(statement))
    }

    /// Returns the command that relays an approval of `object` by `username` to the nodes.
    pub(crate) fn approval_command(&self, object: &PublishRequest, username: &str) -> ReviewRequest {
        let (stamp, status) = (self.review(object, username, Decision::Approve), json!(object.status));
        let review = json!({"reviewer": username, "decision": "Approve", "reviewedDigest": status["digest"]});
        let signed = translate::to_signed_review(&serde_json::from_value(review).expect("a review"), &stamp);
        ReviewRequest {
            request_id: RequestId::parse(&stamp.object_uid).expect("an id"),
            review: ReviewSource::Stamped(Box::new(signed.expect("a stamp"))),
            verdict: None,
        }
    }
}

fn parse_cluster_id(text: &str) -> ClusterId {
    ClusterId::parse(text).expect("a UID is an id")
}

fn stamped_user(username: &str) -> StampedUser {
    StampedUser {
        username: username.to_owned(),
        uid: None,
        groups: Vec::new(),
    }
}

fn now() -> Timestamp {
    Timestamp::from_millis(jiff::Timestamp::now().as_millisecond())
}
