//! Generates the openssl configuration file for a CSR; see config(5ssl) and x509v3_config(5ssl).

use super::csr::Args;
use crate::x509::asn1::decode::{SEQUENCE, colon_hex};
use crate::x509::asn1::encode::{
    encode_constructed, encode_element, encode_general_name, encode_general_names,
    encode_name_attribute, encode_unsigned_integer, parse_directory_name, parse_hex,
};
use protocol::outcome::{Failure, ModuleError};
use protocol::value::{Map, Value};

/// Returns an `openssl req` configuration for a CSR with this `subject` and the alternative
/// `names`.
pub(super) fn csr_config(
    args: &Args,
    subject: &[(String, String)],
    names: &[String],
) -> Result<String, ModuleError> {
    let mut extensions: Vec<String> = Vec::new();
    let critical = |is_critical: bool| if is_critical { "critical," } else { "" };
    // Extensions that contain names are given as raw DER, since openssl's syntax cannot express
    // every kind of name.
    let der_extension_line = |name: &str, is_critical: bool, value: Vec<u8>| {
        format!("{name}={}DER:{}", critical(is_critical), colon_hex(&value))
    };
    if !names.is_empty() {
        extensions.push(der_extension_line(
            "subjectAltName",
            args.subject_alt_name_critical,
            encode_general_names(SEQUENCE, names)?,
        ));
    }
    if let Some(usage) = &args.key_usage {
        let usages: Vec<String> = usage.iter().map(|word| key_usage_name(word)).collect();
        extensions.push(format!(
            "keyUsage={}{}",
            critical(args.key_usage_critical),
            usages.join(",")
        ));
    }
    if let Some(usage) = &args.extended_key_usage {
        let usages: Vec<&str> = usage.iter().map(|word| extended_key_usage_name(word)).collect();
        extensions.push(format!(
            "extendedKeyUsage={}{}",
            critical(args.extended_key_usage_critical),
            usages.join(",")
        ));
    }
    if let Some(constraints) = &args.basic_constraints {
        extensions.push(format!(
            "basicConstraints={}{}",
            critical(args.basic_constraints_critical),
            constraints.join(",")
        ));
    }
    if args.ocsp_must_staple {
        extensions
            .push(format!("tlsfeature={}status_request", critical(args.ocsp_must_staple_critical)));
    }
    match (&args.subject_key_identifier, args.create_subject_key_identifier) {
        (Some(_), true) => {
            return Err(ModuleError::failed(
                "subject_key_identifier cannot be specified if create_subject_key_identifier is true",
            ));
        }
        (Some(id), false) => {
            extensions.push(format!("subjectKeyIdentifier={}", colon_hex(&parse_hex(id)?)))
        }
        (None, true) => extensions.push("subjectKeyIdentifier=hash".into()),
        (None, false) => {}
    }
    extensions.extend(
        name_constraints_der(args)?.map(|value| {
            der_extension_line("nameConstraints", args.name_constraints_critical, value)
        }),
    );
    extensions.extend(
        authority_key_id_der(args)?
            .map(|value| der_extension_line("authorityKeyIdentifier", false, value)),
    );
    if let Some(points) = &args.crl_distribution_points {
        let points = points.iter().map(distribution_point_der).collect::<Result<Vec<_>, _>>()?;
        extensions.push(der_extension_line(
            "crlDistributionPoints",
            false,
            encode_constructed(SEQUENCE, points),
        ));
    }
    let mut text =
        String::from("[req]\nprompt=no\nutf8=yes\nstring_mask=utf8only\ndistinguished_name=dn\n");
    if !extensions.is_empty() {
        text += &format!("req_extensions=ext\n[ext]\n{}\n", extensions.join("\n"));
    }
    Ok(text + &format!("[dn]\n{}\n", name_config_lines(subject)?.join("\n")))
}

/// Encodes the `nameConstraints` extension as DER (RFC 5280, section 4.2.1.10); `None` if the task
/// gives no constraints.
fn name_constraints_der(args: &Args) -> Result<Option<Vec<u8>>, ModuleError> {
    let mut trees = Vec::new();
    for (tag, names) in
        [(0xa0, &args.name_constraints_permitted), (0xa1, &args.name_constraints_excluded)]
    {
        let subtrees = names
            .iter()
            .flatten()
            .map(|name| Ok(encode_element(SEQUENCE, &encode_general_name(name)?)))
            .collect::<Result<Vec<_>, ModuleError>>()?;
        trees.extend((!subtrees.is_empty()).then(|| encode_constructed(tag, subtrees)));
    }
    Ok((!trees.is_empty()).then(|| encode_constructed(SEQUENCE, trees)))
}

