//! Builds a [`CompactJson`] from any `serde` source.

use std::fmt;

use serde::de::{DeserializeSeed, Error, MapAccess, SeqAccess, Visitor};
use serde::{Deserialize, Deserializer};

use super::{CompactJson, Slot, Span};

impl<'de> Deserialize<'de> for CompactJson {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
        let mut builder = Builder::default();
        let root = deserializer.deserialize_any(&mut builder)?;
        let mut json = Self { root, ..builder.json };
        json.slots.shrink_to_fit();
        json.text.shrink_to_fit();
        Ok(json)
    }
}

#[derive(Default)]
struct Builder {
    json: CompactJson,
    /// The children of the unfinished arrays and objects.
    pending: Vec<Slot>,
}

impl Builder {
    /// Moves the pending slots from `first` on into the value.
    fn finish_children<E: Error>(&mut self, first: usize) -> Result<Span, E> {
        let start = self.json.slots.len();
        self.json.slots.extend(self.pending.drain(first..));
        span(start, self.json.slots.len())
    }
}

fn span<E: Error>(start: usize, end: usize) -> Result<Span, E> {
    Ok(Span {
        start: start.try_into().map_err(E::custom)?,
        end: end.try_into().map_err(E::custom)?,
    })
}

impl<'de> DeserializeSeed<'de> for &mut Builder {
    type Value = Slot;

    fn deserialize<D: Deserializer<'de>>(self, deserializer: D) -> Result<Slot, D::Error> {
        deserializer.deserialize_any(self)
    }
}

impl<'de> Visitor<'de> for &mut Builder {
    type Value = Slot;

    fn expecting(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        formatter.write_str("a JSON value")
    }

    fn visit_unit<E>(self) -> Result<Slot, E> {
        Ok(Slot::Null)
    }

    fn visit_bool<E>(self, flag: bool) -> Result<Slot, E> {
        Ok(Slot::Bool(flag))
    }

    fn visit_i64<E>(self, number: i64) -> Result<Slot, E> {
        Ok(Slot::Signed(number.to_ne_bytes()))
    }

    fn visit_u64<E>(self, number: u64) -> Result<Slot, E> {
        Ok(Slot::Unsigned(number.to_ne_bytes()))
    }

    fn visit_f64<E>(self, number: f64) -> Result<Slot, E> {
        Ok(Slot::Float(number.to_ne_bytes()))
    }

    fn visit_str<E: Error>(self, text: &str) -> Result<Slot, E> {
        let start = self.json.text.len();
        self.json.text.push_str(text);
        span(start, self.json.text.len()).map(Slot::String)
    }

    fn visit_seq<A: SeqAccess<'de>>(self, mut access: A) -> Result<Slot, A::Error> {
        let first = self.pending.len();
        while let Some(item) = access.next_element_seed(&mut *self)? {
            self.pending.push(item);
        }
        self.finish_children(first).map(Slot::Array)
    }

    fn visit_map<A: MapAccess<'de>>(self, mut access: A) -> Result<Slot, A::Error> {
        let first = self.pending.len();
        while let Some(name) = access.next_key_seed(&mut *self)? {
            let value = access.next_value_seed(&mut *self)?;
            self.pending.extend([name, value]);
        }
        let (members, _) = self.pending[first..].as_chunks_mut();
        members.sort_unstable_by_key(|[name, _]| self.json.name(*name));
        self.finish_children(first).map(Slot::Object)
    }
}
