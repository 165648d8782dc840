//! Tests for `pip.rs`.

use super::*;
use protocol::arguments::Arguments;
use serde_json::json;

fn args(json: serde_json::Value) -> Args {
    Args::parse("pip", Value::from_json(&json).as_map().unwrap()).unwrap()
}

#[test]
fn versions_that_satisfy() {
    for (spec, version, accepts) in [
        ("bottle", "0.12", true),
        ("bottle==0.12", "0.12.0", true),
        ("bottle==0.12", "0.13", false),
        ("bottle==0.*", "0.13", true),
        ("django>=1.1.0,<1.12.0", "1.11.29", true),
        ("django>1.11.0,<1.12.0", "1.12", false),
        ("a[extra]~=1.4.2", "1.4.9", true),
        ("a~=1.4.2", "1.5", false),
        ("a!=1.0", "1.0.0", false),
        ("a>=1.0", "1.0rc1", false),
        ("a>=1.0rc2", "1.0rc10", true),
        ("a (>=2)", "2.1", true),
        ("torch==1.0", "1.0+cpu", true),
        ("torch!=1.0", "1.0+cpu", false),
        ("torch>1.0", "1.0+cpu", false),
        ("torch==1.0+cu1", "1.0+cpu", false),
        ("torch==1.0+cpu", "1.0+cpu", true),
        ("torch===1.0", "1.0+cpu", false),
    ] {
        assert_eq!(Spec::parse(spec).accepts(version), accepts, "{spec} {version}");
    }
    assert_eq!(Spec::parse("Foo_Bar.baz==1").name.as_deref(), Some("foo-bar-baz"));
    assert_eq!(Spec::parse("git+https://x.example/y.git").name, None);
}

#[test]
fn lists_split_at_commas_are_rejoined() {
    let found = requested_specs(&args(json!({"name": "django>1.11.0,<1.12.0,bottle>0.10"})));
    let requirement: Vec<&str> = found.iter().map(|s| s.requirement.as_str()).collect();
    assert_eq!(requirement, ["django>1.11.0,<1.12.0", "bottle>0.10"]);
    assert_eq!(
        requested_specs(&args(json!({"name": "bottle", "version": "0.11"})))[0].requirement,
        "bottle==0.11"
    );
}

#[test]
fn commands() {
    let pip = ["pip3".to_string()];
    let line = |json| {
        let args = args(json);
        pip_command(&args, &pip, &requested_specs(&args)).unwrap().command_line()
    };
    assert_eq!(
        line(json!({"name": "a==1", "extra_args": "-i https://x", "break_system_packages": true})),
        "pip3 install --break-system-packages -i https://x a==1"
    );
    assert_eq!(line(json!({"name": "a==1", "state": "absent"})), "pip3 uninstall -y a");
    assert_eq!(
        line(json!({"name": ["./a", "./b"], "editable": true, "extra_args": "-q"})),
        "pip3 install -q -e ./a -e ./b"
    );
    assert_eq!(
        line(json!({"requirements": "r.txt", "state": "latest", "umask": "0022"})),
        "sh -c 'umask 0022 && exec pip3 install -U -r r.txt'"
    );
}

#[test]
fn newer_versions_are_looked_up_in_the_configured_index() {
    let extra =
        ["--user", "--no-index", "-f", "/wheels", "--index-url=https://x", "--timeout", "3"]
            .map(String::from);
    let harness = contract::test_support::ModuleHarness::new();
    let options = Options::new(&args(json!({"name": "a"})), &extra, &harness.host);
    assert_eq!(options.index, ["--no-index", "-f", "/wheels", "--index-url=https://x"]);
}

#[test]
fn refuses_as_documented() {
    let mut harness = contract::test_support::ModuleHarness::new();
    assert_eq!(
        harness.expect_failure(&MODULE, json!({"name": "x", "executable": "nosuchpip"})),
        "Unable to find any of nosuchpip to use.  pip needs to be installed."
    );
    assert_eq!(
        harness.expect_failure(&MODULE, json!({"state": "latest", "name": "x", "version": "1"})),
        "version is incompatible with state=latest"
    );
}

#[test]
fn a_relative_virtualenv_is_in_chdir() {
    for (virtualenv, expected) in [("venv", "/srv/app/venv"), ("/opt/venv", "/opt/venv")] {
        let resolved = with_virtualenv_in_chdir(&args(
            json!({"name": "a", "virtualenv": virtualenv, "chdir": "/srv/app"}),
        ));
        assert_eq!(resolved.virtualenv, Some(expected.into()));
    }
}
