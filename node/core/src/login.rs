//! Kubernetes logins: how a user whom the API server authenticated proves that to a node.
//!
//! Admission signs a [`LoginStatement`], which binds the user to a public key for a few minutes. The stamp is not secret. Each
//! request also carries a [`Proof`] signed with the private key, so a stamp alone authenticates nobody. Both travel as one
//! bearer token: `confman-login.STAMP.PROOF`, each part JSON in unpadded base64url.

use std::collections::BTreeMap;
use std::sync::Arc;

use base64::Engine as _;
use base64::engine::general_purpose::URL_SAFE_NO_PAD;
use ed25519_dalek::SigningKey;
use serde::de::DeserializeOwned;
use serde::{Deserialize, Serialize};

use crate::canonical_json::canonical_json;
use crate::cluster::StampKey;
use crate::digest::Digest;
use crate::ids::{ClusterId, Timestamp};
use crate::namespace::{ConfigNamespace, effective_workflow, iter_lineage};
use crate::principal::{Actor, Principal};
use crate::proposal::Command;
use crate::stamp::{Signed, StampedUser, Statement, stamp_digest};

const TOKEN_PREFIX: &str = "confman-login.";
/// The fixed key ID in every proof. The public key itself is in the login stamp.
const PROOF_KEY_ID: &str = "login";
/// Maximum difference between the time of a proof or stamp and a node's clock.
const MAX_CLOCK_SKEW_MS: i64 = 60_000;

/// The `field` of the HTTP problem with which a node rejects a login token. Nodes that predate Kubernetes logins report
/// `Authorization` instead.
pub const PROBLEM_FIELD: &str = "Kubernetes login";

/// Binds a Kubernetes user to a public key for [`Self::LIFETIME_MS`].
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase", deny_unknown_fields)]
pub struct LoginStatement {
    /// The only cluster that accepts this login.
    pub cluster_id: ClusterId,
    pub user: StampedUser,
    /// Ed25519 public key of the user's client, 32 bytes.
    #[serde(with = "crate::base64_bytes")]
    pub public_key: Vec<u8>,
    /// When the API server authenticated the user.
    pub time: Timestamp,
}

impl Statement for LoginStatement {
    const KIND: &'static str = "confman.io/login-stamp/v1";
}

impl LoginStatement {
    pub const LIFETIME_MS: i64 = 10 * 60_000;

    pub fn expires_at(&self) -> Timestamp {
        Timestamp::from_millis(self.time.as_millis().saturating_add(Self::LIFETIME_MS))
    }
}

/// The parts of an HTTP request that a proof covers besides its body.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase", deny_unknown_fields)]
pub struct RequestHead {
    pub method: String,
    /// Path and query, as sent.
    pub target: String,
    /// The headers from [`Self::SIGNED_HEADERS`] that are present, as sent.
    pub headers: BTreeMap<String, String>,
}

impl RequestHead {
    /// The headers that a proof covers, because they affect what a request does. Covering `idempotency-key` makes a
    /// replayed write a no-op.
    pub(crate) const SIGNED_HEADERS: [&str; 5] = [
        "content-type",
        "idempotency-key",
        "if-match",
        "if-none-match",
        "last-event-id",
    ];

    /// Builds the head, calling `header` to look up each covered header by its lower-case name.
    pub fn new(method: &str, target: String, header: impl Fn(&str) -> Option<String>) -> Self {
        let headers = Self::SIGNED_HEADERS
            .into_iter()
            .filter_map(|name| Some((name.to_owned(), header(name)?)));
        Self {
            method: method.to_owned(),
            target,
            headers: headers.collect(),
        }
    }
}

/// Shows that the sender of one request holds the private key of a login.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase", deny_unknown_fields)]
pub struct Proof {
    /// [`stamp_digest`] of the login stamp. That stamp names the cluster, so the proof is bound to it too.
    pub login: Digest,
    pub request: RequestHead,
    /// Digest of the request body.
    pub body: Digest,
    /// When the request was signed.
    pub time: Timestamp,
}

