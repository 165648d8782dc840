//! Resolves the endpoint URL of an AWS service in a region.
//!
//! Sources: <https://docs.aws.amazon.com/sdkref/latest/guide/feature-ss-endpoints.html> for
//! configured endpoints, <https://docs.aws.amazon.com/general/latest/gr/rande.html> for the
//! defaults.

use super::Profiles;
use crate::Environment;

/// Returns a service's endpoint URL: the one configured in the environment or the profile, else its
/// public one.
pub fn resolve_endpoint(
    service: &str,
    region: &str,
    profile: &str,
    profiles: &Profiles,
    environment: &Environment,
) -> String {
    let flag = |key: &str| {
        let variable = format!("AWS_{}", key.to_uppercase());
        if environment.get(&variable).is_some() {
            return environment.flag(&variable);
        }
        profiles.get(profile, key).is_some_and(|flag| flag.eq_ignore_ascii_case("true"))
    };
    let ignore_configured = flag("ignore_configured_endpoint_urls");
    let configured = || {
        let (variable, key) =
            (service.to_uppercase().replace(' ', "_"), service.to_lowercase().replace(' ', "_"));
        let from_services_section = || {
            profiles.get_in_section(
                "services",
                profiles.get(profile, "services")?,
                &format!("{key}.endpoint_url"),
            )
        };
        environment
            .first_set(&[&format!("AWS_ENDPOINT_URL_{variable}"), "AWS_ENDPOINT_URL"])
            .or_else(from_services_section)
            .or_else(|| profiles.get(profile, "endpoint_url"))
    };
    match configured().filter(|_| !ignore_configured) {
        Some(url) => url.trim_end_matches('/').to_owned(),
        None => public_endpoint(
            &service.replace([' ', '_'], "").to_lowercase(),
            region,
            flag("use_fips_endpoint"),
            flag("use_dualstack_endpoint"),
        ),
    }
}

/// Returns a service's public endpoint URL in a region, optionally the FIPS or dual-stack one.
fn public_endpoint(service: &str, region: &str, fips: bool, dualstack: bool) -> String {
    let service = match service {
        "sso" => "portal.sso",
        "ssooidc" => "oidc",
        service => service,
    };
    let suffix = match region {
        region if region.starts_with("cn-") => {
            if dualstack {
                "api.amazonwebservices.com.cn"
            } else {
                "amazonaws.com.cn"
            }
        }
        region if region.starts_with("us-iso-") => "c2s.ic.gov",
        region if region.starts_with("us-isob-") => "sc2s.sgov.gov",
        region if region.starts_with("us-isof-") => "csp.hci.ic.gov",
        region if region.starts_with("eu-isoe-") => "cloud.adc-e.uk",
        region if region.starts_with("eusc-") => "amazonaws.eu",
        _ if dualstack => "api.aws",
        _ => "amazonaws.com",
    };
    let fips = if fips { "-fips" } else { "" };
    format!("https://{service}{fips}.{region}.{suffix}")
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn endpoint_urls() {
        let asked = |service: &str, region: &str, pairs: &[(&str, &str)]| {
            resolve_endpoint(
                service,
                region,
                "default",
                &Profiles::default(),
                &Environment::of(pairs.iter().copied()),
            )
        };
        assert_eq!(asked("ec2", "eu-central-1", &[]), "https://ec2.eu-central-1.amazonaws.com");
        assert_eq!(
            asked("secrets manager", "cn-north-1", &[]),
            "https://secretsmanager.cn-north-1.amazonaws.com.cn"
        );
        assert_eq!(
            asked("ec2", "us-east-1", &[("AWS_USE_FIPS_ENDPOINT", "true")]),
            "https://ec2-fips.us-east-1.amazonaws.com"
        );
        assert_eq!(
            asked("ec2", "us-east-1", &[("AWS_USE_DUALSTACK_ENDPOINT", "true")]),
            "https://ec2.us-east-1.api.aws"
        );
        let both = [
            ("AWS_ENDPOINT_URL", "http://127.0.0.1:1/"),
            ("AWS_ENDPOINT_URL_SECRETS_MANAGER", "http://127.0.0.1:2"),
        ];
        assert_eq!(asked("ec2", "us-east-1", &both), "http://127.0.0.1:1");
        assert_eq!(asked("secrets manager", "us-east-1", &both), "http://127.0.0.1:2");
        let ignored = [both[0], ("AWS_IGNORE_CONFIGURED_ENDPOINT_URLS", "true")];
        assert_eq!(asked("ssm", "us-east-1", &ignored), "https://ssm.us-east-1.amazonaws.com");
    }
}
