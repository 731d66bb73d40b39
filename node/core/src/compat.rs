//! Names from earlier releases, kept so that dependent crates still compile. Nothing in this workspace uses them.

#![allow(
    missing_docs,
    clippy::pedantic,
    clippy::wrong_self_convention,
    reason = "released signatures"
)]

pub(crate) mod api_key {
    pub use crate::api_key::InactiveKeyError as KeyState;
}
pub(crate) mod apply {
    pub use crate::apply::{Transition as Applied, check_review_permission as decision_refusal};
}
pub(crate) mod config_set {
    use crate::config_set::EditError;
    use crate::ids::Timestamp;
    use crate::publish_request::PublishingOptions;

    pub fn expired_schedule(_stored: PublishingOptions, new: PublishingOptions, now: Timestamp) -> Option<Timestamp> {
        new.past_schedule(now)
    }

    pub fn request_terms(
        _stored: Option<PublishingOptions>,
        new: PublishingOptions,
        now: Timestamp,
    ) -> Result<PublishingOptions, EditError> {
        Ok(new.without_past_schedule(now))
    }
}
pub(crate) mod digest {
    pub use crate::digest::KeyChangeContent as Content;
    pub use crate::{
        canonical_json::canonical_json,
        namespace::{governance_digest, governance_digest_with},
        publish_request::{GovernanceContent, KeyChangeContent, content_digest, spec_digest},
        value::{canonical_json_text, value_digest},
    };
}
pub(crate) mod effective {
    pub use crate::effective::resolve_key as seen;
}
pub(crate) mod namespace {
    pub use crate::namespace::{
        UsedPullRequests as Ledger, inheritance_chain as inherited, is_authorized as may, iter_lineage as each,
    };
}
pub(crate) mod outcome {
    pub use crate::apply::Transition as Applied;
}
pub(crate) mod publish_request {
    pub use crate::publish_request::{KeyChangeContent as Content, PublishingOptions as Terms, UndoRecord as Undone};
}
pub(crate) mod rollout {
    pub use crate::rollout::WithheldChange as HeldChange;
}
pub(crate) mod safeguards {
    pub use crate::safeguards::RolloutSettings as Safeguards;
}
pub(crate) mod schema_text {
    pub use crate::schema_text::{
        StoredSchemaTexts as StoredTexts, find_references as references, load_referenced as referenced,
    };
}
pub(crate) mod stamp {
    pub use crate::base64_bytes;
}
pub(crate) mod webhook {
    pub use crate::webhook::{AddressClass as Reach, ParseNetworkError as NotANetwork, classify_address as classify};
}
pub(crate) mod reviewers {
    pub use crate::reviewers::{count_approvals as approvals, is_waiting_for as waits_for};
    use crate::{identity::Identity, namespace::ConfigNamespace, principal::Principal};
    pub fn required_approvals(
        lineage: &[std::sync::Arc<ConfigNamespace>],
        identity: &Identity,
        requested_by: &Principal,
    ) -> u8 {
        crate::reviewers::required_approval_count(lineage, identity.is_human(requested_by))
    }
}
pub(crate) mod root {
    pub mod planted {
        #[derive(Clone, Copy, Debug, PartialEq, Eq, strum::VariantNames, strum::VariantArray)]
        #[strum(serialize_all = "kebab-case")]
        pub enum Mistake {
            ApproveTwiceCountsTwice,
            DigestUnchecked,
            ContributorMayApprove,
            BaseVersionUnchecked,
            ChildLoosensParent,
            ServiceAccountCounts,
            RejectedRequestApprovedLater,
            RollbackSkipsApproval,
            AliasIgnored,
            LoginForgotten,
            VerdictIgnored,
            BaseComesBack,
            LooseningUnnoticed,
            AliasByOneAdmin,
            DeletionUnreviewed,
            DeletionByOne,
            ManualIgnored,
            ManualForgotten,
            AnyonePublishes,
            PublisherCountsNothing,
            HandsGoneWithDraft,
            FinalIgnored,
            LoosenedByDescription,
            OldStampCounts,
            WritersForgotten,
        }
        impl Mistake {
            pub const ALL: [Self; 25] = *<Self as strum::VariantArray>::VARIANTS
                .as_array()
                .expect("one per variant");
            pub const fn name(self) -> &'static str {
                <Self as strum::VariantNames>::VARIANTS[self as usize]
            }
            pub fn named(name: &str) -> Option<Self> {
                Self::ALL.into_iter().find(|mistake| mistake.name() == name)
            }
        }
    }
}
pub(crate) mod audit {
    pub use crate::audit::VerifiedChain as Chain;
}
pub(crate) mod identity {
    pub use crate::identity::NonPersonReason as NotAPerson;
}
pub(crate) mod json {
    pub use crate::json::{JsonMember as Member, JsonParseError as NotJson};
}
pub(crate) mod login {
    pub use crate::login::{allows_command as permits, derive_public_key as public_key};
}
pub(crate) mod proposal {
    pub use crate::proposal::{MarkRotationDue as NoteRotation, UpdateEntryMetadata as DescribeEntry};
}
pub(crate) mod schema {
    pub use crate::schema::TOO_MANY_VIOLATIONS_KEYWORD as TOO_MANY;
}

