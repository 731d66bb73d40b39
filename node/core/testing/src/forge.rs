//! A forge and a branch in memory, and the commands that the operator and the leader derive from them.

use std::collections::BTreeMap;

use confman_core::digest::Digest;
use confman_core::identity::{Forge, ForgeKind, Identity};
use confman_core::ids::Timestamp;
use confman_core::proposal::{Command, OpenRequest, VerifyPullRequests};
use confman_core::publish_request::RequestSpec;
use confman_core::pull_request::{
    Baseline, ForgeReview, ForgeUser, Manifest, ManifestChange, ManifestOptions, MergedPullRequest, ReviewDecision,
    Writers,
};
use confman_core::review_rules::PullRequestSource;
use confman_core::state::StateView as _;

use crate::builders::{caller, key, path, subject, value};
use crate::calls::put_or_delete_spec;
use crate::world::World;

/// Each account, and the user that its alias maps to. IDs count from 1.
const ACCOUNTS: [(&str, Option<&str>); 10] = [
    ("ada", Some("ada")),
    ("bob", Some("bob")),
    ("carol", Some("carol")),
    ("dan", Some("dan")),
    ("eve", Some("eve")),
    ("zoe", Some("zoe")),
    ("bob-at-home", Some("bob")),
    ("guest", None),
    ("bot", Some("dan")),
    ("deployer", Some("user:system:deployer")),
];

pub fn account(name: &str) -> ForgeUser {
    let found = (1..).zip(ACCOUNTS).find(|(_, (other, _))| *other == name);
    ForgeUser {
        id: found.expect("a known account").0,
        name: name.to_owned(),
        is_bot: name == "bot",
    }
}

/// The forge `git` and the aliases of its accounts. Its groups list carol as a DBA and zoe as a reviewer.
pub fn forge_identity() -> Identity {
    let groups = [("group:dba", "carol"), ("group:reviewers", "zoe")];
    let alias =
        |(id, (_, person)): (i64, (&str, Option<&str>))| Some((subject(&format!("user:git/{id}")), subject(person?)));
    Identity {
        aliases: (1..).zip(ACCOUNTS).filter_map(alias).collect(),
        forges: vec![Forge {
            name: "git".to_owned(),
            kind: ForgeKind::Gitea,
            url: "https://git.example.org".to_owned(),
            ca_pem: None,
            bots: [].into(),
            teams: [].into(),
            groups: groups
                .map(|(group, name)| (subject(group), [subject(name)].into()))
                .into(),
        }],
        ..Identity::default()
    }
}

pub fn source() -> PullRequestSource {
    PullRequestSource {
        forge: "git".to_owned(),
        repository: "acme/config".to_owned(),
        repository_id: 7,
        branch: "main".to_owned(),
        files: vec!["payments.yaml".to_owned()],
        config_set: None,
        values_path: None,
        min_native_approvals: 0,
    }
}

/// A complete finding of who wrote a change, under the settings of [`source`] and [`forge_identity`].
pub fn writers(names: &[&str]) -> Writers {
    Writers {
        source: source().digest(&forge_identity().forges[0]),
        pushers: names.iter().copied().map(account).collect(),
        named: Vec::new(),
        is_complete: true,
    }
}

/// The files at the tip of a branch.
#[derive(Clone, Default)]
pub struct Files {
    pub values: BTreeMap<String, u8>,
    pub options: ManifestOptions,
}

impl Files {
    fn to_manifest(&self) -> Manifest {
        let values = self.values.iter();
        let digests = values.map(|(name, number)| (key(name), value(&number.to_string()).digest()));
        Manifest {
            values: digests.collect(),
            options: self.options,
        }
    }

    /// The request that these files make in the namespace `at`, as `who`.
    pub fn to_request(&self, world: &World, who: &str, at: &str) -> OpenRequest {
        let live = world.state.list_keys(&path(at), usize::MAX);
        let live = live.expect("memory is always readable");
        let pruned = live.iter().map(confman_core::ids::ConfigKey::as_str);
        let pruned = pruned.filter(|name| self.options.prune && !self.values.contains_key(*name));
        let puts = self.values.iter().map(|(name, number)| (name.as_str(), Some(*number)));
        let changes = puts.chain(pruned.map(|name| (name, None)));
        let mut specs = changes.map(|(name, number)| put_or_delete_spec(at, name, number));
        let first = specs.next().expect("a key");
        let mut options = self.options.request;
        options.publish_at = options.publish_at.filter(|at| *at > world.now);
        OpenRequest {
            actor: caller(who),
            namespace: path(at),
            spec: RequestSpec {
                more: specs.filter_map(|spec| spec.changes().next()).collect(),
                options,
                ..first
            },
            resubmits: None,
            verdict: None,
        }
    }
}

