//! Protobuf conversion for a `Verdict`, the leader's schema-validation result, which nearly every write carries into
//! the log.

use confman_core::schema::KeyRules;
use confman_core::verdict::Verdict;

use super::CodecError;
use super::document::{decode_json_list, decode_optional_json};
use super::field::parse_id;
use super::proto::{DocumentBody, HoldingBody, VerdictBody};

impl From<&Verdict> for VerdictBody {
    fn from(verdict: &Verdict) -> Self {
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
        let revisions = namespaces.iter().map(|(namespace, revision)| HoldingBody {
            namespace: namespace.to_string(),
            revision: *revision,
        });
        Self {
            namespaces: revisions.collect(),
            content_revision: *content_revision,
            live_version: live_version.unwrap_or(0),
            ignores_live_version: live_version.is_none(),
            rules: (*rules != KeyRules::default()).then(|| DocumentBody::from_value(rules)),
            key_rules: (!key_rules.is_empty()).then(|| DocumentBody::from_value(key_rules)),
            violations: violations.iter().map(DocumentBody::from_value).collect(),
            warnings: warnings.as_ref().map(DocumentBody::from_value),
            views: views.as_ref().map(DocumentBody::from_value),
        }
    }
}

impl TryFrom<VerdictBody> for Verdict {
    type Error = CodecError;
    fn try_from(body: VerdictBody) -> Result<Self, CodecError> {
        let revisions = body.namespaces.iter();
        let revisions = revisions.map(|item| Ok((parse_id(&item.namespace, "verdict.namespace")?, item.revision)));
        Ok(Self {
            namespaces: revisions.collect::<Result<_, CodecError>>()?,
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

    use super::*;

    #[test]
    fn absent_and_unchecked_live_versions_round_trip_distinctly() {
        for live_version in [None, Some(0), Some(7)] {
            let verdict = Verdict {
                live_version,
                ..Verdict::default()
            };
            assert_eq!(VerdictBody::from(&verdict).try_into(), Ok(verdict));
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
            assert_eq!(VerdictBody::from(&verdict).try_into(), Ok(verdict));
        }
    }
}
