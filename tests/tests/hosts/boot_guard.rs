//! Settings that block logins only after a reboot are rolled back, and others are kept.

use tests::tasks::HostFixture;

const REBOOT: &str = "    - reboot: {reboot_timeout: 300}\n";
const LEFTOVERS: &str =
    "find /etc/systemd -name 'engine-boot-guard*'; ls /var/lib/engine/guards 2>/dev/null; true";

fn sshd_setting(line: &str) -> String {
    format!("\n    - copy: {{dest: /etc/ssh/sshd_config.d/new.conf, content: \"{line}\\n\"}}\n")
}

#[test]
#[ignore = "needs test hosts"]
fn a_setting_that_sshd_reads_at_boot_is_kept_only_if_it_allows_logins() {
    let host = HostFixture::new(&[]);
    host.engine(&["apply", "--yes"], &(sshd_setting("LoginGraceTime 50") + REBOOT)).expect_exit(0);
    assert_eq!(host.sh(LEFTOVERS), "");

    // The login test of `wait_for_connection` must not use up the backups.
    let tasks = sshd_setting("AllowUsers nobody") + "    - wait_for_connection:\n" + REBOOT;
    let output = host.engine(&["apply", "--yes"], &tasks).expect_exit(3).printed();
    assert!(output.contains("restored: file /etc/ssh/sshd_config.d/new.conf"), "{output}");
    assert_eq!(host.sh("cat /etc/ssh/sshd_config.d/new.conf"), "LoginGraceTime 50");
    assert_eq!(host.sh("find /etc/systemd -name 'engine-boot-guard*'"), "");
}

#[test]
#[ignore = "needs test hosts"]
fn a_firewall_that_loads_at_boot_is_rolled_back() {
    let host = HostFixture::new(&["nftables"]);
    let tasks = r#"
    - copy:
        dest: /etc/nftables.conf
        content: "flush ruleset\ntable inet filter { chain input { type filter hook input priority 0; tcp dport 22 reject; }; }\n"
    - systemd: {name: nftables, enabled: true}
"#;
    let output =
        host.engine(&["apply", "--yes"], &format!("{tasks}{REBOOT}")).expect_exit(3).printed();
    assert!(output.contains("restored: file /etc/nftables.conf"), "{output}");
    assert!(!host.sh("nft list ruleset; cat /etc/nftables.conf").contains("reject"));
}