impl Statement for Proof {
    const KIND: &'static str = "confman.io/login-proof/v1";
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
pub enum LoginTokenError {
    /// The token cannot be parsed, or has a user or group name that is not a valid role subject.
    #[error("the login token is malformed")]
    Malformed,
    #[error("the login is for another cluster")]
    OtherCluster,
    /// The stamp key is unknown, expired or retired.
    #[error("the login is signed with a stamp key that this cluster does not trust")]
    UntrustedKey,
    #[error("the signature of the login does not verify")]
    BadStamp,
    /// The stamp is too old, or from the future.
    #[error("the login has expired, or the clocks of admission and this node differ")]
    Expired,
    /// The proof was not signed for this login with its key.
    #[error("the request is not signed with the key of the login")]
    BadProof,
    /// The proof is too old, or from the future.
    #[error("the request was not signed within a minute of this node's time")]
    StaleProof,
    /// The proof covers another request.
    #[error("the login token was signed for another request")]
    OtherRequest,
}

/// A login stamp with the proof for one request. Parsing verifies nothing.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct LoginToken {
    /// Signed by admission.
    pub stamp: Signed<LoginStatement>,
    /// Signed by the client.
    pub proof: Signed<Proof>,
}

impl LoginToken {
    /// Signs one request with the private key of `stamp`.
    pub fn sign(
        stamp: Signed<LoginStatement>,
        private_key: &[u8; 32],
        (request, body): (RequestHead, &[u8]),
        time: Timestamp,
    ) -> Self {
        let proof = Proof {
            login: stamp_digest(&stamp),
            request,
            body: Digest::of(body),
            time,
        };
        let proof = Signed::sign(proof, PROOF_KEY_ID, &SigningKey::from_bytes(private_key));
        Self { stamp, proof }
    }

    /// Encodes the token for the `Authorization: Bearer` header.
    pub fn encode(&self) -> String {
        let stamp = URL_SAFE_NO_PAD.encode(canonical_json(&self.stamp));
        let proof = URL_SAFE_NO_PAD.encode(canonical_json(&self.proof));
        format!("{TOKEN_PREFIX}{stamp}.{proof}")
    }

    pub fn is_login_token(bearer: &str) -> bool {
        bearer.starts_with(TOKEN_PREFIX)
    }

    pub fn parse(bearer: &str) -> Result<Self, LoginTokenError> {
        let parts = bearer.strip_prefix(TOKEN_PREFIX).and_then(|rest| rest.split_once('.'));
        let (stamp, proof) = parts.ok_or(LoginTokenError::Malformed)?;
        Ok(Self {
            stamp: decode_part(stamp)?,
            proof: decode_part(proof)?,
        })
    }

    /// Verifies both signatures and returns the user. `key` is the cluster's stamp key with the stamp's key ID.
    ///
    /// This does not look at the request, and succeeds for the login's whole lifetime. The receiver must also call
    /// [`Self::check_fresh`], [`Self::check_head`] and [`Self::check_body`].
    pub fn verify(
        &self,
        cluster_id: &ClusterId,
        key: Option<&StampKey>,
        now: Timestamp,
    ) -> Result<Actor, LoginTokenError> {
        let login = &self.stamp.statement;
        if login.cluster_id != *cluster_id {
            return Err(LoginTokenError::OtherCluster);
        }
        if now >= login.expires_at() || login.time.as_millis() > now.as_millis().saturating_add(MAX_CLOCK_SKEW_MS) {
            return Err(LoginTokenError::Expired);
        }
        let key = key.filter(|key| now <= key.not_after);
        let key = key.ok_or(LoginTokenError::UntrustedKey)?;
        self.stamp.verify(key).map_err(|_| LoginTokenError::BadStamp)?;
        let client_key = StampKey {
            key_id: PROOF_KEY_ID.to_owned(),
            public_key: login.public_key.clone(),
            not_after: login.expires_at(),
        };
        if self.proof.statement.login != stamp_digest(&self.stamp) || self.proof.verify(&client_key).is_err() {
            return Err(LoginTokenError::BadProof);
        }
        let actor = login.user.actor();
        let is_valid = actor.groups.len() <= StampedUser::max_groups(2) && actor.subjects().all(Principal::round_trips);
        is_valid.then_some(actor).ok_or(LoginTokenError::Malformed)
    }

