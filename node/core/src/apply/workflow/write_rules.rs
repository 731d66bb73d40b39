//! Checks the rules that the eight kinds of write share. [`table`] says which kind obeys which rule.
//!
//! A handler describes its [`Write`], and calls [`Write::check`] at every [`Stage`].

mod table;

pub(crate) use self::table::Stage;
use self::table::{Rule, rules_at};
use super::composition::check_replaces_nothing_unseen;
use super::publish::check_not_final;
use super::publishing::{check_options, reject_hold, with_defaults};
use super::spec::check_key_count;
use crate::apply::caller::Caller;
use crate::apply::context::{ApplyResult, Context, Lineage, check_key_is_not_namespace};
use crate::apply::folders::{check_folder_owners, check_restored_keys};
use crate::apply::inheritance::{check_needs_no_approval, check_not_frozen};
use crate::apply::unsettled::{
    check_overrides_no_activation, check_replaces_no_activation, check_reveals_settled_values,
    check_urgent_carries_no_new_failure,
};
use crate::apply::validation::{
    ValidationTarget, check_protected, check_verdict_is_current, check_violations, check_warnings, rules_for_key,
};
use crate::cluster_version::Feature;
use crate::effect::{Edit, Effect, new_values};
use crate::entry::Version;
use crate::hold::Hold;
use crate::ids::{ConfigKey, NamespacePath};
use crate::namespace::{approver_rules, effective_workflow, iter_lineage};
use crate::outcome::Rejection;
use crate::publish_request::{PublishRequest, PublishingOptions, RequestSpec};
use crate::review_rules::ApproverRule;
use crate::state::StateView;
use crate::value::ConfigValue;
use crate::verdict::Verdict;

/// A key and its new value. That is `None` for a deletion, and while the handler has not looked it up: at
/// [`Stage::Start`] of a submission or rollback, and until [`Stage::End`] of the undo of a request.
pub(crate) type KeyWrite<'a> = (&'a ConfigKey, Option<&'a ConfigValue>);

