//! Grants roles over HTTP, with the approval that this needs.

use serde_json::{Value, json};

use crate::harness::bodies::request_path;
use crate::harness::http::ApiClient;

/// Adds `subjects` to `role` in `path`, as `admin`. `approver` is a second admin.
pub(crate) async fn grant([admin, approver]: [&ApiClient; 2], path: &str, role: &str, subjects: &[&str]) {
    let path = format!("/namespaces{path}:settings");
    let current = admin.get(&format!("{path}?consistency=linearizable")).await;
    current.assert_status(200);
    let mut settings = current.json()["settings"].take();
    let holders = &mut settings["governance"]["roles"][role];
    let earlier = holders.as_array().cloned().unwrap_or_default();
    *holders = earlier
        .into_iter()
        .chain(subjects.iter().map(|it| json!(it)))
        .collect::<Value>();

    let asked = admin.put(&path, settings).await;
    asked.assert_status(202);
    let request = request_path(&json!({"id": asked.json()["requestId"]}));
    let request = approver
        .get(&format!("{request}?consistency=linearizable"))
        .await
        .json();
    let decided = approver.decide(&request, "approve").await;
    assert_eq!(decided.json()["state"], "Published", "{}", decided.text);
}
