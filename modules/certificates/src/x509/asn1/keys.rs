//! Parses the components of public and private keys.

use crate::x509::asn1::decode::{
    BIT_STRING, DerReader, Element, INTEGER, OCTET_STRING, OID, SEQUENCE, bit_length, colon_hex,
    decode_unsigned_integer, encode_pem,
};
use formats::digest;
use protocol::value::Value;
use shake::Shake128;
use shake::Shake256;
use shake::digest::{ExtendableOutput, Update};

/// Elliptic curves: OID, name and size in bits.
const CURVES: &[(&str, &str, i64)] = &[
    ("1.2.840.10045.3.1.1", "secp192r1", 192),
    ("1.2.840.10045.3.1.7", "secp256r1", 256),
    ("1.3.132.0.10", "secp256k1", 256),
    ("1.3.132.0.33", "secp224r1", 224),
    ("1.3.132.0.34", "secp384r1", 384),
    ("1.3.132.0.35", "secp521r1", 521),
    ("1.3.36.3.3.2.8.1.1.7", "brainpoolP256r1", 256),
    ("1.3.36.3.3.2.8.1.1.11", "brainpoolP384r1", 384),
    ("1.3.36.3.3.2.8.1.1.13", "brainpoolP512r1", 512),
];

/// A public key in `SubjectPublicKeyInfo` form (RFC 5280, section 4.1.2.7).
pub(crate) struct PublicKey<'a> {
    der: &'a [u8],
    algorithm: String,
    parameters: Option<Element<'a>>,
    /// The raw key data.
    pub key_bytes: &'a [u8],
}

impl<'a> PublicKey<'a> {
    /// Parses a SubjectPublicKeyInfo element. Returns `None` if it is malformed.
    pub(crate) fn of(key: &Element<'a>) -> Option<PublicKey<'a>> {
        let mut reader = key.children();
        let mut algorithm = reader.take_if(SEQUENCE)?.children();
        let (oid, parameters) = (algorithm.take_if(OID)?.oid(), algorithm.next());
        Some(PublicKey {
            der: key.encoded,
            algorithm: oid,
            parameters,
            key_bytes: reader.take_if(BIT_STRING)?.bit_string_bytes(),
        })
    }

    /// Returns the key type: `RSA`, `ECC` and so on.
    pub(crate) fn key_type(&self) -> String {
        key_type_for_oid(&self.algorithm)
    }

    pub(crate) fn to_pem(&self) -> String {
        encode_pem("PUBLIC KEY", self.der)
    }

    pub(crate) fn fingerprints(&self) -> Value {
        fingerprints(self.der)
    }

    /// Returns the key's public parameters as a map (`modulus`, `exponent`, `curve` …): empty for
    /// types other than RSA, DSA and ECC, null if the key is malformed.
    pub(crate) fn public_parameters(&self) -> Value {
        let integers = |reader: DerReader<'a>| {
            reader.filter(|part| part.tag == INTEGER).map(|part| part.content).collect::<Vec<_>>()
        };
        let inner = || {
            DerReader(self.key_bytes).next().map(|all| integers(all.children())).unwrap_or_default()
        };
        match self.key_type().as_str() {
            "RSA" => match inner()[..] {
                [modulus, exponent, ..] => Value::map([
                    ("modulus", decode_unsigned_integer(modulus)),
                    ("exponent", decode_unsigned_integer(exponent)),
                    ("size", Value::Int(bit_length(modulus))),
                ]),
                _ => Value::Null,
            },
            "DSA" => {
                let parameters =
                    self.parameters.map(|all| integers(all.children())).unwrap_or_default();
                let Some(y) = DerReader(self.key_bytes).next() else { return Value::Null };
                match parameters[..] {
                    [p, q, g, ..] => Value::map([
                        ("p", decode_unsigned_integer(p)),
                        ("q", decode_unsigned_integer(q)),
                        ("g", decode_unsigned_integer(g)),
                        ("y", decode_unsigned_integer(y.content)),
                        ("size", Value::Int(bit_length(p))),
                    ]),
                    _ => Value::Null,
                }
            }
            "ECC" => {
                let oid = self.parameters.map(|curve| curve.oid()).unwrap_or_default();
                let curve = CURVES.iter().find(|curve| curve.0 == oid);
                // An uncompressed point is the byte 4 followed by both coordinates. Compressed
                // points omit one coordinate.
                let point =
                    self.key_bytes.strip_prefix(&[4]).map(|point| point.split_at(point.len() / 2));
                Value::map([
                    ("curve", curve.map_or_else(|| Value::from(oid), |curve| Value::str(curve.1))),
                    ("exponent_size", curve.map_or(Value::Null, |curve| Value::Int(curve.2))),
                    ("x", point.map_or(Value::Null, |(x, _)| decode_unsigned_integer(x))),
                    ("y", point.map_or(Value::Null, |(_, y)| decode_unsigned_integer(y))),
                ])
            }
            _ => Value::map::<&str>([]),
        }
    }

