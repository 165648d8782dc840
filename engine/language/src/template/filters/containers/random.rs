//! Random filters. Given a seed, they produce the same results as Python (MT19937, Matsumoto and
//! Nishimura 1998).

use super::lists;
use crate::template::scope::volatile::are_volatile_values_constant;
use crate::template::values::call_arguments::{Call, ValueFilter};
use crate::template::values::containers::list;
use crate::template::values::errors::template_error;
use crate::template::values::frame::record_volatile_use;
use crate::template::values::integers;
use crate::template::values::sequences::items;
use minijinja::value::ValueKind;
use minijinja::{Error, Value as JinjaValue};
use num_bigint::{BigInt, BigUint};
use num_integer::Integer;
use num_traits::{Float, Zero};
use protocol::value::Value;
use sha2::{Digest, Sha512};

pub(crate) const VALUE_FILTERS: &[(&str, ValueFilter)] =
    &[("random", |_, c| random(c)), ("shuffle", |_, c| shuffle(c))];

const STATE_WORDS: usize = 624;

/// Returns Python's hash of a float, as an unsigned number: the float's value modulo the prime
/// 2^61 - 1.
fn float_hash(float: f64) -> u64 {
    let (mantissa, exponent, sign) = float.integer_decode();
    let remainder = ((u128::from(mantissa) << exponent.rem_euclid(61)) % ((1 << 61) - 1)) as i64;
    // Python reserves -1 for errors.
    match remainder * i64::from(sign) {
        -1 => -2_i64,
        hash => hash,
    }
    .cast_unsigned()
}

/// Python's `random.Random`.
pub(crate) struct PythonRandom {
    state: [u32; STATE_WORDS],
    next_word: usize,
}

