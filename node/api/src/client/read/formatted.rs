//! Client methods that read values in a format that applications consume directly: text, bytes, YAML, dotenv or Java
//! properties.

use confman_core::digest::Digest;
use confman_core::ids::{ConfigKey, NamespacePath};
use reqwest::header::{CONTENT_TYPE, ETAG};

use super::value_path;
use crate::client::public::{not_found_as_none, required_header, resource_path};
use crate::client::transport::{RequestKind, read_bytes, read_text};
use crate::client::{Client, ClientError};
use crate::reading::{Representation, ViewRepresentation};
use crate::target::key_path;

/// Response header with the version number of the value.
const VERSION_HEADER: &str = "confman-version";

/// A value in the requested representation.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct FormattedValue {
    /// Media type, with its parameters.
    pub media_type: String,
    /// The raw response body.
    pub bytes: Vec<u8>,
    /// Version number of the value.
    pub version: u64,
    /// Digest of the value.
    pub digest: Digest,
}

impl Client {
    /// Reads the live value of a key in the given representation. Returns `None` if it does not exist or the caller may
    /// not read it. Requesting a binary value as text fails with 406.
    pub async fn get_formatted_value(
        &self,
        namespace: &NamespacePath,
        key: &ConfigKey,
        representation: Representation,
    ) -> Result<Option<FormattedValue>, ClientError> {
        self.get_formatted(value_path(namespace, key), representation).await
    }

    /// Like [`Self::get_formatted_value`], but reads the effective value, which may be inherited.
    pub async fn get_formatted_effective_value(
        &self,
        namespace: &NamespacePath,
        key: &ConfigKey,
        representation: Representation,
    ) -> Result<Option<FormattedValue>, ClientError> {
        self.get_formatted(format!("/api/v1/effective{}", key_path(namespace, key)), representation)
            .await
    }

    /// Reads a namespace's effective view as a text file. For JSON, returns only the first page. For other formats,
    /// returns the whole view, or fails with 406 if it exceeds the `view` or `view-bytes` limit.
    pub async fn get_effective_file(
        &self,
        namespace: &NamespacePath,
        representation: ViewRepresentation,
    ) -> Result<String, ClientError> {
        let mut request = self.read_request(self.read_query().into_path(&resource_path("effective", namespace)));
        request.headers.push(("accept", representation.media_type().to_owned()));
        read_text(self.transport.send(&request).await?, RequestKind::Read).await
    }

    async fn get_formatted(
        &self,
        path: String,
        representation: Representation,
    ) -> Result<Option<FormattedValue>, ClientError> {
        let mut request = self.read_request(self.read_query().into_path(&path));
        request.headers.push(("accept", representation.media_type().to_owned()));
        let Some(response) = not_found_as_none(self.transport.send(&request).await)? else {
            return Ok(None);
        };
        let media_type = required_header(&response, CONTENT_TYPE.as_str(), |text| Some(text.to_owned()))?;
        let version = required_header(&response, VERSION_HEADER, |number| number.parse().ok())?;
        let parse_etag = |tag: &str| Digest::parse(tag.strip_prefix('"')?.strip_suffix('"')?).ok();
        let digest = required_header(&response, ETAG.as_str(), parse_etag)?;
        Ok(Some(FormattedValue {
            media_type,
            bytes: read_bytes(response, RequestKind::Read).await?,
            version,
            digest,
        }))
    }
}
