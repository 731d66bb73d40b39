//! The types of `confman-core` that give the namespace settings their `OpenAPI` schemas.

pub use confman_core::namespace::{
    Channels as ChannelsSchema, Freeze as FreezeSchema, Governance as GovernanceSchema,
    HistoryRetention as HistoryRetentionSchema, SchemaBinding as SchemaBindingSchema,
    SchemaReference as SchemaReferenceSchema, SettingsDocument as NamespaceSettingsSchema,
    WorkflowSettings as WorkflowSchema,
};
pub use confman_core::openapi::RolesSchema;
