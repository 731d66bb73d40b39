//! Encryption of secret values. Values are encrypted before they enter the Raft log and decrypted on read. Secrets get
//! keyed (HMAC) digests, so that a digest cannot be used to guess the value.
//!
//! The envelope is a 12-byte nonce, the AES-256-GCM ciphertext and a 16-byte tag. The value's namespace, key and type
//! are authenticated as associated data, so an envelope copied elsewhere fails to decrypt.

mod reload;

use std::borrow::Cow;
use std::collections::BTreeMap;
use std::path::Path;
use std::sync::Arc;

use arc_swap::ArcSwapOption;
use base64::Engine as _;
use base64::engine::general_purpose::STANDARD;
use confman_core::digest::Digest;
use confman_core::ids::{ConfigKey, NamespacePath};
use confman_core::schema::KeyRules;
pub(crate) use confman_core::validation_error::SecretError;
use confman_core::value::{ConfigValue, ValueType};
use ring::aead::{AES_256_GCM, Aad, LessSafeKey, NONCE_LEN, Nonce, UnboundKey};
use ring::hmac;

pub(crate) use self::reload::VoterKeySource;

/// Maximum number of keys in the file, counting the current key and those kept only for decryption.
const MAX_KEYS: usize = 16;
const MAX_FILE_BYTES: u64 = 64 * 1024;

/// An error loading the encryption key file. Messages never contain key material.
#[derive(Debug, thiserror::Error)]
pub(crate) enum KeysError {
    #[error("the encryption keys cannot be read from {path}")]
    Read { path: String, source: std::io::Error },
    /// A line is malformed. `line` is 1-based.
    #[error(
        "line {line} of the encryption keys must be NAME:BASE64 with a key of 32 bytes, and a name of 1 to 64 \
         letters, digits, dots, dashes or underscores"
    )]
    Line { line: usize },
    /// The file is empty, too large, has too many keys or repeats a name.
    #[error("the encryption keys must be 1 to {MAX_KEYS} lines with different names")]
    Count,
}

struct EncryptionKey {
    cipher: LessSafeKey,
    digest_key: hmac::Key,
}

/// The node's encryption keys, reloaded when their file changes. All nodes use the same keys. Cheap to clone.
#[derive(Clone, Default)]
pub struct Secrets {
    keys: Arc<ArcSwapOption<EncryptionKeySet>>,
}

struct EncryptionKeySet {
    /// The key names in file order; never empty.
    names: Vec<String>,
    /// Name of the key used for encryption.
    current: String,
    by_name: BTreeMap<String, EncryptionKey>,
    /// Digest of the file's contents.
    fingerprint: Digest,
}

/// The namespace and key of a value, to which its ciphertext is bound.
#[derive(Clone, Copy)]
pub struct KeyPath<'a> {
    pub namespace: &'a NamespacePath,
    pub key: &'a ConfigKey,
}

impl EncryptionKeySet {
    /// Reads a file of `NAME:BASE64` lines. The first key encrypts; all of them decrypt.
    fn read(path: &Path) -> Result<Self, KeysError> {
        let failed = |source| KeysError::Read {
            path: path.display().to_string(),
            source,
        };
        if std::fs::metadata(path).map_err(failed)?.len() > MAX_FILE_BYTES {
            return Err(KeysError::Count);
        }
        Self::parse(&std::fs::read_to_string(path).map_err(failed)?)
    }

    fn parse(text: &str) -> Result<Self, KeysError> {
        let (mut names, mut by_name) = (Vec::new(), BTreeMap::new());
        for (index, line) in text.lines().enumerate().filter(|(_, line)| !line.trim().is_empty()) {
            let (name, key) = parse_line(line.trim()).ok_or(KeysError::Line { line: index + 1 })?;
            names.push(name.clone());
            if by_name.insert(name, key).is_some() {
                return Err(KeysError::Count);
            }
        }
        let current = names.first().filter(|_| names.len() <= MAX_KEYS).cloned();
        Ok(Self {
            current: current.ok_or(KeysError::Count)?,
            names,
            by_name,
            fingerprint: Digest::of(text.as_bytes()),
        })
    }

    fn current(&self) -> Result<(&str, &EncryptionKey), SecretError> {
        let key = self.by_name.get(&self.current).ok_or(SecretError::NoKey)?;
        Ok((&self.current, key))
    }
}

impl Secrets {
    /// The name of the key used for encryption; `None` if no keys are loaded.
    pub(crate) fn current_key_name(&self) -> Option<String> {
        self.keys.load().as_ref().map(|keys| keys.current.clone())
    }

    /// A digest that changes whenever the key file does.
    pub(crate) fn fingerprint(&self) -> Option<Digest> {
        self.keys.load().as_ref().map(|keys| keys.fingerprint)
    }

