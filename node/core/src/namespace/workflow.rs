//! A namespace's workflow: its fields, their defaults, how they are inherited, and the cluster version that they need.

use serde::{Deserialize, Serialize};

use crate::cluster_version::Feature;
use crate::ids::Period;

/// The review and publishing policy of a namespace. Omitted fields default to [`Workflow::REVIEWED`].
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase", deny_unknown_fields, default)]
pub struct Workflow {
    /// Whether changes need approval. If false, publishers may write directly, and such writes are audited as
    /// unreviewed.
    pub require_approval: bool,
    /// Distinct eligible approvers needed, at most 16. With 0, which needs `require_approval` off, the request of someone who
    /// could write directly is published without review.
    pub min_approvers: u8,
    /// How approved requests are published. Default: automatically, in the name of the last approver.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub publish: Option<PublishMode>,
    /// How rollbacks are done. Default: reviewed like any other change.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub rollback: Option<RollbackMode>,
    /// The channels open for requests and reviews. Default: the channel that manages the namespace.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub channels: Option<Channels>,
    /// Maximum keys that one request may change. Default: only the global limit applies.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub max_keys_per_request: Option<u16>,
    /// Whether warnings block a change. Default: only those that break readers do, from cluster version 10.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub warnings: Option<WarningMode>,
    /// The undo window for requests that set none. Default: that of the nearest ancestor that has one, or else no undo.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub default_undo_window: Option<Period>,
    /// The maximum undo window; zero disables undo. Default: [`Self::MAX_UNDO_WINDOW`].
    #[serde(skip_serializing_if = "Option::is_none")]
    pub max_undo_window: Option<Period>,
    /// Whether this namespace's approvals and freezes also apply to changes of the values that it inherits. Default: as
    /// in its ancestors, or else the cluster's default.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub protect_inherited: Option<bool>,
    /// Whether the operator may undo any change whose rollout or watch fails, even one that did not ask for it.
    /// Default: as in the nearest ancestor that sets it, or else false.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub auto_undo: Option<bool>,
    /// Which of `require_approval` and `min_approvers` a namespace leaves to its ancestors.
    #[serde(skip)]
    pub omitted: OmittedFields,
}

/// The fields of a namespace's own [`Workflow`] that were left out, and so are inherited. They hold the values of
/// [`Workflow::REVIEWED`], which is what leaving them out means before cluster version 4.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub enum OmittedFields {
    /// A workflow that sets `minApprovers` asks for approval, unless it says otherwise.
    #[default]
    None,
    MinApprovers,
    Both,
}