    /// Rejects a proof that was signed more than a minute before or after `now`.
    pub fn check_fresh(&self, now: Timestamp) -> Result<(), LoginTokenError> {
        let age = now.as_millis().saturating_sub(self.proof.statement.time.as_millis());
        let is_fresh = (-MAX_CLOCK_SKEW_MS..=MAX_CLOCK_SKEW_MS).contains(&age);
        is_fresh.then_some(()).ok_or(LoginTokenError::StaleProof)
    }

    pub fn check_head(&self, request: &RequestHead) -> Result<(), LoginTokenError> {
        let is_same = self.proof.statement.request == *request;
        is_same.then_some(()).ok_or(LoginTokenError::OtherRequest)
    }

    pub fn check_body(&self, body: &[u8]) -> Result<(), LoginTokenError> {
        let is_same = self.proof.statement.body == Digest::of(body);
        is_same.then_some(()).ok_or(LoginTokenError::OtherRequest)
    }
}

fn decode_part<T: DeserializeOwned>(part: &str) -> Result<T, LoginTokenError> {
    let json = URL_SAFE_NO_PAD.decode(part).map_err(|_| LoginTokenError::Malformed)?;
    serde_json::from_slice(&json).map_err(|_| LoginTokenError::Malformed)
}

pub fn derive_public_key(private_key: &[u8; 32]) -> [u8; 32] {
    SigningKey::from_bytes(private_key).verifying_key().to_bytes()
}

/// Returns whether a Kubernetes login may submit a request without an object in the first namespace of `lineage`. RBAC
/// has no say in that, so a workflow must list the HTTP channel: its being open by default is not enough.
pub fn allows_submission(lineage: &[Arc<ConfigNamespace>]) -> bool {
    let channels = effective_workflow(iter_lineage(lineage)).channels;
    channels.is_some_and(|channels| channels.http)
}

/// Returns whether a Kubernetes login may always issue `command`: drafts, comments, rollouts, activations and
/// administration. The node also lets it decide a request that has no object. The rest must use Kubernetes objects,
/// where RBAC and the admission policies apply. This is an allowlist, so new commands are denied.
pub const fn allows_command(command: &Command) -> bool {
    matches!(
        command,
        Command::PutDraft(_)
            | Command::DeleteDraft(_)
            | Command::AddComment(_)
            | Command::DismissApproval(_)
            | Command::DecideRollout(_)
            | Command::ActivateStandby(_)
            | Command::RequestErasure(_)
            | Command::DecideErasure(_)
            | Command::StartReencryption(_)
            | Command::DescribeEntry(_)
            | Command::PutNamespace(_)
            | Command::DeleteNamespace(_)
            | Command::PutSchema(_)
            | Command::DeleteSchema(_)
            | Command::SetIdentity(_)
            | Command::AddStampKey(_)
            | Command::ResetTime(_)
            | Command::IssueApiKey(_)
            | Command::RevokeApiKey(_)
            // An administrative command can open a governance request, so its author must be able to withdraw it.
            | Command::WithdrawRequest(_)
    )
}

#[cfg(test)]
mod tests {
    use super::*;

    const ADMISSION: [u8; 32] = [1; 32];
    const CLIENT: [u8; 32] = [2; 32];
    const OTHER: [u8; 32] = [3; 32];

    fn at(seconds: i64) -> Timestamp {
        Timestamp::from_millis(1_800_000_000_000 + seconds * 1000)
    }

    fn cluster(id: &str) -> ClusterId {
        ClusterId::parse(id).expect("an id")
    }

