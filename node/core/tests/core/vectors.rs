//! Checks digests and stamps against shared test vectors that an independent implementation computed.

use base64::Engine as _;
use base64::engine::general_purpose::STANDARD;
use confman_core::cluster::StampKey;
use confman_core::digest::Digest;
use confman_core::ids::{ClusterId, ConfigKey, NamespacePath, Timestamp};
use confman_core::namespace::{Governance, NamespaceSettings, governance_digest};
use confman_core::publish_request::{KeyChangeContent, Operation, RequestSpec, content_digest, spec_digest};
use confman_core::stamp::{
    GovernanceStatement, RequesterStatement, ReviewStatement, Signed, StampKeyStatement, Statement, stamp_digest,
};
use confman_core::value::{ConfigValue, canonical_json_text};
use confman_core::webhook::WebhookTarget;
use ed25519_dalek::SigningKey;
use serde::Deserialize;
use serde::de::DeserializeOwned;

const DIGESTS: &str = include_str!("../../../api/testdata/digest-vectors.json");
const STAMPS: &str = include_str!("../../../api/testdata/stamp-vectors.json");

#[derive(Deserialize)]
struct DigestVectors {
    canonical: Vec<CanonicalVector>,
    values: Vec<ValueVector>,
    contents: Vec<ContentVector>,
    specs: Vec<SpecVector>,
    governances: Vec<GovernanceVector>,
}

#[derive(Deserialize)]
struct CanonicalVector {
    text: String,
    canonical: String,
}

#[derive(Deserialize)]
struct ValueVector {
    value: ConfigValue,
    digest: Digest,
}

#[derive(Deserialize)]
struct ContentVector {
    content: OwnedContent,
    digest: Digest,
}

#[derive(Deserialize)]
#[serde(rename_all = "camelCase", deny_unknown_fields)]
struct OwnedContent {
    cluster_id: ClusterId,
    namespace: NamespacePath,
    key: ConfigKey,
    operation: Operation,
    value_digest: Option<Digest>,
    base_version: u64,
    #[serde(default)]
    to_version: Option<u64>,
}

#[derive(Deserialize)]
struct SpecVector {
    spec: RequestSpec,
    digest: Digest,
}

#[derive(Deserialize)]
struct GovernanceVector {
    governance: Governance,
    #[serde(default)]
    webhooks: Vec<WebhookTarget>,
    digest: Digest,
}

#[derive(Deserialize)]
#[serde(rename_all = "camelCase")]
struct StampVectors {
    seed_hex: String,
    public_key: String,
    stamps: Vec<StampVector>,
}

#[derive(Deserialize)]
struct StampVector {
    kind: String,
    signed: serde_json::Value,
    message: String,
    digest: Digest,
}

fn digests() -> DigestVectors {
    serde_json::from_str(DIGESTS).expect("the file has the shape above")
}

#[test]
fn canonical_json_matches_vectors() {
    for vector in digests().canonical {
        assert_eq!(canonical_json_text(&vector.text).as_ref(), Ok(&vector.canonical));
    }
}

#[test]
fn value_digests_match_vectors() {
    for vector in digests().values {
        assert_eq!(vector.value.digest(), vector.digest, "{:?}", vector.value);
    }
}

#[test]
fn content_digests_match_vectors() {
    for ContentVector { content, digest } in digests().contents {
        let computed = content_digest(&KeyChangeContent {
            cluster_id: &content.cluster_id,
            namespace: &content.namespace,
            key: &content.key,
            operation: content.operation,
            value_digest: content.value_digest,
            base_version: content.base_version,
            to_version: content.to_version,
        });
        assert_eq!(computed, digest, "{} in {}", content.key, content.namespace);
    }
}

#[test]
fn spec_digests_match_vectors() {
    for vector in digests().specs {
        assert_eq!(spec_digest(&vector.spec), vector.digest, "{:?}", vector.spec);
    }
}

#[test]
fn governance_digests_match_vectors() {
    for vector in digests().governances {
        let settings = NamespaceSettings {
            webhooks: vector.webhooks,
            ..NamespaceSettings::from_governance(vector.governance)
        };
        assert_eq!(governance_digest(&settings), vector.digest);
    }
}

#[test]
fn stamps_match_vectors() {
    let vectors: StampVectors = serde_json::from_str(STAMPS).expect("the file has the shape above");
    let seed: Vec<u8> = (0..32).collect();
    assert_eq!(vectors.seed_hex, hex::encode(&seed));
    let signing = SigningKey::from_bytes(&seed.try_into().expect("32 bytes"));
    let public = STANDARD.decode(&vectors.public_key).expect("base64");
    let mut kinds = Vec::new();
    for stamp in &vectors.stamps {
        kinds.push(stamp.kind.as_str());
        match stamp.kind.as_str() {
            RequesterStatement::KIND => check::<RequesterStatement>(stamp, &signing, &public),
            ReviewStatement::KIND => check::<ReviewStatement>(stamp, &signing, &public),
            GovernanceStatement::KIND => check::<GovernanceStatement>(stamp, &signing, &public),
            StampKeyStatement::KIND => check::<StampKeyStatement>(stamp, &signing, &public),
            other => unreachable!("there are no {other}"),
        }
    }
    kinds.dedup();
    assert_eq!(kinds.len(), 4, "one of each kind: {kinds:?}");
}

fn check<S: Statement + DeserializeOwned>(stamp: &StampVector, signing: &SigningKey, public: &[u8]) {
    let signed: Signed<S> = serde_json::from_value(stamp.signed.clone()).expect("a stamp of this kind");
    let key = StampKey {
        key_id: signed.key_id.clone(),
        public_key: public.to_vec(),
        not_after: Timestamp::default(),
    };
    assert_eq!(signed.verify(&key), Ok(()), "{}", stamp.kind);
    assert_eq!(stamp_digest(&signed), stamp.digest, "{}", stamp.kind);
    assert_eq!(signed.statement.message(), stamp.message.as_bytes(), "{}", stamp.kind);
    // Ed25519 is deterministic (RFC 8032 section 5.1.6).
    let again = Signed::sign(signed.statement, &signed.key_id, signing);
    assert_eq!(again.signature, signed.signature, "{}", stamp.kind);
}
