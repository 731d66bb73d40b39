//! Represents a namespace's keys and values as the single JSON object that the namespace's schemas validate.

use std::sync::Arc;

use confman_core::ids::ConfigKey;
use confman_core::schema::KeyRules;
use confman_core::value::{ConfigValue, ValueType};
use serde_json::Value;

use super::compact::{CompactJson, Entry, search};

/// Whether a key's JSON is its real value or a placeholder for a secret.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum ValueForm {
    /// The real value, of the given type.
    Plain(ValueType),
    /// A reference to a secret; the JSON is its text.
    Reference,
    /// An encrypted value that was not decrypted. The JSON is a string that changes with the value, such as its digest.
    Sealed,
}

/// One key's value, in the form in which schemas validate it.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct SchemaValue {
    /// The value as JSON. Bytes become a base64 string, and a secret reference becomes its text.
    pub json: Value,
    pub form: ValueForm,
}

impl SchemaValue {
    /// Converts a plain value, a secret reference or an encrypted value. Does not decrypt.
    ///
    /// # Panics
    /// If the value is not canonical JSON, which its constructors rule out.
    pub fn from_value(value: &ConfigValue) -> Self {
        if value.is_encrypted() {
            return Self::encrypted_placeholder(&value.digest().to_string());
        }
        if value.value_type() == ValueType::SecretRef {
            return Self::from_secret_ref(&String::from_utf8_lossy(value.canonical_bytes()));
        }
        let json = match value.json_string() {
            Some(text) => Value::from(text),
            None => serde_json::from_slice(value.canonical_bytes()).expect("a value is canonical JSON"),
        };
        Self {
            json,
            form: ValueForm::Plain(value.value_type()),
        }
    }

    pub(crate) fn from_secret_ref(text: &str) -> Self {
        Self {
            json: Value::from(text),
            form: ValueForm::Reference,
        }
    }

    /// Returns a placeholder for an encrypted value. `identity` must differ whenever the value does.
    pub(crate) fn encrypted_placeholder(identity: &str) -> Self {
        Self {
            json: Value::from(identity),
            form: ValueForm::Sealed,
        }
    }
}

/// A [`SchemaValue`] in a fraction of the memory. Cheap to clone.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct ParsedValue {
    json: Arc<CompactJson>,
    form: ValueForm,
}

impl ParsedValue {
    /// Like [`SchemaValue::from_value`].
    pub fn from_value(value: &ConfigValue) -> Self {
        if value.value_type() == ValueType::Json
            && !value.is_encrypted()
            && let Ok(json) = serde_json::from_slice(value.canonical_bytes())
        {
            return Self::new(json, ValueForm::Plain(ValueType::Json));
        }
        if value.value_type() == ValueType::String
            && !value.is_encrypted()
            && let Some(text) = value.json_string()
        {
            return Self::new(CompactJson::string(&text), ValueForm::Plain(ValueType::String));
        }
        SchemaValue::from_value(value).into()
    }

    fn new(mut json: CompactJson, form: ValueForm) -> Self {
        json.is_binary = form == ValueForm::Plain(ValueType::Binary);
        let json = Arc::new(json);
        Self { json, form }
    }
}

impl From<SchemaValue> for ParsedValue {
    fn from(value: SchemaValue) -> Self {
        Self::new(CompactJson::from(&value.json), value.form)
    }
}

impl ValueForm {
    /// Returns true if the JSON is only a placeholder, so that its shape says nothing about the value. A reference is a
    /// placeholder only at keys that hold secrets; elsewhere its text is the value.
    pub(super) fn is_placeholder(self, rules: &KeyRules) -> bool {
        match self {
            Self::Plain(_) => false,
            Self::Reference => rules.secret_ref || rules.encrypted,
            Self::Sealed => true,
        }
    }
}

/// A namespace's keys and values as the JSON object that schemas validate.
#[derive(Clone, Debug, Default, PartialEq)]
pub struct NamespaceDocument {
    /// Sorted by key.
    entries: Vec<Entry>,
    /// The form of each entry.
    forms: Vec<ValueForm>,
}

impl NamespaceDocument {
    pub fn set(&mut self, key: &ConfigKey, value: SchemaValue) {
        self.replace(key, Some(value.into()));
    }

    pub fn remove(&mut self, key: &ConfigKey) {
        self.replace(key, None);
    }

    /// Sets `key` to `value`, or removes the key if `value` is `None`. Returns the previous value.
    pub fn replace(&mut self, key: &ConfigKey, value: Option<ParsedValue>) -> Option<ParsedValue> {
        let (entries, forms) = (&mut self.entries, &mut self.forms);
        let (json, form) = match (search(entries, key.as_str()), value) {
            (Ok(at), Some(value)) => (
                std::mem::replace(&mut entries[at].1, value.json),
                std::mem::replace(&mut forms[at], value.form),
            ),
            (Ok(at), None) => (entries.remove(at).1, forms.remove(at)),
            (Err(at), Some(value)) => {
                entries.insert(at, (key.as_str().into(), value.json));
                forms.insert(at, value.form);
                return None;
            }
            (Err(_), None) => return None,
        };
        Some(ParsedValue { json, form })
    }

    /// Returns a copy in which `key` is set to `value`, or removed if `value` is `None`.
    #[must_use]
    pub fn with_change(&self, key: &ConfigKey, value: Option<SchemaValue>) -> Self {
        self.with_changes([(key, value)])
    }

    /// Returns a copy with all `changes` applied. A value of `None` removes its key.
    #[must_use]
    pub fn with_changes<'k>(&self, changes: impl IntoIterator<Item = (&'k ConfigKey, Option<SchemaValue>)>) -> Self {
        self.with_parsed(changes.into_iter().map(|(key, value)| (key, value.map(Into::into))))
    }

    /// Like [`Self::with_changes`].
    #[must_use]
    pub fn with_parsed<'k>(&self, changes: impl IntoIterator<Item = (&'k ConfigKey, Option<ParsedValue>)>) -> Self {
        let mut after = self.clone();
        for (key, value) in changes {
            after.replace(key, value);
        }
        after
    }

    pub(super) fn entries(&self) -> &[Entry] {
        &self.entries
    }

    pub(super) fn forms(&self) -> impl Iterator<Item = (&str, ValueForm)> {
        let keys = self.entries.iter().map(|(key, _)| &**key);
        keys.zip(self.forms.iter().copied())
    }

    pub(super) fn get(&self, key: &str) -> Option<(&Arc<CompactJson>, ValueForm)> {
        let at = search(&self.entries, key).ok()?;
        Some((&self.entries[at].1, self.forms[at]))
    }
}

impl FromIterator<(ConfigKey, SchemaValue)> for NamespaceDocument {
    fn from_iter<I: IntoIterator<Item = (ConfigKey, SchemaValue)>>(keys: I) -> Self {
        let mut object = Self::default();
        for (key, value) in keys {
            object.set(&key, value);
        }
        object
    }
}
