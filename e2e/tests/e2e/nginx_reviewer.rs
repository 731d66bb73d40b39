//! Runs `docs/examples/nginx-reviewer` with the real nginx and plugin, against a real node.

use std::path::{Path, PathBuf};
use std::process::Command;
use std::time::Duration;

use anyhow::Context as _;
use confman_e2e::harness::kubectl::text_at;
use confman_e2e::harness::nodes::{LocalNodes, Options};
use confman_e2e::harness::people::{AUTHOR, REVIEWER, TokenIssuer};
use confman_e2e::harness::repository_root;
use confman_launcher::processes::{Process, workspace_binary};
use confman_launcher::wait::poll;
use serde_json::{Value, json};

use crate::examples::send_expecting_success;

const EXAMPLE: &str = "docs/examples/nginx-reviewer";
const MACHINE: &str = "nginx";
const GOOD: &str = "pid nginx.pid;\nevents {}\n";

/// A node whose namespace `/web` needs the machine's approval. `/web/eu` inherits from it.
struct Site {
    issuer: TokenIssuer,
    nodes: LocalNodes,
}

impl Site {
    async fn start(dir: &Path) -> anyhow::Result<Self> {
        let subject = |name: &str| format!("user:{}/{name}", TokenIssuer::REALM);
        let issuer = TokenIssuer::new();
        let mut options = Options::new(dir, 1)?;
        options.identity = issuer.identity()?;
        options.identity.humans.exclude.push(subject(MACHINE));
        let nodes = LocalNodes::start(&options).await?;
        let rule = json!({"keys": ["nginx.conf"], "subjects": [subject(MACHINE)], "machines": true});
        let roles = json!({"viewer": [subject(MACHINE)], "publisher": [subject(AUTHOR), subject(REVIEWER)]});
        let web = json!({"roles": roles, "workflow": {"minApprovers": 1, "approvers": [rule]}});
        let admin = format!("x-api-key: {}", nodes.api_key);
        for (path, governance) in [("/web", web), ("/web/eu", json!({}))] {
            let namespace = json!({"path": path, "settings": {"governance": governance}});
            send_expecting_success(&nodes, &admin, "POST /api/v1/namespaces", &namespace).await?;
        }
        Ok(Self { issuer, nodes })
    }

    /// Runs the plugin as `user`, with the words of `line`.
    fn plugin(&self, user: &str, line: &str) -> anyhow::Result<String> {
        let output = Command::new(workspace_binary("kubectl-confman")?)
            .env_clear()
            .env("CONFMAN_URL", format!("http://{}", self.nodes.http[0]))
            .env("CONFMAN_TOKEN", self.issuer.token(user))
            .arg("--no-kubernetes")
            .args(line.split(' '))
            .output()?;
        anyhow::ensure!(output.status.success(), "{line}: {output:?}");
        Ok(String::from_utf8(output.stdout)?)
    }

    /// Submits `file`, has a person approve it, and returns the request's ID.
    async fn submit(&self, file: &str) -> anyhow::Result<String> {
        let author = format!("authorization: Bearer {}", self.issuer.token(AUTHOR));
        let body = json!({"namespace": "/web", "changes": [{"key": "nginx.conf", "value": file}]});
        let opened = send_expecting_success(&self.nodes, &author, "POST /api/v1/publish-requests", &body).await?;
        let id = text_at(&opened, "/id").to_owned();
        let digest = text_at(&opened, "/digest");
        let printed = self.plugin(REVIEWER, &format!("approve {id} --yes --digest {digest}"))?;
        assert!(
            printed.contains("still needs 1 machine approval") && printed.contains("--urgent"),
            "{printed}"
        );
        Ok(id)
    }

