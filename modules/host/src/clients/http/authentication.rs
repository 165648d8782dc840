//! Responses to HTTP 401 challenges: Basic (RFC 7617) and Digest (RFC 7616) authentication.

use base64::Engine;
use data_encoding::HEXLOWER;
use formats::digest;

/// Returns the `Authorization` value for Basic authentication.
pub(super) fn basic_authorization(user: &str, password: &str) -> String {
    format!(
        "Basic {}",
        base64::engine::general_purpose::STANDARD.encode(format!("{user}:{password}"))
    )
}

/// Returns an `Authorization` value that satisfies one of the `WWW-Authenticate` challenges, or
/// `None` if none is supported. Prefers Digest, because it does not reveal the password.
pub(super) fn answer_challenge(
    challenges: &[&str],
    login: (&str, &str),
    method: &str,
    target: &str,
) -> Option<String> {
    let challenges_for = |scheme: &'static str| {
        let has_scheme = move |challenge: &&&str| {
            challenge.get(..scheme.len()).is_some_and(|prefix| prefix.eq_ignore_ascii_case(scheme))
        };
        challenges.iter().filter(has_scheme).map(move |challenge| &challenge[scheme.len()..])
    };
    let nonce = HEXLOWER.encode(&formats::random::bytes::<16>().ok()?);
    let digest_header = challenges_for("Digest ").find_map(|parameters| {
        digest_authorization(&parse_challenge(parameters), login, method, target, &nonce)
    });
    digest_header
        .or_else(|| challenges_for("Basic").next().map(|_| basic_authorization(login.0, login.1)))
}

/// Parses a challenge's comma-separated `name=value` and `name="value"` parameters, with names in
/// lower case.
fn parse_challenge(text: &str) -> Vec<(String, String)> {
    let mut found = Vec::new();
    let mut rest = text;
    while let Some((name, after)) = rest.split_once('=') {
        let (value, after) = match after.trim_start().strip_prefix('"') {
            Some(quoted) => quoted.split_once('"').unwrap_or((quoted, "")),
            None => after.split_at(after.find(',').unwrap_or(after.len())),
        };
        found.push((
            name.trim_matches([',', ' ', '\t']).to_ascii_lowercase(),
            value.trim().to_owned(),
        ));
        rest = after;
    }
    found
}

/// Computes the Digest `Authorization` value for a challenge. Returns `None` if the challenge lacks
/// a nonce, or requires an unsupported algorithm or `qop`.
fn digest_authorization(
    challenge: &[(String, String)],
    (user, password): (&str, &str),
    method: &str,
    target: &str,
    cnonce: &str,
) -> Option<String> {
    let parameter =
        |name: &str| challenge.iter().find(|(n, _)| n == name).map(|(_, value)| value.as_str());
    let (realm, nonce) = (parameter("realm").unwrap_or_default(), parameter("nonce")?);
    let algorithm_name = parameter("algorithm").unwrap_or("MD5");
    let is_session_variant = algorithm_name.to_ascii_lowercase().ends_with("-sess");
    let hash = match algorithm_name.to_ascii_lowercase().trim_end_matches("-sess") {
        "md5" => "md5",
        "sha-256" => "sha256",
        _ => return None,
    };
    let digest = |text: String| digest::hex(hash, text.as_bytes());
    // `auth-int` (body integrity) is unsupported; no known server offers it as the only option.
    let qop = parameter("qop")
        .map(|all| all.split(',').any(|option| option.trim().eq_ignore_ascii_case("auth")));
    if qop == Some(false) {
        return None;
    }
    let mut secret = digest(format!("{user}:{realm}:{password}"))?;
    if is_session_variant {
        secret = digest(format!("{secret}:{nonce}:{cnonce}"))?;
    }
    let request_digest = digest(format!("{method}:{target}"))?;
    let response = match qop {
        Some(_) => digest(format!("{secret}:{nonce}:00000001:{cnonce}:auth:{request_digest}"))?,
        None => digest(format!("{secret}:{nonce}:{request_digest}"))?,
    };
    let sanitise = |text: &str| text.replace(['"', '\\', '\r', '\n'], "");
    let mut line = format!(
        "Digest username=\"{}\", realm=\"{}\", nonce=\"{}\", uri=\"{}\", response=\"{response}\", algorithm={algorithm_name}",
        sanitise(user),
        sanitise(realm),
        sanitise(nonce),
        sanitise(target)
    );
    if let Some(opaque) = parameter("opaque") {
        line += &format!(", opaque=\"{}\"", sanitise(opaque));
    }
    if qop.is_some() || is_session_variant {
        line += &format!(", qop=auth, nc=00000001, cnonce=\"{cnonce}\"");
    }
    Some(line)
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Uses the example from RFC 7616, section 3.9.1.
    #[test]
    fn digest_matches_the_rfc_example() {
        let challenge = "realm=\"http-auth@example.org\", qop=\"auth, auth-int\", algorithm=ALGORITHM, \
                         nonce=\"7ypf/xlj9XXwfDPEoM4URrv/xwf94BcCAzFZH4GiTo0v\", opaque=\"FQhe/qaU925kfnzjCev0ciny7QMkPqMAFRtzCUYo5tdS\"";
        let cnonce = "f2/wE4q74E6zIJEtWaHKaf5wv/H5QzzpXusqGemxURZJ";
        for (algorithm, response) in [
            ("MD5", "8ca523f5e9506fed4657c9700eebdbec"),
            ("SHA-256", "753927fa0e85d155564e2e272a28d1802ca10daf4496794697cf8db5856cb6c1"),
        ] {
            let challenge = parse_challenge(&challenge.replace("ALGORITHM", algorithm));
            let line = digest_authorization(
                &challenge,
                ("Mufasa", "Circle of Life"),
                "GET",
                "/dir/index.html",
                cnonce,
            )
            .unwrap();
            assert!(line.contains(&format!("response=\"{response}\"")), "{line}");
            assert!(
                line.contains("nc=00000001")
                    && line.contains("opaque=\"FQhe/qaU925kfnzjCev0ciny7QMkPqMAFRtzCUYo5tdS\""),
                "{line}"
            );
        }
    }

    #[test]
    fn strongest_supported_challenge_is_chosen() {
        let login = ("me", "secret");
        let asked = |challenges: &[&str]| {
            answer_challenge(challenges, login, "GET", "/")
                .map(|line| line.split(' ').next().unwrap().to_owned())
        };
        assert_eq!(asked(&["Basic realm=\"x\"", "Digest nonce=\"1\""]).as_deref(), Some("Digest"));
        assert_eq!(
            asked(&["basic realm=\"x\"", "Digest nonce=\"1\", algorithm=SHA-512-256"]).as_deref(),
            Some("Basic")
        );
        assert_eq!(asked(&["Negotiate", "Bearer realm=\"x\""]), None);
        assert_eq!(
            basic_authorization("Aladdin", "open sesame"),
            "Basic QWxhZGRpbjpvcGVuIHNlc2FtZQ=="
        );
    }
}
