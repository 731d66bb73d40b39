//! Plays the leader's part in sweeps on a `World`.

use confman_core::ids::RequestId;
use confman_core::outcome::{Outcome, Rejection};
use confman_core::proposal::{Command, FinishSweep, RequestErasure, SweepRows};
use confman_core::publish_request::Decision;
use confman_core::sweep::{ErasureTarget, Sweep, Usage, expire};

use crate::builders::{caller, http_review_command, path};
use crate::world::World;

pub fn erasure_command(name: &str, scope: &str, target: ErasureTarget) -> Command {
    Command::RequestErasure(RequestErasure {
        actor: caller(name),
        namespace: path(scope),
        targets: vec![target],
    })
}

impl World {
    /// Proposes `command`, which must open a governance request, and has `ruth` approve it.
    pub fn apply_seconded(&mut self, command: Command) -> Result<RequestId, Rejection> {
        let Outcome::GovernancePending { request_id, .. } = self.apply(command)? else {
            unreachable!("it needs no second admin");
        };
        let statement = self.review_statement("ruth", request_id.as_str(), Decision::Approve);
        self.apply(http_review_command(request_id.as_str(), caller("ruth"), &statement))?;
        Ok(request_id)
    }

    /// Requests, approves and carries out an erasure within `scope`.
    pub fn erase(&mut self, scope: &str, target: ErasureTarget) -> Result<RequestId, Rejection> {
        let id = self.apply_seconded(erasure_command("root", scope, target))?;
        self.sweep(&Sweep::Erasure(id.clone()));
        Ok(id)
    }

    /// Proposes steps of an erasure or of retention until one changes nothing, and then the end. Returns the number of
    /// rows that stay because they are in use.
    pub fn sweep(&mut self, sweep: &Sweep) -> u64 {
        loop {
            let (step, skipped) = self.select_rows(sweep);
            if self.apply(Command::SweepRows(step)).expect("a step") == (Outcome::Swept { rows: 0 }) {
                let sweep = sweep.clone();
                let end = Command::FinishSweep(FinishSweep { sweep, skipped });
                self.apply(end).expect("the end of a sweep");
                return skipped;
            }
        }
    }

    fn select_rows(&self, sweep: &Sweep) -> (SweepRows, u64) {
        let request = match sweep {
            Sweep::Erasure(id) => self.request(id.as_str()),
            Sweep::Retention => None,
            Sweep::Reencryption(_) => unreachable!("only a node has encryption keys"),
        };
        let (mut usage, mut rows, mut skipped) = (Usage::new(&self.state), Vec::new(), 0);
        for mut row in self.state.rows() {
            let id = row.id();
            let is_selected = if let Some(request) = &request {
                let erasure = request.erasure().expect("an erasure");
                let found = erasure.erase(&mut usage, &request.namespace, &mut row, "");
                let found = found.expect("memory is always readable");
                skipped += u64::from(!found.is_outside && found.kept.is_some());
                found.is_changed
            } else {
                let changes = expire(&self.state, row, self.now);
                !changes.expect("memory is always readable").is_empty()
            };
            rows.extend(is_selected.then_some((id, Vec::new())));
        }
        let sweep = sweep.clone();
        (SweepRows { sweep, rows }, skipped)
    }
}
