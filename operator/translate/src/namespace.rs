//! Converts a `ConfigNamespace` spec to the state machine's settings. The content that a namespace's governance stamp
//! covers is built only here.

use std::collections::{BTreeMap, BTreeSet};

use confman_api::access::Role;
use confman_api::digest::Digest;
use confman_api::ids::{NamespacePath, Timestamp};
use confman_api::internal::{Governance, NamespaceSettings};
use confman_api::namespace::{
    Channels, Freeze, HistoryRetention, OmittedFields, PublishMode, RoleAssignments, RollbackMode, SchemaBinding,
    SchemaReference, TemporaryRole, WarningMode, Workflow,
};
use confman_api::principal::Principal;
use confman_api::schema_text::canonical_text;
use confman_crds::{
    Channel, ConfigNamespaceSpec, DeletionPolicy, Freeze as FreezeSpec, HistoryRetention as RetentionSpec,
    PublishMode as PublishSpec, RoleName, Roles, RollbackMode as RollbackSpec, Schema, SchemaConfigMapRef,
    WarningMode as WarningSpec, Workflow as WorkflowSpec,
};

use super::review_rules::convert_review_rules;
use super::subject::{parse_subject, parse_subjects};
use super::{FieldError, publishing};

/// Converts and validates `spec`. The result leaves out a schema that is stored in a `ConfigMap`, which is loaded
/// separately.
pub fn namespace_settings(spec: &ConfigNamespaceSpec) -> Result<NamespaceSettings, FieldError> {
    Ok(NamespaceSettings {
        display_name: spec.display_name.clone(),
        description: spec.description.clone(),
        labels: super::projection::build_labels(spec)?,
        webhooks: super::webhook::convert_webhooks(spec)?,
        ..NamespaceSettings::from_governance(convert_governance(spec)?)
    })
}

/// Returns the digest that a governance stamp covers. A schema in a `ConfigMap` is represented by the digest pinned in
/// the spec, so editing the `ConfigMap` cannot change what was stamped.
pub fn governance_digest(spec: &ConfigNamespaceSpec) -> Result<Digest, FieldError> {
    digest_of(spec, &namespace_settings(spec)?)
}

/// Like [`governance_digest`], as a stamp from before cluster version 4 has it: an omitted `requireApproval` or
/// `minApprovers` has its default instead of being inherited. The spec keeps that meaning for as long as the stamp.
pub fn governance_digest_with_defaults(spec: &ConfigNamespaceSpec) -> Result<Digest, FieldError> {
    digest_of(spec, &namespace_settings(spec)?.with_explicit_defaults())
}

fn digest_of(spec: &ConfigNamespaceSpec, settings: &NamespaceSettings) -> Result<Digest, FieldError> {
    Ok(match schema_in_config_map(spec)? {
        Some((_, pinned)) => confman_api::namespace::governance_digest_with(settings, Some(pinned)),
        None => confman_api::namespace::governance_digest(settings),
    })
}

/// Returns the reference and pinned digest of the schema, if it is stored in a `ConfigMap`.
pub fn schema_in_config_map(spec: &ConfigNamespaceSpec) -> Result<Option<(&SchemaConfigMapRef, Digest)>, FieldError> {
    let Some(reference) = spec.schema.as_ref().and_then(|schema| schema.config_map_ref.as_ref()) else {
        return Ok(None);
    };
    let pinned = super::in_field("spec.schema.configMapRef.digest", Digest::parse(&reference.digest))?;
    Ok(Some((reference, pinned)))
}

fn convert_governance(spec: &ConfigNamespaceSpec) -> Result<Governance, FieldError> {
    let mut roles = spec.roles.as_ref().map(convert_roles).transpose()?.unwrap_or_default();
    if !spec.projections.is_empty() {
        // The operator must read the values that it projects. Adding it as a viewer makes its access subject to
        // approval, like that of any other reader.
        roles.entry(Role::Viewer).or_default().insert(Principal::operator());
    }
    if spec.inherit_roles == Some(true) && !spec.inherit {
        let detail = "no roles are inherited with inherit: false; remove one of the two fields".to_owned();
        return Err(FieldError::new("spec.inheritRoles", detail));
    }
    let workflow = |given| convert_workflow("spec.workflow", given);
    let review_rules = |given| convert_review_rules("spec.workflow", given);
    let retention = |given| convert_retention("spec.historyRetention", given);
    Ok(Governance {
        owner: spec.owner.clone(),
        inherit: spec.inherit,
        inherit_roles: spec.inherit_roles.unwrap_or(true),
        roles,
        temporary_roles: convert_temporary_roles(spec)?,
        workflow: spec.workflow.as_ref().map(workflow).transpose()?,
        schema: spec.schema.as_ref().map(convert_schema).transpose()?.flatten(),
        history_retention: spec.history_retention.as_ref().map(retention).transpose()?,
        goes_with_object: spec.deletion_policy == Some(DeletionPolicy::Delete),
        freeze: spec.freeze.as_ref().map(convert_freeze).transpose()?,
        review_rules: spec
            .workflow
            .as_ref()
            .map(review_rules)
            .transpose()?
            .unwrap_or_default(),
    })
}