    fn stamp(username: &str, signer: &[u8; 32]) -> Signed<LoginStatement> {
        let statement = LoginStatement {
            cluster_id: cluster("one"),
            user: StampedUser {
                username: username.to_owned(),
                uid: None,
                groups: vec!["devs".to_owned()],
            },
            public_key: derive_public_key(&CLIENT).to_vec(),
            time: at(0),
        };
        Signed::sign(statement, "k1", &SigningKey::from_bytes(signer))
    }

    fn head(method: &str, target: &str, idempotency_key: Option<&str>) -> RequestHead {
        let header = |name: &str| idempotency_key.filter(|_| name == "idempotency-key").map(str::to_owned);
        RequestHead::new(method, target.to_owned(), header)
    }

    fn token(stamp: Signed<LoginStatement>, key: &[u8; 32]) -> LoginToken {
        let signed = LoginToken::sign(stamp, key, (head("PUT", "/a", Some("1")), b"body"), at(0));
        LoginToken::parse(&signed.encode()).expect("it parses")
    }

    fn stamp_key(not_after: i64) -> StampKey {
        StampKey {
            key_id: "k1".to_owned(),
            public_key: derive_public_key(&ADMISSION).to_vec(),
            not_after: at(not_after),
        }
    }

    #[test]
    fn login_requires_trusted_stamp_and_private_key() {
        let (key, one) = (stamp_key(9_000), cluster("one"));
        let verify = |token: &LoginToken, now| token.verify(&one, Some(&key), at(now));
        let good = token(stamp("ada", &ADMISSION), &CLIENT);
        assert_eq!(verify(&good, 599), Ok(good.stamp.statement.user.actor()));
        assert_eq!(verify(&good, 600), Err(LoginTokenError::Expired));
        assert_eq!(verify(&good, -61), Err(LoginTokenError::Expired));
        let elsewhere = good.verify(&cluster("two"), Some(&key), at(0));
        assert_eq!(elsewhere, Err(LoginTokenError::OtherCluster));
        for key in [None, Some(&stamp_key(4))] {
            assert_eq!(good.verify(&one, key, at(5)), Err(LoginTokenError::UntrustedKey));
        }
        let moved_proof = LoginToken {
            stamp: stamp("bob", &ADMISSION),
            ..good.clone()
        };
        let mut edited_proof = good;
        edited_proof.proof.statement.time = at(1);
        for (token, error) in [
            (token(stamp("ada", &OTHER), &CLIENT), LoginTokenError::BadStamp),
            (token(stamp("ada", &ADMISSION), &OTHER), LoginTokenError::BadProof),
            (moved_proof, LoginTokenError::BadProof),
            (edited_proof, LoginTokenError::BadProof),
            (token(stamp("a\nb", &ADMISSION), &CLIENT), LoginTokenError::Malformed),
        ] {
            assert_eq!(verify(&token, 0), Err(error));
        }
    }

    #[test]
    fn proof_covers_one_request_for_one_minute() {
        let token = token(stamp("ada", &ADMISSION), &CLIENT);
        let is_fresh = [-61, -60, 60, 61].map(|now| token.check_fresh(at(now)).is_ok());
        assert_eq!(is_fresh, [false, true, true, false]);
        assert_eq!(token.check_head(&head("PUT", "/a", Some("1"))), Ok(()));
        for other in [
            head("DELETE", "/a", Some("1")),
            head("PUT", "/a?b", Some("1")),
            head("PUT", "/a", None),
            RequestHead::new("PUT", "/a".to_owned(), |name| {
                name.starts_with('i').then(|| "1".to_owned())
            }),
        ] {
            assert_eq!(token.check_head(&other), Err(LoginTokenError::OtherRequest));
        }
        assert_eq!(token.check_body(b"body"), Ok(()));
        assert_eq!(token.check_body(b""), Err(LoginTokenError::OtherRequest));
    }

    #[test]
    fn malformed_tokens_are_rejected() {
        for text in [
            "",
            "a.b.c",
            "confman-login.",
            "confman-login.e30.e30",
            "confman-login.!.!",
        ] {
            assert_eq!(LoginToken::parse(text), Err(LoginTokenError::Malformed), "{text}");
        }
    }
}