/// Encodes the `authorityKeyIdentifier` extension as DER (RFC 5280, section 4.2.1.1); `None` if the
/// task gives none of its fields.
fn authority_key_id_der(args: &Args) -> Result<Option<Vec<u8>>, ModuleError> {
    let mut parts = Vec::new();
    if let Some(id) = &args.authority_key_identifier {
        parts.push(encode_element(0x80, &parse_hex(id)?));
    }
    match (&args.authority_cert_issuer, args.authority_cert_serial_number) {
        (Some(issuer), Some(number)) => {
            let number = u64::try_from(number).map_err(|_| {
                ModuleError::failed("authority_cert_serial_number cannot be negative")
            })?;
            let mut number = encode_unsigned_integer(&number.to_be_bytes());
            number[0] = 0x82;
            parts.extend([encode_general_names(0xa1, issuer)?, number]);
        }
        (None, None) => {}
        _ => {
            return Err(ModuleError::failed(
                "parameters are required together: authority_cert_issuer, authority_cert_serial_number",
            ));
        }
    }
    Ok((!parts.is_empty()).then(|| encode_constructed(SEQUENCE, parts)))
}

/// Encodes one CRL distribution point as DER (RFC 5280, section 4.2.1.13).
fn distribution_point_der(point: &Map) -> Result<Vec<u8>, ModuleError> {
    if point.contains_key("full_name") && point.contains_key("relative_name") {
        return Err(ModuleError::failed(
            "crl_distribution_points: parameters are mutually exclusive: full_name|relative_name",
        ));
    }
    let mut parts = Vec::new();
    for (key, value) in point.iter().filter(|(_, given)| !matches!(given, Value::Null)) {
        let values: Vec<String> = value
            .as_list()
            .unwrap_or(std::slice::from_ref(value))
            .iter()
            .map(ToString::to_string)
            .collect();
        parts.push(match key.as_str().unwrap_or_default() {
            "full_name" => encode_element(0xa0, &encode_general_names(0xa0, &values)?),
            "relative_name" => {
                let mut relative = Vec::new();
                for name in &values {
                    relative.extend(
                        parse_directory_name(name, name)?
                            .iter()
                            .map(encode_name_attribute)
                            .collect::<Result<Vec<_>, _>>()?,
                    );
                }
                relative.sort();
                encode_element(0xa0, &encode_constructed(0xa1, relative))
            }
            "reasons" => encode_element(0x81, &reason_bits(&values)?),
            "crl_issuer" => encode_general_names(0xa2, &values)?,
            other => {
                let hint = "valid keys: full_name, relative_name, crl_issuer, reasons";
                return Err(Failure::new(format!(
                    "crl_distribution_points: unknown key {other:?}"
                ))
                .hint(hint)
                .into());
            }
        });
    }
    // DER requires the fields in the order of their tags.
    parts.sort_by_key(|part| part[0] & 0x1f);
    Ok(encode_constructed(SEQUENCE, parts))
}

/// Formats a distinguished name as configuration lines.
fn name_config_lines(name: &[(String, String)]) -> Result<Vec<String>, ModuleError> {
    let line = |(n, (part, text)): (usize, &(String, String))| {
        let part = if part == "E" { "emailAddress" } else { part.as_str() };
        match part.contains(['=', '\n', ' ', '[']) {
            true => {
                Err(ModuleError::failed(format!("subject: {part:?} is not a known subject field")))
            }
            false => Ok(format!("{n}.{part}={}", escape_value(text))),
        }
    };
    name.iter().enumerate().map(line).collect()
}

/// Escapes a value for an openssl configuration file; line breaks become spaces.
fn escape_value(text: &str) -> String {
    let mut out = String::new();
    for c in text.chars() {
        if matches!(c, '\\' | '$' | '#' | '"' | '\'' | '`') {
            out.push('\\');
        }
        out.push(if matches!(c, '\n' | '\r') { ' ' } else { c });
    }
    out
}

