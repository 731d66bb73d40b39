//! The `components` section of the `OpenAPI` document: body schemas, problem responses and security schemes.

use utoipa::openapi::security::{ApiKey, ApiKeyValue, Http, HttpAuthScheme, SecurityScheme};
use utoipa::openapi::{ComponentsBuilder, ObjectBuilder, Ref, Schema};

use super::core_types::core_schemas;
use super::{API_KEY_SCHEME, BASIC_SCHEME, BEARER_SCHEME, problems};
use crate::activity::{ActivityKey, ActivityRequest, ActivityValue, ActivityView};
use crate::api_keys::{ApiKeyView, IssueKeyBody, KeyIssuedView};
use crate::approval_status::{
    ApprovalCountView, EffectiveRuleView, OwnApprovalView, PullRequestState, PullRequestView, PullRequestsView,
    UnmetRuleView,
};
use crate::attention::AttentionView;
use crate::audit::{
    ActorType, AuditActorSchema, AuditChangeSchema, AuditEventSchema, AuditHeadView, AuditVerifyView, BrokenView,
    OmissionReason,
};
use crate::change_set::{ChangeSetBody, KeyChangeBody, KeyChangeView};
use crate::cluster::{
    BackupView, BackupsView, ClusterMemberView, ClusterStatusView, DiskView, LeaderView, MemberReportView,
    MembershipBody, MembershipState, MembershipView, SnapshotView, StampKeysView, TimeResetBody, TimeResetView,
    TransferBody,
};
use crate::comment::{CommentBody, CommentView};
use crate::config::{ConfigValueView, KeyView, MetaPatch, PositionView, WrittenView};
use crate::delivery::{
    ActionKind, ActionNeeds, ActionView, CarrierView, DeliveryState, DeliveryStep, DeliveryView, NowItem, NowKind,
    NowView, UnreachedView,
};
use crate::diff::{BinaryView, DiffEntryView, DiffView, SettingsDiffView};
use crate::draft::{DraftView, DraftWrittenView};
use crate::dry_run::{AudienceView, DryRunView, ServedKeyView};
use crate::effective::EffectiveValueView;
use crate::effective_change::{ChangedValueView, EffectiveChangeView};
use crate::encryption::{EncryptionKeyView, EncryptionKeysView, KeyUsageView, ReencryptionBody};
use crate::erasure::{CopyView, ErasureBody, ErasureSearchBody, ErasureSearchView, ErasureView, RequestErasureView};
use crate::history::{FailureView, VersionDiffView, VersionView};
use crate::internal::MemberRole;
use crate::listing::Pagination;
use crate::merge::{ConflictedFile, MergeBody, MergeOutcome, MergeView};
use crate::namespaces::settings::RolesSchema;
use crate::namespaces::{
    CreateNamespaceBody, EffectiveSettingsView, FreezeSettingView, FreezeView, NamespaceView, NamespaceWrittenView,
    PendingView, RolesView, SchemaBindingView, WorkflowView,
};
use crate::parse::{ParseMessageView, ParseOptionView, ParsedView};
use crate::problem::Problem;
use crate::promotion::{
    KeyProgressView, PromotedChangeView, PromotedEdit, PromotedValue, PromotionConflictView, PromotionPlanBody,
    PromotionPlanView, PromotionSourceBody, PromotionSourceView,
};
use crate::publish_request::{ConflictView, UnsettledView};
use crate::publish_request::{
    DecisionBody, DismissalBody, ImpactView, NamedRollbackBody, ObjectView, OpenRequestBody, PublishRequestItem,
    PublishRequestView, RefusalView, RefusalsView, ReviewView, RollbackBody, StepView, UndoneView, WaitingView,
};
use crate::readers::{Protocol, ReaderView, ReadersView};
use crate::revision::{KeyDiffView, RevisionDiffView, RevisionView, RevisionsView};
use crate::rollout::{
    AttemptView, CheckSample, ObservedCheck, ObservedPod, ObservedWorkload, PodHealth, RolloutAction,
    RolloutChangeState, RolloutChangeView, RolloutDecisionBody, RolloutObservation, RolloutPodView, RolloutReaderView,
    RolloutView,
};
use crate::schema::{AccessLossView, BrokenRequestView, SchemaItem, SchemaReport, SchemaView, SchemaWrittenView};
use crate::search::SearchMatch;
use crate::spring::{SpringEnvironment, SpringPropertySource};
use crate::subtree::SubtreeView;
use crate::temporary::{ActivationBody, TemporaryView};
use crate::watch::{
    ChangeSetEndView, ChangeView, ChangedRequest, ClosedReason, ClosedView, ReadyView, ResetReason, ResetView,
};
use crate::webhook::{WebhookStatusView, WebhooksView};
use crate::whoami::{CredentialKind, HealthView, RoleView, WhoamiView};

