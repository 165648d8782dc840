//! Tests for `platform.rs`.

use super::*;

fn facts(os_release: &str, debian: Option<&str>) -> HashMap<&'static str, String> {
    distribution_facts(&parse_os_release(os_release), debian)
        .into_iter()
        .map(|(k, v)| (k, v.to_string()))
        .collect()
}

#[test]
fn distributions() {
    let debian = facts(
        "PRETTY_NAME=\"Debian GNU/Linux 12 (bookworm)\"\nNAME=\"Debian GNU/Linux\"\nVERSION_ID=\"12\"\nVERSION=\"12 (bookworm)\"\nVERSION_CODENAME=bookworm\nID=debian\n",
        Some("12.5"),
    );
    assert_eq!(
        (
            debian["distribution"].as_str(),
            debian["distribution_version"].as_str(),
            debian["distribution_major_version"].as_str()
        ),
        ("Debian", "12.5", "12")
    );
    assert_eq!(
        (debian["distribution_release"].as_str(), debian["os_family"].as_str()),
        ("bookworm", "Debian")
    );
    let rocky = facts(
        "NAME=\"Rocky Linux\"\nID=\"rocky\"\nID_LIKE=\"rhel centos fedora\"\nVERSION=\"9.3 (Blue Onyx)\"\nVERSION_ID=\"9.3\"\n",
        None,
    );
    assert_eq!(
        (
            rocky["distribution"].as_str(),
            rocky["os_family"].as_str(),
            rocky["distribution_release"].as_str()
        ),
        ("Rocky", "RedHat", "Blue Onyx")
    );
    let other = facts("NAME=Foo\nID=foo\nID_LIKE=debian\nVERSION_ID=1\n", None);
    assert_eq!(
        (
            other["distribution"].as_str(),
            other["os_family"].as_str(),
            other["distribution_release"].as_str()
        ),
        ("Foo", "Debian", "NA")
    );
}

#[test]
fn names_and_parameters() {
    assert_eq!(
        fqdn_from_hosts_file("a", "127.0.0.1 localhost\n10.0.0.1 a.example.org a # x\n"),
        "a.example.org"
    );
    assert_eq!(
        fqdn_from_hosts_file("a", "10.0.0.1 a b.example.org c.example.org\n"),
        "b.example.org"
    );
    assert_eq!(fqdn_from_hosts_file("a", "10.0.0.1 b.example.org\n10.0.0.2 a\n"), "a");
    assert_eq!(fqdn_from_hosts_file("a.b", ""), "a.b");
    assert_eq!(
        Value::from(parse_kernel_cmdline("ro a=1 a=2 quiet\n", true)).to_string(),
        "{'ro': True, 'a': ['1', '2'], 'quiet': True}"
    );
}

#[test]
fn the_resolver_is_asked_unless_it_would_end_at_the_hosts_file() {
    let hosts = "127.0.0.1 localhost\n10.0.0.1 a # b\n";
    assert!(is_resolved_by_hosts_file(
        "a",
        hosts,
        "# hosts: dns\nhosts:  files mdns4_minimal [NOTFOUND=return] dns\n"
    ));
    assert!(!is_resolved_by_hosts_file("b", hosts, "hosts: files dns\n"));
    for nsswitch in ["hosts: dns files\n", "hosts: files [SUCCESS=continue] dns\n", ""] {
        assert!(!is_resolved_by_hosts_file("a", hosts, nsswitch), "{nsswitch}");
    }
}

#[test]
fn architectures() {
    let table = [
        (("x86_64", "64"), ("x86_64", Some("x86_64"))),
        (("x86_64", "32"), ("x86_64", Some("i386"))),
        (("i686", "32"), ("i386", Some("i386"))),
        (("aarch64", "64"), ("aarch64", None)),
    ];
    for ((machine, bits), expected) in table {
        assert_eq!(architecture(machine, bits), expected);
    }
    assert_eq!(userspace_bits(), if cfg!(target_pointer_width = "64") { "64" } else { "32" });
}

