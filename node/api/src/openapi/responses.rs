//! Builds the `responses` section of each route in the `OpenAPI` document.

use utoipa::openapi::extensions::Extensions;
use utoipa::openapi::schema::OneOfBuilder;
use utoipa::openapi::{
    ContentBuilder, HeaderBuilder, ObjectBuilder, Ref, Response, ResponseBuilder, ResponsesBuilder, Schema, Type,
};

use crate::routes::operation::Success;
use crate::routes::{Route, RouteId};
use crate::watch::{CHANGE_SET_END_EVENT, EVENT_STREAM};

use super::{any_content, headers, one_of_content, problems, ref_content, text_content};

fn success_response(success: Success) -> (&'static str, Response) {
    match success {
        Success::Json(description, schemas) => ("200", json_response(description, schemas)),
        Success::Listing(description, schemas) => ("200", listing_response(description, schemas)),
        Success::Created(description, schema) => ("201", json_response(description, &[schema])),
        Success::NoContent => (
            "204",
            ResponseBuilder::new().description("the resource is deleted").build(),
        ),
        Success::ValueOrPage => ("200", value_or_page_response()),
        Success::ViewOrValue => ("200", view_or_value_response()),
        Success::Audit => ("200", audit_response()),
        Success::Events => ("200", event_stream_response()),
        Success::File => {
            let file = ResponseBuilder::new()
                .description("the file")
                .content("application/json", any_content());
            ("200", file.content("text/plain", text_content()).build())
        }
    }
}

pub(super) fn build_responses(route: &Route) -> utoipa::openapi::Responses {
    let mut responses = ResponsesBuilder::new();
    let (status, success) = success_response(route.id.operation().success);
    responses = responses.response(status, with_headers(success, route));
    if let Some((description, schema)) = route.id.operation().accepted {
        responses = responses.response("202", json_response(description, &[schema]));
    }
    if route.query.iter().any(|parameter| parameter.name == "wait") {
        let unchanged = "the entity tag still matches If-None-Match, or nothing changed within `wait`";
        responses = responses.response("304", ResponseBuilder::new().description(unchanged).build());
    }
    for (status, response) in problems::response_refs(route) {
        responses = responses.response(status, response);
    }
    if route.id == RouteId::Ready {
        responses = responses.response("503", json_response("the node is not ready", &["HealthView"]));
    }
    responses.build()
}

/// Adds the response headers of `route` to `response`.
fn with_headers(mut response: Response, route: &Route) -> Response {
    for (name, description) in headers::response_headers(route) {
        let text = ObjectBuilder::new().schema_type(Type::String);
        let header = HeaderBuilder::new().schema(Some(text)).description(Some(description));
        response.headers.insert(name.to_owned(), header.build().into());
    }
    response
}

fn json_response(description: &str, schemas: &[&str]) -> Response {
    ResponseBuilder::new()
        .description(description)
        .content("application/json", one_of_content(schemas))
        .build()
}

fn listing_response(description: &str, schemas: &[&str]) -> Response {
    ResponseBuilder::new()
        .description(description)
        .content("application/json", one_of_content(schemas))
        .content("application/yaml", one_of_content(schemas.get(..1).unwrap_or_default()))
        .build()
}

/// The response under `/config`: a key's value in one of four representations, or a page of a namespace's keys.
fn value_or_page_response() -> Response {
    ResponseBuilder::new()
        .description("a value, or a page of keys (KeyPage, in JSON or YAML)")
        .content("application/json", one_of_content(&["ConfigValueView", "KeyPage"]))
        // List only one schema: a second would change the return type in generated clients.
        .content("application/yaml", ref_content("ConfigValueView"))
        .content("text/plain", text_content())
        .content("application/octet-stream", any_content())
        .build()
}

/// The response under `/effective`: all values of a namespace, or one.
fn view_or_value_response() -> Response {
    let [page, value] = ["EffectivePage", "EffectiveValueView"].map(Ref::from_schema_name);
    // Generated clients depend on `oneOf`, whose forms must not overlap. The builder has no method for `not`.
    let mut exclusion = Extensions::default();
    exclusion.insert("not".to_owned(), serde_json::json!({"anyOf": [page, value]}));
    let plain = ObjectBuilder::new().description(Some("with `plain=true`, a member for each key"));
    let json = OneOfBuilder::new()
        .item(page)
        .item(value)
        .item(plain.extensions(Some(exclusion)));
    let json = ContentBuilder::new().schema(Some(Schema::OneOf(json.build())));

    ResponseBuilder::new()
        .description("a page of values with their origins, all values as an object or a text file, or one value")
        .content("application/json", json.build())
        .content("application/yaml", any_content())
        .content("text/x-dotenv", text_content())
        .content("text/x-java-properties", text_content())
        .content("text/plain", text_content())
        .content("application/octet-stream", any_content())
        .build()
}

fn audit_response() -> Response {
    ResponseBuilder::new()
        .description("a page of events, or an export as JSON lines")
        .content("application/json", ref_content("AuditPage"))
        .content("application/yaml", ref_content("AuditPage"))
        .content("application/x-ndjson", text_content())
        .build()
}

/// The response of a watch: server-sent events, each with one line of JSON.
fn event_stream_response() -> Response {
    let description = "events: `ready` first; `values`, `workflow` and `governance`; `change-set-end`; `reset`; \
                 `closed` last; a comment as heartbeat";
    let text = |description: &str| {
        ObjectBuilder::new()
            .schema_type(Type::String)
            .description(Some(description))
    };
    let names = [
        "ready",
        "values",
        "workflow",
        "governance",
        CHANGE_SET_END_EVENT,
        "reset",
        "closed",
    ];
    let data = "one line of JSON: ReadyView, ChangeView (for values, workflow and governance), ChangeSetEndView, \
                ResetView or ClosedView";
    let event = ObjectBuilder::new()
        .property("event", text("the event type").enum_values(Some(names)))
        .property("id", text("log position; send it as Last-Event-ID to resume"))
        .property("retry", ObjectBuilder::new().schema_type(Type::Integer))
        .property("data", text(data).content_media_type("application/json"))
        .required("data");
    ResponseBuilder::new()
        .description(description)
        .content(EVENT_STREAM, ContentBuilder::new().schema(Some(event)).build())
        .build()
}
