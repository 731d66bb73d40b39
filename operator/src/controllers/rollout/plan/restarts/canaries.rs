//! Brings the number of a workload's canary pods to what its stages ask for.
//!
//! A running pod cannot become a canary, so one is evicted and its replacement gets the canary's values. With copies of
//! `ConfigMap`s, the operator puts an *offer* into the status, which asks pod admission to point the next new pods at
//! the copy. The offer has one slot (`places`) for each pod that may take it. A *try* is one round of replacements, and
//! it misses if a replacement starts without the canary's values. The argument `quota` is the number of canaries
//! wanted, whereas `UNDER_QUOTA` refers to a `ResourceQuota` that refuses new pods.
//!
//! The `Source` says where a canary gets its values: over HTTP, from a copy, or from the shared `ConfigMap`. In
//! `self.status`, `exposed` lists the pods that have them, `evicting` and `outdated` the pods to replace, and
//! `annotation` is set during a rolling restart.

use std::cmp::Reverse;

use confman_crds::{CanaryOffer, WorkloadKind};
use jiff::{SignedDuration, Timestamp};

use super::capacity::is_serving;
use super::{EVICTION_DIVISOR, Restarts, Shortfall};
use crate::controllers::rollout::model::facts::{Pod, PodState, parse_time};
use crate::controllers::rollout::plan::health::{describe_pod, is_failing, is_stuck};
use crate::controllers::rollout::plan::selection::UNKNOWN_POD_HINT;
use crate::controllers::rollout::plan::values::Source;

/// A stage blocks once this many replacements in a row have started without its values.
const MAX_TRIES: i32 = 3;
/// After admission has missed a pod, the next try waits this long. The wait doubles with each miss, five times at most.
const RETRY_DELAY: SignedDuration = SignedDuration::from_secs(20);
const OFFER_LIFETIME: SignedDuration = SignedDuration::from_secs(30);
/// An offer is replaced once it has this much time left.
const OFFER_RENEWAL: SignedDuration = SignedDuration::from_secs(10);
/// Replaces an offer after about a second, to free the places that refused pod creations have used up.
const OFFER_RENEWAL_UNDER_QUOTA: SignedDuration = SignedDuration::from_secs(29);
/// In effect no limit, so that refused pod creations cannot use up an offer.
const PLACES_UNDER_QUOTA: i32 = 10_000;
const ADMISSION_MISSED: &str = "admission has missed the last replacement pod, which has the last good values. Check that \
    the Deployment confman-admission is available, and that the Kubernetes namespace has the label confman.io/canary=true";

