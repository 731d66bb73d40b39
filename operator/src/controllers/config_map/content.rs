//! Identifies the content of a `ConfigMap`.

use base64::Engine as _;
use base64::engine::general_purpose::STANDARD;
use confman_api::digest::Digest;
use confman_api::projection::Projection;
use k8s_openapi::api::core::v1::ConfigMap;

pub(in crate::controllers) fn content_digest(files: &Projection) -> String {
    Digest::of_canonical(&(&files.data, &files.binary_data)).to_string()
}

pub(in crate::controllers) fn to_projection(map: &ConfigMap) -> Projection {
    let binary = map.binary_data.iter().flatten();
    Projection {
        data: map.data.clone().unwrap_or_default(),
        binary_data: binary
            .map(|(name, bytes)| (name.clone(), STANDARD.encode(&bytes.0)))
            .collect(),
        ..Projection::default()
    }
}
