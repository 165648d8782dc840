//! Existing files that other packages' maintainer scripts rewrite. They appear in no file list.

use super::Overlay;
use std::path::Path;

const PAM_STACKS: &[&str] = &[
    "/etc/pam.d/common-account",
    "/etc/pam.d/common-auth",
    "/etc/pam.d/common-password",
    "/etc/pam.d/common-session",
    "/etc/pam.d/common-session-noninteractive",
];

/// Prefixes of package names, with the files that installing such a package rewrites.
const REWRITTEN_FILES: [(&[&str], &[&str]); 6] = [
    (&["libpam-"], PAM_STACKS),
    (&["libnss-", "libsss-sudo", "sudo-ldap"], &["/etc/nsswitch.conf"]),
    (&["csh", "fish", "ksh", "mksh", "screen", "tcsh", "tmux", "zsh"], &["/etc/shells"]),
    (&["exim4", "postfix", "sendmail"], &["/etc/aliases", "/etc/mailname"]),
    (&["openresolv", "resolvconf", "systemd-resolved"], &["/etc/resolv.conf"]),
    (&["locales"], &["/etc/default/locale"]),
];

impl Overlay {
    /// Marks the content of the files that installing a package rewrites as unknown. `description`
    /// names the package in messages.
    pub(crate) fn mark_rewritten_files_unknown(&mut self, package: &str, description: &str) {
        let rules = REWRITTEN_FILES
            .iter()
            .filter(|(prefixes, _)| prefixes.iter().any(|prefix| package.starts_with(prefix)));
        for path in rules.flat_map(|(_, paths)| *paths).map(Path::new) {
            if self.nodes.get(path).map_or_else(|| path.exists(), Option::is_some) {
                self.unknown_content.insert(path.to_owned(), description.to_owned());
            }
        }
    }
}