    /// Verifies a signature of `message` with this key. Returns `None` for unsupported algorithms,
    /// such as DSA and the curve P-521.
    pub(crate) fn verify_signature(
        &self,
        algorithm: &str,
        message: &[u8],
        signature: &[u8],
    ) -> Option<bool> {
        use ring::signature as ring_signature;
        let curve = self
            .parameters
            .filter(|_| self.key_type() == "ECC")
            .map(|curve| curve.oid())
            .unwrap_or_default();
        let verifier: &dyn ring_signature::VerificationAlgorithm = match (algorithm, curve.as_str())
        {
            ("sha1WithRSAEncryption", _) => {
                &ring_signature::RSA_PKCS1_1024_8192_SHA1_FOR_LEGACY_USE_ONLY
            }
            ("sha256WithRSAEncryption", _) => {
                &ring_signature::RSA_PKCS1_1024_8192_SHA256_FOR_LEGACY_USE_ONLY
            }
            ("sha384WithRSAEncryption", _) => &ring_signature::RSA_PKCS1_2048_8192_SHA384,
            ("sha512WithRSAEncryption", _) => {
                &ring_signature::RSA_PKCS1_1024_8192_SHA512_FOR_LEGACY_USE_ONLY
            }
            ("ecdsa-with-SHA256", "1.2.840.10045.3.1.7") => &ring_signature::ECDSA_P256_SHA256_ASN1,
            ("ecdsa-with-SHA384", "1.2.840.10045.3.1.7") => &ring_signature::ECDSA_P256_SHA384_ASN1,
            ("ecdsa-with-SHA256", "1.3.132.0.34") => &ring_signature::ECDSA_P384_SHA256_ASN1,
            ("ecdsa-with-SHA384", "1.3.132.0.34") => &ring_signature::ECDSA_P384_SHA384_ASN1,
            ("ED25519", _) => &ring_signature::ED25519,
            _ => return None,
        };
        Some(
            ring_signature::UnparsedPublicKey::new(verifier, self.key_bytes)
                .verify(message, signature)
                .is_ok(),
        )
    }
}

/// Returns the key type (`RSA`, `ECC` …) for an algorithm's OID.
fn key_type_for_oid(algorithm: &str) -> String {
    match algorithm {
        "1.2.840.113549.1.1.1" => "RSA".into(),
        "1.2.840.10040.4.1" => "DSA".into(),
        "1.2.840.10045.2.1" => "ECC".into(),
        "1.3.101.110" => "X25519".into(),
        "1.3.101.111" => "X448".into(),
        "1.3.101.112" => "Ed25519".into(),
        "1.3.101.113" => "Ed448".into(),
        other => format!("unknown ({other})"),
    }
}

/// Returns the secret parameters of a PKCS #8 private key (RFC 5958).
pub(crate) fn private_parameters(key: &[u8]) -> Option<Value> {
    let mut reader = DerReader(key).next()?.children();
    reader.take_if(INTEGER)?;
    let algorithm = reader.take_if(SEQUENCE)?.children().take_if(OID)?.oid();
    let inner = DerReader(reader.take_if(OCTET_STRING)?.content).next()?;
    let numbers: Vec<&[u8]> =
        inner.children().filter(|part| part.tag == INTEGER).map(|part| part.content).collect();
    Some(match (key_type_for_oid(&algorithm).as_str(), &numbers[..]) {
        // Version, modulus, public exponent, private exponent, and both primes.
        ("RSA", [_, _, _, exponent, p, q, ..]) => Value::map([
            ("exponent", decode_unsigned_integer(exponent)),
            ("p", decode_unsigned_integer(p)),
            ("q", decode_unsigned_integer(q)),
        ]),
        ("DSA", _) => Value::map([("x", decode_unsigned_integer(inner.content))]),
        ("ECC", _) => Value::map([(
            "multiplier",
            decode_unsigned_integer(
                inner.children().find(|part| part.tag == OCTET_STRING)?.content,
            ),
        )]),
        _ => Value::map::<&str>([]),
    })
}

/// Returns a map from the name of each hash algorithm to the digest of `der`, in colon-separated
/// hex.
pub(crate) fn fingerprints(der: &[u8]) -> Value {
    const NAMES: [&str; 12] = [
        "blake2b", "blake2s", "md5", "sha1", "sha224", "sha256", "sha384", "sha3_224", "sha3_256",
        "sha3_384", "sha3_512", "sha512",
    ];
    let with_colons = |hex: String| {
        hex.as_bytes()
            .chunks(2)
            .map(|two| String::from_utf8_lossy(two))
            .collect::<Vec<_>>()
            .join(":")
    };
    let fixed_length_digests = NAMES
        .iter()
        .filter_map(|name| Some((*name, Value::from(with_colons(digest::hex(name, der)?)))));
    let mut shake_digests = [[0; 32]; 2];
    Shake128::default().chain(der).finalize_xof_into(&mut shake_digests[0]);
    Shake256::default().chain(der).finalize_xof_into(&mut shake_digests[1]);
    let [shake_128, shake_256] = shake_digests.map(|digest| Value::from(colon_hex(&digest)));
    Value::map(fixed_length_digests.chain([("shake_128", shake_128), ("shake_256", shake_256)]))
}
