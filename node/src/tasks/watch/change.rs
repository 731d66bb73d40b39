//! A change encoded as a server-sent event, and the filters that watchers apply to changes.

use std::sync::{Arc, Weak};

use bytes::Bytes;
use confman_api::limits;
use confman_api::watch::{CHANGE_SET_END_EVENT, COMMENT_EVENT, ChangeKind, ChangeSetEndView, ChangeView};
use confman_core::audit::{AuditAction, AuditEvent};
use confman_core::entry::Version;
use confman_core::ids::{ConfigKey, NamespacePath};
use confman_core::principal::Principal;
use confman_store::{AuditPosition, ReadError, StateReader};
use parking_lot::Mutex;

/// The closing brace of the JSON data and the blank line that terminates the event.
const FRAME_END: &[u8] = b"}\n\n";

/// A change, serialized once and shared by all watchers.
#[derive(Debug)]
pub struct Change {
    /// Position in the audit trail; also the event ID.
    pub at: AuditPosition,
    pub kind: ChangeKind,
    pub namespace: NamespacePath,
    pub key: Option<ConfigKey>,
    /// The end-of-change-set event to send next, if this is the last value of a change set.
    pub end_of_set: Option<Bytes>,
    actor: Principal,
    /// The version number that was published.
    version: Option<u64>,
    /// The serialized event, without the value.
    frame: Bytes,
    /// The serialized event with the value, cached only while some watcher is sending it.
    with_value: Mutex<Option<Weak<[u8]>>>,
}

impl Change {
    /// Serializes an audit event.
    ///
    /// # Panics
    /// Never: serializing a change to memory cannot fail.
    pub(crate) fn from_event(event: &AuditEvent) -> Self {
        let (at, view) = (audit_position(event), ChangeView::from_event(event));
        let kind = ChangeKind::from_action(event.action);
        let is_comment = event.action == AuditAction::RequestCommented;
        let name = if is_comment { COMMENT_EVENT } else { kind.name() };
        let mut frame = format!("id: {}.{}\nevent: {name}\ndata: ", at.index, at.seq).into_bytes();
        serde_json::to_writer(&mut frame, &view).expect("a change serialises to memory");
        frame.extend_from_slice(b"\n\n");
        let last_of_set = view.request.filter(|request| request.remaining == Some(0));
        let end_of_set = last_of_set.map(|request| {
            let data = serde_json::json!(ChangeSetEndView {
                namespace: view.namespace.clone(),
                request: request.id,
            });
            format!(
                "id: {}.{}\nevent: {CHANGE_SET_END_EVENT}\ndata: {data}\n\n",
                at.index, at.seq
            )
            .into()
        });
        Self {
            at,
            end_of_set,
            kind,
            namespace: view.namespace,
            key: view.key,
            actor: event.actor.principal.clone(),
            version: view.version,
            frame: frame.into(),
            with_value: Mutex::new(None),
        }
    }

    /// Returns the serialized event, without the value or the actor.
    pub(crate) fn frame(&self) -> Bytes {
        self.frame.clone()
    }

    pub(crate) fn frame_with_actor(&self) -> Bytes {
        let head = self.frame.strip_suffix(FRAME_END).unwrap_or(&self.frame);
        let actor = serde_json::Value::from(self.actor.to_string()).to_string();
        [head, b",\"actor\":", actor.as_bytes(), FRAME_END].concat().into()
    }

    /// Returns the serialized event with the published value, unless there is none or it is sensitive or too large.
    /// Concurrent senders share one buffer, which is freed when the last of them finishes.
    pub(crate) fn frame_with_value(&self, state: &StateReader) -> Result<Bytes, ReadError> {
        let (ChangeKind::Values, Some(key), Some(number)) = (self.kind, &self.key, self.version) else {
            return Ok(self.frame());
        };
        let mut shared = self.with_value.lock();
        if let Some(bytes) = shared.as_ref().and_then(Weak::upgrade) {
            return Ok(Bytes::from_owner(bytes));
        }
        let version = state.get_version(&self.namespace, key, number)?;
        let Some(frame) = version.and_then(|version| self.encode_with_value(&version)) else {
            return Ok(self.frame());
        };
        let bytes: Arc<[u8]> = frame.into();
        *shared = Some(Arc::downgrade(&bytes));
        Ok(Bytes::from_owner(bytes))
    }

    fn encode_with_value(&self, version: &Version) -> Option<Vec<u8>> {
        let value = version.value.as_ref()?;
        if version.is_secret() || value.canonical_bytes().len() > limits::WATCH_VALUE.value {
            return None;
        }
        let head = self.frame.strip_suffix(FRAME_END)?;
        let value_type = serde_json::to_string(&value.value_type()).ok()?;
        let text = value.to_json_text();
        let fields = format!(",\"type\":{value_type},\"value\":{text}");
        Some([head, fields.as_bytes(), FRAME_END].concat())
    }
}

