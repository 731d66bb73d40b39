//! Parses and verifies compact JWS tokens (RFC 7515) against JWK sets (RFC 7517). Only a fixed list of public-key
//! algorithms is supported, which rules out `none` and confusion with HMAC secrets.

use std::ops::RangeInclusive;

use base64::Engine as _;
use base64::engine::general_purpose::URL_SAFE_NO_PAD;
use confman_api::limits;
use confman_core::identity::SigningAlgorithm;
use confman_core::value::canonical_json_text;
use jsonwebtoken::jwk::{AlgorithmParameters, EllipticCurve, Jwk, KeyAlgorithm, PublicKeyUse};
use jsonwebtoken::{Algorithm, AlgorithmFamily, DecodingKey, crypto};
use serde::Deserialize;
use serde_json::{Map, Value};

/// Maximum number of keys used from one JWKS; the rest are ignored.
const MAX_KEYS: usize = 64;
/// Maximum number of keys tried for one token. A token without a `kid` could otherwise match every key.
const MAX_KEYS_TRIED: usize = 8;
const MAX_KEY_ID_BYTES: usize = 256;
/// Accepted RSA modulus lengths: 2048 to 8192 bits. `jsonwebtoken` alone would accept 1024 bits.
const RSA_MODULUS_BYTES: RangeInclusive<usize> = 256..=1024;

#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub(crate) enum JwsError {
    #[error("the token is longer than {}", limits::TOKEN.format_value())]
    TooLong,
    /// The token does not have three base64url parts, or its header or payload is not a JSON object with unique
    /// members.
    #[error("the token is not a signed JSON Web Token: {0}")]
    Malformed(&'static str),
    /// The algorithm is not allowed, or does not match the key.
    #[error("the signature algorithm of the token is not allowed")]
    Algorithm,
    /// The token's signing key is not in the key set. Fetching the set again may help.
    #[error("the token is signed with a key that its issuer does not publish")]
    UnknownKey,
    #[error("the signature of the token does not verify")]
    Signature,
}

/// A parsed but unverified JWT.
#[derive(Debug)]
pub(crate) struct Token<'t> {
    algorithm: SigningAlgorithm,
    key_id: Option<String>,
    signing_input: &'t str,
    signature: &'t str,
    claims: Map<String, Value>,
}

#[derive(Deserialize)]
struct Header {
    alg: String,
    kid: Option<String>,
    /// Critical extensions. None is supported, so a token with this member is rejected.
    crit: Option<Value>,
}

impl<'t> Token<'t> {
    pub(crate) fn parse(text: &'t str) -> Result<Self, JwsError> {
        if text.len() > limits::TOKEN.value {
            return Err(JwsError::TooLong);
        }
        let (signing_input, signature) = text.rsplit_once('.').ok_or(JwsError::Malformed("it has no parts"))?;
        let (header, payload) = signing_input
            .split_once('.')
            .filter(|(_, payload)| !payload.contains('.'))
            .ok_or(JwsError::Malformed("it does not have three parts"))?;
        let header: Header = serde_json::from_value(Value::Object(decode_json_object(header)?))
            .map_err(|_| JwsError::Malformed("its header has no algorithm as text"))?;
        if header.crit.is_some() {
            return Err(JwsError::Malformed("its header asks for an extension"));
        }
        if header.kid.as_ref().is_some_and(|id| id.len() > MAX_KEY_ID_BYTES) {
            return Err(JwsError::Malformed("the id of its key is too long"));
        }
        let algorithm = serde_json::from_value(Value::String(header.alg)).map_err(|_| JwsError::Algorithm)?;
        decode_base64url(signature)?;
        Ok(Self {
            algorithm,
            key_id: header.kid,
            signing_input,
            signature,
            claims: decode_json_object(payload)?,
        })
    }

    /// Returns a claim without checking the token's signature, so the value must not be trusted.
    pub(crate) fn unverified_claim(&self, claim: &str) -> Option<&Value> {
        self.claims.get(claim)
    }