#[deprecated = "renamed; use the item that it forwards to"]
mod methods {
    use crate::access::{Action, Role};
    use crate::api_key::{ApiKeyRecord, InactiveKeyError};
    use crate::audit::{AuditEvent, AuditStub, ChainError, VerifiedChain};
    use crate::cluster::{ClusterRecord, StampKey};
    use crate::delegation::Delegations;
    use crate::digest::Digest;
    use crate::hold::Hold;
    use crate::idempotency::IdempotencyRecord;
    use crate::identity::{Identity, IdentityError, Issuer};
    use crate::ids::{ConfigKey, NamespacePath, Period, Timestamp};
    use crate::json::{Json, JsonParseError};
    use crate::login::{LoginToken, RequestHead};
    use crate::loosening::Loosening;
    use crate::memory::MemoryState;
    use crate::namespace::{
        ConfigNamespace, Governance, HistoryRetention, NamespaceSettings, SchemaReference, Workflow,
    };
    use crate::principal::{Actor, Principal};
    use crate::proposal::{Command, InitialiseCluster, RetireStampKey};
    use crate::publish_request::{
        GovernanceChange, KeyChange, PublishRequest, PublishingOptions, RequestSpec, RequestedChange, Step,
    };
    use crate::schema::KeyRules;
    use crate::value::{ConfigValue, ValueError};
    use crate::verdict::Verdict;
    use crate::warning::Warning;
    use crate::webhook::{
        Delivery, DeliveryResult, TargetHealth, WebhookError, WebhookEvent, WebhookHeaders, WebhookTarget, WebhookUrl,
    };
    use std::sync::Arc;

