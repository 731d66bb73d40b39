//! Recognises the typed clients of releases up to 0.3, which fail on members and variants that they do not know.

use http::HeaderMap;
use http::header::USER_AGENT;

pub(crate) fn is_released_client(headers: &HeaderMap) -> bool {
    let agent = headers.get(USER_AGENT).and_then(|it| it.to_str().ok());
    let minor = agent.and_then(|it| it.strip_prefix("confman-client/0.")?.split_once('.'));
    minor.is_some_and(|(minor, _)| matches!(minor, "1" | "2" | "3"))
}
