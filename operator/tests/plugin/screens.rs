//! Replays `docs/reference/kubectl-confman.md` as a session: every command in it runs in order, and must print the
//! output shown below it.
//!
//! `make plugin-output` records the output again.

use std::path::Path;
use std::process::Output;

use crate::cluster::Cluster;
use crate::terminal::Terminal;

/// Opens a terminal transcript in the page.
const CONSOLE_FENCE: &str = "```console";
const CLOSING_FENCE: &str = "```";
const PROMPT: &str = "$ ";
const CONFIRM_PROMPT: &str = "[y/N] ";

#[tokio::test(flavor = "multi_thread")]
async fn documented_transcripts_match_actual_output() {
    let path = Path::new("../docs/reference/kubectl-confman.md");
    let page = std::fs::read_to_string(path).expect("the page can be read");
    let cluster = Cluster::serving().await;
    let terminal = cluster.terminal();
    let recorded = tokio::task::spawn_blocking(move || record(&page, &terminal)).await;
    // The test's Kubernetes namespace has a random name.
    let recorded = recorded
        .expect("it does not panic")
        .replace(&cluster.world.namespace, "config");
    if std::env::var_os("CONFMAN_WRITE_GENERATED").is_some() {
        std::fs::write(path, recorded).expect("the page can be written");
        return;
    }
    let page = std::fs::read_to_string(path).expect("the page can be read");
    for (committed, now) in page.lines().zip(recorded.lines()) {
        assert_eq!(
            normalize(committed),
            normalize(now),
            "run `make plugin-output`; the whole session:\n{recorded}"
        );
    }
    assert_eq!(
        page.lines().count(),
        recorded.lines().count(),
        "run `make plugin-output`"
    );
}

/// Runs the page's commands, and returns the page with their current output.
fn record(page: &str, terminal: &Terminal) -> String {
    let mut recorded = String::new();
    let mut in_screen = false;
    for line in page.lines() {
        let command = line.strip_prefix(PROMPT).filter(|_| in_screen);
        in_screen = if in_screen {
            line != CLOSING_FENCE
        } else {
            line == CONSOLE_FENCE
        };
        if let Some(command) = command {
            recorded.extend([line, "\n", &transcript(&run(terminal, command))]);
        } else if !in_screen || line == CONSOLE_FENCE {
            recorded.extend([line, "\n"]);
        }
    }
    recorded
}

/// Runs `command`, answering `y` on a pseudo-terminal if it prompts.
fn run(terminal: &Terminal, command: &str) -> Output {
    let prompts = ["approve", "reject", "publish"]
        .iter()
        .any(|verb| command.contains(&format!("confman {verb} ")));
    if prompts && !command.contains("--yes") {
        terminal.run_with_input(command, "y")
    } else {
        terminal.run(command)
    }
}

/// Reconstructs the final terminal contents: erased lines are dropped and the typed answer is added. Standard error is
/// included only on failure.
fn transcript(output: &Output) -> String {
    let mut text = String::from_utf8_lossy(&output.stdout).into_owned();
    if !output.status.success() {
        text += &String::from_utf8_lossy(&output.stderr);
    }
    // The answer is typed ahead, so the terminal echoes it before the output.
    let text = text.strip_prefix("y\r\n").unwrap_or(&text);
    let text = text.replace(CONFIRM_PROMPT, &format!("{CONFIRM_PROMPT}y\n"));
    let visible = |line: &str| line.rsplit("\u{1b}[K").next().unwrap_or_default().trim_end().to_owned() + "\n";
    let lines: String = text.lines().map(visible).collect();
    match output.status.code() {
        Some(0) => lines,
        code => format!("{lines}[exit code {}]\n", code.unwrap_or_default()),
    }
}

/// Masks the parts of a line that vary between runs: digests, IDs, times, ages and sizes.
fn normalize(line: &str) -> String {
    let words = line.split_whitespace().map(|word| {
        let bare = word.trim_matches(|letter: char| !letter.is_ascii_alphanumeric());
        let digits = bare.trim_start_matches(|letter: char| letter.is_ascii_digit() || letter == '.');
        let is_number = digits.len() < bare.len();
        let is_volatile = bare.starts_with("sha256:")
            || bare.starts_with("evt_")
            || bare.parse::<jiff::Timestamp>().is_ok()
            || uuid::Uuid::try_parse(bare).is_ok()
            || is_number && matches!(digits, "s" | "m" | "h")
            || is_number && digits.is_empty() && bare.contains('.');
        if is_volatile { "…" } else { word }
    });
    words.collect::<Vec<_>>().join(" ")
}

#[test]
fn normalize_masks_only_volatile_parts() {
    let line = |age, size, digest| format!("ada   {age} ago   {size} GiB   sha256:{digest}   version 3");
    assert_eq!(
        normalize(&line("5s", "1.5", "ab")),
        normalize(&line("12s", "40.0", "cd"))
    );
    assert_ne!(normalize("version 3"), normalize("version 4"));
    assert_ne!(normalize("ada"), normalize("bob"));
}
