//! The hashes of crypt(3): MD5 (Kamp 1994) and SHA-2 (Drepper, "Unix crypt using SHA-256 and
//! SHA-512", 2008).

use md5::{Digest, Md5};
use protocol::byte_text;
use ring::digest::{Algorithm, Context};

const ALPHABET: &[u8; 64] = b"./0123456789ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz";

/// The number of rounds of a SHA-2 hash without a `rounds=` field.
const IMPLICIT_ROUNDS: u32 = 5000;

/// Appends `count` characters of crypt's base64 for three bytes, lowest bits first.
fn push_base64(out: &mut String, bytes: [u8; 3], count: usize) {
    let mut word = u32::from(bytes[0]) << 16 | u32::from(bytes[1]) << 8 | u32::from(bytes[2]);
    for _ in 0..count {
        out.push(char::from(ALPHABET[(word & 63) as usize]));
        word >>= 6;
    }
}

fn md5_digest(parts: &[&[u8]]) -> Vec<u8> {
    Md5::digest(parts.concat()).to_vec()
}

/// Repeats the bytes up to exactly `length`.
fn repeat_to_length(bytes: &[u8], length: usize) -> Vec<u8> {
    bytes.iter().copied().cycle().take(length).collect()
}

/// Computes a `$5$` (SHA-256) or `$6$` (SHA-512) hash.
///
/// The default is 656,000 rounds. `ring` has no generic code, so this is fast even if this crate is
/// built without optimisation.
pub(crate) fn sha(
    algorithm: &'static Algorithm,
    ident: &str,
    password: &str,
    salt: &str,
    rounds: u32,
) -> String {
    let digest = |bytes: &[u8]| ring::digest::digest(algorithm, bytes);
    let (key, salt_bytes) = (&byte_text::to_raw_bytes(password)[..], salt.as_bytes());
    let b = digest(&[key, salt_bytes, key].concat());
    let mut start = [key, salt_bytes, &repeat_to_length(b.as_ref(), key.len())].concat();
    let mut length = key.len();
    while length > 0 {
        start.extend_from_slice(if length & 1 == 1 { b.as_ref() } else { key });
        length >>= 1;
    }
    let mut a = digest(&start);
    let p = repeat_to_length(digest(&key.repeat(key.len())).as_ref(), key.len());
    let s = repeat_to_length(
        digest(&salt_bytes.repeat(16 + usize::from(a.as_ref()[0]))).as_ref(),
        salt.len(),
    );
    for round in 0..rounds {
        let (first, last) =
            if round & 1 == 1 { (&p[..], a.as_ref()) } else { (a.as_ref(), &p[..]) };
        let mut hash = Context::new(algorithm);
        hash.update(first);
        if round % 3 != 0 {
            hash.update(&s);
        }
        if round % 7 != 0 {
            hash.update(&p);
        }
        hash.update(last);
        a = hash.finish();
    }
    let a = a.as_ref();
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
    out
}

/// Computes a `$1$` (MD5) hash.
pub(crate) fn md5(password: &str, salt: &str) -> String {
    let (key, salt_bytes) = (&byte_text::to_raw_bytes(password)[..], salt.as_bytes());
    let b = md5_digest(&[key, salt_bytes, key]);
    let mut start = [key, b"$1$", salt_bytes, &repeat_to_length(&b, key.len())].concat();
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
    let mut out = format!("$1${salt}$");
    for (i, j, k) in [(0, 6, 12), (1, 7, 13), (2, 8, 14), (3, 9, 15), (4, 10, 5)] {
        push_base64(&mut out, [a[i], a[j], a[k]], 4);
    }
    push_base64(&mut out, [0, 0, a[11]], 2);
    out
}
