//! Protobuf conversions for config namespaces, their settings and their claims.

use confman_core::access::Role;
use confman_core::cluster_version::BindingVersion;
use confman_core::ids::{NamespacePath, Period, Timestamp};
use confman_core::namespace::{
    Channels, Claim, ConfigNamespace, Governance, HistoryRetention, NamespaceSettings, OmittedFields, PublishMode,
    RoleClock, RollbackMode, WarningMode, Workflow,
};
use confman_core::rollout_settings::RolloutSettingsCache;

use super::document::{decode_json_list, decode_optional_json};
use super::field::{
    Tagged, decode_optional, decode_optional_digest, decode_optional_u16, decode_repeated, decode_time, decode_u8,
    encode_digest, parse_id, parse_optional_id, required, tags,
};
use super::proto::{
    ChannelsBody, ClaimBody, ClaimedPathBody, ConfigNamespaceBody, DocumentBody, GovernanceBody, RetentionBody,
    RoleBody, SettingsBody, WorkflowBody,
};
use super::{CodecError, Kind, Record};

tags!(PublishMode, "publish mode": Automatic = 1, Manual = 2);
tags!(RollbackMode, "rollback mode": Instant = 1, Reviewed = 2);
tags!(WarningMode, "warning mode": Warn = 1, Deny = 2);

impl From<HistoryRetention> for RetentionBody {
    fn from(
        HistoryRetention {
            versions,
            days,
            all_copies,
        }: HistoryRetention,
    ) -> Self {
        Self {
            versions,
            days,
            all_copies,
        }
    }
}

impl From<RetentionBody> for HistoryRetention {
    fn from(
        RetentionBody {
            versions,
            days,
            all_copies,
        }: RetentionBody,
    ) -> Self {
        Self {
            versions,
            days,
            all_copies,
        }
    }
}

impl From<Workflow> for WorkflowBody {
    fn from(workflow: Workflow) -> Self {
        let Workflow {
            require_approval,
            min_approvers,
            publish,
            rollback,
            channels,
            max_keys_per_request,
            warnings,
            default_undo_window,
            max_undo_window,
            protect_inherited,
            auto_undo,
            omitted,
        } = workflow;
        Self {
            require_approval,
            min_approvers: min_approvers.into(),
            publish: publish.map(Tagged::tag),
            rollback: rollback.map(Tagged::tag),
            channels: channels.map(|Channels { kubernetes, http }| ChannelsBody { kubernetes, http }),
            max_keys_per_request: max_keys_per_request.map(u32::from),
            warnings: warnings.map(Tagged::tag),
            default_undo_window: default_undo_window.map(Period::as_secs),
            max_undo_window: max_undo_window.map(Period::as_secs),
            protect_inherited,
            auto_undo,
            omits_require_approval: omitted == OmittedFields::Both,
            omits_min_approvers: omitted != OmittedFields::None,
        }
    }
}

impl TryFrom<WorkflowBody> for Workflow {
    type Error = CodecError;
    fn try_from(body: WorkflowBody) -> Result<Self, CodecError> {
        Ok(Self {
            require_approval: body.require_approval,
            min_approvers: decode_u8(body.min_approvers, "workflow.minApprovers")?,
            publish: body.publish.map(PublishMode::from_tag).transpose()?,
            rollback: body.rollback.map(RollbackMode::from_tag).transpose()?,
            channels: body
                .channels
                .map(|ChannelsBody { kubernetes, http }| Channels { kubernetes, http }),
            max_keys_per_request: decode_optional_u16(body.max_keys_per_request, "workflow.maxKeysPerRequest")?,
            warnings: body.warnings.map(WarningMode::from_tag).transpose()?,
            default_undo_window: body.default_undo_window.map(Period::from_secs),
            max_undo_window: body.max_undo_window.map(Period::from_secs),
            protect_inherited: body.protect_inherited,
            auto_undo: body.auto_undo,
            omitted: OmittedFields::new(!body.omits_require_approval, !body.omits_min_approvers),
        })
    }
}

