//! Reads the counters of calls and reconciles, and the CPU time of the benchmark's processes.

use std::collections::BTreeMap;

const RESOURCES: [&str; 4] = ["configmaps", "confignamespaces", "confmanclusters", "events"];

pub(super) struct Usage {
    /// Reconciles, and the calls of all clients to the API server, admission and the nodes' internal port.
    calls: BTreeMap<String, f64>,
    cpu_seconds: BTreeMap<String, f64>,
}

impl Usage {
    pub(super) fn read(metrics: &str) -> Self {
        let processes = std::fs::read_dir("/proc").expect("a Linux machine").flatten();
        Self {
            calls: sum_by_name(metrics.lines().filter_map(parse_call_count)),
            cpu_seconds: sum_by_name(
                processes.filter_map(|it| read_cpu_seconds(it.file_name().to_str()?.parse().ok()?)),
            ),
        }
    }

    /// Formats two table cells: the calls for each of `count` objects, and the CPU seconds.
    pub(super) fn columns_since(&self, before: &Self, count: usize) -> String {
        let cell = |now: &BTreeMap<String, f64>, before: &BTreeMap<String, f64>, divisor: f64| {
            let parts = now.iter().filter_map(|(name, value)| {
                let used = (value - before.get(name).unwrap_or(&0.0)) / divisor;
                (used >= 0.02).then(|| format!("{name} {used:.2}"))
            });
            parts.collect::<Vec<_>>().join(", ")
        };
        let calls = cell(
            &self.calls,
            &before.calls,
            u32::try_from(count).expect("a small count").into(),
        );
        format!("{calls} | {}", cell(&self.cpu_seconds, &before.cpu_seconds, 1.0))
    }
}

pub(crate) fn sum_by_name(values: impl Iterator<Item = (String, f64)>) -> BTreeMap<String, f64> {
    let mut sums = BTreeMap::new();
    for (name, value) in values {
        *sums.entry(name).or_default() += value;
    }
    sums
}

fn parse_call_count(line: &str) -> Option<(String, f64)> {
    let (series, value) = line.rsplit_once("} ")?;
    let (metric, labels) = series.split_once('{')?;
    let label = |name: &str| find_label(labels, name);
    let name = match metric {
        "apiserver_request_total" => {
            let resource = label("resource").filter(|resource| RESOURCES.contains(resource))?;
            let suffix = if label("code")? == "409" { " (conflict)" } else { "" };
            format!("{} {resource}{suffix}", label("verb")?)
        }
        "confman_admission_review_seconds_count" => "admission review".to_owned(),
        "confman_admission_sign_seconds_count" => "admission sign".to_owned(),
        "confman_http_requests_total" => {
            let route = label("route")?.strip_prefix("/internal/v1/")?;
            format!("node {} {route}", label("method")?)
        }
        "confman_operator_reconciles_total" => format!("reconcile {}", label("kind")?),
        _ => return None,
    };
    Some((name, value.parse().ok()?))
}

pub(crate) fn find_label<'a>(labels: &'a str, name: &str) -> Option<&'a str> {
    let mut pairs = labels.split(',').filter_map(|pair| pair.split_once('='));
    let (_, value) = pairs.find(|(found, _)| *found == name)?;
    Some(value.trim_matches('"'))
}

/// Returns the role and CPU time of process `pid`, if it belongs to this benchmark.
fn read_cpu_seconds(pid: u32) -> Option<(String, f64)> {
    let read = |file: &str| std::fs::read_to_string(format!("/proc/{pid}/{file}")).ok();
    let (stat, command, own_pid) = (read("stat")?, read("cmdline")?, std::process::id());
    // After the name (proc(5)), the parent is the 2nd field. The 12th and 13th are CPU times, in ticks of 10 ms.
    let fields: Vec<_> = stat.rsplit_once(')')?.1.split_whitespace().collect();
    let is_ours = fields[1].parse() == Ok(own_pid) || command.contains(&format!("operator-{own_pid}/"));
    let mut arguments = command.split('\0');
    let role = match (arguments.next()?.rsplit('/').next()?, arguments.next()?) {
        _ if pid == own_pid => "driver",
        _ if !is_ours => return None,
        ("confman-operator", "run") => "operator",
        ("confman-operator", _) => "admission",
        ("confman-node", _) => "three nodes",
        (program, _) => program,
    };
    let ticks: f64 = fields[11..13]
        .iter()
        .filter_map(|field| field.parse::<f64>().ok())
        .sum();
    Some((role.to_owned(), ticks / 100.0))
}
