//! The settings of a namespace that can be read and replaced separately, such as `:roles`, and the dry run for
//! `:schema`.

use axum::body::Body;
use confman_api::namespaces::{FreezeSettingView, RolesView, SchemaBindingView, WorkflowView};
use confman_api::problem::{Problem, ProblemType};
use confman_api::schema::{BrokenRequestView, SchemaReport};
use confman_api::webhook::WebhooksView;
use confman_core::access::Action;
use confman_core::causes::with_causes;
use confman_core::ids::NamespacePath;
use confman_core::namespace::{ConfigNamespace, Freeze, NamespaceSettings, SettingsDocument};
use confman_core::snapshot::descendant_namespaces;
use confman_core::warning::Warning;
use http::Response;

use super::binding_warnings;
use crate::auth::access::is_allowed;
use crate::http::extract::body;
use crate::http::extract::context::RequestContext;
use crate::http::extract::context::storage_problem;
use crate::http::response::reply;
use crate::http::{App, run_blocking};
use crate::tasks::webhooks::status::{note_missing_secrets_dir, webhooks_view};
use crate::time::now;
use crate::validate::ValidationError;

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Subresource {
    /// All settings, addressed by `:settings` or by the path without a suffix.
    Whole,
    Roles,
    Schema,
    Workflow,
    Freeze,
    Webhooks,
}

impl Subresource {
    /// The permission needed to read this subresource. Webhook status is only for admins, who can fix the webhooks.
    pub(super) const fn read_action(self) -> Action {
        match self {
            Self::Whole | Self::Roles | Self::Schema | Self::Workflow | Self::Freeze => Action::ReadPublished,
            Self::Webhooks => Action::Govern,
        }
    }

    pub(super) fn parse(text: &str) -> Result<Self, Problem> {
        match text {
            "settings" => Ok(Self::Whole),
            "roles" => Ok(Self::Roles),
            "schema" => Ok(Self::Schema),
            "workflow" => Ok(Self::Workflow),
            "freeze" => Ok(Self::Freeze),
            "webhooks" => Ok(Self::Webhooks),
            _ => {
                let detail = "a namespace has the parts :settings, :roles, :schema, :workflow, :freeze and :webhooks";
                Err(Problem::new(ProblemType::NotFound, detail).field("path"))
            }
        }
    }
}

pub(super) fn read(
    app: &App,
    ctx: &RequestContext,
    subresource: Subresource,
    namespace: &ConfigNamespace,
    stored_warnings: Vec<Warning>,
) -> Result<Response<Body>, Problem> {
    let governance = &namespace.settings.governance;
    match subresource {
        Subresource::Whole => {
            let (namespaces, cluster) = (app.reader.state().namespaces(), app.reader.state().cluster());
            let mut view = super::namespace_view(&namespaces, namespace, cluster.as_deref());

            // Descendants that the caller may not read are only counted.
            let caller = ctx.authenticated()?;
            let below = descendant_namespaces(&namespaces, &namespace.path).map(|(path, _)| path);
            let hidden = below.filter(|path| !is_allowed(&namespaces, caller, Action::ReadPublished, path));
            if let Some(effective) = &mut view.effective {
                effective.hidden_descendants = Some(hidden.count()).filter(|count| *count > 0);
                effective.warnings.extend(stored_warnings);
            }

            reply::json(&view)
        }

        Subresource::Roles => reply::json(&RolesView {
            roles: governance.roles.clone(),
        }),
        Subresource::Schema => reply::json(&SchemaBindingView {
            schema: governance.schema.clone(),
        }),
        Subresource::Workflow => reply::json(&WorkflowView {
            workflow: governance.workflow,
            review_rules: governance.review_rules.clone(),
        }),
        Subresource::Freeze => reply::json(&FreezeSettingView {
            freeze: governance.freeze.clone(),
        }),
        Subresource::Webhooks => {
            let mut view = webhooks_view(app.reader.state(), namespace).map_err(|error| storage_problem(&error))?;
            if !app.has_webhook_secrets {
                note_missing_secrets_dir(&mut view);
            }
            reply::json(&view)
        }
    }
}

