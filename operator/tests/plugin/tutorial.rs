//! Runs the `sh` blocks of `docs/tutorial.md` up to the first step that needs pods; `make e2e` runs all of them. Each
//! line of a `text` block must be in the output of the block before it.

use std::path::Path;

use crate::cluster::Cluster;

#[tokio::test(flavor = "multi_thread")]
async fn tutorial_commands_produce_documented_output() {
    let path = Path::new(env!("CARGO_MANIFEST_DIR")).join("../docs/tutorial.md");
    let page = std::fs::read_to_string(path).expect("the page can be read");
    let (page, _) = page.split_once("\n## 4. ").expect("step 4 starts pods");
    let cluster = Cluster::serving().await;
    let terminal = cluster.terminal();
    // `platform` is a root admin here, and gets the Kubernetes permissions of the demo's admin.
    let admin = "kubectl --context admin create rolebinding tutorial --clusterrole cluster-admin --user platform \
                 && kubectl config use-context platform \
                 && timeout 30 bash -c 'until kubectl auth can-i create roles; do :; done'";
    let (mut output, code) = terminal.capture(admin);
    assert_eq!(code, Some(0), "{output}");
    let script = tempfile::NamedTempFile::new().expect("a temporary file");
    let mut checked = 0;
    for block in page.split("```").skip(1).step_by(2) {
        if let Some(commands) = block.strip_prefix("sh\n") {
            std::fs::write(&script, commands).expect("the script can be written");
            let code;
            (output, code) = terminal.capture_confirmed(&format!("bash -euo pipefail {}", script.path().display()));
            assert_eq!(code, Some(0), "{commands}\n{output}");
            eprintln!("{commands}{output}");
        } else if let Some(expected) = block.strip_prefix("text\n") {
            for line in expected.lines() {
                assert!(output.contains(line), "{line:?} is not in:\n{output}");
                checked += 1;
            }
        }
    }
    assert!(checked > 0, "the page shows no output");
}
