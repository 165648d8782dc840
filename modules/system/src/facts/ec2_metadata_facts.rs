//! The `ec2_metadata_facts` module: gathers Amazon EC2 instance metadata.
//!
//! Source: <https://docs.aws.amazon.com/AWSEC2/latest/UserGuide/instancedata-data-retrieval.html>.

use contract::{arguments, module};
use host::Host;
use host::clients::docker::url_encode;
use host::clients::http::Request;
use protocol::outcome::{Failure, ModuleError, Outcome};
use protocol::value::{Map, Value};
use serde_json::Value as Json;
use std::time::Duration;

/// The URL of the instance metadata service.
const METADATA_URL: &str = "http://169.254.169.254/latest";
/// How many levels of metadata directories to descend.
const MAX_DEPTH: usize = 10;

arguments! {
    pub struct Args {
        /// The lifetime of the metadata session token in seconds, from 1 to 21600.
        metadata_token_ttl_seconds: u64 = 60,
    }
}

module! {
    name: "ec2_metadata_facts", collection: "amazon.aws", aliases: [], effects: Local, foresight: Reads,
    tells_facts: true,
    doc: "Gathers Amazon EC2 instance metadata as `ansible_ec2_…` facts. The instance role's \
          credentials are marked as secret. Tested against the documented responses, not on a \
          real instance.",
    examples: [r#"{}"#],
}

fn converge(args: &Args, host: &mut Host) -> Result<Outcome, ModuleError> {
    let ttl = args.metadata_token_ttl_seconds;
    if !(1..=21600).contains(&ttl) {
        return Err(ModuleError::failed(
            "The option 'metadata_token_ttl_seconds' must be set between 1 and 21600 seconds.",
        ));
    }
    gather(METADATA_URL, ttl, host).map(|facts| Outcome::new().with("ansible_facts", facts))
}

/// Collects metadata as facts.
struct Collector<'a> {
    base_url: &'a str,
    token: String,
    facts: Map,
}

/// Gets an IMDSv2 token from the metadata service at `base_url` and returns metadata, user data and
/// tags as `ansible_ec2_…` facts.
fn gather(base_url: &str, ttl: u64, host: &mut Host) -> Result<Map, ModuleError> {
    let mut request = metadata_request(&format!("{base_url}/api/token"));
    request.method = "PUT".into();
    request.headers.push(("X-aws-ec2-metadata-token-ttl-seconds".into(), ttl.to_string()));
    let response = host.send_read_only(&request)?;
    if response.status != Some(200) {
        let failure = Failure::new(format!(
            "Failed to retrieve metadata token from AWS: {} {}",
            response.status.unwrap_or(0),
            response.reason
        ));
        return Err(failure
            .hint("is the host an EC2 instance, and is its metadata service enabled?")
            .into());
    }
    let mut collector = Collector {
        base_url,
        token: String::from_utf8_lossy(&response.body).into_owned(),
        facts: Map::default(),
    };
    collector.collect_directory("meta-data/", "", MAX_DEPTH, host)?;
    collector.collect_directory("dynamic/", "", MAX_DEPTH, host)?;
    collector.store_fact("user_data", collector.fetch_path("user-data", host)?.unwrap_or_default());
    if let Some(key) = collector.fetch_path("meta-data/public-keys/0/openssh-key", host)? {
        collector.store_fact("public_key", key);
    }
    let mut tags = Map::default();
    for name in collector.fetch_path("meta-data/tags/instance", host)?.unwrap_or_default().lines() {
        let value =
            collector.fetch_path(&format!("meta-data/tags/instance/{}", url_encode(name)), host)?;
        tags.insert(Value::str(name), value.into());
    }
    let names = Value::list(tags.keys().cloned());
    collector.facts.insert(Value::str("ansible_ec2_instance_tags_keys"), names);
    collector.facts.insert(Value::str("ansible_ec2_instance_tags"), tags.into());
    if let Some(role) = collector.fetch_path("meta-data/iam/security-credentials/", host)? {
        collector.store_fact(
            "iam_instance_profile_role",
            role.lines().next().unwrap_or_default().to_string(),
        );
    }
    Ok(collector.facts)
}

/// Builds a GET request with a timeout of 5 seconds that bypasses proxies.
fn metadata_request(url: &str) -> Request {
    Request { timeout: Duration::from_secs(5), use_proxy: false, ..Request::get(url) }
}