pub(super) fn audit_position(event: &AuditEvent) -> AuditPosition {
    AuditPosition {
        index: event.position.index,
        seq: event.seq,
    }
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct ChangeKinds {
    pub values: bool,
    pub workflow: bool,
    pub governance: bool,
}

impl ChangeKinds {
    pub(crate) const NONE: Self = Self {
        values: false,
        workflow: false,
        governance: false,
    };
    pub const ALL: Self = Self {
        values: true,
        workflow: true,
        governance: true,
    };
    pub const VALUES: Self = Self {
        values: true,
        ..Self::NONE
    };

    /// Parses a list such as `values,workflow`.
    pub fn parse(text: &str) -> Option<Self> {
        let mut kinds = Self::NONE;
        for name in text.split(',') {
            match ChangeKind::parse(name)? {
                ChangeKind::Values => kinds.values = true,
                ChangeKind::Workflow => kinds.workflow = true,
                ChangeKind::Governance => kinds.governance = true,
            }
        }
        Some(kinds)
    }

    const fn contains(self, kind: ChangeKind) -> bool {
        match kind {
            ChangeKind::Values => self.values,
            ChangeKind::Workflow => self.workflow,
            ChangeKind::Governance => self.governance,
        }
    }
}

#[derive(Clone, Debug, PartialEq, Eq)]
pub enum KeySelector {
    /// Every key, and changes that concern no key.
    All,
    One(ConfigKey),
    Prefix(String),
}

/// Selects changes by kind and key within a watcher's `WatchScope`.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Filter {
    pub kinds: ChangeKinds,
    pub keys: KeySelector,
}

impl Filter {
    /// Whether `change` matches the filter, or ends a change set that may have contained matching changes.
    pub(crate) fn should_deliver(&self, change: &Change) -> bool {
        let ends_set = change.end_of_set.is_some() && self.kinds.values && matches!(self.keys, KeySelector::Prefix(_));
        ends_set || self.matches(change)
    }

    pub fn matches(&self, change: &Change) -> bool {
        let key = change.key.as_ref();
        let key_matches = match &self.keys {
            KeySelector::All => true,
            KeySelector::One(wanted) => key == Some(wanted),
            KeySelector::Prefix(prefix) => key.is_some_and(|key| key.as_str().starts_with(prefix)),
        };
        key_matches && self.kinds.contains(change.kind)
    }
}

#[cfg(test)]
mod tests {
    use confman_core::digest::Digest;
    use confman_core::value::ConfigValue;
    use confman_testing::builders;
    use serde_json::json;

    use super::*;
    use crate::tasks::watch::table::tests::event;

    #[test]
    fn kinds_parse_from_comma_separated_list() {
        assert_eq!(ChangeKinds::parse("values"), Some(ChangeKinds::VALUES));
        let two = ChangeKinds::parse("governance,values,values");
        assert_eq!(
            two,
            Some(ChangeKinds {
                governance: true,
                ..ChangeKinds::VALUES
            })
        );
        for bad in ["", "values,", "all", "Values", "values, workflow"] {
            assert_eq!(ChangeKinds::parse(bad), None, "{bad:?}");
        }
    }

    #[test]
    fn frame_is_one_event_with_single_line_json() {
        let change = Change::from_event(&event(7, 1, "/apps", Some("colour")));
        let text = String::from_utf8(change.frame().to_vec()).expect("text");
        let data = text
            .strip_prefix("id: 7.1\nevent: values\ndata: ")
            .expect("id and event come first");
        let view: serde_json::Value = serde_json::from_str(data.trim_end()).expect("one line of JSON");
        assert_eq!(view["namespace"], "/apps");
        assert_eq!(view["version"], 3);
        assert!(text.ends_with("}\n\n") && text.lines().count() == 4, "{text:?}");
        assert_eq!(view["actor"], serde_json::Value::Null);
        let with_actor = String::from_utf8(change.frame_with_actor().to_vec()).expect("text");
        assert!(with_actor.ends_with(",\"actor\":\"user:bob\"}\n\n"), "{with_actor:?}");
    }

    #[test]
    fn frame_includes_value_unless_sensitive_or_too_large() {
        let change = Change::from_event(&event(7, 0, "/apps", Some("colour")));
        let version = |text: &str| {
            let value = ConfigValue::from_text(text).expect("small enough");
            Version {
                namespace: change.namespace.clone(),
                number: 3,
                ..builders::version("colour", value)
            }
        };
        let frame = change
            .encode_with_value(&version("two\nlines \u{2028}"))
            .expect("it is small");
        let text = String::from_utf8(frame).expect("text");
        let data = text
            .lines()
            .nth(2)
            .and_then(|line| line.strip_prefix("data: "))
            .expect("data");
        let view: serde_json::Value = serde_json::from_str(data).expect("one line of JSON");
        assert_eq!(
            (&view["type"], &view["value"]),
            (&json!("string"), &json!("two\nlines \u{2028}"))
        );
        let large = "x".repeat(limits::WATCH_VALUE.value + 1);
        assert_eq!(change.encode_with_value(&version(&large)), None);
        let sensitive = Version {
            is_sensitive: true,
            ..version("secret")
        };
        assert_eq!(change.encode_with_value(&sensitive), None);
        let sealed = |value: ConfigValue| value.with_envelope(vec![7; 40], "first", Digest::of(b"x"));
        let sealed = Version {
            value: version("secret")
                .value
                .map(|value| sealed(value).expect("an envelope of 40 bytes")),
            ..version("secret")
        };
        assert_eq!(change.encode_with_value(&sealed), None);
    }
}
