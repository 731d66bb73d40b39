//! Background faults (slow link, slow disk, clock skew) that stay active while another fault is injected.

use std::fmt;
use std::time::Duration;

use super::cluster::Cluster;
use super::fault::{FaultKind, FaultTally};
use super::network::Network;
use super::random::Random;
use super::tracer::Tracer;

/// Clock offsets range from the minimum to the maximum; the unset offset simulates a machine whose clock was never set.
pub(super) const MIN_CLOCK_STEP_SECS: i64 = 60;
const MAX_CLOCK_STEP_SECS: i64 = 7_200;
const UNSET_CLOCK_OFFSET_SECS: i64 = 5 * 365 * 86_400;
/// Latency that the slow disk adds to each sync.
pub(super) const SLOW_SYNC_DELAY: Duration = Duration::from_millis(200);

/// Returns a random clock offset in seconds, positive or negative.
pub(super) fn random_clock_step(random: &mut Random) -> i64 {
    let range = u64::try_from(MAX_CLOCK_STEP_SECS - MIN_CLOCK_STEP_SECS).unwrap_or(1);
    let step = MIN_CLOCK_STEP_SECS + i64::try_from(random.below(range)).unwrap_or(0);
    let step = if random.chance(30) {
        step + UNSET_CLOCK_OFFSET_SECS
    } else {
        step
    };
    if random.chance(50) { step } else { -step }
}

/// Variant names appear in the output.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum BackgroundFault {
    SlowLink,
    SlowSync,
    WrongClock,
}

impl BackgroundFault {
    const ALL: [Self; 3] = [Self::SlowLink, Self::SlowSync, Self::WrongClock];

    const fn kind(self) -> FaultKind {
        match self {
            Self::SlowLink => FaultKind::SlowLink,
            Self::SlowSync => FaultKind::SlowSync,
            Self::WrongClock => FaultKind::ClockStep,
        }
    }

    /// Whether this can be combined with `kind`: a process has one tracer, a link or clock takes one fault at a time,
    /// and a new member needs a link fast enough for a snapshot.
    fn is_compatible_with(self, kind: FaultKind) -> bool {
        self.kind() != kind
            && !(self == Self::SlowSync && kind == FaultKind::FailedSync)
            && !(self == Self::SlowLink && kind == FaultKind::LostVolume)
    }
}

/// A slow disk ends on drop; links and clocks are reset after every fault.
#[derive(Debug)]
pub(crate) struct ActiveBackgroundFault {
    fault: BackgroundFault,
    node: usize,
    _tracer: Option<Tracer>,
}

impl ActiveBackgroundFault {
    /// With a probability of 50%, starts a background fault on a random node. Picks among the run's fault kinds that
    /// are compatible with `kind`.
    pub(crate) fn maybe_start(
        kind: FaultKind,
        tally: &FaultTally,
        cluster: &mut Cluster,
        random: &mut Random,
    ) -> anyhow::Result<Option<Self>> {
        let is_enabled = |fault: &BackgroundFault| tally.kinds().any(|enabled| enabled == fault.kind());
        let enabled = BackgroundFault::ALL.into_iter().filter(is_enabled);
        let candidates: Vec<_> = enabled.filter(|fault| fault.is_compatible_with(kind)).collect();
        if candidates.is_empty() || random.chance(50) {
            return Ok(None);
        }
        let fault = candidates[random.index(candidates.len())];
        let node = random.index(cluster.node_indices().len());
        let mut tracer = None;
        match fault {
            BackgroundFault::SlowLink => Network::slow_down(node)?,
            BackgroundFault::SlowSync => {
                let logs = cluster.logs().to_owned();
                tracer = Some(Tracer::delay(cluster.process(node)?, SLOW_SYNC_DELAY, &logs)?);
            }
            BackgroundFault::WrongClock => cluster.set_clock(node, random_clock_step(random))?,
        }
        Ok(Some(Self {
            fault,
            node,
            _tracer: tracer,
        }))
    }
}

impl fmt::Display for ActiveBackgroundFault {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(formatter, " beside {:?} of node {}", self.fault, self.node)
    }
}
