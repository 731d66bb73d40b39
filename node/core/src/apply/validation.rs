//! Enforces the leader's schema verdict.
//!
//! Apply never evaluates a schema. The leader does that before proposing and attaches a `Verdict`. This module checks
//! that the verdict was made for the current state, and then rejects the violations that it lists.

use std::sync::LazyLock;

use crate::cluster_version::Feature;
use crate::effect::Effect;
use crate::ids::{ConfigKey, NamespacePath};
use crate::namespace::{WarningMode, effective_workflow, iter_lineage, schema_lineage};
use crate::outcome::Rejection;
use crate::publish_request::PublishRequest;
use crate::schema::KeyRules;
use crate::state::StateView;
use crate::value::ConfigValue;
use crate::verdict::Verdict;

use super::context::{ApplyError, ApplyResult, Context, Lineage};

/// The current state of a changed key, against which its verdict is checked.
#[derive(Clone, Copy)]
pub(crate) struct ValidationTarget<'a> {
    pub(crate) namespace: &'a NamespacePath,
    pub(crate) lineage: &'a Lineage,
    /// Number of the live version, 0 for none.
    pub(crate) live_version: u64,
    /// The change's effect on effective views. `None` before cluster version 3, or if no check depends on it.
    pub(crate) effect: Option<&'a Effect>,
}

/// Returns the live version that the verdict on `request` names: that of its only key, or 0 for a change set.
pub(crate) fn live_version_of_request<V: StateView>(
    context: &Context<'_, V>,
    request: &PublishRequest,
) -> ApplyResult<u64, V> {
    request
        .key()
        .map_or(Ok(0), |key| context.live_version(&request.namespace, key))
}

/// Checks that `verdict` was made for the current state. Does not reject violations.
pub(crate) fn check_verdict_is_current<V: StateView>(
    context: &Context<'_, V>,
    target: &ValidationTarget<'_>,
    verdict: Option<&Verdict>,
) -> ApplyResult<(), V> {
    check_views_are_current(context, target.effect, verdict)?;
    let schema_owners = || schema_lineage(iter_lineage(target.lineage));
    let Some(verdict) = verdict else {
        return if schema_owners().next().is_none() {
            Ok(())
        } else {
            Err(Rejection::VerdictOutdated)?
        };
    };
    let has_current_schemas = verdict.namespaces.len() == schema_owners().count()
        && schema_owners().all(|namespace| verdict.namespaces.get(&namespace.path) == Some(&namespace.revision));
    if !has_current_schemas
        || verdict
            .live_version
            .is_some_and(|validated| validated != target.live_version)
    {
        Err(Rejection::VerdictOutdated)?;
    }
    if let Some(validated) = verdict.content_revision {
        let current = context.view.content_revision(target.namespace);
        if validated != current.map_err(ApplyError::Storage)? {
            Err(Rejection::VerdictOutdated)?;
        }
    }
    Ok(())
}

/// Rejects a verdict that was made for other effective views than those of `effect`.
fn check_views_are_current<V: StateView>(
    context: &Context<'_, V>,
    effect: Option<&Effect>,
    verdict: Option<&Verdict>,
) -> ApplyResult<(), V> {
    let Some(effect) = effect else {
        return Ok(());
    };
    let views = verdict.and_then(|verdict| verdict.views.as_ref());
    if !views.is_some_and(|views| views.read.approver_rules) {
        let needs_parsing = effect.may_match_rules_inside(context.view, context.cluster()?.version);
        if needs_parsing.map_err(ApplyError::Storage)? {
            Err(Rejection::VerdictOutdated)?;
        }
    }
    let is_current = match views {
        Some(views) => {
            let current = effect.fingerprint(context.view, &views.read);
            current.map_err(ApplyError::Storage)? == views.fingerprint
        }
        None => !effect.needs_validated_views(),
    };
    if !is_current {
        Err(Rejection::VerdictOutdated)?;
    }
    Ok(())
}

/// Rejects a change of `final` or `inherit` whose `effect` adds a schema violation to any view.
pub(crate) fn check_governance_verdict<V: StateView>(
    context: &Context<'_, V>,
    effect: Option<&Effect>,
    verdict: Option<&Verdict>,
) -> ApplyResult<(), V> {
    check_views_are_current(context, effect, verdict)?;
    Ok(check_violations(verdict.filter(|_| effect.is_some()))?)
}

pub(super) fn check_violations(verdict: Option<&Verdict>) -> Result<(), Rejection> {
    match verdict.filter(|verdict| !verdict.violations.is_empty()) {
        Some(verdict) => Err(Rejection::ValidationFailed {
            violations: verdict.violations.clone(),
        }),
        None => Ok(()),
    }
}

/// Rejects the warnings of `verdict`, unless the workflow allows them.
pub(super) fn check_warnings<V: StateView>(
    context: &Context<'_, V>,
    lineage: &Lineage,
    verdict: Option<&Verdict>,
) -> Result<(), Rejection> {
    let found = verdict.and_then(|verdict| verdict.warnings.clone());
    match (effective_workflow(iter_lineage(lineage)).warnings, found) {
        // The leader validated under an earlier workflow, and did not collect warnings.
        (Some(WarningMode::Deny), None) => Err(Rejection::VerdictOutdated),
        (Some(WarningMode::Deny), Some(warnings)) if !warnings.is_empty() => {
            Err(Rejection::WarningsDenied { warnings })
        }
        (None, Some(warnings)) if !warnings.is_empty() && context.has(Feature::RefusedBreaks) => {
            Err(Rejection::BreaksReaders { warnings })
        }
        _ => Ok(()),
    }
}

/// Rejects a secret value that lacks the encryption or keyed digest that its rules require.
pub(crate) fn check_protected(rules: &KeyRules, key: &ConfigKey, value: &ConfigValue) -> Result<(), Rejection> {
    if rules.is_protected(value) {
        return Ok(());
    }
    // The leader encrypts or rejects every new secret, so this value must have been stored before its key became one.
    Err(Rejection::NotSealed {
        key: key.clone(),
        is_stored: true,
    })
}

/// Revision of the nearest namespace in `lineage` whose schema applies.
pub(crate) fn schema_revision(lineage: &Lineage) -> Option<u64> {
    schema_lineage(iter_lineage(lineage))
        .next()
        .map(|namespace| namespace.revision)
}

/// The schema rules for `key` in `verdict`, or the default rules if there is no verdict.
pub(crate) fn rules_for_key<'a>(verdict: Option<&'a Verdict>, key: &ConfigKey) -> &'a KeyRules {
    static NO_RULES: LazyLock<KeyRules> = LazyLock::new(KeyRules::default);
    verdict.map_or(&NO_RULES, |verdict| verdict.rules_for(key))
}