/// Encodes revocation reasons as the content of a DER bit string, whose first byte is the number of
/// unused bits.
fn reason_bits(reasons: &[String]) -> Result<Vec<u8>, ModuleError> {
    // Indexed by bit number. Bit 0 is unused.
    const REASON_NAMES: [&str; 9] = [
        "",
        "key_compromise",
        "ca_compromise",
        "affiliation_changed",
        "superseded",
        "cessation_of_operation",
        "certificate_hold",
        "privilege_withdrawn",
        "aa_compromise",
    ];
    let mut bits = 0u16;
    for word in reasons {
        let bit = REASON_NAMES
            .iter()
            .position(|known| known == word && !word.is_empty())
            .ok_or_else(|| {
                Failure::new(format!("reasons: unknown reason {word:?}"))
                    .hint(format!("valid values: {}", REASON_NAMES[1..].join(", ")))
            })?;
        bits |= 0x8000 >> bit;
    }
    let [first, second] = bits.to_be_bytes();
    let unused = |byte: u8| byte.trailing_zeros().min(7) as u8;
    Ok(if second == 0 { vec![unused(first), first] } else { vec![unused(second), first, second] })
}

/// Converts a key usage such as `Key Encipherment` to openssl's name for it, `keyEncipherment`.
fn key_usage_name(usage: &str) -> String {
    if matches!(usage, "Certificate Sign" | "certificateSign") {
        return "keyCertSign".into();
    }
    let joined: String = usage.split_whitespace().collect();
    let mut chars = joined.chars();
    chars.next().map_or(String::new(), |c| c.to_lowercase().chain(chars).collect())
}

/// Converts an extended key usage such as `TLS Web Server Authentication` to openssl's short name,
/// `serverAuth`; other names are unchanged.
fn extended_key_usage_name(usage: &str) -> &str {
    match usage {
        "TLS Web Server Authentication" => "serverAuth",
        "TLS Web Client Authentication" => "clientAuth",
        "Code Signing" => "codeSigning",
        "E-mail Protection" => "emailProtection",
        "Time Stamping" => "timeStamping",
        "OCSP Signing" => "OCSPSigning",
        "Any Extended Key Usage" => "anyExtendedKeyUsage",
        "Biometric Info" => "biometricInfo",
        "IPSec End System" => "ipsecEndSystem",
        "IPSec Tunnel" => "ipsecTunnel",
        "IPSec User" => "ipsecUser",
        "dvcs" => "DVCS",
        other => other,
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use protocol::arguments::Arguments;
    use serde_json::json;

    fn of(
        given: serde_json::Value,
        subject: &[(&str, &str)],
        names: &[&str],
    ) -> Result<String, ()> {
        let args = Args::parse("openssl_csr", Value::from_json(&given).as_map().unwrap()).unwrap();
        let subject: Vec<(String, String)> =
            subject.iter().map(|(part, text)| ((*part).into(), (*text).into())).collect();
        csr_config(&args, &subject, &names.iter().map(ToString::to_string).collect::<Vec<_>>())
            .map_err(|_| ())
    }

    #[test]
    fn sections_of_a_request() {
        let given =
            json!({"path": "/x", "key_usage": ["Key Encipherment"], "key_usage_critical": true});
        let text = of(given, &[("O", "O"), ("CN", "a$b")], &["DNS:a"]).unwrap();
        let wanted = "req_extensions=ext\n[ext]\nsubjectAltName=DER:30:03:82:01:61\nkeyUsage=critical,keyEncipherment\n[dn]\n0.O=O\n1.CN=a\\$b\n";
        assert!(text.ends_with(wanted), "{text}");
        assert_eq!(
            ["CRL Sign", "Certificate Sign"].map(key_usage_name),
            ["cRLSign", "keyCertSign"]
        );
        assert!(!of(json!({"path": "/x"}), &[("O", "o")], &[]).unwrap().contains("[ext]"));
        assert!(of(json!({"path": "/x"}), &[], &["nothing"]).is_err());
        assert!(of(json!({"path": "/x", "authority_cert_serial_number": 1}), &[], &[]).is_err());
        assert!(of(json!({"path": "/x", "subject_key_identifier": "0:12"}), &[], &[]).is_err());
    }

    #[test]
    fn reasons_as_bits() {
        let bits = |words: &[&str]| {
            reason_bits(&words.iter().map(ToString::to_string).collect::<Vec<_>>()).map_err(|_| ())
        };
        assert_eq!(bits(&["key_compromise", "ca_compromise"]), Ok(vec![5, 0x60]));
        assert_eq!(bits(&["aa_compromise"]), Ok(vec![7, 0, 0x80]));
        assert_eq!(bits(&["why"]), Err(()));
    }
}
