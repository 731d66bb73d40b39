//! Chooses the steps of a history. A step is one action, and usually the reviews that follow it. The requests that it
//! leaves open meet later roles, aliases and owners.

use std::collections::BTreeSet;

use confman_core::access::Role;
use confman_core::publish_request::{PublishRequest, RequestState};
use confman_testing::seeds::seeded_rng;
use proptest::prelude::RngExt as _;
use proptest::test_runner::TestRng;
use serde_json::json;

use super::book::{Change, Purpose, child_of};
use super::cast::{ADA, ANN, BOB, DEV, EVE, INSTALLER, KEYS, Kind, Login, SHOP, TEAM};
use super::history::History;
use super::script::to_seconds;

const STEPS: usize = 40;

/// New root admins. Whether they can approve depends on the owner and on the aliases.
const NOMINEES: &[&[&str]] = &[
    &["user:bob"],
    &["user:bob", "user:zed"],
    &["group:ops"],
    &["group:ops", "user:bobb"],
    &["user:cleo"],
    &["user:cleo", "user:bob"],
    &["user:cleo", "user:bobb"],
    &["user:cleo", "user:zed"],
    &["user:corp/cleo"],
    &["user:corp/cleo", "user:corp/dan"],
    &["user:corp/ada"],
    &["user:bobb"],
    &["user:bobb", "user:zed"],
    &["group:bots"],
    &["serviceaccount:ci/bot"],
];

/// Options of `identifies`, which replaces all aliases. No alias joins the logins of two people.
const ALIASES: &[&str] = &[
    "",
    "aliases=user:corp/cleo>user:cleo",
    "aliases=user:corp/cleo>user:cleo,user:corp/cloe>user:cleo",
    "aliases=user:corp/ada>user:ada,user:corp/cleo>user:cleo",
    "aliases=user:corp/ada>user:ada,user:corp/cloe>user:cleo",
];

const SUCCESSORS: &[&[&str]] = &[
    &["user:zoe"],
    &["user:zed"],
    &["user:zoee"],
    &["user:zoe", "user:zed"],
    &["user:zoee", "user:zed"],
];

pub(super) fn generate(version: u16, seed: u64) -> History {
    let mut random = seeded_rng(seed);
    let owner = if random.random_ratio(2, 3) { ADA } else { INSTALLER };
    let mut generator = Generator {
        history: History::new(version, &owner),
        random,
        object_editors: BTreeSet::from(["user:eve".to_owned()]),
        deploy_paths: Vec::new(),
    };
    generator.change_aliases();
    for _ in 0..STEPS {
        generator.step();
        generator.history.check_way_out();
    }
    generator.history
}

struct Generator {
    history: History,
    random: TestRng,
    /// The editors in the spec of the object of `SHOP`, which keeps them whether or not they are approved.
    object_editors: BTreeSet<String>,
    /// The paths for which someone has asked to accept deploys.
    deploy_paths: Vec<String>,
}

impl Generator {
    fn step(&mut self) {
        if self.history.is_locked && self.chance(1, 3) {
            self.recover();
            return;
        }
        match self.random.random_range(0..100) {
            0..17 => self.name_root_admins(),
            17..24 => self.change_aliases(),
            24..39 => self.edit_object(),
            39..44 => self.grant_role(),
            44..58 => self.write_value(),
            58..69 => self.prepare_value(),
            69..76 => self.accept_deploys(),
            76..80 => self.deploy(),
            80..82 => self.leave(),
            82..84 => self.restore(),
            _ => self.resume_request(),
        }
    }

    fn chance(&mut self, numerator: u32, denominator: u32) -> bool {
        self.random.random_ratio(numerator, denominator)
    }

    fn pick<T: Clone>(&mut self, choices: &[T]) -> T {
        choices[self.random.random_range(0..choices.len())].clone()
    }

    /// Picks a login that has `role`. It prefers the first, which needs no alias.
    fn pick_login(&mut self, role: Role, path: &str) -> Option<Login> {
        let logins = self.history.book.present_logins_with(role, path);
        let first = *logins.first()?;
        Some(if self.chance(1, 2) { first } else { self.pick(&logins) })
    }

