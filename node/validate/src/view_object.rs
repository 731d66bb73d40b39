//! Builds a whole effective view as the JSON object that schemas validate.
//!
//! Neighbouring namespaces share most layers, so one object is reused from view to view: only the layers that differ
//! are removed and added.

use std::collections::BTreeSet;

use confman_core::ids::{ConfigKey, NamespacePath};
use confman_core::outcome::Rejection;
use confman_core::snapshot::{MAX_PAGE_BYTES, Snapshot};
use confman_schema::{NamespaceDocument, ParsedValue};

use super::{MAX_INLINE_KEYS, MAX_KEYS, ValidationError, Validator};
use crate::large_work::InputMeter;

/// One namespace's contribution to the object, with the data needed to remove it again.
struct Contribution {
    namespace: NamespacePath,
    /// The value that each key had before this layer was added.
    replaced: Vec<(ConfigKey, Option<ParsedValue>)>,
    /// The namespace's final keys, loaded only when another layer is added on top.
    final_keys: Option<BTreeSet<ConfigKey>>,
}

/// An effective view as a JSON object, which can be switched from one namespace's view to another's.
pub(super) struct ViewObject<'a, V> {
    validator: &'a Validator,
    state: &'a V,
    object: NamespaceDocument,
    /// The layers currently in `object`, from the root down.
    layers: Vec<Contribution>,
    /// Counts the parsed values. It is the last field, so that they are freed before its permit is released.
    pub(super) meter: InputMeter,
}

impl<'a, V: Snapshot> ViewObject<'a, V> {
    pub(super) fn new(validator: &'a Validator, state: &'a V) -> Self {
        Self {
            validator,
            state,
            object: NamespaceDocument::default(),
            layers: Vec::new(),
            meter: InputMeter::default(),
        }
    }

    /// Switches the object to the stored view over `layers`, given nearest first. A caller that modifies the returned
    /// object must undo its changes before the next call.
    pub(super) fn load<'p>(
        &mut self,
        layers: impl DoubleEndedIterator<Item = &'p NamespacePath>,
    ) -> Result<&mut NamespaceDocument, ValidationError<V::Error>> {
        let target: Vec<_> = layers.rev().collect();
        let pairs = self.layers.iter().zip(&target);
        let shared = pairs.take_while(|(layer, path)| layer.namespace == ***path).count();
        for layer in self.layers.drain(shared..).rev() {
            for (key, value) in layer.replaced {
                self.object.replace(&key, value);
            }
        }
        target
            .into_iter()
            .skip(shared)
            .try_for_each(|path| self.push_layer(path))?;
        Ok(&mut self.object)
    }

    fn push_layer(&mut self, namespace: &NamespacePath) -> Result<(), ValidationError<V::Error>> {
        // The final keys of a layer are loaded only once another layer is put on top of it.
        if let Some(top) = self.layers.last_mut().filter(|top| top.final_keys.is_none()) {
            top.final_keys = Some(self.state.final_keys(&top.namespace)?.into_iter().collect());
        }

        let limit = if self.validator.is_inline {
            MAX_INLINE_KEYS
        } else {
            MAX_KEYS
        };
        let (mut versions, mut replaced) = (Vec::new(), Vec::new());
        let more = self
            .state
            .visit_live_page(namespace, None, limit, |version| versions.push(version))?;

        // A key that is final in an ancestor keeps the ancestor's value.
        for version in versions {
            let mut finals = self.layers.iter().filter_map(|layer| layer.final_keys.as_ref());
            if let Some(value) = &version.value
                && !finals.any(|keys| keys.contains(&version.key))
            {
                let parsed = self
                    .validator
                    .schema_value(namespace, &version.key, value, &mut self.meter)?;
                let previous = self.object.replace(&version.key, Some(parsed));
                replaced.push((version.key, previous));
            }
        }

        self.layers.push(Contribution {
            namespace: namespace.clone(),
            replaced,
            final_keys: None,
        });
        match more {
            None => Ok(()),
            Some(_) if self.validator.is_inline => Err(ValidationError::TakesLong),
            Some(_) => Err(Rejection::InvalidField {
                field: "schema".to_owned(),
                detail: format!(
                    "a namespace of the effective view has more than {MAX_KEYS} keys or {MAX_PAGE_BYTES} bytes, too much \
                     for a schema about all of them"
                ),
            })?,
        }
    }
}
