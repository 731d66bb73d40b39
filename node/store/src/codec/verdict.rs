//! Protobuf conversion for a `Verdict`, the leader's schema-validation result, which nearly every write carries into
//! the log.

use std::collections::BTreeMap;

use confman_core::ids::NamespacePath;
use confman_core::schema::KeyRules;
use confman_core::verdict::Verdict;

use super::CodecError;
use super::document::{decode_json_list, decode_optional_json};
use super::field::parse_id;
use super::proto::{DocumentBody, VerdictBody};
use super::writer::{Encode, fields};

pub(super) fn verdict_body(verdict: &Verdict) -> impl Encode {
    let Verdict {
        namespaces,
        content_revision,
        live_version,
        rules,
        violations,
        key_rules,
        warnings,
        views,
    } = verdict;
    let rules = (*rules != KeyRules::default()).then(|| DocumentBody::from_value(rules));
    let key_rules = (!key_rules.is_empty()).then(|| DocumentBody::from_value(key_rules));
    let violations: Vec<DocumentBody> = violations.iter().map(DocumentBody::from_value).collect();
    let warnings = warnings.as_ref().map(DocumentBody::from_value);
    let views = views.as_ref().map(DocumentBody::from_value);

    fields(move |out| {
        for (namespace, revision) in namespaces {
            let holding = fields(|out| {
                out.text(1, namespace.as_str());
                out.number(2, *revision);
            });
            out.message(1, &holding);
        }
        out.optional_number(2, *content_revision);
        out.number(3, live_version.unwrap_or(0));
        out.optional_message(4, rules.as_ref());
        for violation in &violations {
            out.message(5, violation);
        }
        out.number(6, live_version.is_none());
        out.optional_message(7, key_rules.as_ref());
        out.optional_message(8, warnings.as_ref());
        out.optional_message(9, views.as_ref());
    })
}

impl TryFrom<VerdictBody> for Verdict {
    type Error = CodecError;
    fn try_from(body: VerdictBody) -> Result<Self, CodecError> {
        let mut namespaces = BTreeMap::<NamespacePath, u64>::new();
        for holding in &body.namespaces {
            namespaces.insert(parse_id(&holding.namespace, "verdict.namespace")?, holding.revision);
        }
        Ok(Self {
            namespaces,
            content_revision: body.content_revision,
            live_version: (!body.ignores_live_version).then_some(body.live_version),
            rules: decode_optional_json(body.rules.as_ref(), "verdict.rules")?.unwrap_or_default(),
            key_rules: decode_optional_json(body.key_rules.as_ref(), "verdict.keyRules")?.unwrap_or_default(),
            warnings: decode_optional_json(body.warnings.as_ref(), "verdict.warnings")?,
            views: decode_optional_json(body.views.as_ref(), "verdict.views")?,
            violations: decode_json_list(&body.violations, "verdict.violation")?,
        })
    }
}

#[cfg(test)]
mod tests {
    use confman_core::warning::Warning;
    use prost::Message as _;

    use super::*;
    use crate::codec::writer::Writer;

    #[track_caller]
    fn assert_round_trips(verdict: &Verdict) {
        let mut bytes = Vec::new();
        verdict_body(verdict).write(&mut Writer::Append(&mut bytes));
        let body = VerdictBody::decode(bytes.as_slice()).expect("a message");
        assert_eq!(body.encode_to_vec(), bytes);
        assert_eq!(Verdict::try_from(body).as_ref(), Ok(verdict));
    }

    #[test]
    fn absent_and_unchecked_live_versions_round_trip_distinctly() {
        for live_version in [None, Some(0), Some(7)] {
            let verdict = Verdict {
                live_version,
                ..Verdict::default()
            };
            assert_round_trips(&verdict);
        }
    }

    #[test]
    fn empty_and_unchecked_warnings_round_trip_distinctly() {
        let key = confman_store_samples::key("app.yaml");
        let warning = Warning::new(Warning::INVALID_SYNTAX, &key, "line 2".to_owned());
        for warnings in [None, Some(Vec::new()), Some(vec![warning])] {
            let verdict = Verdict {
                warnings,
                ..Verdict::default()
            };
            assert_round_trips(&verdict);
        }
    }
}
