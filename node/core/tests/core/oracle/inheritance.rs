//! The oracle's model of inherited values under review, after `docs/reference/inheritance.md`. Histories have keys on
//! only two levels, so no namespace lies between a key and a descendant that inherits it.

use confman_core::value::ConfigValue;

use super::Oracle;
use super::keys::KeyPath;

impl Oracle {
    /// Each descendant that inherits `location`, with its own value of that key.
    fn overrides<'a>(
        &'a self,
        (namespace, key): &'a KeyPath,
    ) -> impl Iterator<Item = (&'a str, Option<&'a ConfigValue>)> {
        self.rights
            .heirs(namespace)
            .map(|heir| (heir, self.keys.live(&(heir.to_owned(), key.clone()))))
    }

    /// The approvals that protected descendants require for publishing `value`.
    pub(super) fn required_below(&self, location: &KeyPath, value: Option<&ConfigValue>) -> usize {
        self.required_for_edit(location, value, self.keys.is_marked_final(location))
    }

    /// The highest `minApprovers` of the protected descendants that would then read another value; 0 if there is none.
    pub(super) fn required_for_edit(&self, location: &KeyPath, value: Option<&ConfigValue>, is_final: bool) -> usize {
        let (old, was_final) = (self.keys.live(location), self.keys.is_final(location));
        self.overrides(location)
            .filter(|(_, own)| effective(old, was_final, *own) != effective(value, is_final, *own))
            .map(|(heir, _)| self.rights.workflow(heir))
            .filter(|workflow| self.protects_inherited && workflow.require_approval)
            .map(|workflow| usize::from(workflow.min_approvers))
            .max()
            .unwrap_or(0)
    }

    /// Whether a value would bring back a deleted final key over a descendant's own value, which an admin must approve.
    pub(super) fn restores_final(&self, location: &KeyPath) -> bool {
        self.version >= 3
            && self.keys.is_marked_final(location)
            && !self.keys.is_live(location)
            && self.overrides(location).any(|(_, own)| own.is_some())
    }

    /// The values that deleting `location` reveals: the inherited one, and those that it hides by being final.
    pub(super) fn revealed(&self, location: &KeyPath) -> Vec<ConfigValue> {
        let mut ancestors = self.rights.inherited(&location.0).into_iter();
        let inherited = ancestors.find_map(|above| self.keys.live(&(above.to_owned(), location.1.clone())));
        let hidden = self
            .overrides(location)
            .filter_map(|(_, own)| own)
            .filter(|own| self.keys.is_final(location) && Some(*own) != self.keys.live(location));
        inherited.into_iter().chain(hidden).cloned().collect()
    }
}

fn effective<T>(inherited: Option<T>, is_final: bool, own: Option<T>) -> Option<T> {
    if is_final { inherited.or(own) } else { own.or(inherited) }
}
