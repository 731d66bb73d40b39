//! Records every version of the objects in a Kubernetes namespace, through one `kubectl get --watch` for each kind.
//!
//! Many tests can wait at once without starting a process for each poll, and can assert that a state never occurred.

use std::collections::BTreeMap;
use std::io::BufReader;
use std::process::{Child, Stdio};
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};

use anyhow::Context as _;
use serde_json::Value;

use crate::harness::kubectl::{Kubectl, text_at};

#[derive(Default)]
struct History {
    versions: Vec<Arc<Value>>,
    is_deleted: bool,
}

/// Object histories by kind and name.
type Objects = BTreeMap<(&'static str, String), History>;

/// The watches stop on drop.
pub(crate) struct Watcher {
    objects: Arc<Mutex<Objects>>,
    processes: Mutex<Vec<Child>>,
}

impl Watcher {
    pub(crate) fn start(kubectl: &Kubectl, kinds: &[&'static str]) -> anyhow::Result<Self> {
        let watcher = Self {
            objects: Arc::default(),
            processes: Mutex::default(),
        };
        for &kind in kinds {
            let watch = ["get", kind, "--watch", "--output-watch-events", "-o", "json"];
            let process = kubectl.command(None, &watch).stdout(Stdio::piped()).spawn();
            let mut process = process.with_context(|| format!("watch {kind}"))?;
            let stdout = process.stdout.take();
            lock(&watcher.processes).push(process);
            let events = serde_json::Deserializer::from_reader(BufReader::new(stdout.context("no pipe")?));
            let objects = Arc::clone(&watcher.objects);
            std::thread::spawn(move || {
                for mut event in events.into_iter::<Value>().map_while(Result::ok) {
                    let name = text_at(&event, "/object/metadata/name").to_owned();
                    let mut objects = lock(&objects);
                    let history = objects.entry((kind, name)).or_default();
                    history.is_deleted = event["type"] == "DELETED";
                    history.versions.push(Arc::new(event["object"].take()));
                }
            });
        }
        Ok(watcher)
    }

    /// Fails if a watch has exited, because the recorded objects would then be stale.
    pub(crate) fn ensure_running(&self) -> anyhow::Result<()> {
        for process in lock(&self.processes).iter_mut() {
            anyhow::ensure!(process.try_wait()?.is_none(), "`kubectl get --watch` has ended");
        }
        Ok(())
    }

    /// The newest version of an object, or `null` if it does not exist.
    pub(crate) fn get(&self, kind: &'static str, name: &str) -> Arc<Value> {
        let objects = lock(&self.objects);
        let history = objects.get(&(kind, name.to_owned()));
        history.and_then(current).unwrap_or_default()
    }

    /// The existing objects of a kind that have the label `key=value`.
    pub(crate) fn list(&self, kind: &str, key: &str, value: &str) -> Vec<Arc<Value>> {
        let objects = lock(&self.objects);
        let of_kind = objects.iter().filter(|((other, _), _)| *other == kind);
        let existing = of_kind.filter_map(|(_, history)| current(history));
        existing
            .filter(|object| object["metadata"]["labels"][key] == value)
            .collect()
    }

    /// Oldest first.
    pub(crate) fn history(&self, kind: &'static str, name: &str) -> Vec<Arc<Value>> {
        let objects = lock(&self.objects);
        let history = objects.get(&(kind, name.to_owned()));
        history.map_or_default(|history| history.versions.clone())
    }
}

impl Drop for Watcher {
    fn drop(&mut self) {
        for process in lock(&self.processes).iter_mut() {
            // The process may have exited already.
            let _ = process.kill();
            let _ = process.wait();
        }
    }
}

fn current(history: &History) -> Option<Arc<Value>> {
    history.versions.last().filter(|_| !history.is_deleted).cloned()
}

fn lock<T>(mutex: &Mutex<T>) -> MutexGuard<'_, T> {
    mutex.lock().unwrap_or_else(PoisonError::into_inner)
}
