//! The schemas that the types of `confman-core` derive.

use confman_core::audit::{AuditDetail, AuditResource, AuditWorkflow};
use confman_core::cluster::StampKey;
use confman_core::namespace::{
    Channels, Freeze, Governance, HistoryRetention, SchemaBinding, SchemaReference, SettingsDocument, TemporaryRole,
    WorkflowSettings,
};
use confman_core::publish_request::{ForgeApproval, PullRequestRecord};
use confman_core::review_rules::{ApproverRule, PullRequestSource};
use confman_core::warning::Warning;
use confman_core::webhook::WebhookTarget;
use utoipa::ToSchema;
use utoipa::openapi::schema::{AdditionalProperties, AllOf, ArrayItems, OneOf};
use utoipa::openapi::{RefOr, Schema};

pub(super) fn core_schemas() -> Vec<(String, RefOr<Schema>)> {
    vec![
        extensible::<SettingsDocument>(),
        extensible::<Governance>(),
        extensible::<Freeze>(),
        extensible::<TemporaryRole>(),
        extensible::<WorkflowSettings>(),
        extensible::<ApproverRule>(),
        extensible::<PullRequestSource>(),
        extensible::<Channels>(),
        extensible::<SchemaBinding>(),
        extensible::<SchemaReference>(),
        extensible::<HistoryRetention>(),
        extensible::<WebhookTarget>(),
        extensible::<Warning>(),
        extensible::<StampKey>(),
        extensible::<AuditDetail>(),
        extensible::<AuditResource>(),
        extensible::<AuditWorkflow>(),
        extensible::<PullRequestRecord>(),
        extensible::<ForgeApproval>(),
    ]
}

fn extensible<T: ToSchema>() -> (String, RefOr<Schema>) {
    let mut schema = T::schema();
    allow_unknown_members(&mut schema);
    (T::name().into_owned(), schema)
}

/// Removes the `additionalProperties: false` that `deny_unknown_fields` derives. These types appear in responses, where
/// clients must accept the members that later releases add.
fn allow_unknown_members(schema: &mut RefOr<Schema>) {
    if let RefOr::T(Schema::Object(object)) = schema {
        match object.additional_properties.as_deref_mut() {
            Some(AdditionalProperties::RefOr(values)) => allow_unknown_members(values),
            Some(AdditionalProperties::FreeForm(false)) => object.additional_properties = None,
            Some(AdditionalProperties::FreeForm(true)) | None => {}
        }
        object.properties.values_mut().for_each(allow_unknown_members);
    } else if let RefOr::T(Schema::OneOf(OneOf { items, .. }) | Schema::AllOf(AllOf { items, .. })) = schema {
        items.iter_mut().for_each(allow_unknown_members);
    } else if let RefOr::T(Schema::Array(array)) = schema
        && let ArrayItems::RefOrSchema(items) = &mut array.items
    {
        allow_unknown_members(items);
    }
}
