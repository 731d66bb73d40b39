//! Editing, comparing and reverting single lines of a whole file.

use crate::cluster::Cluster;
use crate::failures::{add_namespace, check};
use crate::reviews::assert_shows;
use crate::terminal::Terminal;

const NGINX: &str = include_str!("nginx.conf");
const EDIT: &str = "edit payments/nginx.conf";

type Screen = (String, Option<i32>);

/// Returns the command line for `arguments`, with an editor that runs the shell `script` on the file `$1`.
fn with_editor(terminal: &Terminal, script: &str, arguments: &str) -> String {
    assert_shows(
        &terminal.capture(&format!("cat >editor <<'END'\n{script}\nEND")),
        0,
        &[],
    );
    format!("TMPDIR=. KUBE_EDITOR='sh editor' kubectl confman {arguments}")
}

fn run(terminal: &Terminal, script: &str, arguments: &str) -> Screen {
    terminal.capture(&with_editor(terminal, script, arguments))
}

fn name_of(submitted: &Screen) -> String {
    assert_shows(submitted, 0, &["0 of 1 approvals"]);
    let line = submitted.0.lines().find(|line| line.contains("0 of 1 approvals"));
    line.and_then(|line| line.split(':').next()).expect("a name").to_owned()
}

/// Approves the only open request, whose review must show `parts`.
fn approve(terminal: &Terminal, parts: &[&str]) {
    assert_shows(
        &terminal.capture_confirmed("kubectl confman approve --context bob"),
        0,
        parts,
    );
}

fn publish(terminal: &Terminal, script: &str, arguments: &str, parts: &[&str]) -> String {
    let name = name_of(&run(terminal, script, arguments));
    approve(terminal, parts);
    name
}

fn publish_file(terminal: &Terminal, text: &str) {
    assert_shows(&terminal.capture(&format!("printf %s '{text}' >nginx.conf")), 0, &[]);
    publish(terminal, "", "submit payments/nginx.conf -f nginx.conf", &[]);
}

fn assert_live(terminal: &Terminal, expected: &str) {
    let (json, _) = terminal.capture("kubectl confman get payments/nginx.conf -o json 2>/dev/null");
    let live: serde_json::Value = serde_json::from_str(&json).expect("JSON");
    assert_eq!(live["value"], expected);
}

#[tokio::test(flavor = "multi_thread")]
async fn week_of_work_on_nginx_conf() {
    let cluster = Cluster::serving().await;
    let terminal = &cluster.terminal();
    publish_file(terminal, NGINX);

    let hunk = ["@@ -22,7 +22,7 @@", "+            proxy_read_timeout 1s;"];
    let bad = publish(
        terminal,
        "case $1 in *nginx.conf) sed -i 25s/30s/1s/ $1; esac",
        EDIT,
        &hunk,
    );
    assert_shows(&run(terminal, "", "diff payments/nginx.conf"), 0, &hunk);
    let workers = publish(terminal, "sed -i 1s/2/4/ $1", EDIT, &[]);
    publish(
        terminal,
        "sed -i '/^ *keepalive/s/65/30/' $1",
        "edit payments",
        &["@@ -5,7 +5,7 @@"],
    );
    assert_shows(&run(terminal, "", "history payments/nginx.conf --patch"), 0, &hunk);

    publish(terminal, "", &format!("revert {bad}"), &hunk[..1]);
    let tuned = NGINX.replace("65", "30");
    assert_live(terminal, &tuned.replace("processes 2", "processes 4"));
    assert_shows(&run(terminal, "", &format!("revert {bad}")), 3, &["reverted already"]);

    publish(terminal, "sed -i 1s/4/8/ $1", EDIT, &[]);
    let conflict = ["2  worker_processes 8;", "4  worker_processes 2;", "--resolve"];
    assert_shows(&run(terminal, "", &format!("revert {workers}")), 3, &conflict);
    let resolve = format!("revert {workers} --resolve");
    assert_shows(
        &run(terminal, "", &resolve),
        3,
        &["still has conflict markers", "Your edit is kept"],
    );
    let with_password = run(terminal, "echo password=hunter2 >$1", &resolve);
    assert_shows(&with_password, 2, &["--credentials allow", "Your edit is kept"]);
    publish(terminal, "sed -i '1,3d;5d' $1", &resolve, &["-worker_processes 8;"]);
    assert_live(terminal, &tuned);

    assert_shows(&run(terminal, ": >$1", "edit payments"), 0, &["delete payments --all"]);
    check(terminal, "rollback payments/nginx.conf --to-version 2", &hunk);
}

/// Submits an edit, and returns the script that approves it once, while another editor is open.
fn rival(terminal: &Terminal, script: &str) -> String {
    let name = name_of(&run(terminal, script, EDIT));
    let approval = format!("echo y | script -qec 'kubectl confman approve {name} --context bob' /dev/null");
    format!("[ -e {name} ] || {approval} >{name}")
}