impl OmittedFields {
    pub const fn new(has_require_approval: bool, has_min_approvers: bool) -> Self {
        match (has_require_approval, has_min_approvers) {
            (_, true) => Self::None,
            (true, false) => Self::MinApprovers,
            (false, false) => Self::Both,
        }
    }
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub enum WarningMode {
    /// Warnings are only shown to the requester and the reviewers, even if the change breaks readers.
    Warn,
    /// A change with warnings is rejected.
    Deny,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub enum PublishMode {
    /// The last approval publishes.
    Automatic,
    /// A publisher publishes once enough people have approved.
    Manual,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub enum RollbackMode {
    /// A publisher rolls back without review; audited as a rollback.
    Instant,
    /// A rollback needs a publish request with the operation `Rollback`.
    Reviewed,
}

/// The channels through which requests can be submitted and reviewed. At least one must be enabled.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase", deny_unknown_fields)]
#[cfg_attr(feature = "openapi", derive(utoipa::ToSchema))]
pub struct Channels {
    /// Allows submitting and reviewing through Kubernetes objects.
    pub kubernetes: bool,
    /// Allows submitting and reviewing through this HTTP API.
    pub http: bool,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub enum Channel {
    Kubernetes,
    Http,
}

impl Channels {
    pub const BOTH: Self = Self {
        kubernetes: true,
        http: true,
    };

    pub const fn are_open_to(self, channel: Channel) -> bool {
        match channel {
            Channel::Kubernetes => self.kubernetes,
            Channel::Http => self.http,
        }
    }
}

impl Workflow {
    pub const MAX_APPROVERS: u8 = 16;
    /// The longest undo window that a namespace may allow.
    pub const MAX_UNDO_WINDOW: Period = Period::from_secs(7 * 24 * 3600);

    /// The undo window that `auto_undo` gives where no default is set.
    const AUTO_UNDO_WINDOW: Period = Period::from_secs(3600);

    /// The default workflow, which requires approval by one other person.
    pub const REVIEWED: Self = Self {
        require_approval: true,
        min_approvers: 1,
        publish: None,
        rollback: None,
        channels: None,
        max_keys_per_request: None,
        warnings: None,
        default_undo_window: None,
        max_undo_window: None,
        protect_inherited: None,
        auto_undo: None,
        omitted: OmittedFields::None,
    };

    /// The workflow that sets nothing itself.
    pub(crate) const INHERITED: Self = Self {
        omitted: OmittedFields::Both,
        ..Self::REVIEWED
    };

    /// Whether `protectInherited: false` is all that this workflow sets.
    pub fn only_turns_protection_off(self) -> bool {
        let unprotected = Self {
            protect_inherited: Some(false),
            ..Self::INHERITED
        };
        self == unprotected
    }

    /// Combines two workflows, taking the stricter value of each rule. `default_undo_window` and `auto_undo` are
    /// defaults, so the one in `self` wins if it is set.
    #[must_use]
    pub(crate) fn merge_strictest(self, other: Self) -> Self {
        Self {
            require_approval: self.require_approval || other.require_approval,
            min_approvers: self.min_approvers.max(other.min_approvers),
            publish: self.publish.max(other.publish),
            rollback: self.rollback.max(other.rollback),
            channels: match (self.channels, other.channels) {
                (Some(one), Some(two)) => Some(Channels {
                    kubernetes: one.kubernetes && two.kubernetes,
                    http: one.http && two.http,
                }),
                (one, two) => one.or(two),
            },
            max_keys_per_request: self
                .max_keys_per_request
                .into_iter()
                .chain(other.max_keys_per_request)
                .min(),
            warnings: self.warnings.max(other.warnings),
            default_undo_window: self.default_undo_window.or(other.default_undo_window),
            max_undo_window: self.max_undo_window.into_iter().chain(other.max_undo_window).min(),
            protect_inherited: self.protect_inherited.max(other.protect_inherited),
            auto_undo: self.auto_undo.or(other.auto_undo),
            omitted: OmittedFields::None,
        }
    }

    /// The minimum cluster version that supports the fields in use.
    pub(crate) const fn min_cluster_version(self) -> u16 {
        let Self {
            max_keys_per_request,
            warnings,
            default_undo_window,
            max_undo_window,
            protect_inherited,
            auto_undo,
            omitted,
            min_approvers,
            // Every cluster version has these.
            require_approval: _,
            publish: _,
            rollback: _,
            channels: _,
        } = self;
        let has_undo = default_undo_window.is_some() || max_undo_window.is_some();
        if min_approvers == 0 {
            Feature::UnreviewedRequests.version()
        } else if auto_undo.is_some() {
            Feature::StagedReads.version()
        } else if !matches!(omitted, OmittedFields::None) {
            Feature::ComposableSettings.version()
        } else if protect_inherited.is_some() {
            Feature::EffectiveViews.version()
        } else if max_keys_per_request.is_some() || warnings.is_some() || has_undo {
            2
        } else {
            1
        }
    }

    /// `max_undo_window` with the default applied.
    pub fn effective_max_undo_window(self) -> Period {
        self.max_undo_window.unwrap_or(Self::MAX_UNDO_WINDOW)
    }

    /// How long a change that sets no options can be undone automatically; `None` if it cannot.
    pub fn auto_undo_window(self) -> Option<Period> {
        let window = self.default_undo_window.unwrap_or(Self::AUTO_UNDO_WINDOW);
        Some(window.min(self.effective_max_undo_window()))
            .filter(|it| self.auto_undo == Some(true) && *it > Period::ZERO)
    }

    pub(crate) fn denies_warnings(self) -> bool {
        self.warnings == Some(WarningMode::Deny)
    }

    pub(crate) fn allows_instant_rollback(self) -> bool {
        self.rollback == Some(RollbackMode::Instant)
    }

    pub fn waits_for_publisher(self) -> bool {
        self.publish == Some(PublishMode::Manual)
    }
}

impl Default for Workflow {
    fn default() -> Self {
        Self::REVIEWED
    }
}
