//! The AWS JSON protocol, used by Systems Manager and Secrets Manager.
//!
//! Source: <https://docs.aws.amazon.com/secretsmanager/latest/userguide/asm_access.html>.

use super::Client;
use crate::Result;
use host::clients::http::Request;
use serde_json::Value as Json;

impl Client<'_> {
    /// Calls a read-only action of an AWS JSON API, such as `AmazonSSM.GetParameter`, and returns
    /// the parsed response.
    ///
    /// # Errors
    /// The service is unreachable, returns an error, or responds with invalid JSON.
    pub fn call_json(&self, action: &str, body: &Json) -> Result<Json> {
        let response = self.send(Request {
            method: "POST".into(),
            headers: vec![
                ("Content-Type".into(), "application/x-amz-json-1.1".into()),
                ("X-Amz-Target".into(), action.into()),
            ],
            body: Some(body.to_string().into_bytes()),
            ..Request::get(&format!("{}/", self.endpoint))
        })?;
        let response_json = crate::parse_json_body(&response)?;
        if response.status == Some(200) {
            return Ok(response_json);
        }
        // `com.amazonaws.ssm#ParameterNotFound` and `ParameterNotFound` are the same.
        let text = |names: [&str; 2]| {
            names
                .into_iter()
                .find_map(|name| response_json.get(name))
                .and_then(Json::as_str)
                .unwrap_or_default()
        };
        let code = text(["__type", "code"]).rsplit('#').next().unwrap_or_default();
        Err(Box::new(self.error_response_failure(
            code,
            text(["message", "Message"]),
            response.status.unwrap_or_default(),
        )))
    }
}
