//! Notices a wall clock that jumps ahead of the machine's uptime.

use std::time::Duration;

use confman_core::ids::Timestamp;
use rustix::time::{ClockId, clock_gettime};

/// If the wall clock advances by this much more than the monotonic clock, it is assumed to have jumped.
pub(super) const MAX_JUMP: Duration = Duration::from_secs(10);
/// A jump that lasts this long is believed: the clock was corrected, or a virtual machine was paused.
const BELIEVED_AFTER_MS: i64 = 5 * 60_000;

/// Returns the milliseconds since boot, including those that the machine slept.
pub(super) fn uptime_ms() -> i64 {
    #[cfg(target_os = "linux")]
    let time = clock_gettime(ClockId::Boottime);
    #[cfg(not(target_os = "linux"))]
    let time = clock_gettime(ClockId::Monotonic);
    let uptime = Duration::try_from(time).unwrap_or_default();
    i64::try_from(uptime.as_millis()).unwrap_or(0)
}

#[derive(Debug, Default)]
pub(super) struct JumpDetector {
    /// Wall time minus uptime, at the last reading that was believed.
    boot_time_ms: Option<i64>,
    /// The uptime at which the current jump was noticed.
    noticed_at_ms: Option<i64>,
}

impl JumpDetector {
    /// Takes a reading, and returns the milliseconds of it that are not believed yet. The first reading and steps back
    /// are always believed.
    pub(super) fn doubted_ms(&mut self, time: Timestamp, uptime_ms: i64) -> i64 {
        let boot_time_ms = time.as_millis().saturating_sub(uptime_ms);
        let jump_ms = boot_time_ms.saturating_sub(self.boot_time_ms.unwrap_or(boot_time_ms));
        let has_jumped = u64::try_from(jump_ms).is_ok_and(|millis| Duration::from_millis(millis) > MAX_JUMP);
        if has_jumped && uptime_ms - *self.noticed_at_ms.get_or_insert(uptime_ms) < BELIEVED_AFTER_MS {
            return jump_ms;
        }
        (self.boot_time_ms, self.noticed_at_ms) = (Some(boot_time_ms), None);
        0
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn jump_is_doubted_for_five_minutes_and_sleep_is_not() {
        let mut detector = JumpDetector::default();
        for (case, wall, uptime, doubted) in [
            ("a start", 1000, 0, 0),
            ("sleep", 1600, 600, 0),
            ("a jump", 1701, 601, 100),
            ("its correction", 1602, 602, 0),
            ("a pause", 1705, 605, 100),
            ("four minutes later", 1709, 609, 100),
            ("five minutes later", 1710, 610, 0),
            ("a step back", 900, 611, 0),
        ] {
            let found = detector.doubted_ms(Timestamp::from_millis(wall * 60_000), uptime * 60_000);
            assert_eq!(found, doubted * 60_000, "{case}");
        }
    }
}
