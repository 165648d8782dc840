//! Downloads objects from S3 and S3-compatible stores.
//!
//! Source: <https://docs.aws.amazon.com/AmazonS3/latest/API/API_GetObject.html>.

use super::{Client, signature::percent_encode};
use crate::Result;
use host::clients::http::Request;

impl Client<'_> {
    /// Downloads an S3 object; `None` if the key does not exist. `path_style` selects path-style
    /// addressing, with the bucket in the path instead of the host name.
    ///
    /// # Errors
    /// The service is unreachable or returns an error.
    pub fn get_object(&self, bucket: &str, key: &str, path_style: bool) -> Result<Option<Vec<u8>>> {
        let url = object_url(&self.endpoint, bucket, key, path_style);
        let response = self.send(Request::get(&url))?;
        match response.status.unwrap_or_default() {
            200 => Ok(Some(response.body.into_vec())),
            404 if !String::from_utf8_lossy(&response.body).contains("NoSuchBucket") => Ok(None),
            status => {
                let text = String::from_utf8_lossy(&response.body).into_owned();
                let element_text = |name: &str| {
                    text.split_once(&format!("<{name}>"))
                        .and_then(|(_, rest)| rest.split_once('<'))
                        .map(|(it, _)| it.to_owned())
                };
                let code =
                    element_text("Code").unwrap_or_else(|| format!("{status} {}", response.reason));
                let failure = self.error_response_failure(
                    &code,
                    &element_text("Message").unwrap_or_default(),
                    status,
                );
                let failure =
                    failure.note(format!("the request was for `{key}` in the bucket `{bucket}`"));
                Err(Box::new(match code.as_str() {
                    "PermanentRedirect" | "AuthorizationHeaderMalformed" => {
                        failure.hint("the bucket is in another region: set the region to match")
                    }
                    _ => failure,
                }))
            }
        }
    }
}

fn object_url(endpoint: &str, bucket: &str, key: &str, path_style: bool) -> String {
    let key =
        key.trim_start_matches('/').split('/').map(percent_encode).collect::<Vec<_>>().join("/");
    match endpoint.split_once("://") {
        // The wildcard certificate does not cover bucket names that contain dots.
        Some((scheme, host)) if !path_style && !bucket.contains('.') => {
            format!("{scheme}://{bucket}.{host}/{key}")
        }
        _ => format!("{endpoint}/{}/{key}", percent_encode(bucket)),
    }
}

#[cfg(test)]
mod tests {
    use super::object_url;

    #[test]
    fn object_urls() {
        let public = "https://s3.eu-west-1.amazonaws.com";
        assert_eq!(
            object_url(public, "states", "env:/prod/a b", false),
            "https://states.s3.eu-west-1.amazonaws.com/env%3A/prod/a%20b"
        );
        assert_eq!(
            object_url(public, "my.states", "x", false),
            "https://s3.eu-west-1.amazonaws.com/my.states/x"
        );
        assert_eq!(
            object_url("http://127.0.0.1:1", "states", "/x", true),
            "http://127.0.0.1:1/states/x"
        );
    }
}