impl From<&Claim> for ClaimBody {
    fn from(claim: &Claim) -> Self {
        let Claim {
            kubernetes_namespace,
            name,
            uid,
        } = claim;
        Self {
            kubernetes_namespace: kubernetes_namespace.clone(),
            name: name.clone(),
            uid: uid.clone(),
        }
    }
}

impl From<ClaimBody> for Claim {
    fn from(body: ClaimBody) -> Self {
        Self {
            kubernetes_namespace: body.kubernetes_namespace,
            name: body.name,
            uid: body.uid,
        }
    }
}

impl From<&Governance> for GovernanceBody {
    fn from(governance: &Governance) -> Self {
        let Governance {
            owner,
            inherit,
            inherit_roles,
            roles,
            temporary_roles,
            workflow,
            review_rules,
            schema,
            history_retention,
            goes_with_object,
            freeze,
        } = governance;
        let roles = roles.iter().map(|(role, subjects)| RoleBody {
            role: role.tag(),
            subjects: subjects.iter().map(Into::into).collect(),
        });
        Self {
            owner: owner.clone(),
            inherit: *inherit,
            own_roles: !*inherit_roles,
            roles: roles.collect(),
            temporary_roles: (!temporary_roles.is_empty()).then(|| DocumentBody::from_value(temporary_roles)),
            workflow: workflow.map(Into::into),
            review_rules: (!review_rules.is_empty()).then(|| DocumentBody::from_value(review_rules)),
            schema: schema.as_ref().map(DocumentBody::from_value),
            history_retention: history_retention.map(Into::into),
            goes_with_object: *goes_with_object,
            freeze: freeze.as_ref().map(DocumentBody::from_value),
        }
    }
}

impl TryFrom<GovernanceBody> for Governance {
    type Error = CodecError;
    fn try_from(body: GovernanceBody) -> Result<Self, CodecError> {
        let roles = body
            .roles
            .into_iter()
            .map(|RoleBody { role, subjects }| Ok((Role::from_tag(role)?, decode_repeated(subjects)?)));
        Ok(Self {
            owner: body.owner,
            inherit: body.inherit,
            inherit_roles: !body.own_roles,
            roles: roles.collect::<Result<_, CodecError>>()?,
            temporary_roles: decode_optional_json(body.temporary_roles.as_ref(), "governance.temporaryRoles")?
                .unwrap_or_default(),
            workflow: decode_optional(body.workflow)?,
            review_rules: decode_optional_json(body.review_rules.as_ref(), "governance.reviewRules")?
                .unwrap_or_default(),
            schema: decode_optional_json(body.schema.as_ref(), "governance.schema")?,
            history_retention: body.history_retention.map(Into::into),
            goes_with_object: body.goes_with_object,
            freeze: decode_optional_json(body.freeze.as_ref(), "governance.freeze")?,
        })
    }
}

impl From<&NamespaceSettings> for SettingsBody {
    fn from(settings: &NamespaceSettings) -> Self {
        let NamespaceSettings {
            display_name,
            description,
            labels,
            webhooks,
            governance,
            rollout_settings_cache: _,
        } = settings;
        Self {
            display_name: display_name.clone(),
            description: description.clone(),
            governance: Some(governance.into()),
            labels: labels.clone(),
            webhooks: webhooks.iter().map(DocumentBody::from_value).collect(),
        }
    }
}

impl TryFrom<SettingsBody> for NamespaceSettings {
    type Error = CodecError;
    fn try_from(body: SettingsBody) -> Result<Self, CodecError> {
        Ok(Self {
            display_name: body.display_name,
            description: body.description,
            labels: body.labels,
            webhooks: decode_json_list(&body.webhooks, "settings.webhooks")?,
            governance: required(body.governance, "settings.governance")?.try_into()?,
            rollout_settings_cache: RolloutSettingsCache::default(),
        })
    }
}