#[expect(clippy::too_many_lines, reason = "a flat list of schemas")]
pub(super) fn build_components() -> ComponentsBuilder {
    ComponentsBuilder::new()
        .schema_from::<ConfigValueView>()
        .schema_from::<KeyView>()
        .schema_from::<WrittenView>()
        .schema_from::<PositionView>()
        .schema_from::<PublishRequestView>()
        .schema_from::<StepView>()
        .schema_from::<ObjectView>()
        .schema_from::<OpenRequestBody>()
        .schema_from::<ChangeSetBody>()
        .schema_from::<KeyChangeBody>()
        .schema_from::<KeyChangeView>()
        .schema_from::<ImpactView>()
        .schema_from::<AttentionView>()
        .schema_from::<ActionKind>()
        .schema_from::<ActionNeeds>()
        .schema_from::<ActionView>()
        .schema_from::<DeliveryState>()
        .schema_from::<DeliveryStep>()
        .schema_from::<CarrierView>()
        .schema_from::<FailureView>()
        .schema_from::<DeliveryView>()
        .schema_from::<NowItem>()
        .schema_from::<NowKind>()
        .schema_from::<NowView>()
        .schema_from::<UnreachedView>()
        .schema_from::<DryRunView>()
        .schema_from::<AudienceView>()
        .schema_from::<ServedKeyView>()
        .schema_from::<SettingsDiffView>()
        .schema_from::<EffectiveChangeView>()
        .schema_from::<ChangedValueView>()
        .schema_from::<PullRequestsView>()
        .schema_from::<PullRequestState>()
        .schema_from::<PullRequestView>()
        .schema_from::<UnmetRuleView>()
        .schema_from::<EffectiveRuleView>()
        .schema_from::<ApprovalCountView>()
        .schema_from::<UndoneView>()
        .schema_from::<WaitingView>()
        .schema_from::<RefusalsView>()
        .schema_from::<RefusalView>()
        .schema_from::<EffectiveSettingsView>()
        .schema_from::<ChangeSetEndView>()
        .schema_from::<DecisionBody>()
        .schema_from::<RollbackBody>()
        .schema_from::<NamedRollbackBody>()
        .schema_from::<MetaPatch>()
        .schema_from::<ParsedView>()
        .schema_from::<ParseMessageView>()
        .schema_from::<ParseOptionView>()
        .schema_from::<DraftView>()
        .schema_from::<DraftWrittenView>()
        .schema_from::<NamespaceView>()
        .schema_from::<NamespaceWrittenView>()
        .schema_from::<CreateNamespaceBody>()
        .schema_from::<PendingView>()
        .schema_from::<RolesView>()
        .schema_from::<SchemaBindingView>()
        .schema_from::<WorkflowView>()
        .schema_from::<RolesSchema>()
        .schema_from::<FreezeSettingView>()
        .schema_from::<FreezeView>()
        .schema_from::<WebhooksView>()
        .schema_from::<WebhookStatusView>()
        .schema_from::<SchemaView>()
        .schema_from::<SchemaItem>()
        .schema_from::<SchemaWrittenView>()
        .schema_from::<SchemaReport>()
        .schema_from::<BrokenRequestView>()
        .schema_from::<AccessLossView>()
        .schema_from::<AuditEventSchema>()
        .schema_from::<AuditActorSchema>()
        .schema_from::<AuditChangeSchema>()
        .schema_from::<ActorType>()
        .schema_from::<OmissionReason>()
        .schema_from::<AuditVerifyView>()
        .schema_from::<AuditHeadView>()
        .schema_from::<BrokenView>()
        .schema_from::<ChangeView>()
        .schema_from::<ChangedRequest>()
        .schema_from::<ReadyView>()
        .schema_from::<ResetView>()
        .schema_from::<ResetReason>()
        .schema_from::<ClosedView>()
        .schema_from::<ClosedReason>()
        .schema_from::<StampKeysView>()
        .schema_from::<MembershipBody>()
        .schema_from::<MembershipView>()
        .schema_from::<MembershipState>()
        .schema_from::<TransferBody>()
        .schema_from::<TimeResetBody>()
        .schema_from::<TimeResetView>()
        .schema_from::<LeaderView>()
        .schema_from::<SnapshotView>()
        .schema_from::<BackupView>()
        .schema_from::<BackupsView>()
        .schema_from::<ClusterStatusView>()
        .schema_from::<ClusterMemberView>()
        .schema_from::<MemberReportView>()
        .schema_from::<DiskView>()
        .schema_from::<MemberRole>()
        .schema_from::<WhoamiView>()
        .schema_from::<CredentialKind>()
        .schema_from::<ApiKeyView>()
        .schema_from::<IssueKeyBody>()
        .schema_from::<KeyIssuedView>()
        .schema_from::<RoleView>()
        .schema_from::<HealthView>()
        .schema_from::<Pagination>()
        .schema_from::<Problem>()
        .schema_from::<EffectiveValueView>()
        .schema_from::<SpringEnvironment>()
        .schema_from::<SpringPropertySource>()
        .schema_from::<VersionView>()
        .schema_from::<VersionDiffView>()
        .schema_from::<DiffView>()
        .schema_from::<DiffEntryView>()
        .schema_from::<BinaryView>()
        .schema_from::<ReviewView>()
        .schema_from::<SubtreeView>()
        .schema_from::<PublishRequestItem>()
        .schema_from::<ReadersView>()
        .schema_from::<RolloutView>()
        .schema_from::<RolloutChangeView>()
        .schema_from::<RolloutChangeState>()
        .schema_from::<AttemptView>()
        .schema_from::<RolloutPodView>()
        .schema_from::<RolloutObservation>()
        .schema_from::<ObservedWorkload>()
        .schema_from::<ObservedPod>()
        .schema_from::<PodHealth>()
        .schema_from::<ObservedCheck>()
        .schema_from::<CheckSample>()
        .schema_from::<RolloutReaderView>()
        .schema_from::<RolloutDecisionBody>()
        .schema_from::<RolloutAction>()
        .schema_from::<ReaderView>()
        .schema_from::<Protocol>()
        .schema_from::<DismissalBody>()
        .schema_from::<ActivationBody>()
        .schema_from::<ErasureBody>()
        .schema_from::<ErasureView>()
        .schema_from::<ErasureSearchBody>()
        .schema_from::<ErasureSearchView>()
        .schema_from::<CopyView>()
        .schema_from::<RequestErasureView>()
        .schema_from::<EncryptionKeysView>()
        .schema_from::<EncryptionKeyView>()
        .schema_from::<KeyUsageView>()
        .schema_from::<ReencryptionBody>()
        .schema_from::<TemporaryView>()
        .schema_from::<OwnApprovalView>()
        .schema_from::<CommentBody>()
        .schema_from::<CommentView>()
        .schema_from::<MergeBody>()
        .schema_from::<MergeOutcome>()
        .schema_from::<MergeView>()
        .schema_from::<ConflictedFile>()
        .schema_from::<KeyProgressView>()
        .schema_from::<PromotedChangeView>()
        .schema_from::<PromotedEdit>()
        .schema_from::<PromotedValue>()
        .schema_from::<PromotionConflictView>()
        .schema_from::<PromotionPlanBody>()
        .schema_from::<PromotionPlanView>()
        .schema_from::<PromotionSourceBody>()
        .schema_from::<PromotionSourceView>()
        .schema_from::<RevisionsView>()
        .schema_from::<RevisionView>()
        .schema_from::<RevisionDiffView>()
        .schema_from::<KeyDiffView>()
        .schema_from::<ActivityView>()
        .schema_from::<ActivityRequest>()
        .schema_from::<ActivityKey>()
        .schema_from::<ActivityValue>()
        .schema_from::<SearchMatch>()
        .schema_from::<ConflictView>()
        .schema_from::<UnsettledView>()
        .schemas_from_iter(core_schemas())
        .responses_from_iter(problems::response_components())
        .schema("KeyPage", page_schema("KeyView"))
        .schema("EffectivePage", page_schema("EffectiveValueView"))
        .schema("VersionPage", page_schema("VersionView"))
        .schema("DraftPage", page_schema("DraftView"))
        .schema("PublishRequestPage", page_schema("PublishRequestItem"))
        .schema("AuditPage", page_schema("AuditEvent"))
        .schema("NamespacePage", page_schema("NamespaceView"))
        .schema("SchemaPage", page_schema("SchemaItem"))
        .schema("CommentPage", page_schema("CommentView"))
        .schema("ActivityPage", page_schema("ActivityView"))
        .schema("SearchPage", page_schema("SearchMatch"))
        .schema("ApiKeyPage", page_schema("ApiKeyView"))
        .security_scheme(
            API_KEY_SCHEME,
            SecurityScheme::ApiKey(ApiKey::Header(ApiKeyValue::new("X-API-Key"))),
        )
        .security_scheme(BASIC_SCHEME, SecurityScheme::Http(Http::new(HttpAuthScheme::Basic)))
        .security_scheme(BEARER_SCHEME, SecurityScheme::Http(Http::new(HttpAuthScheme::Bearer)))
}

fn page_schema(item: &str) -> Schema {
    let items = utoipa::openapi::ArrayBuilder::new().items(Ref::from_schema_name(item));
    let object = ObjectBuilder::new()
        .property("items", items)
        .property("pagination", Ref::from_schema_name("Pagination"))
        .required("items")
        .required("pagination");
    Schema::Object(object.build())
}