/// Assigning to `files` is a direct push.
#[derive(Clone, Default)]
pub struct Branch {
    pub files: Files,
    pub pull_requests: Vec<MergedPullRequest>,
}

impl Branch {
    /// Merges a pull request that leads to `files`. The `approvers` approved it in the preceding second, in order.
    pub fn merge(&mut self, files: Files, author: &str, approvers: &[&str], at: Timestamp) -> &mut MergedPullRequest {
        let change = ManifestChange::between(&self.files.to_manifest(), &files.to_manifest());
        let reviews = (-1000..).zip(approvers).map(|(millis, name)| ForgeReview {
            user: account(name),
            decision: ReviewDecision::Approved,
            submitted_at: Timestamp::from_millis(at.as_millis() + millis),
            change: Some(change.digest()),
        });
        let number = u32::try_from(self.pull_requests.len() + 1).expect("few pull requests");
        self.files = files;
        self.pull_requests.push(MergedPullRequest {
            number,
            commit: format!("{number:a>40}"),
            merge_commit: format!("{number:b>40}"),
            merged_at: at,
            reviews: reviews.collect(),
            change,
            author: account(author),
            pushers: Some(vec![account(author)]),
            committers: vec![account(author)],
            is_by_content: false,
            retargeted_at: None,
        });
        self.pull_requests.last_mut().expect("it was just added")
    }

    /// What the leader proposes for the request `id`: the pull requests that cover it. If none do, the command has all
    /// of them, so that `apply` must find that out by itself.
    pub fn to_verification(&self, world: &World, id: &str) -> VerifyPullRequests {
        let request = world.request(id).expect("the request exists");
        let namespace = world.namespace(request.namespace.as_str()).expect("its namespace");
        let (cluster, manifest) = (world.cluster(), self.files.to_manifest());
        let baseline = Baseline::load(&world.state, &request, &namespace).expect("memory is always readable");
        let candidates = self.pull_requests.iter().map(|pull| (pull.merged_at, &pull.change));
        let pull_requests = match baseline.and_then(|it| it.cover(&manifest, &candidates.collect::<Vec<_>>())) {
            Ok(coverage) => coverage.keys().map(|at| self.pull_requests[*at].clone()).collect(),
            Err(_) => self.pull_requests.clone(),
        };
        let source = namespace.pull_request_source(&cluster.identity);
        VerifyPullRequests {
            request_id: request.id,
            digest: request.digest,
            source: source.map_or(Digest::ZERO, |(source, forge)| source.digest(forge)),
            manifest,
            pull_requests,
            directory: None,
            verdict: None,
        }
    }

    /// Why the pull requests do not cover the request `id`, as the leader says it.
    pub fn explain(&self, world: &World, id: &str) -> String {
        let request = world.request(id).expect("the request exists");
        let namespace = world.namespace(request.namespace.as_str()).expect("its namespace");
        let baseline = Baseline::load(&world.state, &request, &namespace).expect("memory is always readable");
        let baseline = baseline.expect("a request for values");
        let candidates: Vec<_> = self.pull_requests.iter().map(|it| (it.merged_at, &it.change)).collect();
        let why = baseline
            .find_coverage(&self.files.to_manifest(), &candidates)
            .expect_err("it is not covered");
        let mut pulls = self.pull_requests.iter();
        let last = pulls.rfind(|pull| why.key().is_some_and(|key| pull.change.values.contains_key(key)));
        baseline.explain(&why, &source(), last.map(|it| (it.number, it.merged_at, &it.change)))
    }

    pub fn verify_command(&self, world: &World, id: &str) -> Command {
        Command::VerifyPullRequests(self.to_verification(world, id))
    }
}
