//! AWS Signature Version 4.
//!
//! Source:
//! <https://docs.aws.amazon.com/IAM/latest/UserGuide/reference_sigv-create-signed-request.html>.

use super::Client;
use data_encoding::HEXLOWER;
use host::clients::http::Request;
use jiff::Timestamp;
use ring::{digest, hmac};
use std::time::{Duration, SystemTime, UNIX_EPOCH};

/// Returns the current Unix time.
pub(super) fn now() -> Duration {
    SystemTime::now().duration_since(UNIX_EPOCH).unwrap_or_default()
}

fn sha256(bytes: &[u8]) -> String {
    HEXLOWER.encode(digest::digest(&digest::SHA256, bytes).as_ref())
}

/// Percent-encodes all but ASCII letters, digits and `-._~`.
pub fn percent_encode(text: &str) -> String {
    formats::percent::encode(text)
}

/// Signs a request with AWS Signature Version 4 at `unix_time`; without an access key it
/// stays unsigned. Its URL must be encoded already, with the parameters in any order.
pub(super) fn sign_request(
    mut request: Request,
    client: &Client<'_>,
    unix_time: Duration,
) -> Request {
    // `AssumeRoleWithWebIdentity` is called before there is a key, and a signature would be
    // rejected.
    if client.credentials.access_key.is_empty() {
        return request;
    }
    let instant =
        Timestamp::from_second(unix_time.as_secs().cast_signed()).unwrap_or(Timestamp::MAX);
    let date = instant.strftime("%Y%m%d").to_string();
    let time = instant.strftime("%Y%m%dT%H%M%SZ").to_string();
    // Sending reports an invalid URL.
    let Ok(url) = host::clients::http::parse_url(&request.url) else { return request };
    let host = url.authority().to_owned();
    let (path, query) = (url.path().to_owned(), url.query().unwrap_or_default());
    // Every service except S3 expects the path to be encoded twice in the canonical request.
    let path = if client.service == "s3" {
        path
    } else {
        path.split('/').map(percent_encode).collect::<Vec<_>>().join("/")
    };
    let mut parameters: Vec<String> = query
        .split('&')
        .filter(|p| !p.is_empty())
        .map(|p| if p.contains('=') { p.to_owned() } else { format!("{p}=") })
        .collect();
    parameters.sort();
    let payload_hash = sha256(request.body.as_deref().unwrap_or_default());

    request.headers.push(("X-Amz-Date".into(), time.clone()));
    if client.service == "s3" {
        request.headers.push(("X-Amz-Content-Sha256".into(), payload_hash.clone()));
    }
    if let Some(token) = &client.credentials.token {
        request.headers.push(("X-Amz-Security-Token".into(), token.clone()));
    }
    let mut headers: Vec<(String, String)> = request
        .headers
        .iter()
        .map(|(name, value)| (name.to_ascii_lowercase(), value.trim().to_owned()))
        .collect();
    headers.push(("host".into(), host));
    headers.sort();
    let names = headers.iter().map(|(name, _)| name.as_str()).collect::<Vec<_>>().join(";");
    let lines: String = headers.iter().map(|(name, value)| format!("{name}:{value}\n")).collect();
    let canonical = format!(
        "{}\n{path}\n{}\n{lines}\n{names}\n{payload_hash}",
        request.method,
        parameters.join("&")
    );

    let scope = format!("{date}/{}/{}/aws4_request", client.region, client.service);
    let to_sign = format!("AWS4-HMAC-SHA256\n{time}\n{scope}\n{}", sha256(canonical.as_bytes()));
    let initial_key = format!("AWS4{}", client.credentials.secret_key).into_bytes();
    let key = [date.as_str(), &client.region, client.service, "aws4_request", &to_sign]
        .into_iter()
        .fold(initial_key, |key, text| {
            hmac::sign(&hmac::Key::new(hmac::HMAC_SHA256, &key), text.as_bytes()).as_ref().to_vec()
        });
    let authorization = format!(
        "AWS4-HMAC-SHA256 Credential={}/{scope}, SignedHeaders={names}, Signature={}",
        client.credentials.access_key,
        HEXLOWER.encode(&key)
    );
    request.headers.push(("Authorization".into(), authorization));
    request
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::Environment;
    use crate::aws::Credentials;

    /// `get-vanilla` and `get-vanilla-query-order-key-case` from the Signature Version 4 test
    /// suite.
    #[test]
    fn signs_as_in_the_published_suite() {
        let credentials = Credentials {
            access_key: "AKIDEXAMPLE".into(),
            secret_key: "wJalrXUtnFEMI/K7MDENG+bPxRfiCYEXAMPLEKEY".into(),
            token: None,
            source: "a test".into(),
        };
        let around = Environment::default();
        let client = Client {
            service: "service",
            region: "us-east-1".into(),
            endpoint: String::new(),
            credentials,
            around: &around,
        };
        for (url, signature) in [
            (
                "https://example.amazonaws.com/",
                "5fa00fa31553b73ebf1942676e86291e8372ff2a2260956d9b8aae1d763fbf31",
            ),
            (
                "https://example.amazonaws.com/?Param2=value2&Param1=value1",
                "b97d918cfa904a5beff61c982a1b6f458b799221646efd99d3219ec94cdf2500",
            ),
        ] {
            let request =
                sign_request(Request::get(url), &client, Duration::from_secs(1_440_938_160));
            let proof = &request.headers.last().unwrap().1;
            assert!(
                proof.ends_with(&format!("SignedHeaders=host;x-amz-date, Signature={signature}")),
                "{proof}"
            );
        }
    }
}
