//! Names from earlier releases, kept so that dependent crates still compile. Nothing in this workspace uses them.

#![allow(
    missing_docs,
    clippy::pedantic,
    clippy::wrong_self_convention,
    reason = "released signatures"
)]

pub(crate) mod chaos {
    pub use crate::chaos::{
        availability as gaps, background_fault as companion, final_state as record, injector as nemesis,
        mutations as mistakes, requests as call, sandbox as enclosure,
    };
}
pub(crate) mod chaos_requests {
    pub use crate::chaos::requests::{
        KnownVersion as Known, RequestResult as Answered, clock_offset as clock_error, format_request as request,
        merge_retry_result as repeated, open_stream as stream, send as call,
    };
}
pub(crate) mod chaos_cluster {
    pub use crate::chaos::cluster::{StartCounters as Starts, WAIT_TIMEOUT as PATIENCE};
}
pub(crate) mod chaos_background_fault {
    pub use crate::chaos::background_fault::ActiveBackgroundFault as Companion;
}
pub(crate) mod chaos_fault {
    pub use crate::chaos::fault::{FaultCount as Count, FaultKind as Kind, FaultTally as Tally};
}
pub(crate) mod chaos_availability {
    pub use crate::chaos::availability::FaultSpan as Span;
}
pub(crate) mod chaos_history {
    pub use crate::chaos::history::{LiveVersion as Live, group_by_key as by_key};
}
pub(crate) mod chaos_mutations {
    pub use crate::chaos::mutations::{expect_mutation_caught as notice, run_all_mutations as hunt};
}
pub(crate) mod chaos_injector {
    pub use crate::chaos::injector::FaultInjector as Nemesis;
}
pub(crate) mod chaos_network {
    pub use crate::chaos::network::{PartitionMode as Cut, links_between as between, node_ip as address};
}
pub(crate) mod chaos_oracle {
    pub use crate::chaos::oracle::{
        CheckResult as Judgement, FinalState as Record, StoredVersion as Change, ViolationKind as Broken,
        check_history as judge,
    };
}
pub(crate) mod chaos_watchers {
    pub use crate::chaos::watchers::ReceivedEvents as Heard;
}
pub(crate) mod harness_console {
    pub use crate::harness::console::{PollResult as Look, format_duration as seconds};
}
pub(crate) mod harness_helm {
    pub use crate::harness::helm::{CONFMAN_CHART as CONFMAN, CRDS_CHART as KINDS};
    pub const RELEASED: [&str; 2] = [
        "e2e/testdata/0.1.0/confman-crds-0.1.0.tgz",
        "e2e/testdata/0.1.0/confman-0.1.0.tgz",
    ];
}
pub(crate) mod harness_images {
    pub use crate::harness::images::{
        copy_manifest as copy, pushed_image_replacements as pushed, role_subject as subject, tag_with_digest as tagged,
    };
}
pub(crate) mod harness_kubectl {
    pub use crate::harness::kubectl::check_condition as is_true;
}
pub(crate) mod harness_kubernetes {
    pub use crate::harness::kubernetes::{INSTALL_MANIFEST as INSTALL, SYSTEM_NAMESPACE as SYSTEM};
}
pub(crate) mod harness_people {
    pub use crate::harness::people::TokenIssuer as People;
}
pub(crate) mod harness_processes {
    pub use crate::harness::processes::{
        MemoryUsage as Resident, find_memory_usage as memory_of, find_pids as ids_of,
        own_cpu_time as own_processor_time, workspace_binary as beside_this_program,
    };
    /// The ports stay reserved until the process exits.
    pub fn free_ports(count: usize) -> anyhow::Result<Vec<u16>> {
        Ok(confman_launcher::ports::ReservedPort::several(count)?
            .leak()
            .iter()
            .map(|port| port.number())
            .collect())
    }
}
pub(crate) mod load {
    pub use crate::load::{Workload as Work, namespaces as ground, scratch_dir as scratch_folder};
}
pub(crate) mod load_change_sets {
    pub use crate::load::change_sets::ChangeSetReport as Measured;
}
pub(crate) mod load_compare {
    pub use crate::load::compare::{LoadOptions as Load, max_memory_kib as largest};
}
pub(crate) mod load_drive {
    pub use crate::load::drive::Measurement as Measured;
}
pub(crate) mod load_etcd {
    pub use crate::load::etcd::default_binary as default_program;
}
pub(crate) mod load_namespaces {
    pub use crate::load::namespaces::{DIRECT_NAMESPACE as WRITTEN, REVIEWED_NAMESPACE as REVIEWED, create as lay};
}
pub(crate) mod load_growth {
    pub use crate::load::growth::{GrowthOptions as Growth, GrowthReport as Grown};
}
pub(crate) mod load_http {
    pub use crate::load::http::{RequestGenerator as Calls, ensure_success as check};
}
pub(crate) mod load_http2 {
    pub use crate::load::http2::Http2Client as SharingClient;
}
pub(crate) mod load_large_state {
    pub use crate::load::large_state::LargeStateReport as Found;
}
pub(crate) mod load_pages {
    pub use crate::load::pages::PaginationReport as Measured;
}
pub(crate) mod load_pods {
    pub use crate::load::pods::{measure_long_polls as follow, measure_startup as start};
}
pub(crate) mod load_watches {
    pub use crate::load::watches::WatchReport as Measured;
}
pub(crate) mod story {
    pub use crate::story::{
        DEMO_STEPS as STORY, DemoContext as Stage, INSTALL_MANIFEST as INSTALL, LIFECYCLE_STEPS as LIFECYCLE,
        OPERATOR_KILL_STEPS as ROLLOUTS, QUALIFIED_KEY as PLACE, READER_KEY_SECRET as READER_KEY,
        SYSTEM_NAMESPACE as SYSTEM, loosen_governance as loosen, print_next_steps as epilogue,
        reconfigure_during_reads as change_while_it_is_read, run_demo as play, run_demo_on_release as play_released,
        run_quick_start as quick_start, run_setup as begin,
    };

