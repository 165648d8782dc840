//! Chooses ssh's preferred cipher. OpenSSH defaults to ChaCha20, but with AES instructions, AES
//! transfers large files in half the time. The user's own cipher configuration takes precedence.

use std::path::PathBuf;
use tokio::sync::OnceCell;

/// OpenSSH's default ciphers, reordered.
const CIPHER_ORDER: [&str; 6] = [
    "aes128-gcm@openssh.com",
    "aes256-gcm@openssh.com",
    "chacha20-poly1305@openssh.com",
    "aes128-ctr",
    "aes192-ctr",
    "aes256-ctr",
];

/// The drop-in directory that every distribution's configuration includes.
const SYSTEM_CONFIG_DIR: &str = "/etc/ssh/ssh_config.d";

/// Returns the value for ssh's `Ciphers` option with AES first. Returns `None` if the processor or
/// ssh lacks AES, or if the user's `args` or configuration may choose ciphers.
pub(super) async fn preferred(args: &[String]) -> Option<&'static str> {
    static PREFERRED: OnceCell<Option<String>> = OnceCell::const_new();
    // A custom configuration file may also set ciphers.
    if args.iter().any(|arg| arg.starts_with("-F")) {
        return None;
    }
    let find = async || {
        if has_aes_instructions() && !may_configure_ciphers(&config_files()) {
            ordered_ciphers(&supported_ciphers().await)
        } else {
            None
        }
    };
    PREFERRED.get_or_init(find).await.as_deref()
}

/// Returns true if the processor has AES instructions.
fn has_aes_instructions() -> bool {
    #[cfg(target_arch = "x86_64")]
    return std::arch::is_x86_feature_detected!("aes");
    #[cfg(target_arch = "aarch64")]
    return std::arch::is_aarch64_feature_detected!("aes");
    #[cfg(not(any(target_arch = "x86_64", target_arch = "aarch64")))]
    false
}

/// Returns the ciphers that the installed ssh supports.
async fn supported_ciphers() -> String {
    let result = tokio::process::Command::new("ssh").args(["-Q", "cipher"]).output().await;
    result.map(|output| String::from_utf8_lossy(&output.stdout).into_owned()).unwrap_or_default()
}

/// Returns the ciphers of `CIPHER_ORDER` that ssh lists in `supported`, joined by commas, or `None`
/// if it lacks the first one.
fn ordered_ciphers(supported: &str) -> Option<String> {
    let usable: Vec<&str> = CIPHER_ORDER
        .into_iter()
        .filter(|cipher| supported.lines().any(|line| line == *cipher))
        .collect();
    (usable.first() == Some(&CIPHER_ORDER[0])).then(|| usable.join(","))
}

/// Returns the configuration files that ssh reads by default.
fn config_files() -> Vec<PathBuf> {
    let user_config = std::env::home_dir().map(|home| home.join(".ssh/config"));
    let drop_in_files = std::fs::read_dir(SYSTEM_CONFIG_DIR)
        .into_iter()
        .flatten()
        .flatten()
        .map(|entry| entry.path());
    user_config
        .into_iter()
        .chain([PathBuf::from("/etc/ssh/ssh_config")])
        .chain(drop_in_files)
        .collect()
}

/// Returns true if one of these ssh configuration files sets `Ciphers`, or includes further files
/// that may.
fn may_configure_ciphers(files: &[PathBuf]) -> bool {
    let is_match = |line: &str| {
        let line = line.trim_start().to_ascii_lowercase();
        line.starts_with("ciphers")
            || line.starts_with("include") && !line.contains(SYSTEM_CONFIG_DIR)
    };
    files.iter().any(|file| {
        std::fs::read(file).is_ok_and(|text| String::from_utf8_lossy(&text).lines().any(is_match))
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn aes_is_preferred_if_ssh_supports_it() {
        let all = "3des-cbc\naes128-ctr\naes256-ctr\naes128-gcm@openssh.com\nchacha20-poly1305@openssh.com\n";
        assert_eq!(
            ordered_ciphers(all).as_deref(),
            Some("aes128-gcm@openssh.com,chacha20-poly1305@openssh.com,aes128-ctr,aes256-ctr")
        );
        assert_eq!(ordered_ciphers("aes128-ctr\nchacha20-poly1305@openssh.com\n"), None);
        assert_eq!(ordered_ciphers(""), None);
    }

    #[test]
    fn user_configuration_takes_precedence() {
        let directory = tempfile::tempdir().unwrap();
        let file = directory.path().join("config");
        let says = |text: &str| {
            std::fs::write(&file, text).unwrap();
            may_configure_ciphers(&[directory.path().join("none"), file.clone()])
        };
        assert!(!says(
            "Include /etc/ssh/ssh_config.d/*.conf\nHost *\n#   Ciphers aes128-ctr\n    SendEnv LANG\n"
        ));
        assert!(says("Host old\n  ciphers +3des-cbc\n"));
        assert!(says("Include hosts.d/*\n"));
    }
}