    fn start_example(&self, dir: &Path) -> anyhow::Result<[Process; 2]> {
        let tool = Command::new(repository_root().join("e2e/build/tool"))
            .args(["--path", "nginx"])
            .output()?;
        anyhow::ensure!(tool.status.success(), "{tool:?}");
        let nginx = PathBuf::from(String::from_utf8(tool.stdout)?.trim());
        let mut path = std::env::var("PATH")?;
        for program in [nginx, workspace_binary("kubectl-confman")?] {
            path = format!("{}:{path}", program.parent().context("a directory")?.display());
        }
        std::fs::create_dir(dir.join("jobs"))?;
        std::fs::create_dir(dir.join("results"))?;
        std::fs::write(dir.join("token"), self.issuer.token(MACHINE))?;
        let script = |mode: &str| {
            let mut command = Command::new(repository_root().join(EXAMPLE).join("reviewer"));
            command.arg(mode).arg(dir).env_clear().env("PATH", &path);
            command
        };
        let mut review = script("review");
        review.arg("/web").env("POLL_SECONDS", "0.2");
        review.env("CONFMAN_URL", format!("http://{}", self.nodes.http[0]));
        review.env("CONFMAN_TOKEN_FILE", dir.join("token"));
        Ok([
            Process::start("review", &mut review, dir)?,
            Process::start("check", &mut script("check"), dir)?,
        ])
    }
}

#[tokio::test]
async fn nginx_blocks_broken_file_and_passes_good_one() -> anyhow::Result<()> {
    let dir = tempfile::tempdir()?;
    let site = Site::start(dir.path()).await?;
    let private = dir.path().join("private");
    std::fs::write(&private, "hunter2;\n")?;
    let broken = site.submit(&format!("{GOOD}worker_procesess 2;\n")).await?;
    let quoting = site.submit(&format!("include {};\n", private.display())).await?;
    let good = site.submit(GOOD).await?;

    for namespace in ["", " /web/eu"] {
        let exported = site.plugin(MACHINE, &format!("export{namespace} --request {good} --format json"))?;
        assert_eq!(serde_json::from_str::<Value>(&exported)?, json!({"nginx.conf": GOOD}));
    }
    let other = site.plugin(MACHINE, &format!("export --request {good} --digest sha256:0"));
    assert!(other.is_err_and(|error| error.to_string().contains("you have read")));

    // The reviewer takes the oldest request first, so the others are decided before this one is published.
    let [review, check] = site.start_example(dir.path())?;
    let published = poll(Duration::from_mins(1), async || {
        site.plugin(AUTHOR, "export /web --key nginx.conf")
    })
    .await;
    let log = std::fs::read_to_string(review.log())? + &std::fs::read_to_string(check.log())?;
    assert_eq!(published.ok().as_deref(), Some(GOOD), "{log}");
    assert!(log.contains("hunter2"), "nginx quotes what it includes: {log}");
    for (id, verdict, reason) in [
        (broken, "rejected", "fails for /web at line 3"),
        (quoting, "rejected", "the checker's log says why"),
        (good, "approved", "nginx -t passes"),
    ] {
        let screen = site.plugin(AUTHOR, &format!("review {id}"))?;
        assert!(screen.contains(&format!("{MACHINE} {verdict}")), "{screen}");
        assert!(screen.contains(reason) && !screen.contains("hunter2"), "{screen}");
    }

    // A deletion leaves nothing to check, so it is for people to decide.
    let deletion: Value = serde_json::from_str(&site.plugin(AUTHOR, "submit /web/nginx.conf --delete -o json")?)?;
    let approved = poll(Duration::from_mins(1), async || {
        let screen = site.plugin(AUTHOR, &format!("review {}", text_at(&deletion, "/id")))?;
        anyhow::ensure!(screen.contains(&format!("{MACHINE} approved")), "{screen}");
        anyhow::Ok(screen)
    })
    .await;
    assert!(approved.is_ok_and(|screen| screen.contains("/web will have none")));
    Ok(())
}

#[test]
fn container_that_runs_nginx_has_no_credential() -> anyhow::Result<()> {
    let manifests = std::fs::read_to_string(repository_root().join(EXAMPLE).join("manifests.yaml"))?;
    let deployment: Value = serde_yaml::from_str(manifests.rsplit("\n---\n").next().context("a Deployment")?)?;
    let pod = &deployment["spec"]["template"]["spec"];
    assert_eq!(pod["automountServiceAccountToken"], false);
    assert!(pod["shareProcessNamespace"].is_null());
    let checker = &pod["containers"][1];
    assert_eq!(checker["args"][0], "check");
    assert!(checker["env"].is_null() && checker["envFrom"].is_null());
    let volumes = pod["volumes"].as_array().context("volumes")?;
    for mount in checker["volumeMounts"].as_array().context("mounts")? {
        let volume = volumes.iter().find(|volume| volume["name"] == mount["name"]);
        assert!(volume.is_some_and(|volume| volume["emptyDir"].is_object()), "{mount}");
    }
    Ok(())
}
