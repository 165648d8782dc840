//! The `firewalld` and `ufw` modules against the real programs.

use super::Site;
use serde_json::json;
use tests::Hosts;
use tests::hosts::Kind;

#[test]
#[ignore = "needs test hosts"]
fn firewalld_moves_an_interface_and_moves_it_back() {
    let hosts = Hosts::for_test_on(Kind::Firewalld, 1, &[]);
    let site = Site::new(&hosts);
    let zones = || {
        hosts.sh(0, "for scope in '' --permanent; do firewall-cmd $scope --get-zone-of-interface=eth7; done")
    };
    site.assert_converges(json!([
        {"firewalld": {"interface": "eth7", "zone": "dmz", "state": "enabled", "permanent": true, "immediate": true}},
    ]));
    assert_eq!(zones(), "dmz\ndmz\n");
    site.run(&json!([]), "undo --yes -i hosts.yaml", 0);
    assert_eq!(zones(), "internal\ninternal\n");

    let lockout = json!([{"firewalld": {"interface": "host0", "zone": "block", "state": "enabled"}, "revert_after": "30s"}]);
    let output = site.run(&lockout, "apply --yes -i hosts.yaml", 3);
    assert!(output.contains("and rolled it back"), "{output}");
    assert_eq!(hosts.sh(0, "firewall-cmd --zone=block --list-interfaces").trim(), "");
}

#[test]
#[ignore = "needs test hosts"]
fn firewalld_keeps_its_running_settings_when_a_zone_is_activated() {
    let hosts = Hosts::for_test_on(Kind::Firewalld, 1, &[]);
    hosts.sh(
        0,
        "for change in add-masquerade remove-forward add-icmp-block=redirect add-icmp-block-inversion \
           add-forward-port=port=81:proto=tcp:toport=80 add-forward-port=port=82:proto=tcp:toaddr=192.0.2.1
         do firewall-cmd --zone=dmz --$change; done",
    );
    let settings = || hosts.sh(0, "firewall-cmd --zone=dmz --list-all | sort");
    let before = settings();
    let tasks = json!([
        {"firewalld": {"zone": "shop", "state": "present", "permanent": true}},
        {"firewalld": {"zone": "shop", "port": "80/tcp", "state": "enabled"}},
    ]);
    Site::new(&hosts).run(&tasks, "apply --yes -i hosts.yaml", 0);
    assert_eq!(hosts.sh(0, "firewall-cmd --zone=shop --list-ports"), "80/tcp\n");
    assert_eq!(settings(), before);
}

#[test]
#[ignore = "needs test hosts"]
fn firewalld_is_configured_while_running_and_while_stopped() {
    let hosts = Hosts::for_test_on(Kind::Firewalld, 1, &[]);
    let site = Site::new(&hosts);
    site.assert_converges(json!([
        {"firewalld": {"zone": "shop", "state": "present", "permanent": true}},
        {"firewalld": {"zone": "shop", "target": "%%REJECT%%", "state": "enabled", "permanent": true}},
        {"firewalld": {"zone": "shop", "state": "enabled", "permanent": true}},
    ]));
    site.assert_fails(
        json!({"firewalld": {"zone": "dmz", "target": "DROP", "state": "enabled"}}),
        "permanent: true",
    );
    hosts.sh(0, "systemctl stop firewalld");
    site.assert_converges(json!([
        {"firewalld": {"zone": "internal", "service": "mdns", "state": "disabled", "permanent": true}},
        {"firewalld": {"zone": "shop", "interface": "eth7", "state": "enabled", "permanent": true}},
    ]));
    let found = hosts.sh(0, "cd /etc/firewalld/zones; grep -oE 'REJECT|mdns|eth7' *.xml");
    assert_eq!(found, "shop.xml:REJECT\nshop.xml:eth7\n");
}

#[test]
#[ignore = "needs test hosts"]
fn ufw_inserts_a_rule_within_its_address_family() {
    let hosts = Hosts::for_test(1, &["firewalld", "ufw"]);
    // The application has two entries for each family, under one number.
    hosts.sh(0, "systemctl stop firewalld; ufw allow CIFS");
    Site::new(&hosts).assert_converges(json!([
        {"ufw": {"rule": "deny", "src": "2001:db8::/32", "insert": 1}},
        {"ufw": {"rule": "reject", "src": "192.0.2.1", "insert": 2}},
    ]));
    let actions =
        hosts.sh(0, "cd /etc/ufw; awk '/^### tuple/ {print $4}' user.rules user6.rules | xargs");
    assert_eq!(actions, "allow allow reject deny allow allow\n");
}

#[test]
#[ignore = "needs test hosts"]
fn ufw_resets_several_times_in_a_row() {
    let hosts = Hosts::for_test(1, &["firewalld", "ufw"]);
    hosts.sh(0, "systemctl stop firewalld; ufw allow 80/tcp");
    Site::new(&hosts).apply_saved_plan(&json!([{"ufw": {"state": "reset"}, "loop": [1, 2, 3, 4]}]));
    assert!(hosts.sh(0, "ufw show added").contains("(None)"));
    assert_eq!(hosts.sh(0, "ls /etc/ufw/user.rules.* | wc -l"), "4\n");
}