impl Collector<'_> {
    /// Fetches one metadata path; `None` unless the status is 200.
    fn fetch_path(&self, path: &str, host: &mut Host) -> Result<Option<String>, ModuleError> {
        let mut request = metadata_request(&format!("{}/{path}", self.base_url));
        request.headers.push(("X-aws-ec2-metadata-token".into(), self.token.clone()));
        let response = host.send_read_only(&request)?;
        Ok((response.status == Some(200))
            .then(|| String::from_utf8_lossy(&response.body).into_owned()))
    }

    /// Stores every entry of a metadata directory as a fact prefixed with `fact_prefix`, recursing
    /// up to `depth` levels.
    fn collect_directory(
        &mut self,
        path: &str,
        fact_prefix: &str,
        depth: usize,
        host: &mut Host,
    ) -> Result<(), ModuleError> {
        let Some(listing) = self.fetch_path(path, host)?.filter(|_| depth > 0) else {
            return Ok(());
        };
        // Public keys are listed as `0=NAME`, which is not their path.
        for entry in listing.lines().filter(|entry| !entry.is_empty() && !entry.contains('=')) {
            let (child_path, fact) = (
                format!("{path}{}", url_encode(entry.trim_end_matches('/'))),
                format!("{fact_prefix}{}", entry.trim_end_matches('/')),
            );
            if entry.ends_with('/') {
                self.collect_directory(
                    &format!("{child_path}/"),
                    &format!("{fact}_"),
                    depth - 1,
                    host,
                )?;
            } else if let Some(text) = self.fetch_path(&child_path, host)? {
                let is_list = entry.starts_with("security-group");
                self.store_fact(&fact, if is_list { text.replace('\n', ",") } else { text });
            }
        }
        Ok(())
    }

    /// Stores the fact `ansible_ec2_NAME` and, if the text is a JSON object, one fact for each key.
    /// Marks credentials as secret.
    fn store_fact(&mut self, name: &str, text: String) {
        let name = format!("ansible_ec2_{}", name.replace(['-', ':'], "_"));
        let json = serde_json::from_str::<Json>(&text).ok();
        let json_fields = json.as_ref().and_then(Json::as_object);
        let has_credentials =
            json_fields.is_some_and(|parts| parts.contains_key("SecretAccessKey"));
        let mark_secret =
            |value: Value, secret: bool| if secret { value.into_secret() } else { value };
        for (part, value) in json_fields.into_iter().flatten() {
            let secret = has_credentials && matches!(part.as_str(), "SecretAccessKey" | "Token");
            self.facts.insert(
                Value::from(format!("{name}_{}", part.to_lowercase())),
                mark_secret(Value::from_json(value), secret),
            );
        }
        self.facts.insert(Value::from(name), mark_secret(text.into(), has_credentials));
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use contract::test_support::{ModuleHarness, Server};

    #[test]
    fn folders_become_names() {
        let ok = "200 OK";
        let server = Server::start(&[
            ("/api/token", ok, "t"),
            ("/meta-data/", ok, "ami-id\nsecurity-groups\niam/\nnetwork/\npublic-keys/"),
            ("/meta-data/ami-id", ok, "ami-1"),
            ("/meta-data/security-groups", ok, "web\ndefault"),
            ("/meta-data/iam/", ok, "security-credentials/"),
            ("/meta-data/iam/security-credentials/", ok, "web"),
            (
                "/meta-data/iam/security-credentials/web",
                ok,
                r#"{"Code": "Success", "SecretAccessKey": "hidden", "Token": "hidden"}"#,
            ),
            ("/meta-data/network/", ok, "02:29/"),
            ("/meta-data/network/02%3A29/", ok, "device-number"),
            ("/meta-data/network/02%3A29/device-number", ok, "0"),
            ("/meta-data/public-keys/", ok, "0=my-key"),
            ("/meta-data/public-keys/0/openssh-key", ok, "ssh-rsa AAAA"),
            ("/meta-data/tags/instance", ok, "Name"),
            ("/meta-data/tags/instance/Name", ok, "web"),
            ("/user-data", ok, "#!/bin/sh\n"),
        ]);
        let facts =
            Value::from(gather(&server.url, 60, &mut ModuleHarness::new().host).expect("facts"));
        let fact = |name: &str| {
            facts.get(&format!("ansible_ec2_{name}")).map(ToString::to_string).unwrap_or_default()
        };
        for (name, value) in [
            ("ami_id", "ami-1"),
            ("security_groups", "web,default"),
            ("iam_instance_profile_role", "web"),
            ("iam_security_credentials_web_code", "Success"),
            ("network_02_29_device_number", "0"),
            ("public_key", "ssh-rsa AAAA"),
            ("instance_tags", "{'Name': 'web'}"),
            ("user_data", "#!/bin/sh\n"),
        ] {
            assert_eq!(fact(name), value, "{name}");
        }
        assert!(!facts.redacted().to_string().contains("hidden"));
    }
}