    /// Returns the claims if one of `keys` signed the token with an `allowed` algorithm.
    pub(crate) fn verify(&self, allowed: &[SigningAlgorithm], keys: &KeySet) -> Result<&Map<String, Value>, JwsError> {
        if !allowed.contains(&self.algorithm) {
            return Err(JwsError::Algorithm);
        }
        let candidates: Vec<&PublicKey> = match &self.key_id {
            Some(id) => keys.keys.iter().filter(|key| key.id.as_ref() == Some(id)).collect(),
            None => keys.keys.iter().collect(),
        };
        if candidates.is_empty() {
            return Err(JwsError::UnknownKey);
        }
        let algorithm = to_jwt_algorithm(self.algorithm);
        let compatible: Vec<_> = candidates.into_iter().filter(|key| key.supports(algorithm)).collect();
        if compatible.is_empty() {
            return Err(JwsError::Algorithm);
        }
        let message = self.signing_input.as_bytes();
        let verifies = |key| crypto::verify(self.signature, message, key, algorithm).unwrap_or(false);
        let tried = compatible.into_iter().take(MAX_KEYS_TRIED);
        if tried.filter_map(|key| key.key.as_ref()).any(verifies) {
            return Ok(&self.claims);
        }
        Err(JwsError::Signature)
    }
}

const fn to_jwt_algorithm(algorithm: SigningAlgorithm) -> Algorithm {
    match algorithm {
        SigningAlgorithm::Rs256 => Algorithm::RS256,
        SigningAlgorithm::Rs384 => Algorithm::RS384,
        SigningAlgorithm::Rs512 => Algorithm::RS512,
        SigningAlgorithm::Ps256 => Algorithm::PS256,
        SigningAlgorithm::Ps384 => Algorithm::PS384,
        SigningAlgorithm::Ps512 => Algorithm::PS512,
        SigningAlgorithm::Es256 => Algorithm::ES256,
        SigningAlgorithm::Es384 => Algorithm::ES384,
        SigningAlgorithm::EdDsa => Algorithm::EdDSA,
    }
}

fn decode_base64url(part: &str) -> Result<Vec<u8>, JwsError> {
    let decoded = URL_SAFE_NO_PAD.decode(part);
    decoded.map_err(|_| JwsError::Malformed("a part is not base64url"))
}

/// Decodes a JSON object. Rejects duplicate members, which different parsers could resolve differently.
fn decode_json_object(part: &str) -> Result<Map<String, Value>, JwsError> {
    let text = String::from_utf8(decode_base64url(part)?).map_err(|_| JwsError::Malformed("a part is not UTF-8"))?;
    let strict =
        canonical_json_text(&text).map_err(|_| JwsError::Malformed("a part is not JSON, or has a member twice"))?;
    match serde_json::from_str(&strict) {
        Ok(Value::Object(object)) => Ok(object),
        Ok(_) | Err(_) => Err(JwsError::Malformed("a part is not a JSON object")),
    }
}

#[derive(Debug, Default)]
pub(crate) struct KeySet {
    keys: Vec<PublicKey>,
}

#[derive(Debug)]
struct PublicKey {
    id: Option<String>,
    /// The algorithms that the key's type and curve support.
    algorithms: &'static [Algorithm],
    /// The JWK's `alg`, which restricts the key to one algorithm.
    declared_algorithm: Option<KeyAlgorithm>,
    /// The verification key, or `None` if its length is invalid. No signature is accepted in that case.
    key: Option<DecodingKey>,
}

/// The text is not a JWKS, or contains no usable key.
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
#[error("there is no usable public key in the JWKS")]
pub(crate) struct KeySetError;

#[derive(Deserialize)]
struct Jwks {
    keys: Vec<Value>,
}

