//! A client for AWS and AWS-compatible services.

pub mod credentials;
mod endpoint;
mod instance_metadata;
mod json;
mod profiles;
mod query;
mod s3;
mod shapes;
mod signature;
mod single_sign_on;

pub use crate::xml::XmlResponse;
pub use credentials::{CredentialChain, CredentialOptions, Credentials};
pub use endpoint::resolve_endpoint;
pub use profiles::Profiles;
pub use query::Query;
pub use shapes::Shape;
pub use signature::percent_encode;

use crate::{Environment, Failure, Result, retry};
use host::clients::http::{Request, Response};
use std::time::Duration;

/// An authenticated client for one service in one region.
#[derive(Clone)]
pub struct Client<'a> {
    /// The service's name in endpoints and signatures, such as `ec2`.
    pub service: &'static str,
    /// The region's name, such as `eu-central-1`.
    pub region: String,
    /// The service's base URL.
    pub endpoint: String,
    /// The credentials that sign requests.
    pub credentials: Credentials,
    /// The process environment.
    pub around: &'a Environment,
}

/// Error codes that mean a temporary failure, regardless of the HTTP status. Source:
/// <https://docs.aws.amazon.com/sdkref/latest/guide/feature-retry-behavior.html>.
const RETRYABLE_ERROR_CODES: [&str; 12] = [
    "Throttling",
    "ThrottlingException",
    "ThrottledException",
    "RequestThrottledException",
    "RequestThrottled",
    "TooManyRequestsException",
    "ProvisionedThroughputExceededException",
    "TransactionInProgressException",
    "RequestLimitExceeded",
    "BandwidthLimitExceeded",
    "SlowDown",
    "PriorRequestNotComplete",
];

impl Client<'_> {
    /// Signs a request and sends it, retrying while the service throttles.
    ///
    /// # Errors
    /// There is no response, or the retries are used up.
    pub fn send(&self, request: Request) -> Result<Response> {
        let request = Request {
            timeout: Duration::from_secs(60),
            agent: concat!("engine/", env!("CARGO_PKG_VERSION")).into(),
            ca_path: self.around.get("AWS_CA_BUNDLE").map(|path| self.around.expand_path(path)),
            ..request
        };
        let signed = signature::sign_request(request, self, signature::now());
        retry::send_idempotent(&signed, self.around, |response| {
            response.status.is_some_and(|status| status >= 400) && {
                let body_text = String::from_utf8_lossy(&response.body);
                RETRYABLE_ERROR_CODES.iter().any(|code| {
                    body_text.contains(&format!(">{code}<"))
                        || body_text.contains(&format!("{code}\""))
                })
            }
        })
        .map_err(|failure| Box::new(self.with_region(*failure)))
    }

    /// Builds the failure for an AWS error response, with a hint for the codes of bad credentials
    /// and missing permissions.
    fn error_response_failure(&self, code: &str, message: &str, status: u16) -> Failure {
        let summary =
            format!("{} rejected the request in {}: {code}", self.display_name(), self.region);
        let failure = Failure { status: Some(status), ..Failure::new(summary).code(code) };
        let failure = if message.is_empty() { failure } else { failure.note(message) };
        let credentials_note = format!("the credentials come from {}", self.credentials.source);
        match code {
            "RequestExpired" | "ExpiredToken" | "ExpiredTokenException" => failure
                .note(credentials_note)
                .hint("sign in again, for example with `aws sso login`, or set new credentials; if they are new, check this machine's clock"),
            "AuthFailure" | "InvalidClientTokenId" | "UnrecognizedClientException" | "InvalidAccessKeyId" => {
                failure.note(credentials_note).hint("check the access key; it is also rejected in regions that the account has not enabled")
            }
            "SignatureDoesNotMatch" | "InvalidSignatureException" => {
                failure.note(credentials_note).hint("check the secret key, and this machine's clock")
            }
            "UnauthorizedOperation" | "AccessDenied" | "AccessDeniedException" => {
                failure.note(credentials_note).hint("grant that user or role the permission named in the error")
            }
            _ => failure,
        }
    }

    /// Returns the service's name for messages, such as `EC2` or `Secrets Manager`.
    fn display_name(&self) -> String {
        match self.service {
            "secretsmanager" => "Secrets Manager".into(),
            service => service.to_uppercase(),
        }
    }

    /// Adds the region to a failure, and a hint to check it if the host name did not resolve.
    fn with_region(&self, failure: Failure) -> Failure {
        let is_host_unknown = failure.code.as_deref() == Some(retry::HOST_NOT_FOUND_CODE);
        let failure = failure.note(format!("the region is {}", self.region));
        if is_host_unknown {
            failure.hint("check the name of the region, and the network")
        } else {
            failure
        }
    }
}
