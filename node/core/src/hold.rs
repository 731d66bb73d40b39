//! *Holds*: the schedule or freeze that delays publishing an approved request.

use std::fmt;
use std::sync::Arc;

use crate::identity::Identity;
use crate::ids::{NamespacePath, Timestamp};
use crate::namespace::{ConfigNamespace, Freeze, iter_lineage};
use crate::publish_request::PublishRequest;
use crate::reviewers::could_lift_freeze;

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Hold<'a> {
    /// The request's `publishAt` is in the future.
    Scheduled(Timestamp),
    /// The given namespace, which is the request's own or an ancestor, is frozen at `publishAt`, or now if that is
    /// unset or past.
    Frozen(&'a NamespacePath, &'a Freeze),
}

impl<'a> Hold<'a> {
    /// Finds the hold, if any, on a change in the first namespace of `lineage` at `now`.
    pub fn find(publish_at: Option<Timestamp>, lineage: &'a [Arc<ConfigNamespace>], now: Timestamp) -> Option<Self> {
        let later = publish_at.filter(|time| *time > now);
        let frozen = freeze_at(lineage, later.unwrap_or(now));
        frozen
            .map(|(path, freeze)| Self::Frozen(path, freeze))
            .or(later.map(Self::Scheduled))
    }

    /// When the hold expires; `None` for a freeze that lasts until it is lifted.
    pub const fn until(self) -> Option<Timestamp> {
        match self {
            Self::Scheduled(time) => Some(time),
            Self::Frozen(_, freeze) => freeze.until,
        }
    }
}

impl fmt::Display for Hold<'_> {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Scheduled(time) => write!(formatter, "it is scheduled for {time}"),
            Self::Frozen(path, Freeze { until, reason, .. }) => {
                match until {
                    Some(until) => write!(formatter, "{path} is frozen until {until}")?,
                    None => write!(formatter, "{path} is frozen until its admins lift the freeze")?,
                }
                reason
                    .as_ref()
                    .map_or(Ok(()), |reason| write!(formatter, " ({reason})"))
            }
        }
    }
}

/// Among the freezes in `lineage` that cover `time`, the one that ends last. Freezes apply even across
/// `inherit: false`.
pub fn freeze_at(lineage: &[Arc<ConfigNamespace>], time: Timestamp) -> Option<(&NamespacePath, &Freeze)> {
    iter_lineage(lineage)
        .filter_map(|namespace| Some((&namespace.path, namespace.settings.governance.freeze.as_ref()?)))
        .filter(|(_, freeze)| freeze.covers(time))
        .max_by_key(|(_, freeze)| (freeze.until.is_none(), freeze.until))
}

/// Each namespace in `lineage` whose own freeze covers `time`, as its lineage and that freeze.
pub(crate) fn frozen_lineages(
    lineage: &[Arc<ConfigNamespace>],
    time: Timestamp,
) -> impl Iterator<Item = (&[Arc<ConfigNamespace>], Hold<'_>)> {
    (0..lineage.len()).filter_map(move |at| {
        let (path, freeze) = freeze_at(lineage.get(at..=at)?, time)?;
        Some((lineage.get(at..)?, Hold::Frozen(path, freeze)))
    })
}

impl PublishRequest {
    /// Like [`Self::current_hold`], as if the request were not urgent.
    pub fn hold<'a>(&self, lineage: &'a [Arc<ConfigNamespace>], now: Timestamp) -> Option<Hold<'a>> {
        let lineage = if self.spec().is_some() { lineage } else { &[] };
        Hold::find(self.options.publish_at, lineage, now)
    }

    /// The hold on this request in its own namespace at `now`. A freeze there does not hold back a governance request,
    /// since lifting the freeze is one.
    pub fn current_hold<'a>(
        &self,
        lineage: &'a [Arc<ConfigNamespace>],
        identity: &Identity,
        now: Timestamp,
    ) -> Option<Hold<'a>> {
        let later = self.options.publish_at.filter(|time| *time > now);
        let frozen = self
            .spec()
            .and_then(|_| self.freeze(lineage, identity, later.unwrap_or(now)));
        frozen.or(later.map(Hold::Scheduled))
    }

    /// Among the freezes in `lineage` that cover `time` and that this request does not pass, the one that ends last.
    pub(crate) fn freeze<'a>(
        &self,
        lineage: &'a [Arc<ConfigNamespace>],
        identity: &Identity,
        time: Timestamp,
    ) -> Option<Hold<'a>> {
        let passes = |frozen| self.options.urgent && could_lift_freeze(self, frozen, identity);
        let binding = frozen_lineages(lineage, time).filter_map(|(frozen, hold)| (!passes(frozen)).then_some(hold));
        binding.max_by_key(|hold| (hold.until().is_none(), hold.until()))
    }
}