#[tokio::test(flavor = "multi_thread")]
async fn edit_keeps_line_endings_and_concurrent_changes() {
    let cluster = Cluster::serving().await;
    let terminal = &cluster.terminal();
    let file = NGINX.trim_end().replace('\n', "\r\n");
    publish_file(terminal, &file);
    assert_shows(
        &run(terminal, r"cmp $1 nginx.conf && printf '\r\n' >>$1", EDIT),
        0,
        &["nothing was changed"],
    );
    publish(terminal, "sed -i '/^ *keepalive/s/65/30/' $1", "edit payments", &[]);

    let other = rival(terminal, "sed -i 1s/2/4/ $1");
    publish(terminal, &format!("{other}; sed -i s/1m/9m/ $1"), EDIT, &[]);
    let merged = file.replace("65", "30").replace("1m", "9m");
    assert_live(terminal, &merged.replace("processes 2", "processes 4"));

    let other = rival(terminal, "sed -i 1s/4/5/ $1");
    let refused = run(terminal, &format!("{other}; sed -i 1s/4/6/ $1"), EDIT);
    assert_shows(&refused, 3, &["+worker_processes 5;", "Your edit is kept"]);
    assert_shows(
        &terminal.capture("cat confman-edit-*"),
        0,
        &["<<<<<<< ours", "processes 6"],
    );

    let other = rival(terminal, "sed -i 1s/5/7/ $1");
    let script = format!("{other}; sed -i '1s/5/2/; /^<<</d; /^===/,/^>>>/d' $1");
    let resolved = terminal.capture_confirmed(&with_editor(terminal, &script, EDIT));
    assert_shows(&resolved, 0, &["Resolve it in the editor?"]);
    approve(terminal, &[]);
    assert_live(terminal, &merged);
}

#[tokio::test(flavor = "multi_thread")]
async fn json_binary_and_inherited_keys_are_edited_as_files() {
    let cluster = Cluster::serving().await;
    let terminal = &cluster.terminal();
    let files = r#"echo '{"pool":5}' >db.json; printf '\377old\n' >logo; printf '\377new\n' >expected"#;
    assert_shows(&terminal.capture(files), 0, &[]);
    publish(terminal, "", "submit payments/logo -f logo", &[]);
    publish(terminal, "cmp $1 logo && cp expected $1", "edit payments/logo", &[]);
    assert_shows(
        &run(terminal, "cmp $1 expected", "edit payments/logo"),
        0,
        &["nothing was changed"],
    );

    publish(terminal, "", "submit payments/db -f db.json", &[]);
    publish(
        terminal,
        "case $1 in *db.json) sed -i s/5/6/ $1; esac",
        "edit payments/db",
        &[],
    );
    add_namespace(&cluster, terminal, "eu", "/teams/payments/eu").await;
    assert_shows(
        &run(terminal, "sed -i s/6/7/ $1", "edit eu/db"),
        0,
        &["inherited from /teams/payments"],
    );
    approve(terminal, &[]);
    check(terminal, "get eu/db -o yaml", &["pool: 7"]);
    check(terminal, "get payments/db -o yaml", &["pool: 6"]);
}

#[tokio::test(flavor = "multi_thread")]
async fn promotion_is_resolved_and_revert_names_what_it_leaves() {
    let cluster = Cluster::serving().await;
    let terminal = &cluster.terminal();
    add_namespace(&cluster, terminal, "prod", "/prod").await;
    publish(
        terminal,
        "",
        r"submit prod/nginx.conf --text $'pool 9;\nuser web;\nlevel info;\n'",
        &[],
    );
    publish_file(terminal, "pool 50;\nuser web;\nlevel info;\n");
    let request = publish(
        terminal,
        "sed -i 's/50/2/;s/info/debug/' $1",
        &format!("{EDIT} --reason Sale"),
        &[],
    );

    let promote = format!("promote payments prod --request {request}");
    assert_shows(
        &run(terminal, "", &promote),
        3,
        &["2  pool 9;", "4  pool 2;", "--resolve"],
    );
    let resolve = format!("{promote} --resolve");
    assert_shows(
        &run(terminal, "", &resolve),
        3,
        &["still has conflict markers", "Your edit is kept"],
    );
    publish(
        terminal,
        "sed -i '1,3d;5d' $1",
        &resolve,
        &["+pool 2;", "+level debug;", "Sale; promoted"],
    );

    publish(terminal, "sed -i s/2/3/ $1", EDIT, &[]);
    let revert = format!("revert {request}");
    let shown = ["+level info;", "this revert leaves pool"];
    assert_shows(
        &run(terminal, "", &format!("{revert} --dry-run --reason Trial")),
        0,
        &shown,
    );
    publish(terminal, "", &revert, &shown);
    assert_shows(&run(terminal, "", &promote), 3, &["was reverted"]);
}

#[tokio::test(flavor = "multi_thread")]
async fn revert_names_the_copy_in_a_descendant() {
    let cluster = Cluster::serving().await;
    let terminal = &cluster.terminal();
    add_namespace(&cluster, terminal, "eu", "/teams/payments/eu").await;
    publish_file(terminal, "pool 50;\nuser web;\n");
    let request = publish(terminal, "sed -i s/50/2/ $1", EDIT, &[]);
    publish(terminal, "", r"submit eu/nginx.conf --text $'pool 2;\nuser eu;\n'", &[]);
    assert_shows(
        &run(terminal, "", &format!("revert {request}")),
        0,
        &["--in /teams/payments/eu"],
    );
}

#[tokio::test(flavor = "multi_thread")]
async fn edit_and_history_show_what_changed() {
    let cluster = Cluster::serving().await;
    let terminal = &cluster.terminal();
    publish_file(terminal, "gzip on;\nworkers 2;\n");
    assert_shows(
        &run(terminal, "sed -i s/2/4/ $1", EDIT),
        0,
        &["-workers 2;", "+workers 4;"],
    );
    approve(terminal, &[]);
    check(
        terminal,
        "history payments/nginx.conf",
        &["line 2: workers 2; → workers 4;"],
    );
    let added = run(terminal, "echo 'chart: 1.10' >>$1", "edit payments");
    assert_shows(&added, 0, &["1.10 is read as the number 1.1", "+1.1"]);
}
