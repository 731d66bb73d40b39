//! Applies a sweep to the rows that the leader has found. It leaves alone any that the sweep would no longer change.
//!
//! For a [sweep](crate::sweep), the leader scans for rows and proposes them in batches, so a row may have changed
//! since. For a re-encryption, each row comes with its *envelopes*: its values, which the leader has encrypted anew.
//! Each method of `Sweeper` returns whether it has changed the row.

use crate::apply::StateUpdate;
use crate::apply::context::{ApplyError, ApplyResult, Context};
use crate::apply::journal::{AuditEventBuilder, Journal};
use crate::audit::{AuditAction, AuditChange};
use crate::ids::{ConfigKey, NamespacePath};
use crate::outcome::Outcome;
use crate::principal::Principal;
use crate::proposal::SweepRows;
use crate::publish_request::PublishRequest;
use crate::state::{Change, StateView};
use crate::stored_text;
use crate::sweep::{Row, Sweep, Usage, expire};
use crate::value::ConfigValue;

pub(crate) fn apply<V: StateView>(context: &Context<'_, V>, command: &SweepRows) -> ApplyResult<StateUpdate, V> {
    // An erasure or re-encryption that is not pending was never started, or has finished. Retention needs no start.
    if command.sweep != Sweep::Retention && !context.cluster()?.sweeps.pending.contains(&command.sweep) {
        return Ok(StateUpdate::unchanged(Outcome::Swept { rows: 0 }));
    }
    let request = match &command.sweep {
        Sweep::Erasure(id) => Some(context.load_request(id)?),
        Sweep::Reencryption(_) | Sweep::Retention => None,
    };
    let mut sweeper = Sweeper {
        context,
        journal: Journal::new(context),
        usage: Usage::new(context.view),
    };
    let mut rows = 0;
    for (id, envelopes) in &command.rows {
        let Some(row) = Row::load(context.view, id).map_err(ApplyError::Storage)? else {
            continue;
        };
        let is_changed = match (&command.sweep, &request) {
            (_, Some(request)) => sweeper.erase(request, row),
            (Sweep::Reencryption(scope), None) => sweeper.reencrypt(scope, row, envelopes),
            (Sweep::Retention | Sweep::Erasure(_), None) => sweeper.expire(row),
        };
        rows += u64::from(is_changed.map_err(ApplyError::Storage)?);
    }
    if rows > 0 && !context.cluster()?.sweeps.needs_purge {
        let mut cluster = context.cluster()?.clone();
        cluster.sweeps.needs_purge = true;
        sweeper.journal.put(Change::PutCluster(cluster));
    }
    Ok(sweeper.journal.finish(Outcome::Swept { rows }))
}

struct Sweeper<'c, 'v, V: StateView> {
    context: &'c Context<'v, V>,
    journal: Journal,
    usage: Usage<'v, V>,
}

impl<V: StateView> Sweeper<'_, '_, V> {
    fn expire(&mut self, row: Row) -> Result<bool, V::Error> {
        let changes = expire(self.context.view, row, self.context.time)?;
        let is_changed = !changes.is_empty();
        self.journal.put_all(changes);
        Ok(is_changed)
    }

    fn erase(&mut self, request: &PublishRequest, mut row: Row) -> Result<bool, V::Error> {
        let Some(erasure) = request.erasure() else {
            return Ok(false);
        };
        // An erased audit event no longer matches its hash. Its marker names the next event, which is recorded below
        // with both hashes, so that the chain can still be verified.
        let marker = if let Row::Event(_) = row {
            stored_text::erased_in(&self.journal.next_event_id())
        } else {
            stored_text::erased_by(&request.id)
        };
        if !erasure
            .erase(&mut self.usage, &request.namespace, &mut row, marker.as_str())?
            .is_changed
        {
            return Ok(false);
        }
        let nodes = Principal::nodes();
        // A draft is deleted rather than rewritten.
        if let Row::Draft(draft) = row {
            let event = AuditEventBuilder::new(AuditAction::DraftDeleted, &nodes, &draft.namespace).key(&draft.key);
            let change = AuditChange::from_digests(Some(draft.digest()), None);
            self.journal.record_event(event.change(change).comment(marker));
            let (namespace, key) = (draft.namespace, draft.key);
            self.journal.put(Change::DeleteDraft { namespace, key });
            return Ok(true);
        }
        if let Row::Event(erased) = &row {
            let event = AuditEventBuilder::new(AuditAction::RequestCommented, &nodes, &request.namespace);
            let change = AuditChange::from_digests(Some(erased.hash), Some(erased.compute_hash()));
            let note = stored_text::comment_erased(&erased.id);
            let event = event.for_request(request).change(change);
            self.journal.record_event(event.comment(note));
        }
        self.write(row)
    }

    fn reencrypt(
        &mut self,
        scope: &NamespacePath,
        mut row: Row,
        envelopes: &[(ConfigKey, ConfigValue)],
    ) -> Result<bool, V::Error> {
        if row.namespace_within(self.context.view, scope)?.is_none() {
            return Ok(false);
        }
        let mut is_changed = false;
        for (key, value) in row.values_mut() {
            // The digest identifies the plain value, so a draft that was rewritten since the scan is not overwritten.
            let replaces = |new: &ConfigValue| {
                let is_same = new.digest() == value.digest() && new.value_type() == value.value_type();
                is_same && new.is_encrypted() && !new.is_erased() && new != value
            };
            if let Some((_, new)) = envelopes.iter().find(|(named, new)| *named == key && replaces(new)) {
                (*value, is_changed) = (new.clone(), true);
            }
        }
        Ok(is_changed && self.write(row)?)
    }

    fn write(&mut self, row: Row) -> Result<bool, V::Error> {
        let change = match row {
            Row::Version(version) => {
                // The store keeps a second copy of the live version, which it writes with the entry.
                let entry = self.context.view.entry(&version.namespace, &version.key)?;
                let entry = entry.filter(|it| it.live == Some(version.number));
                self.journal.put_all(entry.map(Change::PutEntry));
                Change::PutVersion(version)
            }
            Row::Request(request) => Change::PutRequest(request),
            Row::Draft(draft) => Change::PutDraft(draft),
            Row::Comment(comment) => Change::PutComment(comment),
            Row::Event(event) => Change::ReplaceAudit(event),
            Row::Settings(record) => Change::PutSettingsRecord(record),
            Row::Namespace(namespace) => Change::PutNamespace(namespace),
            Row::Idempotency(record) => Change::PutIdempotency(record),
        };
        self.journal.put(change);
        Ok(true)
    }
}
