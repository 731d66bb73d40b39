//! Loads a schema from a `ConfigMap`. The stamp covers its digest, so changed text needs a new digest in the spec.

use confman_api::digest::Digest;
use confman_api::internal::NamespaceSettings;
use confman_api::namespace::SchemaBinding;
use confman_crds::{ConfigNamespace, SchemaConfigMapRef};
use confman_translate as translate;
use confman_translate::FieldError;
use k8s_openapi::api::core::v1::ConfigMap;
use kube::ResourceExt as _;

use super::model::{Observed, Plan, SchemaText};
use crate::error::{Error, is_forbidden};
use crate::reason::Reason;
use crate::runtime::context::{Context, PROJECTOR_ROLE, missing_rbac_message};

const FIELD_PATH: &str = "spec.schema.configMapRef";

pub(super) async fn read(object: &ConfigNamespace, context: &Context) -> Result<SchemaText, Error> {
    let schema = object.spec.schema.as_ref();
    let Some(reference) = schema.and_then(|schema| schema.config_map_ref.as_ref()) else {
        return Ok(SchemaText::Missing);
    };
    let namespace = object.namespace().unwrap_or_default();
    let api = context.namespaced_api::<ConfigMap>(&namespace);
    let map = match api.get_opt(&reference.name).await {
        Err(error) if is_forbidden(&error) => {
            let message = missing_rbac_message(&namespace, &context.namespace, PROJECTOR_ROLE);
            return Ok(SchemaText::Forbidden(message));
        }
        map => map.map_err(Error::kubernetes("read the ConfigMap of a schema"))?,
    };
    let text = map.and_then(|map| map.data?.remove(&reference.key));
    Ok(text.map_or(SchemaText::Missing, SchemaText::Found))
}

/// Copies the schema from the referenced `ConfigMap` into `settings`. If the schema is missing, unreadable or has
/// another digest than the spec pins, the error is the plan to follow instead.
pub(super) fn inline_schema(mut settings: NamespaceSettings, observed: &Observed) -> Result<NamespaceSettings, Plan> {
    let invalid = |error: FieldError| Plan::Stall(Reason::InvalidSpec.with(error.to_string()));
    let Some((reference, pinned_digest)) = translate::schema_in_config_map(&observed.object.spec).map_err(invalid)?
    else {
        return Ok(settings);
    };
    let SchemaConfigMapRef { name, key, digest: _ } = reference;
    let text = match &observed.schema {
        SchemaText::Missing => {
            let message = format!("{FIELD_PATH}: there is no ConfigMap {name} with an entry {key}; create it");
            return Err(Plan::Wait(Reason::SchemaMissing.with(message)));
        }
        SchemaText::Forbidden(message) => {
            return Err(Plan::Wait(Reason::Forbidden.with(format!("{FIELD_PATH}: {message}"))));
        }
        SchemaText::Found(text) => text,
    };
    if Digest::of(text.as_bytes()) != pinned_digest {
        let message = format!(
            "{FIELD_PATH}: ConfigMap {name} holds a schema that does not match the stamped digest; \
             nothing was changed. To apply the new one, write its digest into the spec: kubectl -n {} get configmap {name} -o \
             go-template='{{{{index .data \"{key}\"}}}}' | sha256sum",
            observed.object.namespace().unwrap_or_default()
        );
        return Err(Plan::Stall(Reason::SchemaChanged.with(message)));
    }
    translate::check_depth(FIELD_PATH, text).map_err(invalid)?;
    settings.governance.schema = Some(SchemaBinding::Inline(text.clone()));
    Ok(settings)
}