impl KeySet {
    /// Parses a JWKS, skipping encryption keys, symmetric keys and unknown key types.
    pub(crate) fn parse(text: &str) -> Result<Self, KeySetError> {
        let jwks: Jwks = serde_json::from_str(text).map_err(|_| KeySetError)?;
        let usable = jwks.keys.into_iter().filter_map(parse_public_key);
        let keys: Vec<_> = usable.take(MAX_KEYS).collect();
        if keys.is_empty() {
            return Err(KeySetError);
        }
        Ok(Self { keys })
    }

    /// Adds the keys of `other` whose ID is not in this set yet.
    #[must_use]
    pub(crate) fn merge(mut self, mut other: Self) -> Self {
        other
            .keys
            .retain(|new| new.id.is_none() || self.keys.iter().all(|key| key.id != new.id));
        self.keys.append(&mut other.keys);
        self
    }
}

fn parse_public_key(mut value: Value) -> Option<PublicKey> {
    // Drop the JWK members that are never used, so that a malformed one does not make the whole key unreadable.
    value
        .as_object_mut()?
        .retain(|name, _| name != "key_ops" && !name.starts_with("x5"));
    let jwk: Jwk = serde_json::from_value(value).ok()?;
    if !matches!(jwk.common.public_key_use, None | Some(PublicKeyUse::Signature)) {
        return None;
    }
    let length = |part: &str| decode_base64url(part).ok().map(|bytes| bytes.len());
    let (algorithms, key): (&[Algorithm], _) = match &jwk.algorithm {
        AlgorithmParameters::RSA(rsa) => {
            let (modulus, exponent) = (decode_unsigned(&rsa.n)?, decode_unsigned(&rsa.e)?);
            let is_valid = RSA_MODULUS_BYTES.contains(&modulus.len()) && !exponent.is_empty();
            let key = is_valid.then(|| DecodingKey::from_rsa_raw_components(&modulus, &exponent));
            (AlgorithmFamily::Rsa.algorithms(), key)
        }
        AlgorithmParameters::EllipticCurve(point) => match (&point.curve, length(&point.x)?, length(&point.y)?) {
            (EllipticCurve::P256, 32, 32) => (&[Algorithm::ES256], DecodingKey::from_jwk(&jwk).ok()),
            (EllipticCurve::P384, 48, 48) => (&[Algorithm::ES384], DecodingKey::from_jwk(&jwk).ok()),
            _ => return None,
        },
        AlgorithmParameters::OctetKeyPair(pair) if pair.curve == EllipticCurve::Ed25519 => {
            // `jsonwebtoken` panics on a shorter key and truncates a longer one.
            let is_valid = length(&pair.x)? == 32;
            let key = DecodingKey::from_jwk(&jwk).ok().filter(|_| is_valid);
            (&[Algorithm::EdDSA], key)
        }
        AlgorithmParameters::OctetKeyPair(_) | AlgorithmParameters::OctetKey(_) | AlgorithmParameters::Other(_) | _ => {
            return None;
        }
    };
    Some(PublicKey {
        id: jwk.common.key_id,
        algorithms,
        declared_algorithm: jwk.common.key_algorithm,
        key,
    })
}

/// Decodes a big-endian integer and strips its leading zeros.
fn decode_unsigned(part: &str) -> Option<Vec<u8>> {
    // Some providers pad the numbers of their keys.
    let bytes = decode_base64url(part.trim_end_matches('=')).ok()?;
    Some(bytes.into_iter().skip_while(|byte| *byte == 0).collect())
}

impl PublicKey {
    fn supports(&self, algorithm: Algorithm) -> bool {
        self.algorithms.contains(&algorithm) && self.declared_algorithm.is_none_or(|only| only == algorithm.into())
    }
}

#[cfg(test)]
mod tests {
    use confman_oidc_testing::Signer;
    use serde_json::json;

    use super::*;

