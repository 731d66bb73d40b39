//! A builder for URL query strings.

use std::fmt::Display;

use reqwest::Url;

use crate::listing::Paging;

#[derive(Default)]
pub(super) struct Query(Vec<(&'static str, String)>);

impl Query {
    /// Adds a parameter if `value` is `Some`.
    pub(super) fn with(mut self, name: &'static str, value: Option<impl Display>) -> Self {
        self.0.extend(value.map(|value| (name, value.to_string())));
        self
    }

    /// Adds `name=true` if `is_set`.
    pub(super) fn with_flag(self, name: &'static str, is_set: bool) -> Self {
        self.with(name, is_set.then_some(true))
    }

    /// Adds the `limit` and `cursor` parameters.
    pub(super) fn with_paging(self, paging: &Paging) -> Self {
        let Paging { limit, cursor } = paging;
        self.with("limit", limit.as_ref()).with("cursor", cursor.as_ref())
    }

    /// Returns `path` followed by the percent-encoded query string, if there is one.
    pub(super) fn into_path(self, path: &str) -> String {
        let url = Url::parse_with_params("http://node", self.0);
        let query = url.ok().and_then(|url| url.query().map(str::to_owned));
        match query {
            Some(query) if !query.is_empty() => format!("{path}?{query}"),
            Some(_) | None => path.to_owned(),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn query_omits_unset_parameters_and_encodes_values() {
        let nothing = Query::default()
            .with("state", None::<&str>)
            .with_flag("recursive", false);
        assert_eq!(nothing.with_paging(&Paging::default()).into_path("/keys"), "/keys");
        let paging = Paging {
            limit: Some(20),
            cursor: Some("x".to_owned()),
        };
        let all = Query::default()
            .with("submitter", Some("user:corp/a&b"))
            .with_flag("recursive", true)
            .with_paging(&paging);
        let expected = "/keys?submitter=user%3Acorp%2Fa%26b&recursive=true&limit=20&cursor=x";
        assert_eq!(all.into_path("/keys"), expected);
    }
}
