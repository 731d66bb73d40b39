//! Separates a node's definitive rejection of a command from a transient failure that should be retried.

use confman_api::client::ClientError;
use confman_api::internal::Rejection;
use serde_json::Value;

use crate::error::Error;

/// A node's final response to a command: accepted or rejected, as opposed to a transient failure.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum CommandResult<T> {
    Accepted(T),
    /// The command was rejected; holds the reason and message for a condition.
    Refused(String, String),
}

impl<T> CommandResult<T> {
    pub fn map<U>(self, convert: impl FnOnce(T) -> U) -> CommandResult<U> {
        match self {
            Self::Accepted(accepted) => CommandResult::Accepted(convert(accepted)),
            Self::Refused(reason, message) => CommandResult::Refused(reason, message),
        }
    }
}

/// Converts a node's response to a `CommandResult`, or to an `Error` if a retry could have a different outcome.
/// `action` names the operation in that error.
pub(crate) fn classify_response<T>(
    response: Result<T, ClientError>,
    action: &'static str,
) -> Result<CommandResult<T>, Error> {
    match response {
        Ok(accepted) => Ok(CommandResult::Accepted(accepted)),
        Err(ClientError::Refused(rejection, problem)) => {
            let mut message = problem.detail;
            // The nodes have masked the violations of secrets.
            if let Rejection::ValidationFailed { violations } = &rejection
                && let Some(first) = violations.first()
            {
                message = format!("{message}, the first: {} {}", first.pointer, first.message);
            }
            Ok(CommandResult::Refused(rejection_reason(&rejection), message))
        }
        Err(error) if error.is_transient() => Err(Error::node(action)(error)),
        Err(ClientError::Problem(problem)) => {
            let field = problem.field.as_ref().map(|field| format!("{field}: "));
            let limit = problem.limit.as_ref().map(|limit| format!(" (limit: {limit})"));
            let (field, limit) = (field.unwrap_or_default(), limit.unwrap_or_default());
            let message = format!("{field}{}{limit}", problem.detail);
            Ok(CommandResult::Refused("NodeRefused".to_owned(), message))
        }
        Err(error @ (ClientError::Unreachable(_) | ClientError::Unreadable(_) | ClientError::OutcomeUnknown(_))) => {
            Err(Error::node(action)(error))
        }
    }
}

/// Returns the variant name of `rejection`, such as `SelfApproval`, as a stable condition reason.
pub(crate) fn rejection_reason(rejection: &Rejection) -> String {
    let json = serde_json::to_value(rejection).unwrap_or_default();
    let name = match &json {
        Value::String(name) => name.as_str(),
        Value::Object(members) => members.keys().next().map_or("", String::as_str),
        Value::Null | Value::Bool(_) | Value::Number(_) | Value::Array(_) => "",
    };
    let mut letters = name.chars();
    letters.next().map_or_else(
        || "Refused".to_owned(),
        |first| first.to_ascii_uppercase().to_string() + letters.as_str(),
    )
}

#[cfg(test)]
mod tests {
    use confman_api::principal::Principal;

    use super::*;

    #[test]
    fn rejection_reason_is_variant_name() {
        let principal = Principal::user("ada");
        assert_eq!(rejection_reason(&Rejection::SelfApproval { principal }), "SelfApproval");
        assert_eq!(rejection_reason(&Rejection::StampReplayed), "StampReplayed");
    }
}
