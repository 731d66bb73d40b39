//! Encodes runs of audit events, as the first and the last sequence number of each.

use std::ops::RangeInclusive;

use confman_core::inherited::EventRuns;

pub fn encode(runs: &[RangeInclusive<u32>]) -> Vec<u8> {
    let ends = runs.iter().flat_map(|run| [*run.start(), *run.end()]);
    ends.flat_map(u32::to_be_bytes).collect()
}

/// Returns `None` if `bytes` end inside a run.
pub(crate) fn decode(bytes: &[u8]) -> Option<EventRuns> {
    let to_run = |run: &[u8]| {
        let (first, last) = run.split_first_chunk::<4>()?;
        Some(u32::from_be_bytes(*first)..=u32::from_be_bytes(last.try_into().ok()?))
    };
    bytes.chunks(8).map(to_run).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn stored_bytes_stay_readable() {
        let (runs, bytes) = (
            vec![1..=258, 300..=300],
            [0, 0, 0, 1, 0, 0, 1, 2, 0, 0, 1, 44, 0, 0, 1, 44],
        );
        assert_eq!(encode(&runs), bytes);
        assert_eq!(decode(&bytes), Some(runs));
        assert_eq!(decode(&bytes[..12]), None);
    }
}
