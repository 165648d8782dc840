//! Random choices; from a seed the same ones that Python makes (MT19937, Matsumoto and Nishimura 1998).

use super::lists;
use super::select::items;
use crate::template::values::call_arguments::{Call, ValueFilter};
use crate::template::values::containers::list;
use crate::template::values::convert::argument;
use crate::template::values::errors::refuse;
use crate::template::values::frame::use_volatile;
use crate::template::values::integers;
use minijinja::value::ValueKind;
use minijinja::{Error, Value as JinjaValue};
use modules::value::Value;
use sha2::{Digest, Sha512};

pub(crate) const VALUE_FILTERS: &[(&str, ValueFilter)] = &[("random", |_, c| random(c)), ("shuffle", |_, c| shuffle(c))];

const SIZE: usize = 624;

/// Python's `random.Random`.
pub(crate) struct PythonRandom {
    state: [u32; SIZE],
    at: usize,
}

impl PythonRandom {
    /// Starts from a seed: a number counts as it is, anything else by its text and the text's SHA-512.
    pub(crate) fn seeded(seed: &Value) -> PythonRandom {
        let mut bytes = match integers::from_data(seed) {
            Some(integer) => integer.magnitude().to_bytes_be(),
            None => {
                let text = seed.to_string();
                [text.as_bytes(), &Sha512::digest(text.as_bytes())].concat()
            }
        };
        bytes.reverse();
        let word = |chunk: &[u8]| chunk.iter().rev().fold(0u32, |w, b| (w << 8) | u32::from(*b));
        let mut key: Vec<u32> = bytes.chunks(4).map(word).collect();
        while key.len() > 1 && key.last() == Some(&0) {
            key.pop();
        }
        PythonRandom::from_key(&key)
    }

    /// Starts from the keys of the system's hasher, which are random.
    pub(crate) fn unseeded() -> PythonRandom {
        use_volatile("a random value");
        use std::hash::{BuildHasher, Hasher};
        let word = || std::collections::hash_map::RandomState::new().build_hasher().finish() as u32;
        PythonRandom::from_key(&std::array::from_fn::<u32, 8, _>(|_| word()))
    }

    /// Seeds the generator as `init_by_array` of the MT19937 reference code does.
    fn from_key(key: &[u32]) -> PythonRandom {
        let mut s = [0u32; SIZE];
        s[0] = 19_650_218;
        for i in 1..SIZE {
            s[i] = 1_812_433_253u32.wrapping_mul(s[i - 1] ^ (s[i - 1] >> 30)).wrapping_add(i as u32);
        }
        let (mut i, mut j) = (1, 0);
        for _ in 0..SIZE.max(key.len()) {
            s[i] = (s[i] ^ (s[i - 1] ^ (s[i - 1] >> 30)).wrapping_mul(1_664_525)).wrapping_add(key[j]).wrapping_add(j as u32);
            i += 1;
            j = (j + 1) % key.len();
            if i >= SIZE {
                s[0] = s[SIZE - 1];
                i = 1;
            }
        }
        for _ in 0..SIZE - 1 {
            s[i] = (s[i] ^ (s[i - 1] ^ (s[i - 1] >> 30)).wrapping_mul(1_566_083_941)).wrapping_sub(i as u32);
            i += 1;
            if i >= SIZE {
                s[0] = s[SIZE - 1];
                i = 1;
            }
        }
        s[0] = 0x8000_0000;
        PythonRandom { state: s, at: SIZE }
    }

    /// Returns the next 32 random bits.
    fn word(&mut self) -> u32 {
        if self.at >= SIZE {
            for i in 0..SIZE {
                let y = (self.state[i] & 0x8000_0000) | (self.state[(i + 1) % SIZE] & 0x7fff_ffff);
                let odd = if y & 1 == 1 { 0x9908_b0df } else { 0 };
                self.state[i] = self.state[(i + 397) % SIZE] ^ (y >> 1) ^ odd;
            }
            self.at = 0;
        }
        let mut y = self.state[self.at];
        self.at += 1;
        y ^= y >> 11;
        y ^= (y << 7) & 0x9d2c_5680;
        y ^= (y << 15) & 0xefc6_0000;
        y ^ (y >> 18)
    }

    fn bits(&mut self, count: u32) -> u64 {
        if count <= 32 {
            return u64::from(self.word() >> (32 - count));
        }
        let low = u64::from(self.word());
        low | u64::from(self.word() >> (64 - count)) << 32
    }

    /// Returns a number below `bound`, which is above zero.
    pub(crate) fn below(&mut self, bound: u64) -> u64 {
        let count = u64::BITS - bound.max(1).leading_zeros();
        loop {
            let found = self.bits(count);
            if found < bound.max(1) {
                return found;
            }
        }
    }

    /// Returns a generator seeded from a filter's `seed` argument, or randomly if it has none.
    fn of(call: &Call) -> Result<PythonRandom, Error> {
        Ok(match call.by_name("seed").map(argument).transpose()? {
            None | Some(Value::Null) => PythonRandom::unseeded(),
            Some(seed) => PythonRandom::seeded(&seed),
        })
    }
}

fn random(call: &Call) -> Result<JinjaValue, Error> {
    let mut dice = PythonRandom::of(call)?;
    if call.value.kind() == ValueKind::Number {
        let end = i64::try_from(call.value.clone())?;
        let start = call.int(0, "start")?.unwrap_or(0);
        let step = call.int(1, "step")?.unwrap_or(1).max(1);
        let count = u64::try_from((end - start + step - 1) / step).unwrap_or(0);
        if count == 0 {
            return Err(refuse("there is no number to choose from"));
        }
        return Ok(JinjaValue::from(start + step * dice.below(count) as i64));
    }
    if call.data(0, "start")?.is_some_and(|v| v.truthy()) || call.data(1, "step")?.is_some_and(|v| v.truthy()) {
        return Err(refuse("start and step can only be used with integer values"));
    }
    if !matches!(call.value.kind(), ValueKind::Seq | ValueKind::Iterable | ValueKind::String | ValueKind::Map) {
        return Err(refuse("random can only be used on sequences and integers"));
    }
    let mut items = items(&call.value)?;
    if items.is_empty() {
        return Ok(lists::nothing_of("random", "random"));
    }
    let chosen = dice.below(items.len() as u64) as usize;
    Ok(items.swap_remove(chosen))
}

fn shuffle(call: &Call) -> Result<JinjaValue, Error> {
    let mut dice = PythonRandom::of(call)?;
    if !matches!(call.value.kind(), ValueKind::Seq | ValueKind::Iterable | ValueKind::String) {
        return Ok(call.value.clone());
    }
    let mut items = items(&call.value)?;
    for i in (1..items.len()).rev() {
        items.swap(i, dice.below(i as u64 + 1) as usize);
    }
    Ok(list(items))
}