    /// The names of all loaded keys, in file order.
    pub(crate) fn key_names(&self) -> Vec<String> {
        self.keys().map_or_default(|keys| keys.names.clone())
    }

    fn keys(&self) -> Result<Arc<EncryptionKeySet>, SecretError> {
        self.keys.load_full().ok_or(SecretError::NoKey)
    }

    /// Encrypts `value` if `rules` mark it as `encrypted`, or gives it a keyed digest if they mark it only as
    /// `sensitive`.
    pub(crate) fn protect(
        &self,
        path: KeyPath<'_>,
        value: &mut ConfigValue,
        rules: &KeyRules,
    ) -> Result<(), SecretError> {
        if rules.encrypted {
            *value = self.encrypt(path, value.clone())?;
        } else if rules.sensitive {
            *value = self.add_keyed_digest(value.clone())?;
        }
        Ok(())
    }

    /// Decrypts `value`, or returns it unchanged if it is not encrypted or cannot be decrypted.
    pub(crate) fn decrypt_or_original<'v>(
        &self,
        namespace: &NamespacePath,
        key: &ConfigKey,
        value: &'v ConfigValue,
    ) -> Cow<'v, ConfigValue> {
        let path = KeyPath { namespace, key };
        let plaintext = value.is_encrypted().then(|| self.decrypt(path, value));
        plaintext.and_then(Result::ok).map_or(Cow::Borrowed(value), Cow::Owned)
    }

    /// Encrypts `value` with the current key. Secret references and already encrypted values are returned unchanged.
    pub(crate) fn encrypt(&self, key_path: KeyPath<'_>, value: ConfigValue) -> Result<ConfigValue, SecretError> {
        if value.value_type() == ValueType::SecretRef || value.is_encrypted() {
            return Ok(value);
        }
        let keys = self.keys()?;
        let (name, key) = keys.current()?;
        let mut nonce = [0; NONCE_LEN];
        getrandom::fill(&mut nonce).map_err(|_| SecretError::NoRandomness)?;
        let aad = Aad::from(associated_data(key_path, value.value_type()));
        let mut ciphertext = value.canonical_bytes().to_vec();
        key.cipher
            .seal_in_place_append_tag(Nonce::assume_unique_for_key(nonce), aad, &mut ciphertext)
            .map_err(|_| SecretError::Damaged)?;
        let envelope = [nonce.as_slice(), &ciphertext].concat();
        let digest = keyed_digest(key, &value);
        value
            .with_envelope(envelope, name, digest)
            .map_err(|_| SecretError::Damaged)
    }

    /// Encrypts a stored `value`, plain or not, with the current key, and keeps its digest.
    pub(crate) fn reencrypt(&self, key_path: KeyPath<'_>, value: &ConfigValue) -> Result<ConfigValue, SecretError> {
        let bytes = self.decrypt(key_path, value)?.canonical_bytes().to_vec();
        let plain = ConfigValue::from_stored(value.value_type(), bytes).map_err(|_| SecretError::Damaged)?;
        Ok(self.encrypt(key_path, plain)?.with_digest_of(value))
    }

    /// Gives `value` an HMAC digest under the current key, for values that are sensitive but not encrypted.
    pub(crate) fn add_keyed_digest(&self, value: ConfigValue) -> Result<ConfigValue, SecretError> {
        if value.value_type() == ValueType::SecretRef || value.protection().is_some() {
            return Ok(value);
        }
        let keys = self.keys()?;
        let (name, key) = keys.current()?;
        let digest = keyed_digest(key, &value);
        value.with_keyed_digest(name, digest).map_err(|_| SecretError::Damaged)
    }

    /// Decrypts `value`. Unencrypted values are returned unchanged.
    pub fn decrypt(&self, key_path: KeyPath<'_>, value: &ConfigValue) -> Result<ConfigValue, SecretError> {
        let Some(protection) = value.protection().filter(|protection| protection.is_sealed) else {
            return Ok(value.clone());
        };
        let keys = self.keys()?;
        let key = keys.by_name.get(&protection.key_id).ok_or(SecretError::UnknownKey)?;
        let (nonce, ciphertext) = value
            .canonical_bytes()
            .split_first_chunk::<NONCE_LEN>()
            .ok_or(SecretError::Damaged)?;
        let aad = Aad::from(associated_data(key_path, value.value_type()));
        let mut ciphertext = ciphertext.to_vec();
        let plain = key
            .cipher
            .open_in_place(Nonce::assume_unique_for_key(*nonce), aad, &mut ciphertext)
            .map_err(|_| SecretError::Damaged)?;
        ConfigValue::from_stored(value.value_type(), plain.to_vec()).map_err(|_| SecretError::Damaged)
    }
}

