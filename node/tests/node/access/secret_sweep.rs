//! Asks every route for a secret as every kind of caller, and checks that only the granted callers get it.
//!
//! `world` stores the secrets, `callers` says who is granted them, and `cases` has the requests of each route. The seed
//! chooses the marks, the grants and the order. `CONFMAN_SECRET_SEEDS` sets the number of seeds. Webhooks need a
//! development node, so `observability::webhooks::secret_sweep` covers them.

mod callers;
mod cases;
mod findings;
pub(crate) mod marker;
pub(crate) mod world;

use std::collections::BTreeSet;

use confman_api::routes::{Access, Port, ROUTES, Route, RouteId};
use confman_node::cli::dev::DevUsers;
use confman_testing::seeds::{seeded_rng, seeds};
use proptest::test_runner::TestRng;

use self::callers::{Caller, Callers, HTTPS_PORT, Level};
use self::cases::{Case, Phase, cases};
use self::findings::Findings;
use self::marker::has_marker;
use self::world::{World, pick, shuffle};
use crate::harness::cluster::{Cluster, NODE_BINARY, Settings};

struct Sweep {
    cluster: Cluster,
    world: World,
    callers: Callers,
    random: TestRng,
    findings: Findings,
}

impl Sweep {
    /// Grants the roles, and stores the secrets. With `leaks`, callers get more than the judge knows of.
    async fn prepare(cluster: Cluster, admins: &DevUsers, seed: u64, leaks: bool) -> Self {
        let mut random = seeded_rng(seed);
        let mut world = Box::pin(World::create(&cluster.http_address(0), admins, &mut random)).await;
        let callers = Box::pin(Callers::log_in(&cluster, &world, admins, &mut random)).await;
        Box::pin(callers.grant(&world, leaks, &mut random)).await;
        Box::pin(world.write_values()).await;

        // Fills the caches while the late site's key is no secret yet.
        for route in ROUTES {
            for case in cases(route.id, world.late_site()) {
                if case.is_for_value() && case.phase(route) == Phase::Reads {
                    callers.root_admin.ask(&cluster, route, &case).await;
                }
            }
        }
        world.mark_late_site().await;

        Self {
            cluster,
            world,
            callers,
            random,
            findings: Findings::default(),
        }
    }

    /// Sends the cases of `phase`. A root admin asks at every site, and each other caller at one, which differs from
    /// case to case. Where a cache could be shared, a granted caller asks before and after them.
    async fn run(&mut self, phase: Phase) {
        let mut questions = Vec::new();
        for (row, route) in ROUTES.iter().enumerate() {
            for (place, site) in self.world.sites.iter().enumerate() {
                let numbered = cases(route.id, site).into_iter().enumerate();
                let selected = numbered.filter(|(_, case)| case.phase(route) == phase);
                questions.extend(selected.map(|(number, case)| (route, case, row + number + place)));
            }
        }
        shuffle(&mut self.random, &mut questions);

        let others = &self.callers.others;
        let granted: Vec<_> = others.iter().filter(|it| it.is_granted(Level::Root)).collect();
        let sites = self.world.sites.len();
        let mut asked = BTreeSet::new();
        for (route, case, turn) in questions {
            let mut askers: Vec<&Caller> = Vec::new();
            if route.access == Access::Known {
                askers.extend(others.iter().skip(turn % sites).step_by(sites));
            }
            // Some cases are the same at every site.
            if asked.insert((route.id, case.to_string())) {
                askers.push(self.callers.most_powerful(route.port));
            }
            shuffle(&mut self.random, &mut askers);
            if case.may_be_cached() && route.port == Port::Public {
                askers.insert(0, pick(&mut self.random, &granted));
                askers.push(pick(&mut self.random, &granted));
            }
            for caller in askers {
                let response = caller.ask(&self.cluster, route, &case).await;
                self.findings.judge(route, &case, caller, &response);
            }
        }
    }
}

/// Prepares a node that also has an HTTPS port, for client certificates.
fn prepare_node() -> Cluster {
    let mut cluster = Cluster::prepare_with_id(Settings::nodes(1).direct_writes(), &uuid::Uuid::new_v4().to_string());
    let address = cluster.address(0, HTTPS_PORT).to_string();
    let certificate = cluster.path("tls-0").display().to_string();
    cluster.set_binary_and_env(NODE_BINARY.as_ref(), "CONFMAN_HTTPS_ADDRESS", &address);
    cluster.set_binary_and_env(NODE_BINARY.as_ref(), "CONFMAN_HTTPS_TLS_DIR", &certificate);
    cluster
}

pub(crate) async fn new_cluster() -> (Cluster, DevUsers) {
    let mut cluster = prepare_node();
    let admins = DevUsers::load(&cluster.path("")).expect("a key");
    cluster.start_node(0);
    let ready = cluster.ready(|body| {
        body.identity = admins.identity();
        body.root_admins = DevUsers::principals().collect();
    });
    let cluster = ready.await;
    (cluster, admins)
}

#[tokio::test(flavor = "multi_thread")]
async fn only_granted_callers_get_a_secret() {
    for seed in seeds("CONFMAN_SECRET_SEEDS", 1) {
        let (cluster, admins) = Box::pin(new_cluster()).await;
        let mut sweep = Box::pin(Sweep::prepare(cluster, &admins, seed, false)).await;
        Box::pin(sweep.run(Phase::Reads)).await;
        // Keeps these findings in the output if the root cannot be prepared.
        eprintln!("{}", sweep.findings);

        // Every site inherits from the root, so its secret comes only now.
        sweep.callers.grant_at_root(&sweep.world).await;
        Box::pin(sweep.world.write_root_values()).await;
        Box::pin(sweep.run(Phase::RootReads)).await;
        Box::pin(sweep.run(Phase::Writes)).await;

        let report = sweep.findings.to_string() + &sweep.world.echoes.join("\n");
        assert!(report.is_empty(), "seed {seed}, {}:\n{report}", sweep.world);
        assert!(!has_marker(&sweep.cluster.log(0)), "seed {seed}: the log has a secret");
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn sweep_finds_leaks_if_every_role_reads_secrets() {
    let (cluster, admins) = Box::pin(new_cluster()).await;
    let mut sweep = Box::pin(Sweep::prepare(cluster, &admins, 0, true)).await;
    Box::pin(sweep.run(Phase::Reads)).await;

    let serves_values = |route: &&Route| {
        let cases = cases(route.id, sweep.world.late_site());
        let mut reads = cases.iter().filter(|case| case.phase(route) == Phase::Reads);
        reads.any(Case::is_for_value)
    };
    let expected: BTreeSet<RouteId> = ROUTES.iter().filter(serves_values).map(|route| route.id).collect();
    assert!(expected.contains(&RouteId::ReadConfig));
    assert_eq!(sweep.findings.leaking_routes(), expected, "{}", sweep.findings);
}
