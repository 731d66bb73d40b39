//! Generates the `OpenAPI` 3.1 document of the public port from the route table and the body types. The result is
//! committed as `openapi.json`.

mod components;
mod core_types;
mod headers;
mod problems;
mod responses;

use std::fmt::Write as _;

use utoipa::openapi::path::{HttpMethod, OperationBuilder, ParameterBuilder, ParameterIn};
use utoipa::openapi::request_body::{RequestBody, RequestBodyBuilder};
use utoipa::openapi::security::SecurityRequirement;
use utoipa::openapi::{
    Content, ContentBuilder, Info, License, ObjectBuilder, OneOfBuilder, OpenApi, OpenApiBuilder, Paths, Ref, RefOr,
    Required, Schema, Type,
};

use crate::limits;
use crate::problem::ProblemType;
use crate::readers::Protocol;
use crate::routes::operation::BodyKind;
use crate::routes::{Access, Method, Port, ROUTES, Route};

/// Name of the security scheme for API keys. Client certificates have no scheme, because they are not part of a
/// request.
const API_KEY_SCHEME: &str = "apiKey";
const BEARER_SCHEME: &str = "bearer";
const BASIC_SCHEME: &str = "basic";

/// Returns the document as JSON with a trailing newline, exactly as committed.
///
/// # Panics
/// Never: the document has only string keys.
pub fn render_document() -> String {
    build_openapi().to_pretty_json().expect("all keys are strings") + "\n"
}

fn build_openapi() -> OpenApi {
    let mut info = Info::new("Confman", env!("CARGO_PKG_VERSION"));
    info.description = Some(api_description());
    let mut license = License::new("Apache-2.0");
    license.identifier = Some("Apache-2.0".to_owned());
    info.license = Some(license);
    let mut paths = Paths::new();
    for route in documented_routes() {
        let pattern = route.pattern.replace("{*", "{");
        paths.add_path_operation(&pattern, vec![to_http_method(route.method)], build_operation(route));
    }
    OpenApiBuilder::new()
        .info(info)
        .paths(paths)
        .components(Some(components::build_components().build()))
        .build()
}

/// The public routes, except those of Consul's and Azure's protocols, which have their own specifications.
fn documented_routes() -> impl Iterator<Item = &'static Route> {
    let public = ROUTES.iter().filter(|route| route.port == Port::Public);
    public.filter(|route| matches!(route.protocol(), Protocol::Http | Protocol::Spring))
}

fn api_description() -> String {
    let mut text = String::from(
        "A governed, hierarchical configuration store. Changes are published through reviewed requests, and applications read the published values.\n\n\
         `/api/config` and `/api/admin`, and the paths below them, redirect (308) to the same path under `/api/v1`.\n\n\
         Every error is a problem (RFC 9457). Its `type` is one of:\n\n| Type | Status | Title |\n|---|---|---|\n",
    );
    for kind in ProblemType::ALL {
        let row = writeln!(text, "| `{}` | {} | {} |", kind.uri(), kind.status(), kind.title());
        row.expect("writing to a string does not fail");
    }
    text.push_str("\nLimits:\n\n");
    text.push_str(&limits::markdown_table());
    text
}

fn to_http_method(method: Method) -> HttpMethod {
    match method {
        Method::Get => HttpMethod::Get,
        Method::Put => HttpMethod::Put,
        Method::Post => HttpMethod::Post,
        Method::Patch => HttpMethod::Patch,
        Method::Delete => HttpMethod::Delete,
    }
}

fn build_operation(route: &Route) -> utoipa::openapi::path::Operation {
    let mut builder = OperationBuilder::new()
        .operation_id(Some(format!("{:?}", route.id)))
        .summary(Some(route.summary));
    for part in route.pattern.split('{').skip(1) {
        let name = part.split('}').next().unwrap_or("");
        let description = if name.starts_with('*') {
            "a config namespace such as `teams/payments`, or an item in one; `%2F` stands for a slash. \
             Percent-encode a key, and append `:key` if it ends with `:meta`, `:diff` or `:key`"
        } else {
            "a single path segment"
        };
        builder = builder.parameter(string_parameter(
            name.trim_start_matches('*'),
            ParameterIn::Path,
            description,
        ));
    }
    for query in route.query {
        builder = builder.parameter(string_parameter(query.name, ParameterIn::Query, query.about));
    }
    let preconditions = [headers::if_match_header(route), headers::if_none_match_header(route)];
    for (name, description) in preconditions.iter().flatten().chain(route.id.operation().headers) {
        builder = builder.parameter(string_parameter(name, ParameterIn::Header, description));
    }
    builder = builder.request_body(build_request_body(route.id.operation().body));
    if route.access == Access::Known {
        let basic = route.is_spring().then_some(BASIC_SCHEME);
        for scheme in [API_KEY_SCHEME, BEARER_SCHEME].into_iter().chain(basic) {
            builder = builder.security(SecurityRequirement::new(scheme, Vec::<String>::new()));
        }
    }
    builder.responses(responses::build_responses(route)).build()
}

fn build_request_body(body: BodyKind) -> Option<RequestBody> {
    let json = |schemas: &[&str], required| {
        let body = RequestBodyBuilder::new().content("application/json", one_of_content(schemas));
        body.required(Some(required))
    };
    Some(match body {
        BodyKind::None => return None,
        BodyKind::Json(schemas) => json(schemas, Required::True).build(),
        BodyKind::Optional(schema) => json(&[schema], Required::False).build(),
        BodyKind::File => RequestBodyBuilder::new()
            .content("application/octet-stream", text_content())
            .required(Some(Required::True))
            .build(),
        BodyKind::Value => json(&[], Required::True)
            .content("text/plain", text_content())
            .content("application/octet-stream", text_content())
            .build(),
    })
}

fn string_parameter(name: &str, location: ParameterIn, description: &str) -> ParameterBuilder {
    let required = if matches!(location, ParameterIn::Path) {
        Required::True
    } else {
        Required::False
    };
    ParameterBuilder::new()
        .name(name)
        .parameter_in(location)
        .required(required)
        .description(Some(description))
        .schema(Some(ObjectBuilder::new().schema_type(Type::String)))
}

fn ref_content(schema: &str) -> Content {
    let schema: RefOr<Schema> = Ref::from_schema_name(schema).into();
    ContentBuilder::new().schema(Some(schema)).build()
}

/// Returns content that matches exactly one of the named schemas, or any JSON if there are none.
fn one_of_content(schemas: &[&str]) -> Content {
    match schemas {
        [] => return any_content(),
        [schema] => return ref_content(schema),
        _ => {}
    }
    let builder = schemas.iter().fold(OneOfBuilder::new(), |builder, schema| {
        builder.item(Ref::from_schema_name(*schema))
    });
    ContentBuilder::new().schema(Some(builder)).build()
}

fn any_content() -> Content {
    ContentBuilder::new()
        .schema(Some(utoipa::openapi::schema::empty()))
        .build()
}

fn text_content() -> Content {
    let text = ObjectBuilder::new().schema_type(Type::String);
    ContentBuilder::new().schema(Some(text)).build()
}

#[cfg(test)]
mod tests;
