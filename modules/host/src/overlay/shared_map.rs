//! Sorted collections whose clones share their entries. A plan clones its overlay before most tasks,
//! so copying every entry would make its time quadratic in the number of tasks.

use super::key_order::MapKey;
use std::borrow::Borrow;
use std::ops::RangeFrom;
use std::sync::Arc;

/// The number of entries at which a chunk is split. A write to a clone copies one chunk.
const CHUNK_CAPACITY: usize = 64;

/// A copy-on-write map with the methods of `BTreeMap`.
#[derive(Debug, Clone)]
pub(crate) struct SharedMap<K, V> {
    /// The entries in ascending order. No chunk is empty.
    chunks: Arc<Vec<Chunk<K, V>>>,
    len: usize,
}

type Chunk<K, V> = Arc<Vec<(K, V)>>;

#[derive(Clone, Copy)]
struct Position {
    chunk: usize,
    offset: usize,
}

impl<K, V> Default for SharedMap<K, V> {
    fn default() -> Self {
        SharedMap { chunks: Arc::default(), len: 0 }
    }
}

impl<K: MapKey + Clone, V: Clone> SharedMap<K, V> {
    pub(crate) fn len(&self) -> usize {
        self.len
    }

    pub(crate) fn is_empty(&self) -> bool {
        self.len == 0
    }

    /// Returns the position of a key, or as an error the position at which to insert it.
    fn search<Q: MapKey + ?Sized>(&self, key: &Q) -> Result<Position, Position>
    where
        K: Borrow<Q>,
    {
        let Some(later) = self.chunks.get(1..) else {
            return Err(Position { chunk: 0, offset: 0 });
        };
        let compare = |entry: &(K, V)| Q::compare(entry.0.borrow(), key);
        let chunk = later.partition_point(|entries| compare(&entries[0]).is_le());
        let position = |offset| Position { chunk, offset };
        self.chunks[chunk].binary_search_by(compare).map(position).map_err(position)
    }

    fn chunk_mut(&mut self, index: usize) -> &mut Vec<(K, V)> {
        Arc::make_mut(&mut Arc::make_mut(&mut self.chunks)[index])
    }

    pub(crate) fn contains_key<Q: MapKey + ?Sized>(&self, key: &Q) -> bool
    where
        K: Borrow<Q>,
    {
        self.search(key).is_ok()
    }

    pub(crate) fn get<Q: MapKey + ?Sized>(&self, key: &Q) -> Option<&V>
    where
        K: Borrow<Q>,
    {
        self.search(key).ok().map(|at| &self.chunks[at.chunk][at.offset].1)
    }

    pub(crate) fn get_mut<Q: MapKey + ?Sized>(&mut self, key: &Q) -> Option<&mut V>
    where
        K: Borrow<Q>,
    {
        let at = self.search(key).ok()?;
        Some(&mut self.chunk_mut(at.chunk)[at.offset].1)
    }

    pub(crate) fn insert(&mut self, key: K, value: V) -> Option<V> {
        let at = match self.search(&key) {
            Ok(at) => {
                return Some(std::mem::replace(&mut self.chunk_mut(at.chunk)[at.offset].1, value));
            }
            Err(at) => at,
        };
        if self.is_empty() {
            Arc::make_mut(&mut self.chunks).push(Arc::default());
        }
        self.len += 1;
        let entries = self.chunk_mut(at.chunk);
        entries.insert(at.offset, (key, value));
        if entries.len() == CHUNK_CAPACITY {
            let upper_half = entries.split_off(CHUNK_CAPACITY / 2);
            entries.shrink_to_fit();
            Arc::make_mut(&mut self.chunks).insert(at.chunk + 1, Arc::new(upper_half));
        }
        None
    }

    pub(crate) fn extend(&mut self, entries: impl IntoIterator<Item = (K, V)>) {
        for (key, value) in entries {
            self.insert(key, value);
        }
    }

    pub(crate) fn remove<Q: MapKey + ?Sized>(&mut self, key: &Q) -> Option<V>
    where
        K: Borrow<Q>,
    {
        let at = self.search(key).ok()?;
        let (_, value) = self.chunk_mut(at.chunk).remove(at.offset);
        self.len -= 1;
        if self.chunks[at.chunk].is_empty() {
            Arc::make_mut(&mut self.chunks).remove(at.chunk);
        }
        Some(value)
    }