fn convert_temporary_roles(spec: &ConfigNamespaceSpec) -> Result<BTreeSet<TemporaryRole>, FieldError> {
    let mut grants = BTreeSet::new();
    for (index, given) in spec.temporary_roles.iter().enumerate() {
        let field = format!("spec.temporaryRoles[{index}]");
        grants.insert(TemporaryRole {
            role: match given.role {
                RoleName::Viewer => Role::Viewer,
                RoleName::SecretReader => Role::SecretReader,
                RoleName::Editor => Role::Editor,
                RoleName::Publisher => Role::Publisher,
                RoleName::Admin => Role::Admin,
            },
            subject: parse_subject(&format!("{field}.subject"), &given.subject)?,
            until: super::in_field(&format!("{field}.until"), Timestamp::parse(&given.until))?,
        });
    }
    Ok(grants)
}

fn convert_freeze(given: &FreezeSpec) -> Result<Freeze, FieldError> {
    let from = publishing::parse_time("spec.freeze.from", given.from.as_deref())?;
    let until = publishing::parse_time("spec.freeze.until", given.until.as_deref())?;
    if let Some((from, until)) = from.zip(until).filter(|(from, until)| until <= from) {
        let detail = format!("{until} is not after spec.freeze.from, {from}; give a later time");
        return Err(FieldError::new("spec.freeze.until", detail));
    }
    let reason = given.reason.clone();
    Ok(Freeze { from, until, reason })
}

pub fn namespace_path(spec: &ConfigNamespaceSpec) -> Result<NamespacePath, FieldError> {
    NamespacePath::parse(&spec.path).map_err(|error| FieldError::new("spec.path", error))
}

fn convert_roles(roles: &Roles) -> Result<RoleAssignments, FieldError> {
    let Roles {
        viewer,
        secret_reader,
        editor,
        publisher,
        admin,
    } = roles;
    let mut assignments = BTreeMap::new();
    for (role, given) in [
        (Role::Viewer, viewer),
        (Role::SecretReader, secret_reader),
        (Role::Editor, editor),
        (Role::Publisher, publisher),
        (Role::Admin, admin),
    ] {
        if !given.is_empty() {
            let subjects = parse_subjects(&format!("spec.roles.{role}"), given)?;
            assignments.insert(role, subjects.into_iter().collect::<BTreeSet<_>>());
        }
    }
    Ok(assignments)
}

/// Converts everything but `approvers` and `pullRequests`, which the state machine keeps beside the workflow.
pub(crate) fn convert_workflow(field: &str, given: &WorkflowSpec) -> Result<Workflow, FieldError> {
    let WorkflowSpec {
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
        approvers: _,
        pull_requests: _,
        omits_require_approval: _,
        omits_min_approvers: _,
    } = given;

    let default_field = format!("{field}.defaultUndoWindow");
    let default_undo_window = publishing::parse_undo_window(&default_field, default_undo_window.as_deref())?;
    let max_undo_window = publishing::parse_undo_window(&format!("{field}.maxUndoWindow"), max_undo_window.as_deref())?;
    let windows = default_undo_window.zip(max_undo_window);
    if let Some((default, max)) = windows.filter(|(default, max)| default > max) {
        let detail = format!("{default} is longer than maxUndoWindow, {max}; shorten it, or raise the maximum");
        return Err(FieldError::new(&default_field, detail));
    }

    let in_range = |number: &u8| *number <= Workflow::MAX_APPROVERS;
    let approvers = u8::try_from(*min_approvers).ok().filter(in_range).ok_or_else(|| {
        let detail = format!("{min_approvers} given, it must be 0 to {}", Workflow::MAX_APPROVERS);
        FieldError::new(&format!("{field}.minApprovers"), detail)
    })?;
    if approvers == 0 && *require_approval {
        let detail = "0 publishes without review, so it needs requireApproval: false beside it";
        return Err(FieldError::new(&format!("{field}.minApprovers"), detail));
    }

    Ok(Workflow {
        require_approval: *require_approval,
        min_approvers: approvers,
        omitted: OmittedFields::new(given.sets_require_approval(), given.sets_min_approvers()),
        default_undo_window,
        max_undo_window,
        max_keys_per_request: max_keys_per_request
            .map(u16::try_from)
            .transpose()
            .map_err(|_| FieldError::new(&format!("{field}.maxKeysPerRequest"), "it must be 1 to 2000"))?,
        publish: publish.map(|mode| match mode {
            PublishSpec::Automatic => PublishMode::Automatic,
            PublishSpec::Manual => PublishMode::Manual,
        }),
        rollback: rollback.map(|mode| match mode {
            RollbackSpec::Instant => RollbackMode::Instant,
            RollbackSpec::Reviewed => RollbackMode::Reviewed,
        }),
        warnings: warnings.map(|mode| match mode {
            WarningSpec::Warn => WarningMode::Warn,
            WarningSpec::Deny => WarningMode::Deny,
        }),
        channels: (!channels.is_empty()).then(|| Channels {
            kubernetes: channels.contains(&Channel::Kubernetes),
            http: channels.contains(&Channel::Http),
        }),
        protect_inherited: *protect_inherited,
        auto_undo: *auto_undo,
    })
}

