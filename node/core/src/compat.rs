//! Names from releases 0.1.0 and 0.2.0, kept so that dependent crates still compile. Nothing in this workspace uses them.

#![allow(missing_docs, clippy::pedantic, clippy::wrong_self_convention, reason = "released signatures")]

pub(crate) mod api_key { pub use crate::api_key::InactiveKeyError as KeyState; }
pub(crate) mod apply { pub use crate::apply::Transition as Applied; }
pub(crate) mod digest { pub use crate::{canonical_json::canonical_json, namespace::{governance_digest, governance_digest_with}, publish_request::{Content, GovernanceContent, content_digest, spec_digest}, value::{canonical_json_text, value_digest}}; }
pub(crate) mod effective { pub use crate::effective::resolve_key as seen; }
pub(crate) mod namespace { pub use crate::namespace::{inheritance_chain as inherited, is_authorized as may, iter_lineage as each}; }
pub(crate) mod outcome { pub use crate::apply::Transition as Applied; }
pub(crate) mod publish_request { pub use crate::publish_request::UndoRecord as Undone; }
pub(crate) mod schema_text { pub use crate::schema_text::load_referenced as referenced; }
pub(crate) mod stamp { pub use crate::base64_bytes; }
pub(crate) mod webhook { pub use crate::webhook::AddressClass as Reach; }
pub(crate) mod reviewers {
    use crate::{identity::Identity, namespace::ConfigNamespace, principal::Principal};
    pub fn required_approvals(lineage: &[std::sync::Arc<ConfigNamespace>], identity: &Identity, requested_by: &Principal) -> u8 { crate::reviewers::required_approval_count(lineage, identity.is_human(requested_by)) }
}
pub(crate) mod root {
    pub mod planted {
        #[derive(Clone, Copy, Debug, PartialEq, Eq, strum::VariantNames, strum::VariantArray)]
        #[strum(serialize_all = "kebab-case")]
        pub enum Mistake { ApproveTwiceCountsTwice, DigestUnchecked, ContributorMayApprove, BaseVersionUnchecked, ChildLoosensParent, ServiceAccountCounts, RejectedRequestApprovedLater, RollbackSkipsApproval, AliasIgnored, LoginForgotten, VerdictIgnored, BaseComesBack, LooseningUnnoticed, AliasByOneAdmin, DeletionUnreviewed, DeletionByOne, ManualIgnored, ManualForgotten, AnyonePublishes, PublisherCountsNothing, HandsGoneWithDraft, FinalIgnored, LoosenedByDescription, OldStampCounts, WritersForgotten }
        impl Mistake {
            pub const ALL: [Self; 25] = *<Self as strum::VariantArray>::VARIANTS.as_array().expect("one per variant");
            pub const fn name(self) -> &'static str { <Self as strum::VariantNames>::VARIANTS[self as usize] }
            pub fn named(name: &str) -> Option<Self> { Self::ALL.into_iter().find(|mistake| mistake.name() == name) }
        }
    }
}

#[deprecated = "renamed; use the item that it forwards to"]
mod methods {
    use crate::cluster::StampKey;
    use crate::digest::Digest;
    use crate::hold::Hold;
    use crate::idempotency::IdempotencyRecord;
    use crate::identity::Identity;
    use crate::ids::{ConfigKey, Timestamp};
    use crate::login::LoginToken;
    use crate::memory::MemoryState;
    use crate::namespace::{ConfigNamespace, Governance, HistoryRetention, NamespaceSettings, Workflow};
    use crate::principal::Principal;
    use crate::publish_request::{KeyChange, PublishRequest, RequestSpec};
    use crate::schema::KeyRules;
    use crate::value::{ConfigValue, ValueError};
    use crate::verdict::Verdict;
    use crate::webhook::{Delivery, DeliveryResult, TargetHealth, WebhookEvent};
    use std::sync::Arc;

    impl ConfigValue {
        pub fn keyed(self, key_id: &str, digest: Digest) -> Result<Self, ValueError> { self.with_keyed_digest(key_id, digest) }
        pub fn sealed(self, envelope: Vec<u8>, key_id: &str, digest: Digest) -> Result<Self, ValueError> { self.with_envelope(envelope, key_id, digest) }
    }
    impl Delivery {
        pub const MAX_ID_BYTES: usize = 160;
        pub const PAUSES_S: [u32; 9] = Self::RETRY_DELAYS_S;
        #[must_use] pub fn after(self, result: DeliveryResult, at: Timestamp, jitter_permille: u16) -> Self { self.after_attempt(result, at, jitter_permille) }
    }
    impl HistoryRetention {
        pub const LEAST_VERSIONS: u32 = Self::MIN_VERSIONS;
    }
    impl IdempotencyRecord {
        pub const LIFE_MS: i64 = Self::TTL_MS;
    }
    impl Identity {
        pub fn comparable(&self, logins: &[&Principal]) -> Result<(), Principal> { self.check_comparable(logins) }
    }
    impl KeyRules {
        pub fn hidden(&self) -> bool { self.is_hidden() }
    }
    impl LoginToken {
        pub fn is_one(bearer: &str) -> bool { Self::is_login_token(bearer) }
    }
    impl NamespaceSettings {
        pub fn governed(governance: Governance) -> Self { Self::from_governance(governance) }
    }
    impl Principal {
        pub fn courier() -> Self { Self::operator() }
        pub fn is_read_back(&self) -> bool { self.round_trips() }
    }
    impl PublishRequest {
        pub fn named_by_stamps(&self) -> Option<(&str, String)> { self.review_stamp_binding() }
    }
    impl RequestSpec {
        pub fn of_changes(namespace_ref: String, changes: impl IntoIterator<Item = KeyChange>) -> Option<Self> { Self::from_changes(namespace_ref, changes) }
    }
    impl StampKey {
        pub const LONGEST_LIFE_MS: i64 = Self::MAX_LIFETIME_MS;
    }
    impl TargetHealth {
        #[must_use] pub fn take_place(&mut self) -> bool { self.try_enqueue() }
        pub fn attempted(&mut self, delivery: &Delivery, result: DeliveryResult, at: Timestamp) { self.record_attempt(delivery, result, at); }
    }
    impl Verdict {
        pub fn rules_of(&self, key: &ConfigKey) -> &KeyRules { self.rules_for(key) }
    }
    impl Workflow {
        pub fn rolls_back_at_once(self) -> bool { self.allows_instant_rollback() }
    }
    impl<'a> Hold<'a> {
        pub fn of(publish_at: Option<Timestamp>, lineage: &'a [Arc<ConfigNamespace>], now: Timestamp) -> Option<Self> { Self::find(publish_at, lineage, now) }
    }
    impl MemoryState {
        pub fn namespaces(&self) -> impl Iterator<Item = &ConfigNamespace> { self.namespaces.values().map(Arc::as_ref) }
    }
    impl WebhookEvent {
        pub const ALL: [Self; 6] = *<Self as strum::VariantArray>::VARIANTS.as_array().expect("one per variant");
    }
}