    /// Removes the consecutive keys from `start` on that satisfy a predicate, and returns them.
    pub(crate) fn remove_while(&mut self, start: K, predicate: impl Fn(&K) -> bool) -> Vec<K> {
        let later = self.range(start..).map(|(key, _)| key.clone());
        let keys: Vec<K> = later.take_while(predicate).collect();
        for key in &keys {
            self.remove(key);
        }
        keys
    }

    pub(crate) fn iter(&self) -> impl Iterator<Item = (&K, &V)> {
        self.iter_from(Position { chunk: 0, offset: 0 })
    }

    pub(crate) fn keys(&self) -> impl Iterator<Item = &K> {
        self.iter().map(|(key, _)| key)
    }

    pub(crate) fn range(&self, keys: RangeFrom<K>) -> impl Iterator<Item = (&K, &V)> {
        let (Ok(start) | Err(start)) = self.search(&keys.start);
        self.iter_from(start)
    }

    fn iter_from(&self, start: Position) -> impl Iterator<Item = (&K, &V)> {
        let entries = self.chunks[start.chunk..].iter().flat_map(|chunk| chunk.iter());
        entries.skip(start.offset).map(|(key, value)| (key, value))
    }
}

/// A copy-on-write set with the methods of `BTreeSet`.
#[derive(Debug, Clone, Default)]
pub(crate) struct SharedSet<K>(pub(super) SharedMap<K, ()>);

impl<K: MapKey + Clone> SharedSet<K> {
    pub(crate) fn is_empty(&self) -> bool {
        self.0.is_empty()
    }

    pub(crate) fn contains<Q: MapKey + ?Sized>(&self, key: &Q) -> bool
    where
        K: Borrow<Q>,
    {
        self.0.contains_key(key)
    }

    pub(crate) fn insert(&mut self, key: K) {
        if !self.contains(&key) {
            self.0.insert(key, ());
        }
    }

    pub(crate) fn extend(&mut self, keys: impl IntoIterator<Item = K>) {
        keys.into_iter().for_each(|key| self.insert(key));
    }

    pub(crate) fn remove(&mut self, key: &K) {
        self.0.remove(key);
    }

    pub(crate) fn iter(&self) -> impl Iterator<Item = &K> {
        self.0.keys()
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use std::collections::BTreeMap;

    #[test]
    fn a_map_and_its_clones_behave_like_separate_btree_maps() {
        let (mut map, mut model) = (SharedMap::default(), BTreeMap::new());
        let (mut snapshots, mut random) = (Vec::new(), 1_u32);
        for round in 0..6000 {
            random = random.wrapping_mul(1_664_525).wrapping_add(1_013_904_223);
            let key = (random >> 16) as usize % 700;
            match round % 5 {
                0 => assert_eq!(map.remove(&key), model.remove(&key)),
                1 => map
                    .get_mut(&key)
                    .into_iter()
                    .chain(model.get_mut(&key))
                    .for_each(|value| *value += 1),
                _ => assert_eq!(map.insert(key, round), model.insert(key, round)),
            }
            assert_eq!((map.len(), map.get(&key)), (model.len(), model.get(&key)));
            assert!(map.range(key..).take(3).eq(model.range(key..).take(3)));
            if round % 1000 == 999 {
                snapshots.push((map.clone(), model.clone()));
                let removed = if snapshots.len() == 3 { 0..700 } else { key..key + 200 };
                map.remove_while(removed.start, |key| removed.contains(key));
                model.retain(|key, _| !removed.contains(key));
            }
        }
        assert!(snapshots.iter().all(|(map, model)| map.iter().eq(model)));
    }

    #[test]
    fn a_write_to_a_clone_copies_one_chunk() {
        let (mut map, value) = (SharedMap::default(), Arc::new(()));
        map.extend((0..1000_usize).map(|key| (key, value.clone())));
        let mut clone = map.clone();
        clone.remove(&500);
        assert!(Arc::strong_count(&value) <= map.len() + CHUNK_CAPACITY);
    }
}
