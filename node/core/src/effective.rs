//! The effective view of a namespace: its own keys layered over those that it inherits.
//!
//! The nearest value wins, except that a final key wins over everything below it. Namespaces are given nearest first,
//! as [`crate::namespace::inheritance_chain`] returns them. Their sorted keys are merged lazily, so a reader can stop
//! after any page without loading the whole view.

use std::iter::Peekable;

use crate::ids::ConfigKey;

/// A live key that a namespace stores itself.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct OwnKey {
    pub key: ConfigKey,
    pub version: u64,
    /// Descendants cannot override a final key.
    pub is_final: bool,
}

/// A key of an effective view, with the layer that provides it.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct EffectiveKey {
    /// The providing namespace: 0 for the viewed namespace, 1 for its nearest ancestor, and so on.
    pub layer: usize,
    /// The key and its version in that namespace.
    pub own: OwnKey,
}

/// Picks the effective value among a key's `candidates`, nearest first: the topmost final one, or else the nearest.
pub fn resolve_key(candidates: Vec<EffectiveKey>) -> Option<EffectiveKey> {
    let highest_final = candidates.iter().rposition(|candidate| candidate.own.is_final);
    candidates.into_iter().nth(highest_final.unwrap_or(0))
}

/// An iterator over the keys of an effective view, which merges the sorted keys of each layer.
pub struct EffectiveKeys<I: Iterator> {
    layers: Vec<Peekable<I>>,
}

impl<I, E> EffectiveKeys<I>
where
    I: Iterator<Item = Result<OwnKey, E>>,
{
    /// Merges `layers`, nearest first, each sorted by key. To get the next page, pass layers that start after the last
    /// key of the previous page.
    pub fn new(layers: impl IntoIterator<Item = I>) -> Self {
        Self {
            layers: layers.into_iter().map(Iterator::peekable).collect(),
        }
    }

    fn smallest_key(&mut self) -> Result<Option<ConfigKey>, E> {
        let mut smallest: Option<&ConfigKey> = None;
        for layer in &mut self.layers {
            if let Some(Err(error)) = layer.next_if(Result::is_err) {
                return Err(error);
            }
            if let Some(Ok(own)) = layer.peek()
                && smallest.is_none_or(|smallest| own.key < *smallest)
            {
                smallest = Some(&own.key);
            }
        }
        Ok(smallest.cloned())
    }
}

impl<I, E> Iterator for EffectiveKeys<I>
where
    I: Iterator<Item = Result<OwnKey, E>>,
{
    type Item = Result<EffectiveKey, E>;

    fn next(&mut self) -> Option<Self::Item> {
        let smallest = match self.smallest_key() {
            Ok(smallest) => smallest?,
            Err(error) => return Some(Err(error)),
        };
        let is_smallest = |own: &Result<OwnKey, E>| own.as_ref().is_ok_and(|own| own.key == smallest);
        let layers = self.layers.iter_mut().enumerate();
        let found = layers.filter_map(|(layer, keys)| {
            let own = keys.next_if(is_smallest)?.ok()?;
            Some(EffectiveKey { layer, own })
        });
        resolve_key(found.collect()).map(Ok)
    }
}