    pub fn run_tutorial(demo: &crate::story::DemoContext<'_>) -> anyhow::Result<String> {
        crate::story::run_tutorial_on_new_cluster(demo.console)?;
        Ok("the commands of the tutorial work".to_owned())
    }
}
pub(crate) mod story_shell {
    pub use crate::story::shell::rc_file as file;
}

#[deprecated = "renamed; use the item that it forwards to"]
mod methods {
    use crate::chaos::background_fault::ActiveBackgroundFault;
    use crate::chaos::cluster::Cluster;
    use crate::chaos::fault::{FaultKind, FaultTally};
    use crate::chaos::history::Operation;
    use crate::chaos::injector::FaultInjector;
    use crate::chaos::network::{Network, PartitionMode};
    use crate::chaos::oracle::ViolationKind;
    use crate::chaos::random::Random;
    use crate::chaos::run::Report;
    use crate::chaos::tracer::Tracer;
    use crate::chaos::volume::Volume;
    use crate::chaos::watchers::{ReceivedEvents, Watchers};
    use crate::harness::console::Console;
    use crate::harness::helm::Helm;
    use crate::harness::http::Connection;
    use crate::harness::kubectl::Kubectl;
    use crate::harness::kubernetes::{Kubernetes, Origin};
    use crate::harness::nodes::LocalNodes;
    use crate::harness::people::TokenIssuer;
    use crate::load::etcd::EtcdClient;
    use crate::load::http::RequestGenerator;
    use crate::load::large_state::LargeStateReport;
    use crate::load::report::Memory;
    use crate::story::{DemoContext, Step};
    use confman_api::client::OperatorClient;
    use std::collections::BTreeSet;
    use std::path::{Path, PathBuf};
    use std::process::Command;
    use std::time::Duration;