    impl ConfigValue {
        pub fn is_sealed(&self) -> bool {
            self.is_encrypted()
        }
        pub fn keyed(self, key_id: &str, digest: Digest) -> Result<Self, ValueError> {
            self.with_keyed_digest(key_id, digest)
        }
        pub fn sealed(self, envelope: Vec<u8>, key_id: &str, digest: Digest) -> Result<Self, ValueError> {
            self.with_envelope(envelope, key_id, digest)
        }
    }
    impl Delivery {
        pub const JITTER_SHARE: i64 = Self::JITTER_DIVISOR;
        pub const MAX_ID_BYTES: usize = 160;
        pub const PAUSES_S: [u32; 9] = Self::RETRY_DELAYS_S;
        #[must_use]
        pub fn after(self, result: DeliveryResult, at: Timestamp, jitter_permille: u16) -> Self {
            self.after_attempt(result, at, jitter_permille)
        }
    }
    impl HistoryRetention {
        pub const LEAST_VERSIONS: u32 = Self::MIN_VERSIONS;
    }
    impl IdempotencyRecord {
        pub const LIFE_MS: i64 = Self::TTL_MS;
    }
    impl Identity {
        pub fn cluster_version(&self) -> u16 {
            self.min_cluster_version()
        }
        #[must_use]
        pub fn replacing(&self, current: &Self) -> Self {
            self.resolve_against(current)
        }
        pub fn check_adoption(&self) -> Result<(), IdentityError> {
            self.check_preset_adoption()
        }
        pub fn canonical(&self, login: &Principal) -> Principal {
            self.resolve_person(login)
        }
        pub fn canonical_actor(&self, actor: &Actor) -> Actor {
            self.resolve_actor(actor)
        }
        pub fn comparable(&self, logins: &[&Principal]) -> Result<(), Principal> {
            self.check_comparable(logins)
        }
    }
    impl KeyRules {
        #[must_use]
        pub fn and(self, other: Self) -> Self {
            self.merge(other)
        }
        pub fn hidden(&self) -> bool {
            self.is_masked()
        }
    }
    impl LoginToken {
        pub fn is_one(bearer: &str) -> bool {
            Self::is_login_token(bearer)
        }
    }
    impl NamespaceSettings {
        pub fn governed(governance: Governance) -> Self {
            Self::from_governance(governance)
        }
    }
    impl Principal {
        pub fn courier() -> Self {
            Self::operator()
        }
        pub fn is_read_back(&self) -> bool {
            self.round_trips()
        }
    }
    impl PublishRequest {
        pub fn is_hidden(&self) -> bool {
            self.has_masked_values()
        }
        pub fn is_set(&self) -> bool {
            self.is_change_set()
        }
        pub fn inverse(&self) -> impl Iterator<Item = KeyChange> {
            self.inverse_changes()
        }
        pub fn undo_until(&self, longest: Period) -> Option<Timestamp> {
            self.undo_deadline(longest)
        }
        pub fn named_by_stamps(&self) -> Option<(&str, String)> {
            self.review_stamp_binding()
        }
    }
    impl RequestSpec {
        pub const MAX_SET_BYTES: usize = Self::MAX_CHANGE_SET_BYTES;
        pub fn is_set(&self) -> bool {
            self.is_change_set()
        }
        pub fn of_changes(namespace_ref: String, changes: impl IntoIterator<Item = KeyChange>) -> Option<Self> {
            Self::from_changes(namespace_ref, changes)
        }
    }
    impl StampKey {
        pub const LONGEST_LIFE_MS: i64 = Self::MAX_LIFETIME_MS;
    }
    impl TargetHealth {
        #[must_use]
        pub fn take_place(&mut self) -> bool {
            self.try_enqueue()
        }
        pub fn attempted(&mut self, delivery: &Delivery, result: DeliveryResult, at: Timestamp) {
            self.record_attempt(delivery, result, at);
        }
    }
    impl Verdict {
        pub fn rules_of(&self, key: &ConfigKey) -> &KeyRules {
            self.rules_for(key)
        }
    }
    impl Workflow {
        #[must_use]
        pub fn stricter(self, other: Self) -> Self {
            self.merge_strictest(other)
        }
        pub const fn cluster_version(self) -> u16 {
            self.min_cluster_version()
        }
        pub fn longest_undo_window(self) -> Period {
            self.effective_max_undo_window()
        }
        pub fn rolls_back_at_once(self) -> bool {
            self.allows_instant_rollback()
        }
    }
    impl<'a> Hold<'a> {
        pub fn of(publish_at: Option<Timestamp>, lineage: &'a [Arc<ConfigNamespace>], now: Timestamp) -> Option<Self> {
            Self::find(publish_at, lineage, now)
        }
    }
    impl MemoryState {
        pub fn namespaces(&self) -> impl Iterator<Item = &ConfigNamespace> {
            self.namespaces.values().map(Arc::as_ref)
        }
    }
    impl WebhookEvent {
        pub const ALL: [Self; 6] = *<Self as strum::VariantArray>::VARIANTS
            .first_chunk()
            .expect("the released variants");
    }
    impl Action {
        pub const fn least_role(self) -> Role {
            self.minimum_role()
        }
    }
    impl ApiKeyRecord {
        pub fn check(&self, now: Timestamp) -> Result<(), InactiveKeyError> {
            self.check_active(now)
        }
    }
    impl AuditEvent {
        pub fn id_of(index: u64, seq: u32) -> String {
            Self::format_id(index, seq)
        }
        pub fn computed_hash(&self) -> Digest {
            self.compute_hash()
        }
        pub fn stub(&self) -> AuditStub {
            self.to_stub()
        }
    }
    impl ChainError {
        pub fn event(&self) -> Option<&str> {
            self.event_id()
        }
    }
    impl ClusterRecord {
        pub fn has_lost(&self, index: u64) -> bool {
            self.has_lost_entry(index)
        }
    }
    impl Command {
        pub fn needed_version(&self) -> u16 {
            self.min_cluster_version()
        }
        pub const fn cluster_version(&self) -> u16 {
            self.introduced_in_version()
        }
    }
    impl ConfigKey {
        pub const RULE: &str = Self::FORMAT_DESCRIPTION;
        pub fn cluster_version(&self) -> u16 {
            self.min_cluster_version()
        }
    }
    impl Delegations {
        pub fn allow(&self, kubernetes_namespace: &str, path: &NamespacePath) -> bool {
            self.allows(kubernetes_namespace, path)
        }
        pub fn beyond<'a>(&'a self, others: &'a Self) -> impl Iterator<Item = String> + 'a {
            self.describe_additions(others)
        }
    }
    impl Governance {
        pub fn cluster_version(&self) -> u16 {
            self.min_cluster_version()
        }
        pub fn newly_bound(&self, before: Option<&Self>) -> Option<&SchemaReference> {
            self.newly_bound_schema(before)
        }
        pub fn newly_inlined(&self, before: Option<&Self>) -> Option<&str> {
            self.new_inline_schema(before)
        }
    }
    impl GovernanceChange {
        pub fn loosened(&self) -> &[Loosening] {
            self.loosenings()
        }
    }
    impl InitialiseCluster {
        pub fn cluster_version(&self) -> u16 {
            self.starting_cluster_version()
        }
    }
    impl Issuer {
        pub fn names_by_email(&self) -> bool {
            self.uses_email_as_username()
        }
    }
    impl KeyChange {
        pub fn restoring(key: ConfigKey, version: u64, live: u64) -> Self {
            Self::for_restore(key, version, live)
        }
    }
    impl Loosening {
        pub const MORE: &str = Self::TRUNCATION_SUFFIX;
    }
    impl NamespacePath {
        pub fn lineage(&self) -> impl Iterator<Item = &str> {
            self.self_and_ancestor_strs()
        }
    }
    impl Period {
        pub fn after(self, start: Timestamp) -> Timestamp {
            self.end_from(start)
        }
    }
    impl RequestHead {
        pub const HEADERS: [&str; 5] = Self::SIGNED_HEADERS;
    }
    impl RetireStampKey {
        pub const CLUSTER_VERSION: u16 = Self::MIN_CLUSTER_VERSION;
    }
    impl Step {
        pub fn names(&self) -> impl Iterator<Item = &Principal> {
            self.actor_and_login()
        }
    }
    impl PublishingOptions {
        pub fn bind(self, content: Digest) -> Digest {
            self.bind_to_digest(content)
        }
    }
    impl VerifiedChain {
        pub fn after(count: u64, last: &AuditEvent) -> Self {
            Self::resume_after(count, last)
        }
    }
    impl Warning {
        pub fn summary(warnings: &[Self]) -> String {
            Self::summarize(warnings)
        }
    }
    impl WebhookHeaders {
        pub const MAX: usize = Self::MAX_HEADERS;
        pub fn has_secret(&self) -> bool {
            self.has_secret_placeholder()
        }
    }
    impl WebhookTarget {
        pub fn check_all(targets: &[Self]) -> Result<(), WebhookError> {
            Self::validate_targets(targets)
        }
        pub fn has_secret(&self) -> bool {
            self.has_secret_placeholder()
        }
        pub fn wants(&self, event: WebhookEvent) -> bool {
            self.subscribes_to(event)
        }
    }
    impl WebhookUrl {
        pub const SECRET: &'static str = Self::SECRET_PLACEHOLDER;
        pub fn has_secret(&self) -> bool {
            self.has_secret_placeholder()
        }
    }
    impl<'a> RequestedChange<'a> {
        pub fn is_hidden(&self) -> bool {
            self.is_masked()
        }
    }
    impl<'t> Json<'t> {
        pub fn read(text: &'t str) -> Result<Self, JsonParseError> {
            Self::try_parse(text)
        }
    }
}
