//! Checks that the logs which the releases have recorded exercise every command and every version gate. The store's
//! `replay` test can notice a changed rule only if they do.

use std::cell::{Cell, RefCell};
use std::collections::BTreeSet;
use std::mem::discriminant;

use confman_testing::recording::{Recording, recorded_releases};
use strum::{VariantArray as _, VariantNames as _};

use super::Feature;
use crate::apply::{Transition, apply};
use crate::cluster::ClusterRecord;
use crate::ids::LogPosition;
use crate::memory::MemoryState;
use crate::proposal::{Command, Proposal};

const ADVICE: &str = "add a scenario that does, and run `make record-replay` before the release";

thread_local! {
    /// The feature whose gate counts as removed, so that every cluster version has it.
    static UNGATED: Cell<Option<Feature>> = const { Cell::new(None) };
    /// The features that the rules have asked for and not got.
    static WITHHELD: RefCell<Vec<Feature>> = const { RefCell::new(Vec::new()) };
}

impl Feature {
    pub(crate) fn is_in(self, cluster_version: u16) -> bool {
        let is_in = cluster_version >= self.version() || UNGATED.get() == Some(self);
        if !is_in {
            WITHHELD.with_borrow_mut(|features| features.push(self));
        }
        is_in
    }

    /// Whether apply never asks for this feature, so that no replay depends on its gate.
    const fn is_decided_before_the_log(self) -> bool {
        matches!(
            self,
            // They only decide at which version an early cluster started.
            Self::ReviewRules | Self::Sweeps
            // The leader validates, and the proposal has the result.
            | Self::SchemaSpellings | Self::SpringSettings | Self::JavaScriptPatterns
        )
    }
}

impl ClusterRecord {
    pub fn has(&self, feature: Feature) -> bool {
        feature.is_in(self.version)
    }
}

#[derive(Default)]
struct Coverage {
    /// The commands that were accepted.
    commands: BTreeSet<&'static str>,
    /// The features that apply asks for at a version that lacks them.
    asked: Vec<Feature>,
    /// Those without whose gate an entry has another result.
    pinned: Vec<Feature>,
}

impl Coverage {
    fn add_recording(&mut self, recording: &Recording) {
        let parse = |json: &String| serde_json::from_str(json).expect("a released proposal still parses");
        let proposals: Vec<Proposal> = recording.proposals.iter().map(parse).collect();
        let mut written = Vec::new();
        for (log, shared) in recording.branches() {
            written.truncate(shared);
            let mut state = MemoryState::default();
            state.commit(written.concat());
            for (index, entry) in (1..).zip(&log.entries).skip(shared) {
                let (term, proposal) = (entry.term, &proposals[entry.proposal]);
                let changes = self.add_entry(&state, LogPosition { term, index }, proposal).changes;
                state.commit(changes.clone());
                written.push(changes);
            }
        }
    }

    fn add_entry(&mut self, state: &MemoryState, position: LogPosition, proposal: &Proposal) -> Transition {
        let apply_entry = || apply(state, position, proposal).expect("memory is always readable");
        WITHHELD.take();
        let gated = apply_entry();
        if gated.result.is_ok() {
            self.commands.insert((&proposal.command).into());
        }

        let withheld = WITHHELD.take();
        for feature in Feature::VARIANTS.iter().filter(|it| withheld.contains(it)) {
            if !self.asked.contains(feature) {
                self.asked.push(*feature);
            }
            if !self.pinned.contains(feature) {
                UNGATED.set(Some(*feature));
                self.pinned.extend(differ(&gated, &apply_entry()).then_some(*feature));
                UNGATED.set(None);
            }
        }
        gated
    }
}

/// Other words in a rejection are no difference.
fn differ(first: &Transition, second: &Transition) -> bool {
    let [one, other] = [first, second].map(|it| it.result.as_ref().map_err(discriminant));
    one != other || first.changes != second.changes
}

#[test]
fn released_logs_exercise_every_command_and_version_gate() {
    let mut coverage = Coverage::default();
    let mut released = 0;
    for (release, cluster_version) in recorded_releases() {
        coverage.add_recording(&Recording::read(release));
        released = cluster_version;
    }

    let is_unpinned = |feature: &&Feature| {
        let is_exempt = feature.is_decided_before_the_log() && !coverage.asked.contains(feature);
        feature.version() <= released && !is_exempt && !coverage.pinned.contains(feature)
    };
    let gates: Vec<_> = Feature::VARIANTS.iter().filter(is_unpinned).collect();
    assert!(
        gates.is_empty(),
        "no recorded entry depends on the gates {gates:?}; {ADVICE}"
    );

    let is_released = |name: &&&str| !UNRELEASED_COMMANDS.iter().any(|it| it.0 == **name && it.1 > released);
    let commands = Command::VARIANTS.iter().filter(is_released);
    let commands: Vec<_> = commands.filter(|name| !coverage.commands.contains(*name)).collect();
    assert!(
        commands.is_empty(),
        "no recorded entry applies the commands {commands:?}; {ADVICE}"
    );
}

/// The commands that no release has yet, each with its cluster version.
const UNRELEASED_COMMANDS: &[(&str, u16)] = &[("next-put-entry", u16::MAX)];
