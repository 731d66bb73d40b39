//! Simulated clients, which write directly, submit and review publish requests, and read.

mod commands;

use std::sync::Arc;
use std::time::Duration;

use confman_core::outcome::Outcome;
use confman_core::proposal::{Command, Proposal};
use confman_core::publish_request::{PublishRequest, RequestState};
use rand::RngExt as _;
use rand::rngs::SmallRng;
use rand::seq::IndexedRandom as _;

use crate::cluster::{Cluster, Process};
use crate::model::{Consistency, EntryResult, Event, Verdict};
use crate::reader::read;
use crate::runtime::{self, sleep, spawn_for, timeout};
use crate::writer::{WriteOutcome, propose};

pub(crate) use commands::setup_commands;
use commands::{
    REVIEWERS, approve, delete, idempotency_for, open_request, put, random_direct_key, random_reviewed_key,
};

const REQUEST_TIMEOUT: Duration = Duration::from_millis(1_500);
const MAX_ATTEMPTS: u32 = 20;

/// A simulated client. Its values and idempotency keys contain its number, which makes them unique.
pub struct Client {
    cluster: Cluster,
    number: u64,
    write_count: u64,
    random: SmallRng,
    /// The previous request, whose digest is sometimes used to send a mismatched approval.
    previous_request: Option<PublishRequest>,
}

impl Client {
    pub fn new(cluster: Cluster, number: u64) -> Self {
        Self {
            cluster,
            number,
            write_count: 0,
            random: runtime::random(),
            previous_request: None,
        }
    }

    pub async fn run(mut self) {
        loop {
            let delay = self.random.random_range(20..400);
            sleep(Duration::from_millis(delay)).await;
            match self.random.random_range(0..10_u32) {
                0..=2 => drop(self.write_directly().await),
                3 => self.publish().await,
                4..=7 => self.read(Consistency::Linearizable).await,
                8.. => self.read(Consistency::Stale).await,
            }
        }
    }

    /// `None` if the outcome is unknown.
    pub async fn write_directly(&mut self) -> Option<Verdict> {
        let key_path = random_direct_key(&mut self.random);
        let value = format!("{}-{}", self.number, self.write_count);
        let command = if self.random.random_ratio(1, 6) {
            delete(key_path)
        } else {
            put(key_path, &value)
        };
        self.write(command).await
    }

    /// Submits a publish request and sends up to five approvals for it.
    async fn publish(&mut self) {
        let key_path = random_reviewed_key(&mut self.random);
        let value = format!("{}-{}", self.number, self.write_count);
        let Some(Ok(Outcome::Request(request))) = self.write(open_request(key_path, &value)).await else {
            return;
        };
        let mut request = *request;
        for _ in 0..5 {
            let Some(&reviewer) = REVIEWERS.choose(&mut self.random) else {
                return;
            };
            let use_wrong_digest = self.random.random_ratio(1, 5);
            let previous = self.previous_request.as_ref().filter(|_| use_wrong_digest);
            let command = approve(reviewer, &request, previous.unwrap_or(&request).digest);
            if let Some(Ok(Outcome::Request(updated))) = self.write(command).await {
                request = *updated;
            }
            if request.state == RequestState::Published {
                self.cluster.record.count("requests published");
            }
            if request.state.is_final() {
                break;
            }
        }
        self.previous_request = Some(request);
    }

    /// Retries. `None` if the client gave up without learning the outcome.
    pub async fn write(&mut self, command: Command) -> Option<Verdict> {
        self.write_count += 1;
        let proposal = Proposal {
            proposed_at: confman_core::ids::Timestamp::default(),
            trace_id: None,
            idempotency: idempotency_for(&command, self.number, self.write_count),
            command,
        };
        for _ in 0..MAX_ATTEMPTS {
            match self.try_write(proposal.clone()).await {
                WriteOutcome::Answered(result) => return self.record_result(proposal, result),
                WriteOutcome::NotLeader => {}
                WriteOutcome::Unknown => {
                    self.cluster.record.count("outcomes unknown");
                    // Some clients give up and never learn the outcome.
                    if proposal.idempotency.is_none() || self.random.random_ratio(1, 8) {
                        return None;
                    }
                }
            }
            sleep(Duration::from_millis(100)).await;
        }
        None
    }

    fn record_result(&self, proposal: Proposal, result: EntryResult) -> Option<Verdict> {
        let verdict = result.verdict.clone();
        self.cluster.record.count("writes acknowledged");
        if let Some(Ok(Outcome::EntryWritten { position, .. })) = &verdict
            && *position != result.position
        {
            self.cluster.record.count("repeated calls recognised");
        }
        if let (Command::ApproveRequest(_), Some(Err(_))) = (&proposal.command, &verdict) {
            self.cluster.record.count("approvals refused");
        }
        self.cluster.record.add(Event::Acknowledged {
            proposal: Arc::new(proposal),
            answer: Box::new(result),
        });
        verdict
    }

    async fn try_write(&mut self, proposal: Proposal) -> WriteOutcome {
        let Some(process) = self.random_member() else {
            return WriteOutcome::NotLeader;
        };
        let (cluster, owner) = (self.cluster.clone(), process.owner);
        let work = spawn_for(owner, async move { propose(&cluster, &process, proposal).await });
        match timeout(REQUEST_TIMEOUT, work).await {
            Ok(Ok(attempt)) => attempt,
            Ok(Err(_)) | Err(_) => WriteOutcome::Unknown,
        }
    }

    async fn read(&mut self, freshness: Consistency) {
        let key_path = if self.random.random() {
            random_direct_key(&mut self.random)
        } else {
            random_reviewed_key(&mut self.random)
        };
        let Some(process) = self.random_member() else {
            return;
        };
        let number = self.random.random();
        let began = Event::ReadBegan {
            number,
            place: key_path.clone(),
        };
        self.cluster.record.add(began);
        let (cluster, owner, read_key) = (self.cluster.clone(), process.owner, key_path.clone());
        let reading = async move { read(&cluster, &process, &read_key, freshness).await };
        if let Ok(Ok(Some(read))) = timeout(REQUEST_TIMEOUT, spawn_for(owner, reading)).await {
            let record = &self.cluster.record;
            let is_behind = read.index < record.last_index();
            record.count_many("reads of a member that lags", u64::from(is_behind));
            record.count(match freshness {
                Consistency::Stale => "stale reads",
                Consistency::Linearizable => "linearizable reads",
            });
            record.add(Event::ReadEnded {
                number,
                place: key_path,
                freshness,
                read,
            });
        }
    }

    fn random_member(&mut self) -> Option<Process> {
        self.cluster.processes().choose(&mut self.random).cloned()
    }
}
