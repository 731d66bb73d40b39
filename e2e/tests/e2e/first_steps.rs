//! Tries what a new user types after `make run`: the examples of `--help`, and guesses.

use confman_launcher::processes::Process;
use tempfile::TempDir;

use crate::quickstart::{run_confirming_prompt, start_with_samples};

const FUNCTIONS: &str = include_str!("help_examples.sh");
const NEED_KUBERNETES: [&str; 7] = [
    "resubmit",
    "recover",
    "onboard",
    "enable-review",
    "offboard",
    "doctor",
    "ui",
];
/// A development node has only its current encryption key.
const NEEDS_OLD_KEY: &str = "encryption-keys retire KEY_ID";

/// Each command, with its exit code and a part of its output.
const GUESSES: &[(&str, u8, &str)] = &[
    ("ada set payments/a 1", 0, "0 of 1 approvals"),
    ("ada put payments/b 1", 0, "0 of 1 approvals"),
    ("ada set rate-limit 1", 2, "/NAMESPACE/rate-limit"),
    ("ada freeze ''", 2, "the path is empty"),
    ("ada ls", 0, "nginx.conf"),
    ("ada list orders/prod", 0, "resilience4j.circuitbreaker"),
    ("ada ls missing", 4, "does not exist"),
    ("ada rm payments/currency </dev/null", 0, "0 of 1 approvals"),
    ("ada delete currency", 2, "/NAMESPACE/currency"),
    ("ada delete payments", 3, "delete /payments/eu --all"),
    ("ada describe payments", 2, "review REQUEST"),
    ("ada apply -f app.yaml", 2, "import NAMESPACE --from-file"),
    ("ada abort search", 2, "rollout abort NAMESPACE"),
    ("ada version", 0, env!("CARGO_PKG_VERSION")),
    ("ada get", 0, "confman tree /"),
    ("ada get orders/prod/nginx.conf", 0, "orders.prod.example.com"),
    ("ada history /payments", 4, "confman activity /payments"),
    ("ada undo /payments/currency", 2, "confman activity /payments/currency"),
    ("ada activity payments/missing", 4, "does not exist"),
    ("ada activity --author bob", 0, "was changed by bob"),
    (r#"curl -sSiL "${url%/api/v1}/""#, 0, "text/html"),
    (
        r#"curl -sS -H "$ADA" "$url/config/payments/currency?limit=1""#,
        0,
        "invalid-parameter",
    ),
    (
        r#"curl -sSi -H "$ADA" "$url/effective/missing?limit=1""#,
        0,
        "404 Not Found",
    ),
    (
        r#"curl -sSi -H "$ADA" "$url/drafts/missing?limit=1""#,
        0,
        "404 Not Found",
    ),
];

struct Shell {
    _node: Process,
    setup: String,
    dir: TempDir,
}

impl Shell {
    fn start() -> anyhow::Result<Self> {
        let dir = tempfile::tempdir()?;
        let (node, setup) = start_with_samples(dir.path())?;
        Ok(Self {
            _node: node,
            setup,
            dir,
        })
    }

    fn run(&self, commands: &str) -> anyhow::Result<String> {
        run_confirming_prompt(self.dir.path(), &format!("{}\n{FUNCTIONS}\n{commands}", self.setup))
    }

    fn examples(&self, command: &str) -> anyhow::Result<Vec<String>> {
        let help = self.run(&format!("plugin {command} --help | cat"))?;
        let section = help.rsplit("Examples:").next().unwrap_or_default();
        let examples = section
            .lines()
            .filter_map(|line| line.trim().strip_prefix("kubectl confman "));
        Ok(examples.map(str::to_owned).collect())
    }
}

#[test]
fn help_examples_work_with_the_samples() -> anyhow::Result<()> {
    let shell = Shell::start()?;
    // The first step of the quick start gives the key a second version.
    shell.run("bob approve")?;
    let overview = shell.examples("")?;
    let mut commands: Vec<_> = overview.iter().filter_map(|line| line.split(' ').next()).collect();
    commands.retain(|command| !NEED_KUBERNETES.contains(command));
    assert!(commands.contains(&"get"), "{overview:?}");
    // An open rollback would prevent the erasure, and a freeze every change.
    commands.sort_by_key(|command| (*command != "erase", command.ends_with("freeze")));
    for command in commands {
        for example in shell.examples(command)? {
            if example != NEEDS_OLD_KEY {
                shell.run(&format!("example {example}"))?;
            }
        }
    }
    Ok(())
}

#[test]
fn guesses_work_or_name_the_right_command() -> anyhow::Result<()> {
    let shell = Shell::start()?;
    for &(line, code, part) in GUESSES {
        let screen = shell.run(&format!("code=0; {line} || code=$?; test $code = {code}"))?;
        assert!(screen.contains(part), "{line}: {screen}");
    }
    Ok(())
}

#[test]
fn refused_read_does_not_count_as_a_fetch() -> anyhow::Result<()> {
    let shell = Shell::start()?;
    let readers_after = |query: &str| {
        shell.run(&format!(
            r#"curl -sS -H "X-API-Key: $CANARY_KEY" "$url/config/search/workers{query}"; ada readers search"#
        ))
    };
    assert!(!readers_after("?limit=1")?.contains("canary"));
    assert!(readers_after("")?.contains("canary"));
    Ok(())
}

#[test]
fn whoami_lists_the_working_keys_that_a_person_issued() -> anyhow::Result<()> {
    let shell = Shell::start()?;
    let issue_keys = r#"issue() { curl -fsS -H "$1" -H 'Content-Type: application/json' "$url/keys" -d '{"name": "'$2'", "environment": "dev"}'; }
        issue "$BOB" bobs-live; issue "$BOB" bobs-revoked; issue "$ADA" adas-live
        curl -fsS -H "$BOB" -X DELETE "$url/keys/bobs-revoked""#;
    shell.run(issue_keys)?;
    let screen = shell.run("ada whoami --as user:dev/bob")?;
    assert!(screen.contains("keys revoke bobs-live"), "{screen}");
    assert!(
        !screen.contains("bobs-revoked") && !screen.contains("adas-live"),
        "{screen}"
    );
    Ok(())
}

#[test]
fn review_and_activity_show_what_became_of_a_change() -> anyhow::Result<()> {
    let shell = Shell::start()?;
    shell.run("approved search/workers 500; bob rollout promote search; bob rollout abort search")?;
    let review = shell.run("bob review $(field id)")?;
    assert!(review.contains("Published, but its rollout failed"), "{review}");
    shell.run("bob undo $(field id)")?;

    let all = shell.run("bob activity")?;
    for part in ["(undo)", "(undone)", "(settings: rollout.bake, rollout.stages)"] {
        assert!(all.contains(part), "{part}: {all}");
    }
    assert!(all.lines().all(|line| line.chars().count() <= 110), "{all}");
    let own = shell.run("bob activity search/workers --author bob")?;
    assert!(own.contains("/search/workers: 500 → 4"), "{own}");
    assert!(!own.contains("4 → 500") && !own.contains("(rollout)"), "{own}");
    Ok(())
}
