//! apt's sources and package files.

use super::Site;
use serde_json::json;
use tests::Hosts;

#[test]
#[ignore = "needs test hosts"]
fn a_deb822_repository_keeps_its_file_under_any_former_name() {
    let hosts = Hosts::for_test(1, &[]);
    let site = Site::new(&hosts);
    let sh = |command: &str| hosts.sh(0, &format!("cd /etc/apt/sources.list.d; {command}"));
    let tasks = |state: &str| json!([{"deb822_repository": {"name": "Corp db_1.2", "uris": "file:/srv", "suites": "./", "state": state}}]);
    site.assert_converges(tasks("present"));
    assert_eq!(sh("ls"), "Corp-db_1.2.sources\n");
    for former in ["corp-db-12", "corp-db_1.2"] {
        sh(&format!("mv *.sources {former}.sources"));
        assert_eq!(site.changes(&tasks("present")), "");
    }
    sh("cp *.sources corp-db-12.sources");
    site.assert_converges(tasks("absent"));
    assert_eq!(sh("ls"), "");
}

const PACKAGES: &str = r#"set -e; cd /srv
make() { mkdir -p $1/DEBIAN; printf "Package: $1\nVersion: 1\nArchitecture: all\nMaintainer: a\n$2Description: x\n" >$1/DEBIAN/control; dpkg-deb -b $1; }
make extra; make tool 'Recommends: extra\n'
{ dpkg-deb -f extra.deb; echo 'Filename: ./extra.deb'; stat -c 'Size: %s' extra.deb; } >Packages
echo 'deb [trusted=yes] file:/srv ./' >/etc/apt/sources.list; apt-get -qq update"#;

#[test]
#[ignore = "needs test hosts"]
fn a_package_file_brings_its_recommendations_only_on_request() {
    let hosts = Hosts::for_test(1, &[]);
    hosts.sh(0, PACKAGES);
    let site = Site::new(&hosts);
    let plans_extra = |arguments| site.changes(&json!([{"apt": arguments}])).contains("extra");
    assert!(!plans_extra(json!({"deb": "/srv/tool.deb"})));
    assert!(plans_extra(json!({"deb": "/srv/tool.deb", "install_recommends": true})));
}
