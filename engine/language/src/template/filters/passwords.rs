//! Password hashes in `/etc/shadow` format, for `password_hash` and the password lookup's `encrypt`
//! option.

use super::containers::random::PythonRandom;
use crate::template::scope::volatile::are_volatile_values_constant;
use crate::template::values::call_arguments::{self, DataFilter};
use crate::template::values::errors::template_error;
use crate::template::values::frame::record_volatile_use;
use crate::template::values::limits;
use base64::Engine;
use formats::crypt::{self, BCRYPT_BASE64, Sha};
use minijinja::Error;
use protocol::byte_text;
use protocol::value::Value;

pub(crate) const FILTERS: &[(&str, DataFilter)] = &[("password_hash", |v, c| {
    let scheme = Scheme::from_name(&c.text(0, "hashtype")?.unwrap_or_else(|| "sha512".into()))?;
    if let Some(size) = c.data(2, "salt_size")?.filter(|s| *s != Value::Null)
        && call_arguments::to_int(&size).is_none()
    {
        return Err(template_error(format!("salt_size must be an integer, not {size}")));
    }
    let salt = c.text(1, "salt")?.filter(|s| !s.is_empty());
    let salt = salt.map_or_else(|| scheme.random_salt(), Ok)?;
    let rounds = c.int(3, "rounds")?;
    let ident = c.text(4, "ident")?;
    let password = v.to_string();
    Ok(hash_password(scheme, &password, &salt, rounds, ident.as_deref())?.into())
})];

/// A password hashing scheme.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Scheme {
    Md5,
    Sha256,
    Sha512,
    Bcrypt,
}

impl Scheme {
    /// Looks up a scheme by its name in either the filter or the lookup.
    pub(crate) fn from_name(name: &str) -> Result<Scheme, Error> {
        Ok(match name {
            "md5" | "md5_crypt" => Scheme::Md5,
            "sha256" | "sha256_crypt" => Scheme::Sha256,
            "sha512" | "sha512_crypt" => Scheme::Sha512,
            "blowfish" | "bcrypt" => Scheme::Bcrypt,
            other => {
                return Err(template_error(format!(
                    "{other} is not in the list of supported passlib algorithms: md5, blowfish, sha256, sha512"
                )));
            }
        })
    }

    fn salt_length(self) -> usize {
        match self {
            Scheme::Md5 => 8,
            Scheme::Sha256 | Scheme::Sha512 => 16,
            Scheme::Bcrypt => 22,
        }
    }

    /// Generates a random salt.
    pub(crate) fn random_salt(self) -> Result<String, Error> {
        record_volatile_use("a random salt");
        if are_volatile_values_constant() {
            return Ok(".".repeat(self.salt_length()));
        }
        let text = BCRYPT_BASE64.encode(random_bytes::<16>()?);
        Ok(text[..self.salt_length()].to_owned())
    }
}

/// Returns a password's crypt(3) hash, which is deterministic for a given salt, rounds and bcrypt
/// `ident`. Fails if any of these is invalid.
pub(crate) fn hash_password(
    scheme: Scheme,
    password: &str,
    salt: &str,
    rounds: Option<i64>,
    ident: Option<&str>,
) -> Result<String, Error> {
    let max_length = scheme.salt_length();
    if !salt.bytes().all(|b| b.is_ascii_alphanumeric() || b"./".contains(&b)) {
        return Err(template_error(
            "Could not hash the secret: the salt may contain only letters, digits, `.` and `/`",
        ));
    }
    if salt.len() > max_length || (scheme == Scheme::Bcrypt && salt.len() != max_length) {
        let qualifier = if scheme == Scheme::Bcrypt { "exactly" } else { "at most" };
        return Err(template_error(format!(
            "Could not hash the secret: the salt must have {qualifier} {max_length} characters, but has {}",
            salt.len()
        )));
    }
    let checked_rounds = |range: std::ops::RangeInclusive<u32>, default: u32| match rounds {
        None => Ok(default),
        Some(requested) => {
            u32::try_from(requested).ok().filter(|r| range.contains(r)).ok_or_else(|| {
                template_error(format!(
                    "Could not hash the secret: the rounds must be {} to {}, not {requested}",
                    range.start(),
                    range.end()
                ))
            })
        }
    };
    let password = byte_text::to_raw_bytes(password);
    let sha = |algorithm, default_rounds| {
        let rounds = checked_rounds(1000..=999_999_999, default_rounds)?;
        crypt::sha(algorithm, &password, salt, rounds)
            .ok_or_else(|| template_error("Could not hash the secret: the rounds are invalid"))
    };
    match scheme {
        Scheme::Md5 => Ok(crypt::md5("1", &password, salt)),
        Scheme::Sha256 => sha(Sha::Sha256, 535_000),
        Scheme::Sha512 => sha(Sha::Sha512, 656_000),
        Scheme::Bcrypt => {
            bcrypt(&password, salt, checked_rounds(4..=31, 12)?, ident.unwrap_or("2b"))
        }
    }
}

fn bcrypt(password: &[u8], salt: &str, rounds: u32, ident: &str) -> Result<String, Error> {
    if !matches!(ident, "2a" | "2b" | "2y") {
        return Err(template_error(format!(
            "unknown bcrypt variant `{ident}`; expected 2a, 2b or 2y"
        )));
    }
    let salt = crypt::bcrypt_salt(salt)
        .ok_or_else(|| template_error("the salt is not 22 characters of bcrypt's base64"))?;
    Ok(crypt::bcrypt(ident, password, salt, rounds))
}

fn random_bytes<const N: usize>() -> Result<[u8; N], Error> {
    formats::random::bytes().map_err(|e| template_error(format!("cannot read random bytes: {e}")))
}

/// Generates a random password of `length` characters from an alphabet. The result is deterministic
/// if a seed is given.
pub(crate) fn generate_password(
    alphabet: &[char],
    length: usize,
    seed: Option<&Value>,
) -> Result<String, Error> {
    if alphabet.is_empty() {
        return Err(template_error("the character set for the password is empty"));
    }
    limits::check_item_count(length)?;
    let Some(seed) = seed else { return random_password(alphabet, length) };
    let mut rng = PythonRandom::seeded(seed);
    Ok((0..length).map(|_| alphabet[rng.random_below(alphabet.len() as u64) as usize]).collect())
}

/// Generates a password of `length` characters from an alphabet.
fn random_password(alphabet: &[char], length: usize) -> Result<String, Error> {
    record_volatile_use("a random password");
    let limit = u32::MAX - u32::MAX % alphabet.len() as u32;
    let mut out = Vec::with_capacity(length);
    while out.len() < length {
        let word = u32::from_ne_bytes(random_bytes()?);
        if word < limit {
            out.push(alphabet[word as usize % alphabet.len()]);
        }
    }
    Ok(out.into_iter().collect())
}
