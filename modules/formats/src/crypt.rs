//! The password hashes of crypt(3).

use base64::Engine;
use base64::engine::GeneralPurpose;
use base64::engine::general_purpose::NO_PAD;
use md5::{Digest, Md5};

const ALPHABET: &[u8; 64] = b"./0123456789ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz";

/// The number of rounds of a SHA-2 hash without a `rounds=` field.
pub const IMPLICIT_ROUNDS: u32 = 5000;

/// bcrypt's base64. 22 characters encode 16 bytes, plus four bits that are ignored.
pub const BCRYPT_BASE64: GeneralPurpose =
    GeneralPurpose::new(&base64::alphabet::BCRYPT, NO_PAD.with_decode_allow_trailing_bits(true));

/// Appends `count` characters of crypt's base64 for three bytes, lowest bits first.
fn push_base64(out: &mut String, bytes: [u8; 3], count: usize) {
    let mut word = u32::from(bytes[0]) << 16 | u32::from(bytes[1]) << 8 | u32::from(bytes[2]);
    for _ in 0..count {
        out.push(char::from(ALPHABET[(word & 63) as usize]));
        word >>= 6;
    }
}

/// The digest of a `$5$` or `$6$` hash.
#[derive(Debug, Clone, Copy)]
#[expect(missing_docs, reason = "the names are self-explanatory")]
pub enum Sha {
    Sha256,
    Sha512,
}

/// Computes a `$5$` or `$6$` hash. Returns `None` if `rounds` is not from 1,000 to 999,999,999.
pub fn sha(algorithm: Sha, password: &[u8], salt: &str, rounds: u32) -> Option<String> {
    // The crate's own formatter would encode the salt again, and always write the rounds.
    let (parameters, salt_bytes) = (sha_crypt::Params::new(rounds).ok()?, salt.as_bytes());
    let (ident, a) = match algorithm {
        Sha::Sha256 => (5, sha_crypt::sha256_crypt(password, salt_bytes, parameters).to_vec()),
        Sha::Sha512 => (6, sha_crypt::sha512_crypt(password, salt_bytes, parameters).to_vec()),
    };
    let mut out = match rounds {
        IMPLICIT_ROUNDS => format!("${ident}${salt}$"),
        _ => format!("${ident}$rounds={rounds}${salt}$"),
    };
    // Each group takes one byte from each third of the digest, and their order rotates from group
    // to group.
    let third = a.len() / 3;
    let rotation = if a.len() == 64 { 1 } else { 2 };
    for i in 0..third {
        let bytes = [a[i], a[i + third], a[i + 2 * third]];
        let shift = i * rotation % 3;
        push_base64(&mut out, [bytes[shift], bytes[(shift + 1) % 3], bytes[(shift + 2) % 3]], 4);
    }
    match a.len() {
        64 => push_base64(&mut out, [0, 0, a[63]], 2),
        _ => push_base64(&mut out, [0, a[31], a[30]], 3),
    }
    Some(out)
}

/// Computes a bcrypt hash of the variant `ident`, such as `2b`. `cost` must be from 4 to 31.
pub fn bcrypt(ident: &str, password: &[u8], salt: [u8; 16], cost: u32) -> String {
    let key: Vec<u8> = password.iter().copied().chain([0]).take(72).collect();
    let checksum = BCRYPT_BASE64.encode(&bcrypt::bcrypt(cost, salt, &key)[..23]);
    format!("${ident}${cost:02}${}{checksum}", BCRYPT_BASE64.encode(salt))
}

/// Decodes the 22 characters of a bcrypt salt.
pub fn bcrypt_salt(text: &str) -> Option<[u8; 16]> {
    BCRYPT_BASE64.decode(text).ok()?.try_into().ok()
}

