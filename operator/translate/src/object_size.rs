//! Checks that Kubernetes can store a request together with its status.

use confman_crds::PublishRequestSpec;
use serde_json::{Value, json};

use super::FieldError;

/// etcd's default limit on one object.
const MAX_STORED_BYTES: usize = 1536 * 1024;
/// Room for the metadata, the stamps, the diff, the conditions and a few reviews.
const RESERVED_BYTES: usize = 64 * 1024;
/// The status repeats each key, with its base version.
const BYTES_AROUND_KEY: usize = 8;

/// Returns the length of `value` as the API server stores it. Go escapes more characters than JSON requires.
pub fn encoded_length(value: &Value) -> usize {
    let length = |letter: char| match letter {
        '<' | '>' | '&' | '\u{2028}' | '\u{2029}' => r"\u0000".len(),
        _ => letter.len_utf8(),
    };
    value.to_string().chars().map(length).sum()
}

/// Refuses a new request that would leave no room for its status, and so could never be reviewed. `field` names the
/// values in the error.
pub fn check_room_for_status(field: &str, spec: &PublishRequestSpec) -> Result<(), FieldError> {
    let repeated_keys: usize = spec.keys().map(|key| key.len() + BYTES_AROUND_KEY).sum();
    let limit = MAX_STORED_BYTES.saturating_sub(RESERVED_BYTES + repeated_keys);
    let stored = encoded_length(&json!(spec));
    if stored <= limit {
        return Ok(());
    }

    let detail = format!(
        "Kubernetes would store {stored} bytes, as it escapes characters such as < and &, and more than {limit} leave no room \
         for the status. Split the change, or send a large value as a draft: kubectl confman submit NAMESPACE/KEY --draft --file FILE"
    );
    Err(FieldError::new(field, detail))
}

#[cfg(test)]
mod tests {
    use super::*;

    fn check(text: &str) -> Result<(), FieldError> {
        let spec = json!({"namespaceRef": {"name": "payments"}, "key": "routes", "text": text});
        check_room_for_status("spec", &serde_json::from_value(spec).expect("a spec"))
    }

    #[test]
    fn value_is_measured_as_kubernetes_stores_it() {
        assert_eq!(check(&"x".repeat(1 << 20)), Ok(()));
        let refusal = check(&"<route>a</route>".repeat(1 << 16)).expect_err("it is stored as 2.25 MiB");
        assert!(refusal.to_string().contains("--draft"), "{refusal}");
    }
}