/// The ways to change a value, each with what the rules need to know about it.
#[derive(Clone, Copy)]
pub(crate) enum WriteKind<'a> {
    /// Opens a request, which `is_object` if it comes from Kubernetes.
    Submit {
        spec: &'a RequestSpec,
        is_object: bool,
    },
    /// Publishes an approved request.
    Publish(&'a PublishRequest),
    Put(&'a Caller),
    Delete(&'a Caller),
    /// An instant rollback. Any other one is submitted as a request.
    Rollback(&'a Caller),
    Deploy,
    /// Undoes a request. It `is_exact` if it restores the very state that the reviewers compared the request with.
    UndoRequest {
        request: &'a PublishRequest,
        is_exact: bool,
    },
    /// Undoes the direct write or deploy that published this version.
    UndoWrite(&'a Version),
}

/// A write to the first namespace of a lineage.
#[derive(Clone, Copy)]
pub(crate) struct Write<'a> {
    kind: WriteKind<'a>,
    target: ValidationTarget<'a>,
    verdict: Option<&'a Verdict>,
}

impl<'a> Write<'a> {
    /// Describes a write whose effect is not known yet.
    pub(crate) const fn new(
        kind: WriteKind<'a>,
        namespace: &'a NamespacePath,
        lineage: &'a Lineage,
        verdict: Option<&'a Verdict>,
    ) -> Self {
        let target = ValidationTarget {
            namespace,
            lineage,
            live_version: 0,
            effect: None,
        };
        Self { kind, target, verdict }
    }

    /// Adds what the rules need from [`Stage::Effect`] on. See [`ValidationTarget`].
    pub(crate) const fn with_effect(mut self, effect: Option<&'a Effect>, live_version: u64) -> Self {
        self.target.effect = effect;
        self.target.live_version = live_version;
        self
    }

    pub(crate) const fn lineage(&self) -> &'a Lineage {
        self.target.lineage
    }

    pub(crate) const fn effect(&self) -> Option<&'a Effect> {
        self.target.effect
    }

    /// Checks the rules of `stage` for `keys`. Consecutive rules about one key are all checked for the first key, then for
    /// the second, and so on.
    pub(crate) fn check<V: StateView>(
        &self,
        context: &Context<'_, V>,
        stage: Stage,
        keys: &[KeyWrite<'_>],
    ) -> ApplyResult<(), V> {
        let rules = rules_at(stage, self.kind);
        for group in rules.chunk_by(|one, next| one.is_about_one_key() && next.is_about_one_key()) {
            if let [rule] = group {
                self.check_rule(context, *rule, keys)?;
                continue;
            }
            for key in keys {
                for rule in group {
                    self.check_rule(context, *rule, &[*key])?;
                }
            }
        }
        Ok(())
    }

    fn check_rule<V: StateView>(
        &self,
        context: &Context<'_, V>,
        rule: Rule,
        keys: &[KeyWrite<'_>],
    ) -> ApplyResult<(), V> {
        let ValidationTarget { namespace, lineage, .. } = self.target;
        match rule {
            Rule::NameIsFree => self.check_names_are_free(context, keys),
            Rule::NotFinal => self.check_not_final(context, keys),
            Rule::OwnReview => Ok(self.check_workflow_asks_no_review(keys)?),
            Rule::EffectReview => self.check_effect_needs_no_review(context),
            Rule::KeyCount => Ok(check_key_count(lineage, keys.len())?),
            Rule::Options => Ok(check_options(self.options(), lineage, context.time)?),

            Rule::CurrentVerdict => check_verdict_is_current(context, &self.target, self.verdict),
            Rule::Schemas => Ok(self.check_schemas()?),
            Rule::Warnings => Ok(check_warnings(context, lineage, self.verdict)?),
            Rule::Encryption => Ok(self.check_encryption(keys)?),

            Rule::Freezes => Ok(self.check_freezes(context)?),
            Rule::FolderOwners => check_folder_owners(context, namespace, keys.iter().copied(), self.options()),
            Rule::SameFolderOwner => self.check_same_folder_owners(context, keys),

            Rule::RevealsSettled => check_reveals_settled_values(context, lineage, &Edit::Values(keys.to_vec())),
            Rule::KeepsStandby | Rule::InheritsStandby if self.may_displace_standby() => Ok(()),
            Rule::KeepsStandby => self.check_replaces_no_standby(context, keys),
            Rule::InheritsStandby => self.check_overrides_no_standby(context, keys),
            Rule::KeepsUnseen => self
                .published_request()
                .map_or(Ok(()), |request| check_replaces_nothing_unseen(context, request)),
            Rule::NoNewFailure => self
                .published_request()
                .map_or(Ok(()), |request| check_urgent_carries_no_new_failure(context, request)),
        }
    }

    fn check_names_are_free<V: StateView>(
        &self,
        context: &Context<'_, V>,
        keys: &[KeyWrite<'_>],
    ) -> ApplyResult<(), V> {
        // These kinds check the name before they look up the value, so their deletions must obey it too.
        let includes_deletions = matches!(self.kind, WriteKind::Submit { .. } | WriteKind::Rollback(_));
        for (key, value) in keys {
            if value.is_some() || includes_deletions {
                check_key_is_not_namespace(context, self.target.namespace, key)?;
            }
        }
        Ok(())
    }

    fn check_not_final<V: StateView>(&self, context: &Context<'_, V>, keys: &[KeyWrite<'_>]) -> ApplyResult<(), V> {
        // A final key hides the restored value as it hid the temporary one, and must not keep the other keys from ending.
        if let WriteKind::UndoRequest { request, .. } = self.kind
            && request.awaits_expiry()
            && context.has(Feature::OneActivation)
        {
            return Ok(());
        }
        new_values(keys).try_for_each(|(key, _)| check_not_final(context, self.target.lineage, key))
    }

    fn check_workflow_asks_no_review(&self, keys: &[KeyWrite<'_>]) -> Result<(), Rejection> {
        let ValidationTarget { namespace, lineage, .. } = self.target;
        let covers_a_key = |rule: &ApproverRule| keys.iter().any(|(key, _)| rule.matches(key));
        let cause = if effective_workflow(iter_lineage(lineage)).require_approval {
            String::new()
        } else if let Some((_, rule)) = approver_rules(lineage).find(|(_, rule)| covers_a_key(rule)) {
            format!("workflow.approvers requires {rule}")
        } else {
            return Ok(());
        };
        Err(Rejection::ApprovalRequired {
            namespace: namespace.clone(),
            cause,
        })
    }

    fn check_effect_needs_no_review<V: StateView>(&self, context: &Context<'_, V>) -> ApplyResult<(), V> {
        let effect = self.target.effect;
        if let WriteKind::UndoWrite(_) = self.kind {
            // An undo never waits for a machine's approval.
            return check_needs_no_approval(context, effect, Some(&Caller::operator()), |rule| !rule.machines);
        }
        check_needs_no_approval(context, effect, self.direct_caller(), |_| true)
    }

    fn check_schemas(&self) -> Result<(), Rejection> {
        // An exact undo is allowed even if the earlier state lacked a required key.
        let views = self.verdict.and_then(|verdict| verdict.views.as_ref());
        if self.is_exact_undo() && !views.is_some_and(|views| views.forbids_undo) {
            return Ok(());
        }
        check_violations(self.verdict)
    }

    fn check_encryption(&self, keys: &[KeyWrite<'_>]) -> Result<(), Rejection> {
        // Before cluster version 3, there is no effect, and an exact undo may store a secret in plain text.
        if self.is_exact_undo() && self.target.effect.is_none() {
            return Ok(());
        }
        for (key, value) in new_values(keys) {
            let protection = check_protected(rules_for_key(self.verdict, key), key, value);
            if protection.is_err() && matches!(self.kind, WriteKind::Submit { is_object: true, .. }) {
                return Err(Rejection::PlainSecretInObject { key: key.clone() });
            }
            protection?;
        }
        Ok(())
    }

    fn check_freezes<V: StateView>(&self, context: &Context<'_, V>) -> Result<(), Rejection> {
        reject_hold(context.find_hold(|now| Hold::find(None, self.target.lineage, now)))?;
        check_not_frozen(context, None, self.target.effect, self.direct_caller())
    }

    fn check_same_folder_owners<V: StateView>(
        &self,
        context: &Context<'_, V>,
        keys: &[KeyWrite<'_>],
    ) -> ApplyResult<(), V> {
        let WriteKind::UndoWrite(undone) = self.kind else {
            return Ok(());
        };
        let restored = new_values(keys).map(|(key, _)| key);
        check_restored_keys(
            context,
            self.target.namespace,
            restored,
            undone.position.index,
            undone.published_at,
        )
    }

    pub(super) fn check_replaces_no_standby<V: StateView>(
        &self,
        context: &Context<'_, V>,
        keys: &[KeyWrite<'_>],
    ) -> ApplyResult<(), V> {
        let namespace = self.target.namespace;
        for (key, _) in keys {
            let last = match self.live_version(context, key)? {
                0 => context.last_version(namespace, key)?,
                live => live,
            };
            check_replaces_no_activation(context, namespace, key, last)?;
        }
        Ok(())
    }

    pub(super) fn check_overrides_no_standby<V: StateView>(
        &self,
        context: &Context<'_, V>,
        keys: &[KeyWrite<'_>],
    ) -> ApplyResult<(), V> {
        for (key, _) in new_values(keys) {
            if self.live_version(context, key)? == 0 {
                check_overrides_no_activation(context, self.target.lineage, key)?;
            }
        }
        Ok(())
    }

    /// A direct write has one key, and has looked up its live version for [`Self::with_effect`].
    fn live_version<V: StateView>(&self, context: &Context<'_, V>, key: &ConfigKey) -> ApplyResult<u64, V> {
        if self.direct_caller().is_some() {
            return Ok(self.target.live_version);
        }
        context.live_version(self.target.namespace, key)
    }

    /// Only a reviewed request or another activation may take the place of an active standby change.
    fn may_displace_standby(&self) -> bool {
        self.published_request()
            .is_some_and(|request| !request.is_unreviewed() || request.activates().is_some())
    }

    const fn is_exact_undo(&self) -> bool {
        matches!(self.kind, WriteKind::UndoRequest { is_exact: true, .. })
    }

    const fn published_request(&self) -> Option<&'a PublishRequest> {
        if let WriteKind::Publish(request) = self.kind {
            Some(request)
        } else {
            None
        }
    }

    /// The caller of a direct write. A refusal may name the descendants that this caller can read.
    const fn direct_caller(&self) -> Option<&'a Caller> {
        if let WriteKind::Put(caller) | WriteKind::Delete(caller) | WriteKind::Rollback(caller) = self.kind {
            Some(caller)
        } else {
            None
        }
    }

    /// Only requests have publishing options.
    fn options(&self) -> PublishingOptions {
        if let WriteKind::Submit { spec, .. } = self.kind {
            // The namespace's `autoUndo` is no reason to reject a request that did not ask for it.
            return PublishingOptions {
                auto_undo: spec.options.auto_undo,
                ..with_defaults(spec.options, self.target.lineage, false)
            };
        }
        self.published_request().map_or_default(|request| request.options)
    }
}
