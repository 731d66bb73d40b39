//! Renders the chart template of the pull request guide with the real Helm 3 and Helm 4, over the table that the nodes'
//! reader of values files is tested with.

use std::path::Path;
use std::process::Command;

use anyhow::Context as _;
use confman_e2e::harness::repository_root;
use serde::Deserialize;
use serde_json::Value;

#[derive(Debug, Deserialize)]
struct Case {
    files: Vec<String>,
    spec: Option<Value>,
    #[serde(default)]
    differs: bool,
}

fn write_chart(chart: &Path) -> anyhow::Result<()> {
    let guide = std::fs::read_to_string(repository_root().join("docs/guides/pull-requests.md"))?;
    let block = guide.split("```gotemplate\n").nth(1);
    let template = block
        .and_then(|it| it.split("```").next())
        .context("the guide has no template")?;
    std::fs::create_dir(chart.join("templates"))?;
    std::fs::write(chart.join("templates/config.yaml"), template)?;
    std::fs::write(
        chart.join("Chart.yaml"),
        "apiVersion: v2\nname: checkout\nversion: 1.0.0\n",
    )?;
    Ok(())
}

/// Returns the spec without `namespaceRef` and null fields, or Helm's error.
fn render(helm: &str, chart: &Path, files: &[String]) -> anyhow::Result<Result<Value, String>> {
    let mut command = Command::new(repository_root().join("e2e/build/tool"));
    command.args([helm, "template", "checkout"]).arg(chart);
    let (defaults, overrides) = files.split_first().context("the case has no files")?;
    std::fs::write(chart.join("values.yaml"), defaults)?;
    for (index, text) in overrides.iter().enumerate() {
        let path = chart.join(format!("override-{index}.yaml"));
        std::fs::write(&path, text)?;
        command.arg("--values").arg(path);
    }
    let output = command.output().context("run e2e/build/tool")?;
    if !output.status.success() {
        return Ok(Err(String::from_utf8_lossy(&output.stderr).into_owned()));
    }
    let mut spec = serde_yaml::from_slice::<Value>(&output.stdout)?["spec"].take();
    let fields = spec.as_object_mut().context("Helm rendered no spec")?;
    fields.retain(|name, value| name != "namespaceRef" && !value.is_null());
    Ok(Ok(spec))
}

#[test]
fn helm_renders_values_files_as_the_table_says() -> anyhow::Result<()> {
    let table = std::fs::read_to_string(repository_root().join("node/formats/testdata/helm-values.yaml"))?;
    let cases: Vec<Case> = serde_yaml::from_str(&table)?;
    let chart = tempfile::tempdir()?;
    write_chart(chart.path())?;
    for case in cases.iter().filter(|case| case.spec.is_some() || case.differs) {
        let three = render("helm3", chart.path(), &case.files)?;
        let four = render("helm4", chart.path(), &case.files)?;
        let specs = [three.as_ref().ok(), four.as_ref().ok()];
        let is_expected = if case.differs {
            specs[0] != specs[1]
        } else {
            specs == [case.spec.as_ref(); 2]
        };
        anyhow::ensure!(is_expected, "{case:?}\nHelm 3: {three:?}\nHelm 4: {four:?}");
    }
    Ok(())
}
