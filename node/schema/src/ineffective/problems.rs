//! Collects the problems of a schema, so that one which recurs takes up only one warning.

use super::MAX_WARNINGS;
use crate::error::truncate_for_error;
use crate::subschemas::Subschema;

struct Problem {
    description: String,
    first_place: String,
    further_places: usize,
}

#[derive(Default)]
pub(super) struct Problems(Vec<Problem>);

impl Problems {
    pub(super) fn add(&mut self, subschema: &Subschema<'_>, description: Option<String>) {
        let Some(description) = description else { return };
        if let Some(known) = self.0.iter_mut().find(|known| known.description == description) {
            known.further_places += 1;
        } else if self.0.len() < MAX_WARNINGS {
            let pointer = subschema.pointer.as_str();
            self.0.push(Problem {
                description,
                first_place: truncate_for_error(if pointer.is_empty() { "the root" } else { pointer }),
                further_places: 0,
            });
        }
    }

    pub(super) fn messages(&self) -> Vec<String> {
        self.0.iter().map(Problem::message).collect()
    }
}

impl Problem {
    fn message(&self) -> String {
        let further = match self.further_places {
            0 => String::new(),
            1 => " and 1 more place".to_owned(),
            count => format!(" and {count} more places"),
        };
        format!("at {}{further}: {}", self.first_place, self.description)
    }
}