    impl ActiveBackgroundFault {
        pub fn beside(kind: FaultKind, injector: &mut FaultInjector<'_>) -> anyhow::Result<Option<Self>> {
            Self::maybe_start(kind, &injector.tally, injector.cluster, &mut injector.random)
        }
    }
    impl Cluster {
        pub async fn start(count: usize, _: Option<&'static str>, (dir, logs): (&Path, &Path)) -> anyhow::Result<Self> {
            Self::launch(count, dir, logs).await
        }
        pub fn all(&self) -> std::ops::Range<usize> {
            self.node_indices()
        }
        pub fn people(&self) -> &TokenIssuer {
            self.token_issuer()
        }
        pub fn http(&self) -> Vec<String> {
            self.http_addresses()
        }
        pub fn couriers(&self) -> Vec<OperatorClient> {
            self.operator_clients()
        }
    }
    impl Connection {
        pub async fn ask(&mut self, request: &[u8]) -> anyhow::Result<u16> {
            self.send_for_status(request).await
        }
    }
    impl DemoContext<'_> {
        pub fn play(&mut self, steps: &[Step]) -> anyhow::Result<()> {
            self.run_steps(steps)
        }
    }
    impl EtcdClient {
        #[must_use]
        pub fn reading_all(self) -> Self {
            self.with_range_reads()
        }
    }
    impl FaultInjector<'_> {
        pub async fn play(&mut self, kind: FaultKind) -> anyhow::Result<()> {
            self.inject_and_recover(kind).await
        }
    }
    impl FaultTally {
        pub fn of(kinds: &[FaultKind]) -> Self {
            Self::new(kinds)
        }
        pub fn count(&mut self, kind: FaultKind, is_effective: bool) {
            self.record(kind, is_effective);
        }
        pub fn done(&self) -> usize {
            self.total_injections()
        }
        pub fn vain(&self) -> Vec<FaultKind> {
            self.ineffective_kinds()
        }
    }
    impl Helm {
        pub fn of(kubectl: &Kubectl) -> Self {
            Self::for_kubectl(kubectl)
        }
        pub fn briefly(&self, console: &Console, arguments: &[&str]) -> anyhow::Result<String> {
            self.run_hiding_output(console, arguments)
        }
        pub fn quiet(&self, arguments: &[&str]) -> anyhow::Result<String> {
            self.run_silently(arguments)
        }
    }
    impl Kubectl {
        pub fn inside(&self, namespace: &str, dir: &Path) -> anyhow::Result<Self> {
            self.with_namespace(namespace, dir)
        }
        pub fn briefly(&self, console: &Console, arguments: &[&str]) -> anyhow::Result<()> {
            self.run_hiding_output(console, arguments)
        }
        pub fn agree(&self, console: &Console, lines: &str) -> anyhow::Result<String> {
            self.run_confirming_prompts(console, lines)
        }
        pub fn refused(&self, console: &Console, user: Option<&str>, arguments: &[&str]) -> anyhow::Result<String> {
            self.run_expecting_rejection(console, user, arguments)
        }
        pub fn quiet(&self, arguments: &[&str]) -> anyhow::Result<String> {
            self.run_silently(arguments)
        }
        pub fn typed(&self, user: Option<&str>, arguments: &[&str]) -> String {
            self.format_command(user, arguments)
        }
    }
    impl Kubernetes {
        pub fn lent(
            console: &Console,
            name: &str,
            origin: Origin,
            body: impl FnOnce(&Console, &Self) -> anyhow::Result<()>,
        ) -> anyhow::Result<()> {
            Self::with_temporary_cluster(console, name, origin, body)
        }
        pub fn known(origin: Origin, name: &str) -> anyhow::Result<Self> {
            Self::new(origin, name)
        }
        pub fn end_with_this_process(&self) -> anyhow::Result<()> {
            self.remove_on_process_exit()
        }
        pub fn without_api_server(&self, console: &Console, time: Duration) -> anyhow::Result<bool> {
            self.stop_api_server_for(console, time)
        }
        pub fn folder(&self) -> anyhow::Result<PathBuf> {
            self.dir()
        }
    }
    impl LargeStateReport {
        pub fn verdict(&self) -> anyhow::Result<()> {
            self.check_goals()
        }
    }
    impl LocalNodes {
        pub fn empty(&mut self, ordinal: usize) -> anyhow::Result<()> {
            self.wipe_and_restart(ordinal)
        }
    }
    impl Network {
        pub fn lay(nodes: usize) -> anyhow::Result<Self> {
            Self::create(nodes)
        }
        pub fn at(node: usize, command: &Command) -> Command {
            Self::wrap_command(node, command)
        }
        pub fn cut(cuts: &[(usize, usize)], how: PartitionMode) -> anyhow::Result<()> {
            Self::partition(cuts, how)
        }
        pub fn held_back(node: usize) -> anyhow::Result<u64> {
            Self::delayed_packets(node)
        }
    }
    impl Operation {
        pub fn took(&self) -> Duration {
            self.latency()
        }
        pub fn touches(&self, argument0: (Duration, Duration)) -> bool {
            self.overlaps(argument0)
        }
    }
    impl Random {
        #[must_use]
        pub fn branch(&self, number: usize) -> Self {
            self.fork(number)
        }
    }
    impl Report {
        pub fn verdict(&self) -> anyhow::Result<()> {
            self.ensure_passed()
        }
        pub fn broken(&self) -> BTreeSet<ViolationKind> {
            self.violation_kinds()
        }
    }
    impl RequestGenerator {
        pub fn call(&self, sequence: u64) -> (&'static str, String, String) {
            self.request_parts(sequence)
        }
    }
    impl Tracer {
        pub fn injected(&self) -> anyhow::Result<usize> {
            self.injection_count()
        }
    }
    impl Volume {
        pub fn make(dir: &Path, name: &str) -> anyhow::Result<Self> {
            Self::create(dir, name)
        }
        pub fn data(&self) -> PathBuf {
            self.data_dir()
        }
        pub fn fill_to_the_brim(&self) -> anyhow::Result<()> {
            self.fill_completely()
        }
        pub fn make_room(&self) -> anyhow::Result<()> {
            self.free_space()
        }
        pub fn prepare_cut(&self) -> anyhow::Result<()> {
            self.prepare_power_cut()
        }
    }
    impl Watchers {
        pub fn heard(&self) -> Vec<ReceivedEvents> {
            self.received()
        }
        pub async fn heard_up_to(&self, index: u64) -> Vec<ReceivedEvents> {
            self.wait_for_index(index).await
        }
    }
    impl crate::load::report::Report {
        pub fn remember_memory(&mut self, memory: Memory) {
            self.record_memory(memory);
        }
    }
}
