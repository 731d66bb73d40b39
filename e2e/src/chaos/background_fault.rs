//! Background faults (slow link, slow disk, clock skew) that stay active while another fault is injected.

use std::fmt;

use super::fault::FaultKind;
use super::injector::{FaultInjector, SLOW_SYNC_DELAY, random_clock_step};
use super::network::Network;
use super::tracer::Tracer;
pub use crate::compat::chaos_background_fault::*;

/// The faults that can run in the background. Variant names appear in the output.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum BackgroundFault {
    SlowLink,
    SlowSync,
    WrongClock,
}

impl BackgroundFault {
    const ALL: [Self; 3] = [Self::SlowLink, Self::SlowSync, Self::WrongClock];

    /// The equivalent standalone fault.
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

/// An active background fault. A slow disk ends on drop; links and clocks are reset after every fault.
#[derive(Debug)]
pub struct ActiveBackgroundFault {
    fault: BackgroundFault,
    node: usize,
    _tracer: Option<Tracer>,
}

impl ActiveBackgroundFault {
    /// With a probability of 50%, starts a background fault on a random node. Picks among the run's fault kinds that
    /// are compatible with `kind`.
    pub fn maybe_start(kind: FaultKind, injector: &mut FaultInjector<'_>) -> anyhow::Result<Option<Self>> {
        let is_enabled = |fault: &BackgroundFault| injector.tally.kinds().any(|enabled| enabled == fault.kind());
        let fault = BackgroundFault::ALL
            .into_iter()
            .filter(|fault| fault.is_compatible_with(kind));
        let fault: Vec<BackgroundFault> = fault.filter(is_enabled).collect();
        if fault.is_empty() || injector.random.chance(50) {
            return Ok(None);
        }
        let fault = fault[injector.random.index(fault.len())];
        let node = injector.random.index(injector.cluster.node_indices().len());
        let mut tracer = None;
        match fault {
            BackgroundFault::SlowLink => Network::slow_down(node)?,
            BackgroundFault::SlowSync => {
                let logs = injector.cluster.logs().to_owned();
                tracer = Some(Tracer::delay(injector.cluster.process(node)?, SLOW_SYNC_DELAY, &logs)?);
            }
            BackgroundFault::WrongClock => {
                let step = random_clock_step(&mut injector.random);
                injector.cluster.set_clock(node, step)?;
            }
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