/// Returns `settings` with one subresource replaced by the JSON in `bytes`.
pub(super) fn replace(
    subresource: Subresource,
    settings: &NamespaceSettings,
    bytes: &[u8],
) -> Result<NamespaceSettings, Problem> {
    let mut settings = settings.clone();
    match subresource {
        Subresource::Whole => settings = parse_settings(bytes)?,
        Subresource::Roles => settings.governance.roles = body::parse_request::<RolesView>(bytes)?.roles,
        Subresource::Schema => settings.governance.schema = body::parse_request::<SchemaBindingView>(bytes)?.schema,
        Subresource::Workflow => {
            let view: WorkflowView = body::parse_request(bytes)?;
            (settings.governance.workflow, settings.governance.review_rules) = (view.workflow, view.review_rules);
        }
        Subresource::Freeze => settings.governance.freeze = parse_freeze(bytes)?,
        Subresource::Webhooks => settings.webhooks = body::parse_request::<WebhooksView>(bytes)?.webhooks,
    }
    Ok(settings)
}

pub(super) fn parse_settings(bytes: &[u8]) -> Result<NamespaceSettings, Problem> {
    let settings = body::parse_json::<SettingsDocument>(bytes)?.into_requested();
    settings.map_err(|error| Problem::new(ProblemType::InvalidBody, error.to_string()).field(error.field))
}

/// Parses a freeze, rejecting one that has already ended.
fn parse_freeze(bytes: &[u8]) -> Result<Option<Freeze>, Problem> {
    let freeze = body::parse_request::<FreezeSettingView>(bytes)?.freeze;
    let until = freeze.as_ref().and_then(|freeze| freeze.until);
    if let Some(until) = until.filter(|until| *until <= now()) {
        let detail = format!("{until} is in the past; give a later time, or remove it to freeze until it is lifted");
        return Err(Problem::new(ProblemType::InvalidBody, detail).field("freeze.until"));
    }
    Ok(freeze)
}

/// Reports the live values and open requests that would violate the schema in `settings`.
pub(super) async fn dry_run_schema(
    app: &App,
    path: &NamespacePath,
    settings: &NamespaceSettings,
    mut warnings: Vec<Warning>,
) -> Result<Response<Body>, Problem> {
    warnings.extend(binding_warnings(app, path, settings).await?);
    let (validator, path) = (app.validator.clone(), path.clone());
    let schema = settings.governance.schema.clone();
    let impact = run_blocking(move || validator.schema_impact(&path, schema.as_ref())).await?;
    let impact = impact.map_err(|error| match error {
        ValidationError::Refused(rejection) => Problem::from_rejection(rejection),
        ValidationError::State(_) | ValidationError::Secret(_) | ValidationError::TakesLong => {
            tracing::error!(error = with_causes(&error), "a schema dry run failed");
            let detail = "the schema dry run failed; the log of the node says why";
            Problem::new(ProblemType::Internal, detail)
        }
    })?;
    let to_view = |(id, key, violations)| BrokenRequestView { id, key, violations };
    reply::json(&SchemaReport {
        live: impact.live,
        requests: impact.requests.into_iter().map(to_view).collect(),
        warnings,
        access_losses: Vec::new(),
    })
}

#[cfg(test)]
mod tests {
    use confman_core::namespace::Governance;

    use super::*;

    #[test]
    fn invalid_role_or_subject_reports_field_path() {
        let settings = NamespaceSettings::from_governance(Governance::inherited());
        for (body, field) in [
            (r#"{"roles": {"viewer": ["ada"]}}"#, "roles.viewer[0]"),
            (r#"{"roles": {"owner": ["user:ada"]}}"#, "roles.owner"),
        ] {
            let problem = replace(Subresource::Roles, &settings, body.as_bytes()).expect_err(body);
            assert_eq!(problem.field.as_deref(), Some(field));
        }
    }
}