    fn pick_root_admin(&mut self) -> Option<Login> {
        self.pick_login(Role::Admin, "/")
    }

    /// The nominees, usually beside the current root admins. Once review is on, those always stay.
    fn admins_with(&mut self, nominees: &[&str]) -> Vec<String> {
        let mut admins = self.history.book.subjects_with(Role::Admin, "/");
        if !self.history.book.is_review_on && self.chance(1, 5) {
            admins.clear();
        }
        admins.extend(nominees.iter().copied().map(str::to_owned));
        admins.into_iter().collect()
    }

    fn name_root_admins(&mut self) {
        let Some(author) = self.pick_root_admin() else { return };
        let nominees = self.pick(NOMINEES);
        let admins = self.admins_with(nominees);
        let mut change = Change::new(Purpose::Other, &[author]);
        change.nominees = nominees;
        let line = if author.can_edit_objects() && self.chance(1, 2) {
            let option = match self.random.random_range(0..4) {
                0 => {
                    change.purpose = Purpose::ImmediateReview;
                    "immediate"
                }
                1 if !self.history.book.is_review_on => "aliases=user:corp/cleo>user:cleo",
                _ => "",
            };
            let cluster = self.history.script.world().cluster();
            format!(
                "{author} governs {} admins={} {option}",
                cluster.cluster_id,
                admins.join(",")
            )
        } else {
            format!("{author} patches / roles.admin={}", json!(admins))
        };
        let Some(id) = self.history.begin(&line, change) else {
            return;
        };
        self.follow_up(&id);
        if nominees.contains(&"user:bobb") && !self.history.book.is_review_on && self.is_pending(&id) {
            self.history.book.note("a misspelt root admin waits");
        }
    }

    fn change_aliases(&mut self) {
        if self.history.book.is_review_on {
            return;
        }
        let Some(author) = self.pick_root_admin() else { return };
        let line = format!("{author} identifies / {}", self.pick(ALIASES));
        self.request(&line, Change::new(Purpose::Other, &[author]));
    }

    /// The team's admin edits the object, or a root admin does, or both in turn.
    fn edit_object(&mut self) {
        if self.chance(1, 2)
            && let Some(id) = self.declare(&ANN)
            && self.chance(1, 2)
        {
            self.follow_up(&id);
        }
        if self.chance(2, 3)
            && let Some(admin) = self.pick_root_admin().filter(Login::can_edit_objects)
            && let Some(id) = self.declare(&admin)
        {
            self.follow_up(&id);
        }
    }

    /// Changes the contact in the object's spec. May also add an editor, or take out those who are not in effect.
    fn declare(&mut self, author: &Login) -> Option<String> {
        let number = self.history.script.next_number();
        let in_effect = self.history.book.subjects_with(Role::Editor, SHOP);
        let mut editors = self.object_editors.clone();
        if self.chance(1, 5) {
            editors.clone_from(&in_effect);
        }
        if self.chance(2, 3) {
            let guest = format!("user:guest-{number}");
            self.history.book.object_authors.insert(guest.clone(), *author);
            editors.insert(guest);
        }
        let book = &mut self.history.book;
        let mut authors = editors.difference(&in_effect).map(|guest| book.object_authors[guest]);
        let has_other_author = authors.any(|other| other.holder != author.holder);
        if has_other_author && book.may_govern_alone(&[*author]) {
            book.note("a root admin carries the grant of another author along");
        }
        let list = editors.iter().map(String::as_str).collect::<Vec<_>>().join(",");
        let line = format!("{author} declares {SHOP} as=shop admin=ann editor={list} owner=team-{number}");
        let id = self.history.begin(&line, Change::new(Purpose::Other, &[*author]));
        if !self.history.script.was_refused() {
            self.object_editors = editors;
        }
        id
    }

    fn grant_role(&mut self) {
        let path = self.pick(&[DEV, TEAM]);
        let Some(author) = self.pick_login(Role::Admin, path) else {
            return;
        };
        let subject = self.pick(&["user:bob", "user:bobb", "user:cleo", "user:corp/dan", "group:ops"]);
        let mut publishers = self.history.book.subjects_with(Role::Publisher, path);
        publishers.insert(subject.to_owned());
        let line = format!("{author} patches {path} roles.publisher={}", json!(publishers));
        self.request(&line, Change::new(Purpose::Other, &[author]));
    }