impl PythonRandom {
    /// Creates a seeded generator. A number is used directly; any other value is converted to a
    /// string followed by its SHA-512 digest.
    pub(crate) fn seeded(seed: &Value) -> PythonRandom {
        let number = if let Value::Float(float) = seed {
            Some(float_hash(*float).into())
        } else {
            integers::from_data(seed)
        };
        let mut bytes = match number {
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

    /// Creates a generator seeded from the random keys of the standard library's hasher.
    pub(crate) fn unseeded() -> PythonRandom {
        record_volatile_use("a random value");
        if are_volatile_values_constant() {
            return PythonRandom::from_key(&[0]);
        }
        use std::hash::{BuildHasher, Hasher};
        let word = || std::collections::hash_map::RandomState::new().build_hasher().finish() as u32;
        PythonRandom::from_key(&std::array::from_fn::<u32, 8, _>(|_| word()))
    }

    /// Seeds the generator as `init_by_array` of the MT19937 reference code does.
    fn from_key(key: &[u32]) -> PythonRandom {
        let mut s = [0u32; STATE_WORDS];
        s[0] = 19_650_218;
        for i in 1..STATE_WORDS {
            s[i] =
                1_812_433_253u32.wrapping_mul(s[i - 1] ^ (s[i - 1] >> 30)).wrapping_add(i as u32);
        }
        let (mut i, mut j) = (1, 0);
        for _ in 0..STATE_WORDS.max(key.len()) {
            s[i] = (s[i] ^ (s[i - 1] ^ (s[i - 1] >> 30)).wrapping_mul(1_664_525))
                .wrapping_add(key[j])
                .wrapping_add(j as u32);
            i += 1;
            j = (j + 1) % key.len();
            if i >= STATE_WORDS {
                s[0] = s[STATE_WORDS - 1];
                i = 1;
            }
        }
        for _ in 0..STATE_WORDS - 1 {
            s[i] = (s[i] ^ (s[i - 1] ^ (s[i - 1] >> 30)).wrapping_mul(1_566_083_941))
                .wrapping_sub(i as u32);
            i += 1;
            if i >= STATE_WORDS {
                s[0] = s[STATE_WORDS - 1];
                i = 1;
            }
        }
        s[0] = 0x8000_0000;
        PythonRandom { state: s, next_word: STATE_WORDS }
    }

    /// Returns the next 32 random bits.
    fn next_u32(&mut self) -> u32 {
        if self.next_word >= STATE_WORDS {
            for i in 0..STATE_WORDS {
                let y = (self.state[i] & 0x8000_0000)
                    | (self.state[(i + 1) % STATE_WORDS] & 0x7fff_ffff);
                let odd = if y & 1 == 1 { 0x9908_b0df } else { 0 };
                self.state[i] = self.state[(i + 397) % STATE_WORDS] ^ (y >> 1) ^ odd;
            }
            self.next_word = 0;
        }
        let mut y = self.state[self.next_word];
        self.next_word += 1;
        y ^= y >> 11;
        y ^= (y << 7) & 0x9d2c_5680;
        y ^= (y << 15) & 0xefc6_0000;
        y ^ (y >> 18)
    }

    /// Returns a random number less than `bound`, which must be positive.
    pub(crate) fn random_below(&mut self, bound: u64) -> u64 {
        self.big_integer_below(&bound.max(1).into()).iter_u64_digits().next().unwrap_or(0)
    }

    fn big_integer_below(&mut self, bound: &BigUint) -> BigUint {
        let bits = bound.bits();
        loop {
            // The least significant word is drawn first. Only the high bits of the last word are
            // used.
            let found = BigUint::new(
                (0..bits)
                    .step_by(32)
                    .map(|drawn| self.next_u32() >> (drawn + 32).saturating_sub(bits))
                    .collect(),
            );
            if found < *bound {
                return found;
            }
        }
    }

    /// Returns a generator seeded from a filter's `seed` argument, or randomly if it has none.
    fn from_seed_argument(call: &Call, position: usize) -> Result<PythonRandom, Error> {
        Ok(match call.data(position, "seed")? {
            None | Some(Value::Null) => PythonRandom::unseeded(),
            Some(seed) => PythonRandom::seeded(&seed),
        })
    }
}

fn random(call: &Call) -> Result<JinjaValue, Error> {
    let mut rng = PythonRandom::from_seed_argument(call, 2)?;
    if let Some(end) =
        integers::from_jinja(&call.value).or_else(|| call.value.as_i64().map(BigInt::from))
    {
        let start = match call
            .positional
            .first()
            .or(call.keyword_arg("start"))
            .and_then(integers::from_jinja)
        {
            Some(start) => start,
            None => call.int(0, "start")?.unwrap_or(0).into(),
        };
        let step = BigInt::from(call.int(1, "step")?.filter(|step| *step != 0).unwrap_or(1));
        let count =
            Integer::div_ceil(&(end - &start), &step).to_biguint().filter(|count| !count.is_zero());
        let count = count.ok_or_else(|| template_error("the range to choose from is empty"))?;
        return integers::to_jinja(start + step * BigInt::from(rng.big_integer_below(&count)));
    }
    if call.data(0, "start")?.is_some_and(|v| v.truthy())
        || call.data(1, "step")?.is_some_and(|v| v.truthy())
    {
        return Err(template_error("start and step can only be used with integer values"));
    }
    if !matches!(
        call.value.kind(),
        ValueKind::Seq | ValueKind::Iterable | ValueKind::String | ValueKind::Map
    ) {
        return Err(template_error("random can only be used on sequences and integers"));
    }
    let mut items = items(&call.value)?;
    if items.is_empty() {
        return Ok(lists::empty_list_undefined("random", "random"));
    }
    let chosen = rng.random_below(items.len() as u64) as usize;
    Ok(items.swap_remove(chosen))
}

fn shuffle(call: &Call) -> Result<JinjaValue, Error> {
    let mut rng = PythonRandom::from_seed_argument(call, 0)?;
    if !matches!(
        call.value.kind(),
        ValueKind::Seq | ValueKind::Iterable | ValueKind::String | ValueKind::Map
    ) {
        return Ok(call.value.clone());
    }
    let mut items = items(&call.value)?;
    for i in (1..items.len()).rev() {
        items.swap(i, rng.random_below(i as u64 + 1) as usize);
    }
    Ok(list(items))
}