fn parse_line(line: &str) -> Option<(String, EncryptionKey)> {
    let (name, text) = line.split_once(':')?;
    let is_name_char = |byte: u8| byte.is_ascii_alphanumeric() || matches!(byte, b'.' | b'_' | b'-');
    if !(1..=64).contains(&name.len()) || !name.bytes().all(is_name_char) {
        return None;
    }
    let key = STANDARD.decode(text).ok()?;
    // Derive a separate digest key, so that the encryption key is never used for two purposes.
    let derived = hmac::sign(&hmac::Key::new(hmac::HMAC_SHA256, &key), b"confman.io/digest-key/v1");
    let cipher = LessSafeKey::new(UnboundKey::new(&AES_256_GCM, &key).ok()?);
    let digest_key = hmac::Key::new(hmac::HMAC_SHA256, derived.as_ref());
    Some((name.to_owned(), EncryptionKey { cipher, digest_key }))
}

fn associated_data(key_path: KeyPath<'_>, value_type: ValueType) -> Vec<u8> {
    let path = key_path.namespace.join(key_path.key);
    format!("confman.io/sealed/v1\n{path}\n{value_type}").into_bytes()
}

fn keyed_digest(key: &EncryptionKey, value: &ConfigValue) -> Digest {
    let mut context = hmac::Context::with_key(&key.digest_key);
    context.update(value.value_type().to_string().as_bytes());
    context.update(&[0]);
    context.update(value.canonical_bytes());
    let mut bytes = [0; 32];
    bytes.copy_from_slice(context.sign().as_ref());
    Digest::from_bytes(bytes)
}

#[cfg(test)]
mod tests {
    use super::*;

    const OLD: &str = "old:AAECAwQFBgcICQoLDA0ODxAREhMUFRYXGBkaGxwdHh8=";
    const NEW: &str = "new:HxwdGhsYGRYXFBUSExAREA8ODQwLCgkIBwYFBAMCAQA=";

    fn secrets(text: &str) -> Secrets {
        let keys = EncryptionKeySet::parse(text).expect("keys");
        let keys = Arc::new(ArcSwapOption::from(Some(Arc::new(keys))));
        Secrets { keys }
    }

    fn namespace_and_key(key: &str) -> (NamespacePath, ConfigKey) {
        let namespace = NamespacePath::parse("/payments").expect("a path");
        (namespace, ConfigKey::parse(key).expect("a key"))
    }

    #[test]
    fn encrypted_value_decrypts_only_at_its_key_path() {
        let secrets = secrets(OLD);
        let (namespace, key) = &namespace_and_key("token");
        let at = KeyPath { namespace, key };
        let plain = ConfigValue::from_text("hunter2").expect("a value");
        let sealed = secrets.encrypt(at, plain.clone()).expect("it encrypts");
        let bytes = sealed.canonical_bytes();
        assert!(!bytes.windows(7).any(|window| window == b"hunter2"));
        assert_eq!(secrets.decrypt(at, &sealed), Ok(plain.clone()));
        let (_, other) = namespace_and_key("other");
        let elsewhere = KeyPath { key: &other, ..at };
        assert_eq!(secrets.decrypt(elsewhere, &sealed), Err(SecretError::Damaged));
        let again = secrets.encrypt(at, plain.clone()).expect("it encrypts");
        assert_ne!(again.canonical_bytes(), bytes, "the nonce is random");
        assert_eq!(again.digest(), sealed.digest(), "the digest is deterministic");
        assert_ne!(sealed.digest(), plain.digest(), "the digest is keyed");
    }

    #[test]
    fn old_value_decrypts_while_old_key_is_listed() {
        let before = secrets(OLD);
        let both = secrets(&format!("{NEW}\n{OLD}\n"));
        let after = secrets(NEW);
        let (namespace, key) = &namespace_and_key("token");
        let at = KeyPath { namespace, key };
        let plain = ConfigValue::from_json_text("{\"a\":1}").expect("a value");
        let sealed = before.encrypt(at, plain.clone()).expect("it encrypts");
        assert_eq!(both.decrypt(at, &sealed), Ok(plain.clone()));
        assert_eq!(after.decrypt(at, &sealed), Err(SecretError::UnknownKey));
        assert_eq!(Secrets::default().decrypt(at, &sealed), Err(SecretError::NoKey));
        let renewed = both.encrypt(at, plain.clone()).expect("it encrypts");
        assert_eq!(after.decrypt(at, &renewed), Ok(plain));
    }

    #[test]
    fn invalid_key_file_is_rejected_without_leaking_content() {
        for bad in [
            "",
            "\n",
            "short:AAEC",
            "AAECAwQFBgcICQoLDA0ODxAREhMUFRYXGBkaGxwdHh8=",
            "a b:AAAA",
            &format!("{OLD}\n{OLD}"),
        ] {
            let error = EncryptionKeySet::parse(bad).err().expect("refused").to_string();
            assert!(!error.contains("AAEC"), "{error}");
        }
    }
}