    /// Writes or requests a new key, whose value the editor eve may have written.
    fn write_value(&mut self) {
        let path = self.pick(&[DEV, DEV, SHOP, TEAM]);
        let Some(requester) = self.pick_login(Role::Editor, path) else {
            return;
        };
        let key = format!("v{}", self.history.script.next_number());
        let target = format!("{path}/{key}");
        let (action, is_by_editor) = match self.random.random_range(0..6) {
            0 => (format!("writes {target}"), false),
            // The request of a `ConfigSet` names its earlier authors in this way.
            1 => (format!("asks {target} for=user:eve"), true),
            2 => {
                let line = format!("{EVE} drafts {target} value=1");
                self.history.begin(&line, Change::new(Purpose::Other, &[EVE]));
                (format!("asks {target} draft=1"), true)
            }
            _ => (format!("asks {target}"), false),
        };
        let mut change = Change::new(Purpose::Value { path, key }, &[requester]);
        if is_by_editor {
            change.authors.push(EVE);
            if self.history.book.may_publish_alone(&requester, path) {
                self.history.book.note("a publisher requests the value of an editor");
            }
        }
        self.request(&format!("{requester} {action}"), change);
    }

    /// Requests a scheduled or standby change, whose author may then lose the right to it.
    fn prepare_value(&mut self) {
        let is_by_bob = self.chance(1, 4) && !self.history.book.leavers.contains(BOB.holder);
        let author = if is_by_bob { BOB } else { self.pick(&KEYS) };
        let key = format!("v{}", self.history.script.next_number());
        let options = if self.chance(1, 2) {
            format!("publish-at={}", self.history.script.now() + 300)
        } else {
            format!("standby={key}")
        };
        let line = format!("{author} asks {DEV}/{key} {options}");
        let change = Change::new(Purpose::Value { path: DEV, key }, &[author]);
        let Some(id) = self.history.begin(&line, change) else {
            return;
        };
        if self.chance(1, 2) {
            self.take_right_away(&author);
        }
        self.follow_up(&id);
    }

    /// Revokes a key, which keeps its role, or the role of a person.
    fn take_right_away(&mut self, author: &Login) {
        let Some(admin) = self.pick_root_admin() else { return };
        let change = Change::new(Purpose::Other, &[admin]);
        if author.kind == Kind::Machine {
            self.history
                .begin(&format!("{admin} revokes {}", author.holder), change);
            if !self.history.script.was_refused() {
                self.history.book.revoked_keys.insert(author.holder);
                self.history.book.note("a key is revoked while its request waits");
            }
        } else {
            let mut publishers = self.history.book.subjects_with(Role::Publisher, DEV);
            publishers.retain(|subject| !author.is_among(&[subject.as_str()]));
            let line = format!("{admin} patches {DEV} roles.publisher={}", json!(publishers));
            self.history.begin(&line, change);
        }
    }

    /// Creates a path that accepts deploys. Each is new, since the verb `deploys` publishes only once in a path.
    fn accept_deploys(&mut self) {
        let is_by_team = self.chance(2, 3);
        let author = if is_by_team { Some(ANN) } else { self.pick_root_admin() };
        let Some(author) = author else { return };
        let path = format!("{TEAM}/live-{}", self.history.script.next_number());
        let line = format!("{author} makes {path} accepts-deploys");
        let change = Change::new(Purpose::AcceptDeploys { path: path.clone() }, &[author]);
        let Some(id) = self.history.begin(&line, change) else {
            return;
        };
        if is_by_team {
            self.history.book.note("a team asks to accept deploys");
        }
        self.deploy_paths.push(path.clone());
        self.follow_up(&id);
        if self.chance(2, 3) {
            self.deploy_to(path);
        }
    }

    fn deploy(&mut self) {
        if !self.deploy_paths.is_empty() {
            let path = self.pick(&self.deploy_paths.clone());
            self.deploy_to(path);
        }
    }

