//! Orders a listing. Spring Cloud Consul reads `db/url` as `db.url`, and takes the later of the two. Other clients need
//! both, so neither can be left out.

use std::collections::BTreeMap;

use confman_core::entry::Version;
use confman_core::setting_name::FOLDER_SEPARATOR;
use confman_store::{ReadError, SnapshotView};

use crate::http::routes::collisions::precedence;

/// Sorts `versions` by name, as Consul does, except that the winner among the spellings of a property comes last.
pub(super) fn sort(view: &SnapshotView<'_>, versions: &mut [Version]) -> Result<(), ReadError> {
    versions.sort_by_cached_key(|version| version.key.shown().into_owned());
    let mut latest = BTreeMap::new();
    for position in 0..versions.len() {
        let property = versions[position].key.as_str().replace(FOLDER_SEPARATOR, ".");
        if let Some(earlier) = latest.insert(property, position)
            && precedence(view, &versions[earlier])? > precedence(view, &versions[position])?
        {
            versions.swap(earlier, position);
        }
    }
    Ok(())
}
