//! Makes hosts share the memory of their facts. Nearly all names and most values are the same on every
//! host, and a run keeps them until it ends.

use language::locks::lock;
use protocol::value::{Map, Value};
use std::collections::HashSet;
use std::hash::{Hash, Hasher};
use std::sync::{Arc, LazyLock, Mutex};

/// Values that only one host has accumulate in the pool, so it starts again at this size. Each generation
/// costs one more copy of the common values.
const MAX_POOL_SIZE: usize = 50_000;

static POOL: LazyLock<Mutex<Pool>> = LazyLock::new(Mutex::default);

/// Replaces the parts of a module's facts with identical ones that other hosts have reported.
pub(super) fn share(returns: &mut Map) {
    if let Some(facts @ Value::Map(_)) = returns.get_mut("ansible_facts") {
        let mut pool = lock(&POOL);
        if pool.0.len() > MAX_POOL_SIZE {
            pool.0.clear();
        }
        *facts = pool.with_shared_parts(facts);
    }
}

#[derive(Default)]
struct Pool(HashSet<Pooled>);

impl Pool {
    fn with_shared_parts(&mut self, value: &Value) -> Value {
        match value {
            Value::List(items) => Value::list(items.iter().map(|item| self.shared(item))),
            Value::Map(entries) => {
                let entries =
                    entries.iter().map(|(key, item)| (self.shared(key), self.shared(item)));
                entries.collect::<Map>().into()
            }
            other => other.clone(),
        }
    }

    fn shared(&mut self, value: &Value) -> Value {
        if !matches!(value, Value::Str(_) | Value::List(_) | Value::Map(_)) {
            return value.clone();
        }
        let new = Pooled(self.with_shared_parts(value));
        if let Some(known) = self.0.get(&new) {
            return known.0.clone();
        }
        let value = new.0.clone();
        self.0.insert(new);
        value
    }
}

/// A string, or a container of pooled values. `Value`'s own equality is Python's, for which `1` equals
/// `true` and the order of keys does not matter, so it would change what templates print.
struct Pooled(Value);

/// What tells pooled values apart without reading their content.
#[derive(PartialEq, Hash)]
enum Identity {
    Null,
    Bool(bool),
    Int(i64),
    Float(u64),
    Address(usize),
}

impl Pooled {
    fn parts(&self) -> impl Iterator<Item = Identity> {
        let (items, entries) =
            (self.0.as_list().into_iter().flatten(), self.0.as_map().into_iter().flatten());
        items.chain(entries.flat_map(|(key, item)| [key, item])).map(|part| match part {
            Value::Null => Identity::Null,
            Value::Bool(flag) => Identity::Bool(*flag),
            Value::Int(number) => Identity::Int(*number),
            Value::Float(number) => Identity::Float(number.to_bits()),
            Value::Str(text) => Identity::Address(text.as_ptr().addr()),
            Value::BigInt(text) => Identity::Address(text.as_ptr().addr()),
            Value::Unknown(label) => Identity::Address(label.as_ptr().addr()),
            Value::Temporal(temporal) => Identity::Address(Arc::as_ptr(temporal).addr()),
            Value::List(items) => Identity::Address(Arc::as_ptr(items).addr()),
            Value::Map(entries) => Identity::Address(Arc::as_ptr(entries).addr()),
            Value::Secret(secret) => Identity::Address(Arc::as_ptr(secret).addr()),
        })
    }
}

impl PartialEq for Pooled {
    fn eq(&self, other: &Pooled) -> bool {
        std::mem::discriminant(&self.0) == std::mem::discriminant(&other.0)
            && self.0.as_str() == other.0.as_str()
            && self.parts().eq(other.parts())
    }
}

impl Eq for Pooled {}

impl Hash for Pooled {
    fn hash<H: Hasher>(&self, state: &mut H) {
        self.0.as_str().hash(state);
        self.parts().for_each(|part| part.hash(state));
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_identical_values_are_shared() {
        let mut pool = Pool::default();
        let texts = [
            r#"{"a":[1],"b":2}"#,
            r#"{"a":[true],"b":2}"#,
            r#"{"a":[1.0],"b":2}"#,
            r#"{"b":2,"a":[1]}"#,
            r#"{"a":["1"],"b":2}"#,
            r#"{"a":[],"b":{}}"#,
            r#"{"a":{},"b":[]}"#,
            r#"{"a":["b",2],"b":{"b":2}}"#,
        ];
        for text in texts {
            let parse = || Value::parse_json(text).unwrap();
            let [Value::Map(first), Value::Map(second)] =
                [parse(), parse()].map(|it| pool.shared(&it))
            else {
                panic!("{text} is no longer a map");
            };
            assert!(Arc::ptr_eq(&first, &second), "{text}");
            assert_eq!(Value::Map(first).to_string(), parse().to_string());
        }
    }
}