#[test]
fn capability_names() {
    let output = |mask: &str| {
        let mut facts = Facts::default();
        capability_facts(&mut facts, &format!("Name:\tx\nCapEff:\t{mask}\n"));
        let text = |name: &str| facts.get(name).map(Value::to_string).unwrap_or_default();
        format!("{} {}", text("system_capabilities"), text("system_capabilities_enforced"))
    };
    assert_eq!(output("000001ffffffffff"), "[] False");
    assert_eq!(output("000001fffeffffff"), "['ep cap_sys_resource-ep'] True");
    assert_eq!(output("0000000000000000"), "[''] True");
    assert_eq!(output("0000000000000001"), "['ep'] True");
    assert_eq!(
        iscsi_initiator_name("# x\nInitiatorName=iqn.1993-08.org.debian:01:a\n"),
        "iqn.1993-08.org.debian:01:a"
    );
}

#[test]
fn clock() {
    let zone = jiff::tz::TimeZone::posix("XST1:30XDT,M3.2.0,M11.1.0").unwrap();
    let now = jiff::Timestamp::new(1_709_210_096, 5000).unwrap().to_zoned_datetime(zone);
    let map = Value::from(date_time_fact(&now));
    for (name, value) in [
        ("date", "2024-02-29"),
        ("time", "11:04:56"),
        ("weekday", "Thursday"),
        ("weeknumber", "09"),
        ("tz", "XST"),
        ("tz_dst", "XDT"),
        ("tz_offset", "-0130"),
        ("iso8601", "2024-02-29T12:34:56Z"),
        ("iso8601_basic", "20240229T110456000005"),
    ] {
        assert_eq!(map.get(name).map(Value::to_string).as_deref(), Some(value), "{name}");
    }
}

#[test]
fn uos_server_and_its_cpe_name() {
    let server = facts(
        "NAME=UOS\nID=uos\nPLATFORM_ID=\"platform:uel20\"\nCPE_NAME=\"cpe:/o:uos:server:20\"\n",
        None,
    );
    assert_eq!(
        (server["os_family"].as_str(), server["distribution_cpe_name"].as_str()),
        ("RedHat", "cpe:/o:uos:server:20")
    );
}

#[test]
fn derived_distributions_have_the_release_file_of_their_family() {
    for (os_release, expected) in [
        ("ID=almalinux\n", ["RedHat", "/etc/redhat-release", ""]),
        ("ID=ubuntu\nVERSION_CODENAME=noble\n", ["Debian", "/etc/os-release", "noble"]),
        (
            "ID=centos\nNAME=\"CentOS Stream\"\nVERSION=\"10 (Coughlan)\"\n",
            ["CentOS", "/etc/centos-release", "Stream"],
        ),
    ] {
        let facts = facts(os_release, None);
        let names = ["distribution_file_variety", "distribution_file_path", "distribution_release"];
        assert_eq!(names.map(|name| facts[name].as_str()), expected);
    }
}

#[test]
fn releases_without_a_codename_or_a_number() {
    for (os_release, expected) in [
        ("ID=sles\nVERSION_ID=15.6", ["6", "15.6"]),
        ("ID=sles\nVERSION_ID=15", ["0", "15"]),
        ("ID=opensuse-leap\nVERSION_ID=16.0", ["0", "16.0"]),
        ("ID=fedora\nVERSION_ID=43\nVERSION=\"43 (Server)\"\nVERSION_CODENAME=\"\"", ["", "43"]),
        ("ID=debian\nVERSION_CODENAME=forky", ["forky", "forky/sid"]),
        ("ID=arch", ["NA", "NA"]),
    ] {
        let found = facts(os_release, Some("forky/sid"));
        assert_eq!(
            ["distribution_release", "distribution_version"].map(|name| found[name].as_str()),
            expected
        );
    }
}
