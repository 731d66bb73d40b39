//! A cheap syntax check for API keys, which lets a node reject malformed keys before hashing them.

use crate::limits;

/// Bytes of randomness in a key.
pub const RANDOM_BYTES: usize = 32;

/// Returns `true` if `text` is `confman_ENVIRONMENT_RANDOM`, where both parts consist of letters, digits and dashes,
/// and the second has at least [`RANDOM_BYTES`] characters.
pub fn is_well_formed(text: &str) -> bool {
    let Some((environment, random)) = text.strip_prefix("confman_").and_then(|rest| rest.split_once('_')) else {
        return false;
    };
    let is_valid_part =
        |part: &str| !part.is_empty() && part.bytes().all(|byte| byte.is_ascii_alphanumeric() || byte == b'-');
    text.len() <= limits::API_KEY.value
        && is_valid_part(environment)
        && random.len() >= RANDOM_BYTES
        && is_valid_part(random)
}