    fn deploy_to(&mut self, path: String) {
        if self.chance(1, 4) {
            let line = format!("{ANN} makes {}", child_of(&path));
            self.history.begin(&line, Change::new(Purpose::Other, &[ANN]));
            self.history.book.note("a deploy meets a protected child");
        }
        let line = format!("operator deploys {path}");
        self.history.begin(&line, Change::new(Purpose::Deploy { path }, &[]));
    }

    /// A root admin leaves, or bob, who may have approved a request that makes him one.
    fn leave(&mut self) {
        let mut logins = self.history.book.present_logins_with(Role::Admin, "/");
        logins.retain(|login| login.kind != Kind::Machine);
        logins.push(BOB);
        let leaver = self.pick(&logins);
        self.history.book.leavers.insert(leaver.holder);
    }

    /// Restores the current state. The verb `declares` is refused afterwards, since it stamps for the first cluster.
    fn restore(&mut self) {
        if self.history.book.is_review_on || self.chance(1, 4) {
            return;
        }
        let nominees = self.pick(NOMINEES);
        let admins = self.admins_with(nominees).join(",");
        let line = format!(
            "operator restores c{} admins={admins}",
            self.history.script.next_number()
        );
        self.history.begin(&line, Change::new(Purpose::Restore, &[]));
    }

    fn recover(&mut self) {
        let mut change = Change::new(Purpose::Recovery, &[]);
        change.nominees = self.pick(SUCCESSORS);
        let line = format!("node recovers {}", change.nominees.join(","));
        self.request(&line, change);
    }

    fn resume_request(&mut self) {
        let open = self.history.open_requests();
        if !open.is_empty() {
            let id = self.pick(&open);
            self.follow_up(&id);
        }
    }

    fn request(&mut self, line: &str, change: Change) {
        if let Some(id) = self.history.begin(line, change) {
            self.follow_up(&id);
        }
    }

    fn is_pending(&self, id: &str) -> bool {
        self.history.request(id).state == RequestState::PendingReview
    }

    /// Takes the request up to three stages further.
    fn follow_up(&mut self, id: &str) {
        for _ in 0..3 {
            let request = self.history.request(id);
            if request.state.is_final() || self.chance(1, 6) {
                return;
            }
            if self.chance(1, 12) {
                self.reject(id);
            } else if request.state == RequestState::Approved {
                self.release(&request);
            } else {
                self.collect_approvals(&request);
            }
        }
    }

    fn reject(&mut self, id: &str) {
        if let Some(admin) = self.pick_root_admin() {
            self.history.act_on(id, &format!("{admin} rejects {id} http"));
        }
    }

    /// Activates an approved standby change, or has the leader look at a request, usually once that is due.
    fn release(&mut self, request: &PublishRequest) {
        let id = request.id.as_str();
        let due = request.options.publish_at.map(to_seconds);
        let line = if request.options.standby.is_some()
            && self.chance(3, 4)
            && let Some(publisher) = self.pick_login(Role::Publisher, DEV)
        {
            format!("{publisher} activates {id}")
        } else if let Some(due) = due
            && due > self.history.script.now()
            && self.chance(2, 3)
        {
            format!("at {due} leader triggers {id}")
        } else {
            format!("leader triggers {id}")
        };
        self.history.act_on(id, &line);
    }

    /// Most of those whom the request concerns try to approve it, including its authors. Now and then a stranger does.
    fn collect_approvals(&mut self, request: &PublishRequest) {
        let (id, path) = (request.id.as_str(), request.namespace.as_str());
        let nominees = self.history.change(id).nominees;
        let mut logins = self.history.book.present_logins();
        let first = self.random.random_range(0..logins.len());
        logins.rotate_left(first);
        for login in logins {
            let is_reviewer = login.kind != Kind::Machine && self.history.book.has_role(&login, Role::Publisher, path);
            let percent = if is_reviewer || login.is_among(nominees) { 70 } else { 3 };
            if self.chance(percent, 100) && self.is_pending(id) {
                self.history.approve(id, &login);
            }
        }
    }
}
