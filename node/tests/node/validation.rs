//! Tests validation against schemas.

mod contention;
mod schema_content;
mod schema_spring_files;
mod schemas;
