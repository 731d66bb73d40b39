//! Verifies [Kubernetes logins](confman_core::login) against the replicated stamp keys. Results are not cached, so
//! logins signed with a retired key fail immediately.

use confman_api::limits;
use confman_core::ids::Timestamp;
use confman_core::login::{LoginToken, LoginTokenError};

use super::claims::VerifiedLogin;
use super::source::AuthSource;

/// Verifies a login token and returns its user. Does not check that the token's proof matches the request.
pub(super) fn authenticate(
    text: &str,
    source: &dyn AuthSource,
    now: Timestamp,
) -> Result<VerifiedLogin, LoginTokenError> {
    if text.len() > limits::TOKEN.value {
        return Err(LoginTokenError::Malformed);
    }
    let token = LoginToken::parse(text)?;
    let cluster_id = source.cluster_id().ok_or(LoginTokenError::OtherCluster)?;
    let key = source.stamp_key(&token.stamp.key_id);
    Ok(VerifiedLogin {
        login: token.verify(&cluster_id, key.as_ref(), now)?,
        expires_at: token.stamp.statement.expires_at(),
    })
}
