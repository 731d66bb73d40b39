//! Protobuf conversions for config values, entries and versions.

use confman_core::entry::Expiry;
use confman_core::entry::{ConfigEntry, EntryMeta, Version};
use confman_core::ids::RequestId;
use confman_core::value::{ConfigValue, Protection, ValueType};

use super::document::decode_optional_json;
use super::field::{
    Tagged, decode_digest, decode_optional, decode_optional_digest, decode_repeated, decode_time, encode_digest,
    map_field_error, parse_id, parse_optional_id, required, tags,
};
use super::proto::{ConfigEntryBody, DocumentBody, PositionBody, ProtectionBody, ValueBody, VersionBody};
use super::writer::{Encode, Writer, fields};
use super::{CodecError, Kind, Record};

tags!(ValueType, "value type": String = 1, Number = 2, Boolean = 3, Null = 4, Json = 5, Binary = 6, SecretRef = 7);

impl From<&Protection> for ProtectionBody {
    fn from(protection: &Protection) -> Self {
        let Protection {
            key_id,
            digest,
            is_sealed,
        } = protection;
        Self {
            key_id: key_id.clone(),
            digest: encode_digest(*digest),
            is_sealed: *is_sealed,
        }
    }
}

impl TryFrom<ProtectionBody> for Protection {
    type Error = CodecError;
    fn try_from(body: ProtectionBody) -> Result<Self, CodecError> {
        Ok(Self {
            key_id: body.key_id,
            digest: decode_digest(&body.digest, "value.protection.digest")?,
            is_sealed: body.is_sealed,
        })
    }
}

impl From<&ConfigValue> for ValueBody {
    fn from(value: &ConfigValue) -> Self {
        Self {
            value_type: value.value_type().tag(),
            canonical: value.canonical_bytes().to_vec().into(),
            protection: value.protection().map(Into::into),
        }
    }
}

impl Writer<'_> {
    /// Writes a `ValueBody`.
    pub(super) fn value(&mut self, field: u32, value: Option<&ConfigValue>) {
        let Some(value) = value else {
            return;
        };
        let protection = value.protection().map(ProtectionBody::from);
        let body = fields(|out| {
            out.number(1, value.value_type().tag());
            out.bytes(2, value.canonical_bytes());
            out.optional_message(3, protection.as_ref());
        });
        self.message(field, &body);
    }
}

impl TryFrom<ValueBody> for ConfigValue {
    type Error = CodecError;
    fn try_from(body: ValueBody) -> Result<Self, CodecError> {
        let value_type = ValueType::from_tag(body.value_type)?;
        let parts = Self::from_parts(value_type, body.canonical.into(), decode_optional(body.protection)?);
        map_field_error(parts, "value.canonical")
    }
}

impl Record for ConfigEntry {
    const KIND: Kind = Kind::ConfigEntry;
    type Body = ConfigEntryBody;

    fn to_body(&self) -> ConfigEntryBody {
        let Self {
            namespace,
            key,
            live,
            last_version,
            oldest_version,
            meta,
            rotation_noted,
            outcomes,
        } = self;
        ConfigEntryBody {
            namespace: namespace.to_string(),
            key: key.to_string(),
            live: *live,
            last_version: *last_version,
            oldest_version: *oldest_version,
            meta: (*meta != EntryMeta::default()).then(|| DocumentBody::from_value(meta)),
            rotation_noted: *rotation_noted,
            outcomes: (!outcomes.is_empty()).then(|| DocumentBody::from_value(outcomes)),
        }
    }

    fn from_body(body: ConfigEntryBody) -> Result<Self, CodecError> {
        Ok(Self {
            namespace: parse_id(&body.namespace, "entry.namespace")?,
            key: parse_id(&body.key, "entry.key")?,
            live: body.live,
            last_version: body.last_version,
            oldest_version: body.oldest_version,
            meta: decode_optional_json(body.meta.as_ref(), "entry.meta")?.unwrap_or_default(),
            rotation_noted: body.rotation_noted,
            outcomes: decode_optional_json(body.outcomes.as_ref(), "entry.outcomes")?.unwrap_or_default(),
        })
    }
}

impl Record for Version {
    const KIND: Kind = Kind::Version;
    type Body = VersionBody;

    fn to_body(&self) -> impl Encode {
        let Self {
            namespace,
            key,
            number,
            value,
            digest,
            published_at,
            published_by,
            request_id,
            approvers,
            position,
            is_sensitive,
            schema_revision,
            expiry,
            restores,
        } = self;
        fields(move |out| {
            out.text(1, namespace.as_str());
            out.text(2, key.as_str());
            out.number(3, *number);
            out.value(4, value.as_ref());
            out.optional_digest(5, *digest);
            out.time(6, *published_at);
            out.principal(7, published_by);
            out.optional_text(8, request_id.as_ref().map(RequestId::as_str));
            out.principals(9, approvers.iter());
            out.message(10, &PositionBody::from(*position));
            out.number(11, *is_sensitive);
            out.optional_number(12, *schema_revision);
            out.optional_time(13, expiry.map(|it| it.at));
            out.number(14, expiry.map_or(0, |it| it.returns_to));
            out.optional_number(15, *restores);
        })
    }

    fn from_body(body: VersionBody) -> Result<Self, CodecError> {
        Ok(Self {
            namespace: parse_id(&body.namespace, "version.namespace")?,
            key: parse_id(&body.key, "version.key")?,
            number: body.number,
            value: decode_optional(body.value)?,
            digest: decode_optional_digest(body.digest.as_deref(), "version.digest")?,
            published_at: decode_time(body.published_at),
            published_by: required(body.published_by, "version.publishedBy")?.try_into()?,
            request_id: parse_optional_id(body.request_id.as_deref(), "version.requestId")?,
            approvers: decode_repeated(body.approvers)?,
            position: required(body.position, "version.position")?.into(),
            is_sensitive: body.is_sensitive,
            schema_revision: body.schema_revision,
            restores: body.restores,
            expiry: body.expires_at.map(|at| Expiry {
                at: decode_time(at),
                returns_to: body.returns_to,
            }),
        })
    }
}
