//! Verifies that a version is signed by a trusted key.

use super::Git;
use host::Host;
use protocol::outcome::{Failure, ModuleError};

impl Git<'_> {
    /// With `verify_commit`, fails unless the tag or HEAD has a valid GPG signature, from a key in
    /// `gpg_allowlist` if given. Checks on every run, because a rejected checkout stays in place. A
    /// plan skips the check if `needs_fetch` is true, because it does not have the commit.
    pub(super) fn verify_signature(
        &self,
        host: &mut Host,
        needs_fetch: bool,
    ) -> Result<(), ModuleError> {
        let args = self.args;
        if !args.verify_commit || (needs_fetch && !host.is_live()) {
            return Ok(());
        }
        let version = args.version.as_str();
        let is_tag = version != "HEAD"
            && self
                .query(host, &["cat-file", "-t", &format!("refs/tags/{version}")])?
                .stdout_text()
                .trim()
                == "tag";
        let output = match is_tag {
            true => self.query(host, &["verify-tag", "--raw", version])?,
            false => self.query(host, &["verify-commit", "--raw", "HEAD"])?,
        };
        let gpg_status = output.stderr_text();
        if !output.success() {
            let failure =
                Failure::new(format!("Failed to verify GPG signature of commit/tag \"{version}\""));
            return Err(failure
                .with("rc", output.code)
                .with("stderr", gpg_status)
                .with("stdout", output.stdout_text())
                .into());
        }
        if !args.gpg_allowlist.is_empty() && !is_signed_by(&gpg_status, &args.gpg_allowlist) {
            return Err(ModuleError::failed(
                "The gpg_allowlist does not include the public key of the signature of this version",
            ));
        }
        Ok(())
    }
}

/// Returns true if gpg reports a valid signature from one of these keys: `[GNUPG:] VALIDSIG
/// FINGERPRINT … PRIMARY-FINGERPRINT`. Other lines are ignored, because they contain user names
/// that anyone can choose.
fn is_signed_by(gpg_status: &str, keys: &[String]) -> bool {
    let mut fingerprints = gpg_status
        .lines()
        .filter_map(|line| line.strip_prefix("[GNUPG:] VALIDSIG "))
        .flat_map(str::split_whitespace);
    fingerprints.any(|found| {
        let found = found.to_ascii_uppercase();
        let matches_key = |key: &String| {
            key.len() >= 16
                && found.len() >= 40
                && found.ends_with(&key.replace(' ', "").to_ascii_uppercase())
        };
        keys.iter().any(matches_key)
    })
}

#[cfg(test)]
mod tests {
    use super::is_signed_by;

    #[test]
    fn keys_are_identified_by_fingerprint() {
        let key = "A".repeat(40);
        let gpg_status = |name: &str| {
            format!(
                "[GNUPG:] GOODSIG {} {name}\n[GNUPG:] VALIDSIG {key} 2026-01-01 1 0 4 0 1 10 00 {key}\n",
                &key[..16]
            )
        };
        assert!(is_signed_by(&gpg_status("Ann"), &[key.to_lowercase()]));
        assert!(is_signed_by(&gpg_status("Ann"), &[key[24..].to_owned()]));
        assert!(!is_signed_by(&gpg_status(&"B".repeat(40)), &["B".repeat(40)]), "a name is no key");
        assert!(
            !is_signed_by(&gpg_status("Ann"), &["AAAA".to_owned()]),
            "anybody can make such a key"
        );
    }
}