/// Returns whether a password has this hash, or `None` if the hash is of no known scheme.
pub fn verify(password: &[u8], hash: &str) -> Option<bool> {
    let fields: Vec<&str> = hash.strip_prefix('$')?.split('$').collect();
    let sha_of = |ident| if ident == "5" { Sha::Sha256 } else { Sha::Sha512 };
    let computed = match fields[..] {
        [ident @ ("1" | "apr1"), salt, _] => md5(ident, password, salt),
        [ident @ ("5" | "6"), salt, _] => sha(sha_of(ident), password, salt, IMPLICIT_ROUNDS)?,
        [ident @ ("5" | "6"), rounds, salt, _] => {
            sha(sha_of(ident), password, salt, rounds.strip_prefix("rounds=")?.parse().ok()?)?
        }
        [ident @ ("2a" | "2b" | "2y"), cost, rest] => {
            // Apache's `htpasswd` has the same limits. A higher cost could take days.
            let cost = cost.parse().ok().filter(|cost| (4..=17).contains(cost))?;
            let (salt, checksum) = rest.split_at_checked(22)?;
            let computed = bcrypt(ident, password, bcrypt_salt(salt)?, cost);
            return Some(checksum.len() == 31 && computed.ends_with(checksum));
        }
        _ => return None,
    };
    Some(computed.rsplit('$').next() == fields.last().copied())
}

fn md5_digest(parts: &[&[u8]]) -> Vec<u8> {
    Md5::digest(parts.concat()).to_vec()
}

/// Computes an MD5 hash (Kamp 1994). `ident` is `1`, or `apr1` for Apache's variant.
pub fn md5(ident: &str, key: &[u8], salt: &str) -> String {
    let (prefix, salt_bytes) = (format!("${ident}$"), salt.as_bytes());
    let b = md5_digest(&[key, salt_bytes, key]);
    let mut start = [key, prefix.as_bytes(), salt_bytes].concat();
    start.extend(b.iter().cycle().take(key.len()));
    let mut length = key.len();
    while length > 0 {
        start.push(if length & 1 == 1 { 0 } else { key[0] });
        length >>= 1;
    }
    let mut a = md5_digest(&[&start]);
    for round in 0..1000 {
        let (first, last): (&[u8], &[u8]) = if round & 1 == 1 { (key, &a) } else { (&a, key) };
        let salted: &[u8] = if round % 3 == 0 { &[] } else { salt_bytes };
        let keyed: &[u8] = if round % 7 == 0 { &[] } else { key };
        a = md5_digest(&[first, salted, keyed, last]);
    }
    let mut out = format!("{prefix}{salt}$");
    for (i, j, k) in [(0, 6, 12), (1, 7, 13), (2, 8, 14), (3, 9, 15), (4, 10, 5)] {
        push_base64(&mut out, [a[i], a[j], a[k]], 4);
    }
    push_base64(&mut out, [0, 0, a[11]], 2);
    out
}

#[cfg(test)]
mod tests {
    use super::verify;

    #[test]
    fn hashes_of_openssl_and_crypt_are_verified() {
        for hash in [
            "$1$salt$PO1.V1FGUM0xX8wYGMTqm0",
            "$apr1$salt$iVIDSxB4rXUL1Pu5Feo9r/",
            "$5$salt$ZUcDgSKtjnKXhMbU8x7o1xbC9AU.l4XplIkLvuQuQDA",
            "$6$rounds=1234$salt$T2TyIWx0mEQfJgkLwv5r9h5mYuNImMPrpTdY1vpFequIPXMZn4zyDrYFH9h.hrqM0wiNzt64wp4aSqaEiBj0H.",
            "$2a$05$CCCCCCCCCCCCCCCCCCCCC.E5YPO9kmyuRGyh0XouQYb4YMJKvyOeW",
        ] {
            assert_eq!((verify(b"U*U", hash), verify(b"U*V", hash)), (Some(true), Some(false)));
        }
        assert_eq!(verify(b"U*U", "$y$j9T$salt$x"), None);
    }
}