impl Restarts<'_> {
    /// Works towards `quota` pods with the canary's values. `offer` is the one that admission has been given so far.
    pub(super) fn fill(&mut self, quota: usize, offer: Option<CanaryOffer>) -> Option<Shortfall> {
        // This runs only once the `ConfigMap`s are seen to have the values, so any pod created later is certain to get
        // them.
        self.status.confirmed_at.get_or_insert_with(|| self.now.to_string());
        self.choose_unread_pods(quota);
        let (canaries, others): (Vec<_>, Vec<_>) = self.workload.active_pods().partition(|pod| self.is_canary(pod));
        let open = quota.saturating_sub(canaries.len());
        if open == 0 {
            return self.settle(canaries, quota);
        }
        let tries = self.status.tries;
        let shortfall = match self.find_obstacle(&canaries, &others) {
            Some(obstacle) => obstacle,
            None => self.make_room(others, open),
        };
        if self.values.source == Source::Copies {
            // If `make_room` has begun another try, the old offer's places may be used up, so it gets a new one.
            self.status.offer = self.renew(offer.filter(|_| tries == self.status.tries), open);
        }
        Some(shortfall)
    }

    /// With a shared `ConfigMap`, an old pod does not count even if it is exposed, since the container that restarted may
    /// not be the one that reads it.
    fn is_canary(&self, pod: &Pod) -> bool {
        pod.is_in(&self.status.exposed) && (self.values.copied_for(pod).is_some() || self.is_confirmed(pod.created_at))
    }

    /// Whether a pod that is created at `time` is certain to find the canary's values.
    fn is_confirmed(&self, time: Timestamp) -> bool {
        let confirmed_at = parse_time(self.status.confirmed_at.as_ref()).unwrap_or(self.now);
        self.values.source != Source::Shared || time.as_second() > confirmed_at.as_second()
    }

    /// Chooses HTTP readers as soon as they exist, because the kubelet may report a pod only after its first read.
    fn choose_unread_pods(&mut self, quota: usize) {
        if self.values.source != Source::Http {
            return;
        }
        let pods = self.workload.active_pods();
        let open = quota.saturating_sub(pods.clone().filter(|pod| self.is_canary(pod)).count());
        let is_unread = |pod: &&Pod| self.is_recent(pod.created_at) && self.observed.reads_of(pod).next().is_none();
        let others = pods.filter(|pod| !self.is_canary(pod) && !pod.is_in(&self.status.evicting));
        let chosen: Vec<_> = others.filter(is_unread).take(open).map(Pod::short_uid).collect();
        self.status.exposed.extend(chosen);
    }

    /// Handles a stage that has enough canaries.
    fn settle(&mut self, mut canaries: Vec<&Pod>, quota: usize) -> Option<Shortfall> {
        // A pod that was added meanwhile has made the eviction needless.
        if !self.status.returning {
            self.status.evicting.clear();
        }
        match self.values.source {
            Source::Copies => {
                canaries.sort_by_key(|pod| (pod.created_at, &pod.name));
                let surplus = canaries
                    .into_iter()
                    .skip(quota)
                    .filter(|pod| !pod.is_in(&self.status.evicting));
                let surplus: Vec<_> = surplus.map(Pod::short_uid).collect();
                self.status.evicting.extend(surplus);
                None
            }
            // The nodes must go on delaying first reads, since they know a pod without a token only by its address.
            Source::Http => {
                let unreported = canaries
                    .iter()
                    .find(|pod| pod.addresses.is_empty() && pod.started_at.is_none());
                unreported.map(|pod| Shortfall::Waiting(describe_pod(pod)))
            }
            Source::Shared => None,
        }
    }

    /// Returns why no further pod is to be replaced now.
    ///
    /// It waits while a canary is unready or a new pod may still become one, and while pods are missing or being
    /// replaced. After that, it limits the tries, which each cost a pod.
    fn find_obstacle(&self, canaries: &[&Pod], others: &[&Pod]) -> Option<Shortfall> {
        let status = &*self.status;
        let is_urgent = self.observed.is_urgent();

        // With copies, a pod's spec tells at once that it is no canary.
        let may_become_canary = |pod: &&&Pod| {
            self.values.source != Source::Copies
                && pod.started_at.is_none()
                && self.is_recent(pod.created_at)
                && !pod.is_in(&status.evicting)
        };
        let unready = canaries.iter().find(|pod| pod.state != PodState::Ready && !is_urgent);
        if let Some(pod) = others.iter().find(may_become_canary).or(unready) {
            return Some(Shortfall::Waiting(describe_pod(pod)));
        }

        if let Some(stranded) = self
            .workload
            .undeleted_pods()
            .find(|pod| pod.is_lost && pod.started_at.is_none() && pod.is_in(&status.exposed))
        {
            return Some(Shortfall::Waiting(format!("pod {} is on a lost node", stranded.name)));
        }

        // A rolling restart is waited for, unless one of its new pods is stuck and would keep it from ever ending.
        let stops_restart =
            |pod: &Pod| is_stuck(pod, self.workload, self.now) && pod.restart_annotation == status.annotation;
        let is_rolling = status.annotation.is_some() && !self.workload.active_pods().any(stops_restart);
        // An ordered `StatefulSet` creates no further pod until its failing one has been cured.
        let awaits_cure = self.workload.is_ordered
            && canaries.len() + others.len() == self.workload.pods().len()
            && others.iter().any(|pod| is_failing(pod, self.now));
        let lacks_pods = self.workload.active_pods().count() < self.workload.replicas() && !awaits_cure;
        if is_rolling
            || lacks_pods
            || !status.evicting.is_empty()
            || !status.outdated.is_empty()
            || !self.is_confirmed(self.now)
        {
            let blocker = self.workload.update_blocker.filter(|_| is_rolling);
            return Some(replacing(self.workload.create_error.as_deref().or(blocker)));
        }

        if self.values.source == Source::Copies {
            let waited = parse_time(status.tried_at.as_ref()).map(|at| self.now.duration_since(at));
            let doublings = (status.tries - 1).clamp(0, 5);
            let delay = RETRY_DELAY * (1 << doublings);
            // Each try can cost a single replica some downtime, and with a surge it restarts all pods.
            if status.tries >= MAX_TRIES && (self.workload.replicas() == 1 || self.should_surge()) {
                return Some(Shortfall::Blocked(format!(
                    "{ADMISSION_MISSED}. Delete a pod to try again"
                )));
            }
            let must_wait = status.tries > 0 && !is_urgent && waited.is_none_or(|waited| waited < delay);
            return must_wait
                .then(|| Shortfall::Blocked(format!("{ADMISSION_MISSED}. The stage tries again by itself")));
        }

        (status.tries >= MAX_TRIES).then(|| {
            Shortfall::Blocked(format!(
                "{MAX_TRIES} replacement pods in a row have started without the change. {UNKNOWN_POD_HINT}. Delete a \
                 pod to try again"
            ))
        })
    }

    /// Begins to replace up to `open` of `others`, the pods that are no canaries, and counts that as a try.
    ///
    /// It starts a rolling restart instead if every pod is to be a canary, or if the first canary must be added before
    /// a pod may go.
    fn make_room(&mut self, others: Vec<&Pod>, open: usize) -> Shortfall {
        // A rolling restart would also replace the canaries so far, for which an offer has no place.
        let canaries = self.workload.active_pods().count() - others.len();
        let places = if self.values.source == Source::Copies {
            open
        } else {
            open + canaries
        };
        let is_replaced = |pod: &Pod| pod.state == PodState::Terminating && self.replaces_lost_pods();
        let is_for_all =
            places >= self.workload.replicas() && self.workload.lost.iter().all(is_replaced) && self.can_roll();
        if is_for_all || (canaries == 0 && self.should_surge()) {
            self.restart_all();
        } else {
            let chosen = self.choose_pods_to_replace(others, open);
            if chosen.is_empty() {
                return Shortfall::Blocked(self.describe_shortage());
            }
            self.status.evicting = chosen;
        }
        self.status.tries += 1;
        self.status.tried_at = Some(self.now.to_string());
        replacing(None)
    }

    /// Picks the pods to evict: those that serve no traffic first, no more serving ones than the workload can spare,
    /// and at most a tenth of its replicas, rounded up.
    fn choose_pods_to_replace<'p>(&'p self, mut others: Vec<&'p Pod>, open: usize) -> Vec<String> {
        let spare = self.spare_pods();
        // Evicting a lost pod costs no capacity, and a `ReplicaSet` replaces it at once.
        if spare == 0 && self.replaces_lost_pods() {
            others.extend(self.workload.undeleted_pods().filter(|pod| pod.is_lost));
        }
        // The replacement of a pod that cannot start may not start either, so it is the last resort.
        others.retain(|pod| pod.started_at.is_some() || self.is_recent(pod.created_at) || spare == 0);
        if self.name.kind == WorkloadKind::StatefulSet {
            // The lowest ordinal is the primary by convention, so Kubernetes updates the highest first.
            others.retain(|pod| self.is_recreated(pod));
            others.sort_by_key(|pod| (is_serving(pod), Reverse(pod.ordinal())));
        } else {
            // An unready pod costs no capacity, and the newest one is the replacement that has missed the change.
            others.sort_by_key(|pod| (is_serving(pod), Reverse(pod.created_at), Reverse(&pod.name)));
        }
        let affordable = others.iter().filter(|pod| !is_serving(pod)).count() + spare;
        let count = open
            .min(affordable)
            .min(self.workload.replicas().div_ceil(EVICTION_DIVISOR));
        others.into_iter().take(count).map(Pod::short_uid).collect()
    }

    /// Returns the offer for `open` places. Admission counts the takers of each offer, so a new one opens them all again.
    fn renew(&self, offer: Option<CanaryOffer>, open: usize) -> Option<CanaryOffer> {
        let remaining = offer
            .as_ref()
            .and_then(|offer| parse_time(Some(&offer.expires_at)))
            .map(|end| end.duration_since(self.now));

        // A `StatefulSet` recreates a pod under the same name, so the offer can be limited to the evicted ones.
        let mut pod_names = Vec::new();
        if self.name.kind == WorkloadKind::StatefulSet
            && self.status.annotation.is_none()
            && open < self.workload.replicas()
        {
            let evicted = self
                .workload
                .active_pods()
                .filter(|pod| pod.is_in(&self.status.evicting));
            pod_names = match &offer {
                Some(offer) => offer.pod_names.clone(),
                None => evicted.map(|pod| pod.name.clone()).collect(),
            };
            if pod_names.is_empty() {
                return None;
            }
        }

        // Mutating admission runs before the `ResourceQuota` check, so each refused creation takes a place. The places
        // can be unlimited if every pod that can still be created is meant to be a canary.
        let missing = self
            .workload
            .replicas()
            .saturating_sub(self.workload.active_pods().count());
        let is_refused = self.workload.create_error.is_some();
        let may_surge = self.status.annotation.is_some() && self.workload.replicas() > open;
        let places = if is_refused && missing <= open && !may_surge {
            PLACES_UNDER_QUOTA
        } else {
            i32::try_from(open).unwrap_or(i32::MAX)
        };

        let had_all_places = offer.iter().any(|offer| offer.pods == PLACES_UNDER_QUOTA);
        // If more can arrive, a new offer frees the places instead.
        let renewal = if is_refused && places != PLACES_UNDER_QUOTA {
            OFFER_RENEWAL_UNDER_QUOTA
        } else {
            OFFER_RENEWAL
        };
        // The offer stays unless it is about to expire, or must switch between limited and unlimited places.
        if remaining > Some(renewal) && had_all_places == (places == PLACES_UNDER_QUOTA) {
            return offer;
        }

        Some(CanaryOffer {
            config_maps: self.values.copied.clone(),
            pods: places,
            pod_names,
            expires_at: self.now.checked_add(OFFER_LIFETIME).ok()?.to_string(),
        })
    }
}

fn replacing(cause: Option<&str>) -> Shortfall {
    Shortfall::Waiting(cause.unwrap_or("a pod is being replaced").to_owned())
}