    fn verify(token: &str, jwk: &Value) -> Result<(), JwsError> {
        let keys = KeySet::parse(&json!({"keys": [jwk]}).to_string()).expect("a key set");
        let token = Token::parse(token)?;
        token.verify(&[token.algorithm], &keys).map(drop)
    }

    #[test]
    fn each_algorithm_accepts_only_valid_signatures() {
        for algorithm in [
            "RS256", "RS384", "RS512", "PS256", "PS384", "PS512", "ES256", "ES384", "EdDSA",
        ] {
            let signer = Signer::new(algorithm, "one");
            let [token, other] = ["ada", "root"].map(|name| signer.token(&json!({"sub": name})));
            assert_eq!(verify(&token, &signer.jwk()), Ok(()), "{algorithm}");
            let signature = token.rsplit_once('.').expect("parts").1;
            let message = other.rsplit_once('.').expect("parts").0;
            for signature in [signature, "", "AAAA"] {
                let verified = verify(&format!("{message}.{signature}"), &signer.jwk());
                assert_eq!(verified, Err(JwsError::Signature), "{algorithm}");
            }
        }
    }

    #[test]
    fn key_is_restricted_to_declared_algorithm() {
        let signer = Signer::new("PS256", "one");
        let mut jwk = signer.jwk();
        jwk["alg"] = json!("RS256");
        assert_eq!(verify(&signer.token(&json!({})), &jwk), Err(JwsError::Algorithm));
    }

    #[test]
    fn leading_zeros_padding_and_malformed_unused_members_are_tolerated() {
        let signer = Signer::rs256("one");
        let mut jwk = signer.jwk();
        let modulus = decode_base64url(jwk["n"].as_str().expect("text")).expect("base64url");
        jwk["n"] = json!(URL_SAFE_NO_PAD.encode([vec![0], modulus].concat()) + "=");
        jwk["x5c"] = json!("not a list");
        assert_eq!(verify(&signer.token(&json!({})), &jwk), Ok(()));
    }

    #[test]
    fn rsa_1024_signature_is_rejected() {
        let modulus = "opHSXXXGJdjt3-su_1BwWcHC1KlGRWMneBwdap-AAe_ju8iqQbKiGt3srHr2Pb9s0vQW36N-YhPtZDS5dN60E93Lv9\
            xJExKILOHPaSxlTLibrexYH6gNuudJER_aAJk9r0IiiWJwHHyqceRwnVYVUBTNM2tl06PtevE56sB8_TU";
        let token = "eyJhbGciOiJSUzI1NiJ9.e30.AZ05u8RxzmN6UAnPZv8_bdMx08u6xe1DP9w0xjOspV9zZyaARx10CUk5Q29M-RJMI\
            BBhjlKYX18fOBxiq06yB4WjJNMm-qpgzhWQZ_oQQMSpQaQcdxM0326POnqj7n8Lj2TBFxtPTZGOi1N1oICkFgsky-W\
            yMFx2d-7EijvqBpA";
        let (message, signature) = token.rsplit_once('.').expect("parts");
        let key = DecodingKey::from_rsa_components(modulus, "AQAB").expect("a key");
        assert!(crypto::verify(signature, message.as_bytes(), &key, Algorithm::RS256).expect("an RSA key"));
        let jwk = json!({"kty": "RSA", "n": modulus, "e": "AQAB"});
        assert_eq!(verify(token, &jwk), Err(JwsError::Signature));
    }

    #[test]
    fn ed25519_key_with_wrong_length_verifies_nothing() {
        let signer = Signer::new("EdDSA", "one");
        for length in [0, 31, 33] {
            let mut jwk = signer.jwk();
            let mut key = decode_base64url(jwk["x"].as_str().expect("text")).expect("base64url");
            key.resize(length, 0);
            jwk["x"] = json!(URL_SAFE_NO_PAD.encode(key));
            assert_eq!(verify(&signer.token(&json!({})), &jwk), Err(JwsError::Signature));
        }
    }
}