/// Converts the schema binding; `None` for a schema in a `ConfigMap`, which is loaded later. Inline text is
/// canonicalized, so its formatting is irrelevant.
fn convert_schema(given: &Schema) -> Result<Option<SchemaBinding>, FieldError> {
    match (&given.inline, &given.reference, &given.config_map_ref) {
        (Some(text), None, None) => {
            super::check_depth("spec.schema.inline", text)?;
            let text = canonical_text(text).map_err(|error| FieldError::new("spec.schema.inline", error))?;
            Ok(Some(SchemaBinding::Inline(text)))
        }
        (None, Some(reference), None) => Ok(Some(SchemaBinding::Stored(SchemaReference {
            path: NamespacePath::parse(&reference.path)
                .map_err(|error| FieldError::new("spec.schema.ref.path", error))?,
            revision: u64::try_from(reference.revision)
                .map_err(|_| FieldError::new("spec.schema.ref.revision", "must be 1 or more"))?,
        }))),
        (None, None, Some(_)) => Ok(None),
        (Some(_), Some(_), _) | (Some(_), _, Some(_)) | (_, Some(_), Some(_)) | (None, None, None) => Err(
            FieldError::new("spec.schema", "give exactly one of inline, ref and configMapRef"),
        ),
    }
}

pub(super) fn convert_retention(field: &str, given: &RetentionSpec) -> Result<HistoryRetention, FieldError> {
    let to_u32 = |name: &str, given: i32| {
        let negative = |_| FieldError::new(&format!("{field}.{name}"), "must not be negative");
        u32::try_from(given).map_err(negative)
    };
    Ok(HistoryRetention {
        versions: to_u32("versions", given.versions)?,
        days: to_u32("days", given.days)?,
        all_copies: given.all_copies,
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    fn spec(extra: &str) -> ConfigNamespaceSpec {
        let json = format!(r#"{{"clusterRef":{{"name":"demo"}},"path":"/teams/payments"{extra}}}"#);
        serde_json::from_str(&json).expect("a spec")
    }

    fn governance_with(extra: &str) -> Governance {
        convert_governance(&spec(extra)).expect("a valid spec")
    }

    #[test]
    fn empty_spec_inherits_all_governance() {
        assert_eq!(governance_with(""), Governance::inherited());
    }

    #[test]
    fn omitted_fields_default_as_over_http() {
        let over_http: Governance = serde_json::from_str(r#"{"workflow":{}}"#).expect("no field is required");
        assert_eq!(over_http, governance_with(r#","workflow":{}"#));
        let over_http: Governance = serde_json::from_str("{}").expect("no field is required");
        assert_eq!(over_http, governance_with(""));
    }

    #[test]
    fn every_governance_field_reaches_the_state_machine() {
        let governance = governance_with(
            r#","owner":"payments@example.com","inherit":false,"roles":{"admin":["user:ada"]},
            "workflow":{"minApprovers":2,"publish":"manual","rollback":"instant","channels":["http"]},
            "schema":{"ref":{"path":"/teams","revision":3}},"historyRetention":{"versions":5,"days":30},"deletionPolicy":"Delete""#,
        );
        insta::assert_json_snapshot!(governance);
    }

    #[test]
    fn governance_digest_covers_freeze_undo_windows_and_review_rules() {
        let digests = [
            "",
            r#","freeze":{}"#,
            r#","freeze":{"until":"2027-01-01T00:00:00Z"}"#,
            r#","workflow":{}"#,
            r#","workflow":{"defaultUndoWindow":"1h"}"#,
            r#","workflow":{"maxUndoWindow":"1h"}"#,
            r#","workflow":{"approvers":[{"keys":["a"],"subjects":["group:dba"]}]}"#,
            r#","workflow":{"approvers":[{"keys":["a"],"subjects":["group:dba"],"count":2}]}"#,
            concat!(
                r#","workflow":{"pullRequests":{"forge":"f","repository":"a/b","#,
                r#""repositoryId":1,"branch":"main","files":["a"]}}"#
            ),
            concat!(
                r#","workflow":{"pullRequests":{"forge":"f","repository":"a/b","#,
                r#""repositoryId":2,"branch":"main","files":["a"]}}"#
            ),
            concat!(
                r#","workflow":{"pullRequests":{"forge":"f","repository":"a/b","#,
                r#""repositoryId":2,"branch":"main","files":["a"],"valuesPath":"a"}}"#
            ),
        ]
        .map(|extra| governance_digest(&spec(extra)).expect("a valid spec"));
        assert_eq!(BTreeSet::from(digests).len(), digests.len());
    }

    #[test]
    fn projection_grants_operator_viewer_role() {
        let with = governance_with(
            r#","projections":[{"configMapName":"payments","format":"json"}],"roles":{"viewer":["key:reader"]}"#,
        );
        let readers = with.roles.get(&Role::Viewer).expect("viewers");
        assert_eq!(readers.len(), 2);
        assert!(readers.contains(&Principal::operator()));
    }

    #[test]
    fn inline_schema_formatting_is_ignored() {
        let inline = |text: &str| {
            let extra = format!(r#","schema":{{"inline":{}}}"#, serde_json::json!(text));
            governance_with(&extra).schema
        };
        assert_eq!(
            inline("{\n  \"type\": \"object\",\n  \"minProperties\": 1\n}\n"),
            inline(r#"{"minProperties":1,"type":"object"}"#)
        );
        let bound = r#"{"maximum":9223372036854775807}"#;
        assert_eq!(
            inline(&format!("\u{feff}{bound}")),
            Some(SchemaBinding::Inline(bound.to_owned()))
        );
    }

    #[test]
    fn invalid_field_error_names_field_and_cause() {
        for (extra, message) in [
            (
                r#","schema":{}"#,
                "spec.schema: give exactly one of inline, ref and configMapRef",
            ),
            (r#","schema":{"inline":"type: object"}"#, "spec.schema.inline: "),
            (
                r#","schema":{"ref":{"path":"teams","revision":1}}"#,
                "spec.schema.ref.path: ",
            ),
            (
                r#","workflow":{"minApprovers":17}"#,
                "spec.workflow.minApprovers: 17 given, it must be 0 to 16",
            ),
            (
                r#","workflow":{"minApprovers":0}"#,
                "spec.workflow.minApprovers: 0 publishes without review, so it needs requireApproval: false",
            ),
            (
                r#","workflow":{"defaultUndoWindow":"2h","maxUndoWindow":"1h"}"#,
                "spec.workflow.defaultUndoWindow: 2h is longer than maxUndoWindow, 1h",
            ),
            (
                r#","workflow":{"maxUndoWindow":"8d"}"#,
                "spec.workflow.maxUndoWindow: 8d given",
            ),
            (r#","freeze":{"from":"Monday"}"#, "spec.freeze.from: "),
            (
                r#","freeze":{"from":"2027-01-02T00:00:00Z","until":"2027-01-01T00:00:00Z"}"#,
                "spec.freeze.until: 2027-01-01T00:00:00.000Z is not after spec.freeze.from",
            ),
            (r#","roles":{"editor":["ada"]}"#, "spec.roles.editor[0]: "),
            (
                r#","roles":{"editor":["group:Team A/dev"]}"#,
                "spec.roles.editor[0]: group:Team A/dev would be of the realm Team A, ",
            ),
            (
                r#","historyRetention":{"versions":2,"days":-1}"#,
                "spec.historyRetention.days: must not be negative",
            ),
        ] {
            let error = convert_governance(&spec(extra)).expect_err(extra).to_string();
            assert!(error.starts_with(message), "{error}");
        }
    }
}
