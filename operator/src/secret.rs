//! Reads and writes Secrets.

use k8s_openapi::ByteString;
use k8s_openapi::api::core::v1::Secret;
use kube::Api;
use kube::api::PostParams;

/// Returns the value of `entry` in `secret` as text. `None` if the entry is missing or not UTF-8.
pub(crate) fn entry_text<'s>(secret: &'s Secret, entry: &str) -> Option<&'s str> {
    std::str::from_utf8(&secret.data.as_ref()?.get(entry)?.0).ok()
}

/// Creates the Secret `name`, or replaces `existing` at its resource version. Returns `None` on a conflict, as when
/// another replica wrote first.
pub(crate) async fn write(
    api: &Api<Secret>,
    name: &str,
    existing: Option<Secret>,
    data: impl IntoIterator<Item = (String, ByteString)>,
) -> kube::Result<Option<Secret>> {
    let mut secret = Secret {
        data: Some(data.into_iter().collect()),
        ..Secret::default()
    };
    let written = if let Some(existing) = existing {
        secret.metadata = existing.metadata;
        api.replace(name, &PostParams::default(), &secret).await
    } else {
        secret.metadata.name = Some(name.to_owned());
        api.create(&PostParams::default(), &secret).await
    };
    match written {
        Err(kube::Error::Api(status)) if status.code == 409 => Ok(None),
        written => written.map(Some),
    }
}
