//! Injects network faults: partitions, one-way cuts, delay, loss and duplication.

use std::time::Duration;

use rand::RngExt as _;

use super::{FaultInjector, format_ids};
use crate::cluster::network::Links;
use crate::model::NodeId;
use crate::runtime::sleep;

impl FaultInjector {
    pub async fn inject_network_faults(mut self) {
        loop {
            let delay = self.random.random_range(200..2_000);
            sleep(Duration::from_millis(delay)).await;
            self.inject_network_fault();
            let duration_ms = self.random.random_range(200..4_000);
            sleep(Duration::from_millis(duration_ms)).await;
            self.cluster.with_links(|links| *links = Links::default());
        }
    }

    fn inject_network_fault(&mut self) {
        let ids = self.shuffled_members();
        match self.random.random_range(0..6_u32) {
            0 => self.partition(&ids),
            1 => {
                if let [one, others @ ..] = ids.as_slice() {
                    self.cut_one_way(*one, others);
                }
            }
            2 => {
                if let [bridge, others @ ..] = ids.as_slice() {
                    let (left, right) = others.split_at(others.len() / 2);
                    self.cut_between(left, right);
                    let detail = format!("{bridge:x} between {} and {}", format_group(left), format_group(right));
                    self.record_fault("fault: bridge", &detail);
                }
            }
            3 => {
                let delay = self.random.random_range(5..400);
                self.cluster.with_links(|links| links.delay = delay);
                self.record_fault("fault: delay", &format!("up to {delay} ms"));
            }
            4 => {
                let loss = self.random.random_range(2..40);
                self.cluster.with_links(|links| links.loss = loss);
                self.record_fault("fault: loss", &format!("{loss} %"));
            }
            5.. => {
                let repeats = self.random.random_range(5..50);
                self.cluster.with_links(|links| {
                    links.repeats = repeats;
                    links.delay = 50;
                });
                self.record_fault("fault: repeats", &format!("{repeats} %"));
            }
        }
    }

    /// Splits the members into two random groups.
    fn partition(&mut self, ids: &[NodeId]) {
        if ids.len() < 2 {
            return;
        }
        let mut ids = ids.to_vec();
        if let Some(leader) = self.cluster.leader().filter(|_| self.random.random_bool(0.5)) {
            ids.sort_by_key(|id| *id != leader);
        }
        let (left, right) = ids.split_at(self.random.random_range(1..ids.len()));
        self.cut_between(left, right);
        let detail = format!("{} from {}", format_group(left), format_group(right));
        self.record_fault("fault: partition", &detail);
    }

    fn cut_one_way(&mut self, one: NodeId, others: &[NodeId]) {
        let is_mute = self.random.random_bool(0.5);
        self.cluster.with_links(|links| {
            for other in others {
                let (from, to) = if is_mute { (one, *other) } else { (*other, one) };
                links.cut(from, to);
            }
        });
        let what = if is_mute { "is not heard" } else { "hears nobody" };
        self.record_fault("fault: one-way cut", &format!("{one:x} {what}"));
    }

    pub(super) fn cut_between(&self, left: &[NodeId], right: &[NodeId]) {
        self.cluster.with_links(|links| {
            for one in left {
                for other in right {
                    links.cut(*one, *other);
                    links.cut(*other, *one);
                }
            }
        });
    }
}

fn format_group(ids: &[NodeId]) -> String {
    format_ids(ids.iter().copied())
}
