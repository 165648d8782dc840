//! OAuth 2.0 access tokens (RFC 6749), including JWT assertions (RFC 7523).

use crate::{Environment, Failure, Result, percent_encode, retry};
use base64::Engine;
use base64::engine::general_purpose::{STANDARD, URL_SAFE_NO_PAD};
use host::clients::http::Request;
use ring::rand::SystemRandom;
use ring::signature::{RSA_PKCS1_SHA256, RsaKeyPair};
use serde_json::{Value as Json, json};
use std::time::{SystemTime, UNIX_EPOCH};

/// The grant type for a signed JWT assertion.
pub(crate) const JWT_BEARER_GRANT: &str = "urn:ietf:params:oauth:grant-type:jwt-bearer";

/// Posts the form fields of an OAuth grant to a token endpoint and returns the access token.
pub(crate) fn request_token(
    service: &str,
    url: &str,
    fields: &[(&str, &str)],
    environment: &Environment,
) -> Result<String> {
    let body: Vec<String> =
        fields.iter().map(|(name, value)| format!("{name}={}", percent_encode(value))).collect();
    let request = Request {
        method: "POST".into(),
        headers: vec![("Content-Type".into(), "application/x-www-form-urlencoded".into())],
        body: Some(body.join("&").into_bytes()),
        ..Request::get(url)
    };
    let response = retry::send_idempotent(&request, environment, |_| false)?;
    let token_json = crate::parse_json_body(&response).unwrap_or_default();
    if let Some(token) = token_json.get("access_token").and_then(Json::as_str) {
        return Ok(token.to_owned());
    }
    let text = |name: &str| token_json.get(name).and_then(Json::as_str);
    let why = text("error").map_or_else(
        || format!("{} {}", response.status.unwrap_or_default(), response.reason),
        str::to_owned,
    );
    let failure = Failure {
        status: response.status,
        ..Failure::new(format!("{service} returned no token: {why}"))
    };
    let failure = text("error_description").into_iter().fold(failure, Failure::note);
    Err(Box::new(
        failure
            .note(format!("the request was sent to {url}"))
            .hint("check the credentials, and this machine's clock"),
    ))
}

/// Decodes the first PEM block whose label ends with `label_suffix`.
pub(crate) fn decode_pem_block(pem: &str, label_suffix: &str) -> Option<Vec<u8>> {
    let mut lines = pem.lines().skip_while(|line| {
        !(line.starts_with("-----BEGIN ")
            && line.trim_end().ends_with(&format!("{label_suffix}-----")))
    });
    lines.next()?;
    STANDARD
        .decode(
            lines
                .take_while(|line| !line.starts_with("-----END"))
                .flat_map(|line| line.trim().chars())
                .collect::<String>(),
        )
        .ok()
}

/// Builds a JWT (RFC 7519) that is valid for an hour, signed by RS256 with the private key in
/// `pem`.
pub(crate) fn signed_jwt(mut header: Json, mut claims: Json, pem: &str) -> Result<String> {
    let key_error =
        |why: String| Box::new(Failure::new("the private key cannot be used").note(why));
    let key = decode_pem_block(pem, "PRIVATE KEY")
        .ok_or_else(|| key_error("it must be a PEM file with an unencrypted RSA key".into()))?;
    let key = RsaKeyPair::from_pkcs8(&key)
        .or_else(|_| RsaKeyPair::from_der(&key))
        .map_err(|e| key_error(e.to_string()))?;
    let now = SystemTime::now().duration_since(UNIX_EPOCH).unwrap_or_default().as_secs();
    (header["alg"], header["typ"]) = (json!("RS256"), json!("JWT"));
    (claims["iat"], claims["exp"]) = (json!(now), json!(now + 3600));
    let part = |json: &Json| URL_SAFE_NO_PAD.encode(json.to_string());
    let text = format!("{}.{}", part(&header), part(&claims));
    let mut signature = vec![0; key.public().modulus_len()];
    key.sign(&RSA_PKCS1_SHA256, &SystemRandom::new(), text.as_bytes(), &mut signature)
        .map_err(|_| key_error("signing failed".into()))?;
    Ok(format!("{text}.{}", URL_SAFE_NO_PAD.encode(signature)))
}
