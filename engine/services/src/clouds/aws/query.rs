//! The AWS Query protocol (form-encoded requests, XML responses), used by EC2, RDS and STS.
//!
//! Source: <https://docs.aws.amazon.com/AWSEC2/latest/APIReference/Query-Requests.html>.

use super::{Client, signature::percent_encode};
use crate::xml::XmlResponse;
use crate::{Failure, Result};
use host::clients::http::Request;

/// One action with its parameters.
#[derive(Debug, Clone)]
pub struct Query {
    action: &'static str,
    parameters: Vec<(String, String)>,
}

impl Query {
    /// Creates a query for an action in the given API version.
    pub fn new(action: &'static str, version: &str) -> Query {
        Query {
            action,
            parameters: vec![("Action".into(), action.into()), ("Version".into(), version.into())],
        }
    }

    /// Adds a parameter.
    #[must_use]
    pub fn with(mut self, name: impl Into<String>, value: impl Into<String>) -> Query {
        self.parameters.push((name.into(), value.into()));
        self
    }

    /// Returns the name of the XML element in which most services wrap the response: the action
    /// followed by `Result`.
    pub(super) fn result_element_name(&self) -> String {
        format!("{}Result", self.action)
    }
}

impl Client<'_> {
    /// Sends a read-only action of an AWS Query API and returns its parsed XML response.
    ///
    /// # Errors
    /// The service is unreachable, returns an error, or responds with invalid XML.
    pub fn send_query(&self, query: &Query) -> Result<XmlResponse> {
        let body: Vec<String> = query
            .parameters
            .iter()
            .map(|(name, value)| format!("{}={}", percent_encode(name), percent_encode(value)))
            .collect();
        let response = self.send(Request {
            method: "POST".into(),
            headers: vec![(
                "Content-Type".into(),
                "application/x-www-form-urlencoded; charset=utf-8".into(),
            )],
            body: Some(body.join("&").into_bytes()),
            ..Request::get(&format!("{}/", self.endpoint))
        })?;
        let status = response.status.unwrap_or_default();
        let xml = XmlResponse::parse(&response.body).map_err(|why| {
            let start: String = String::from_utf8_lossy(&response.body).chars().take(200).collect();
            let failure = Failure::new(format!(
                "{} in {} did not return XML for {}",
                self.display_name(),
                self.region,
                query.action
            ));
            Box::new(
                failure
                    .note(format!("{status} {}", response.reason))
                    .note(why)
                    .note(format!("the response starts with {start:?}")),
            )
        })?;
        if status < 300 {
            return Ok(xml);
        }
        // EC2 returns `Response/Errors/Error`; other services return `ErrorResponse/Error`.
        let error = xml.element_at(&["Errors", "Error"]).or_else(|| xml.element_at(&["Error"]));
        let error_field = |name: &str| {
            error
                .and_then(|error| xml.child(error, name))
                .map(|id| xml.content(id))
                .unwrap_or_default()
        };
        let code = Some(error_field("Code"))
            .filter(|code| !code.is_empty())
            .unwrap_or_else(|| format!("{status} {}", response.reason));
        Err(Box::new(self.error_response_failure(&code, &error_field("Message"), status)))
    }

    /// Sends a paginated query. `read_page` handles each page and returns the next page's token,
    /// which is sent as the parameter `token_parameter`, or `None` after the last page.
    ///
    /// # Errors
    /// Same as [`Client::send_query`]. Also fails if the service returns the same page token twice
    /// in a row.
    pub fn for_each_page(
        &self,
        query: &Query,
        token_parameter: &str,
        mut read_page: impl FnMut(&XmlResponse) -> Option<String>,
    ) -> Result<()> {
        let mut next: Option<String> = None;
        loop {
            let page_query = match &next {
                Some(value) => query.clone().with(token_parameter, value),
                None => query.clone(),
            };
            let next_token = read_page(&self.send_query(&page_query)?);
            match next_token {
                None => return Ok(()),
                Some(next_token) if next.as_ref() == Some(&next_token) => {
                    return Err(Box::new(Failure::new(format!(
                        "{} keeps returning the same page",
                        self.display_name()
                    ))));
                }
                Some(next_token) => next = Some(next_token),
            }
        }
    }
}
