//! A type map in which parts of this crate keep per-host state, so that [`Host`](crate::Host) need
//! not depend on their types.

use crate::command::CachedQuery;
use protocol::hash_map::HashMap;
use std::any::{Any, TypeId};

/// The state that parts of this crate keep for a host, by how long it is valid.
#[derive(Default)]
pub(crate) struct ScopedMemory {
    /// Kept across module runs, for as long as the agent runs.
    pub(crate) agent: TypeMap,
    /// Kept until the next live module run.
    pub(crate) plan: TypeMap,
    /// Kept for the current module run.
    pub(crate) module_run: TypeMap,
    /// The query outputs that this plan has cached.
    pub(crate) query_outputs: Vec<CachedQuery>,
}

impl ScopedMemory {
    /// Discards everything that is valid only within a plan.
    pub(crate) fn clear_plan_state(&mut self) {
        self.query_outputs.clear();
        self.plan.clear();
    }

    /// Exchanges everything that is valid only within a plan.
    pub(crate) fn swap_plan_state(&mut self, other: &mut ScopedMemory) {
        std::mem::swap(&mut self.query_outputs, &mut other.query_outputs);
        std::mem::swap(&mut self.plan, &mut other.plan);
    }
}

/// Stores at most one value of each type.
#[derive(Default)]
pub(crate) struct TypeMap(HashMap<TypeId, Box<dyn Any + Send>>);

impl TypeMap {
    /// Returns the stored value of type `T`, if there is one.
    pub(crate) fn get<T: Any + Send>(&self) -> Option<&T> {
        self.0.get(&TypeId::of::<T>())?.downcast_ref()
    }

    /// Returns the stored value of type `T` mutably, if there is one.
    pub(crate) fn get_mut<T: Any + Send>(&mut self) -> Option<&mut T> {
        self.0.get_mut(&TypeId::of::<T>())?.downcast_mut()
    }

    /// Returns the stored value of type `T`, inserting its default first if there is none.
    pub(crate) fn get_or_default<T: Any + Send + Default>(&mut self) -> &mut T {
        let slot = self.0.entry(TypeId::of::<T>()).or_insert_with(|| Box::<T>::default());
        match slot.downcast_mut() {
            Some(value) => value,
            None => unreachable!("each value is stored under its own type"),
        }
    }

    /// Stores a value, replacing any previous value of its type.
    pub(crate) fn set<T: Any + Send>(&mut self, value: T) {
        self.0.insert(TypeId::of::<T>(), Box::new(value));
    }

    /// Removes and returns the stored value of type `T`.
    pub(crate) fn take<T: Any + Send>(&mut self) -> Option<T> {
        let value = self.0.remove(&TypeId::of::<T>())?.downcast().ok()?;
        Some(*value)
    }

    /// Removes all values.
    pub(crate) fn clear(&mut self) {
        self.0.clear();
    }
}

#[cfg(test)]
mod tests {
    use super::TypeMap;

    #[test]
    fn one_value_of_each_type() {
        let mut memory = TypeMap::default();
        assert_eq!(memory.get::<u8>(), None);
        *memory.get_or_default::<u8>() += 1;
        memory.set("text".to_owned());
        memory.get_mut::<String>().expect("there").push('s');
        assert_eq!(
            (memory.get::<u8>(), memory.get::<String>().map(String::as_str)),
            (Some(&1), Some("texts"))
        );
        assert_eq!((memory.take::<u8>(), memory.take::<u8>()), (Some(1), None));
        memory.clear();
        assert_eq!(memory.get::<String>(), None);
    }
}