pub(super) fn body_without_rollout(namespace: &ConfigNamespace) -> ConfigNamespaceBody {
    let ConfigNamespace {
        path,
        claim,
        settings,
        governance_stamp,
        created_at,
        created_by,
        updated_at,
        updated_by,
        revision,
        governance_request,
        pull_requests_merged_after,
        pull_request_ledger,
        rollout: _,
        schema_bound_at,
        created_over_keys,
        released,
        role_clock: _,
    } = namespace;
    ConfigNamespaceBody {
        path: path.to_string(),
        claim: claim.as_ref().map(Into::into),
        settings: Some(settings.into()),
        governance_stamp: governance_stamp.map(encode_digest),
        created_at: created_at.as_millis(),
        created_by: Some(created_by.into()),
        updated_at: updated_at.as_millis(),
        updated_by: Some(updated_by.into()),
        revision: *revision,
        governance_request: governance_request.as_ref().map(ToString::to_string),
        pull_requests_merged_after: pull_requests_merged_after.map(Timestamp::as_millis),
        pull_request_ledger: pull_request_ledger.as_deref().map(DocumentBody::from_value),
        schema_bound_at: schema_bound_at.0.map(u32::from),
        created_over_keys: *created_over_keys,
        released: released.as_deref().map(DocumentBody::from_value),
        rollout: None,
    }
}

impl Record for ConfigNamespace {
    const KIND: Kind = Kind::ConfigNamespace;
    type Body = ConfigNamespaceBody;

    fn to_body(&self) -> ConfigNamespaceBody {
        ConfigNamespaceBody {
            rollout: self.rollout.as_deref().map(DocumentBody::from_value),
            ..body_without_rollout(self)
        }
    }

    fn from_body(body: ConfigNamespaceBody) -> Result<Self, CodecError> {
        Ok(Self {
            path: parse_id(&body.path, "namespace.path")?,
            claim: body.claim.map(Into::into),
            settings: required(body.settings, "namespace.settings")?.try_into()?,
            governance_stamp: decode_optional_digest(body.governance_stamp.as_deref(), "namespace.governanceStamp")?,
            created_at: decode_time(body.created_at),
            created_by: required(body.created_by, "namespace.createdBy")?.try_into()?,
            updated_at: decode_time(body.updated_at),
            updated_by: required(body.updated_by, "namespace.updatedBy")?.try_into()?,
            revision: body.revision,
            governance_request: parse_optional_id(body.governance_request.as_deref(), "namespace.governanceRequest")?,
            pull_requests_merged_after: body.pull_requests_merged_after.map(decode_time),
            pull_request_ledger: decode_optional_json(
                body.pull_request_ledger.as_ref(),
                "namespace.pullRequestLedger",
            )?
            .map(std::sync::Arc::new),
            schema_bound_at: BindingVersion(decode_optional_u16(body.schema_bound_at, "namespace.schemaBoundAt")?),
            created_over_keys: body.created_over_keys,
            released: decode_optional_json(body.released.as_ref(), "namespace.released")?.map(std::sync::Arc::new),
            rollout: decode_optional_json(body.rollout.as_ref(), "namespace.rollout")?.map(std::sync::Arc::new),
            role_clock: RoleClock::Unset,
        })
    }
}

/// The config namespace path that a `ConfigNamespace` object claims.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct ClaimedPath {
    pub path: NamespacePath,
}

impl Record for ClaimedPath {
    const KIND: Kind = Kind::ClaimedPath;
    type Body = ClaimedPathBody;

    fn to_body(&self) -> ClaimedPathBody {
        let Self { path } = self;
        ClaimedPathBody { path: path.to_string() }
    }

    fn from_body(body: ClaimedPathBody) -> Result<Self, CodecError> {
        let ClaimedPathBody { path } = body;
        Ok(Self {
            path: parse_id(&path, "claim.path")?,
        })
    }
}
