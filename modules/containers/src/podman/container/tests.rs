//! Tests for `container.rs`.

use super::*;
use contract::test_support::ModuleHarness;
use serde_json::json;

/// A fake `podman` that stores a single container's create command and running state in files.
const PODMAN: &str = r#"#!/bin/sh
here=$(dirname "$0")
[ "$1" = image ] && { echo 1; exit; }
case "$2" in
  inspect) [ -e "$here/made" ] || { echo 'Error: no such container web' >&2; exit 125; }
    printf '[{"Image": "1", "State": {"Running": %s}, "Config": {"Env": ["A=%s"], "CreateCommand": [%s]}}]' \
      "$([ -e "$here/runs" ] && echo true || echo false)" "$(cat "$here/env")" "$(cat "$here/made")" ;;
  create) printf %s "$A" >"$here/env"; list='"podman"'; for word; do list="$list, \"$word\""; done; echo "$list" >"$here/made" ;;
  start) touch "$here/runs" ;;
  stop) rm "$here/runs" ;;
  rename) touch "$here/renamed" ;;
  rm) [ -e "$here/renamed" ] && rm "$here/renamed" || rm -f "$here/made" "$here/runs" ;;
esac
"#;

#[test]
fn containers_are_created_started_changed_and_removed() {
    let mut harness = ModuleHarness::new();
    harness.install_program("podman", PODMAN);
    let args = |port: &str, value: u8, state: &str| json!({"name": "web", "image": "nginx", "ports": [port], "env": {"A": value}, "state": state, "executable": "/scratch/podman"});
    let fields = |changes: &[Change]| {
        changes[0].fields.iter().map(|field| field.name.clone()).collect::<Vec<_>>().join(" ")
    };
    assert_eq!(
        fields(&harness.assert_converges(&MODULE, args("80:80", 1, "started")).1),
        "image state"
    );
    assert!(
        harness.read("made").is_some_and(|made| made.contains("--env=A\"")),
        "values are no words of the command"
    );
    assert_eq!(
        fields(&harness.assert_converges(&MODULE, args("81:80", 1, "started")).1),
        "publish"
    );
    assert_eq!(fields(&harness.assert_converges(&MODULE, args("81:80", 2, "started")).1), "env");
    assert_eq!(fields(&harness.assert_converges(&MODULE, args("81:80", 2, "stopped")).1), "state");
    assert_eq!(
        fields(
            &harness
                .assert_converges(
                    &MODULE,
                    json!({"name": "web", "state": "absent", "executable": "/scratch/podman"})
                )
                .1
        ),
        "image"
    );
    assert_eq!(harness.read("made"), None);
}

#[test]
fn newer_options_use_podman_syntax() {
    let given = json!({
        "name": "web", "image": "/srv/root", "rootfs": true, "chrootdirs": "/a", "conmon_pidfile": "/run/c", "pid_file": "/run/p", "decryption_key": "/key",
        "gpus": "all", "group_entry": "g:x:5:", "health_startup_cmd": "test -e /up", "health_startup_interval": "2s", "health_startup_retries": 3,
        "health_startup_success": 1, "health_startup_timeout": "4s", "init_path": "/init", "ip6": "fd00::5", "preserve_fd": [4, 5], "rdt_class": "slow",
        "rmi": true, "seccomp_policy": "image", "shm_size_systemd": "1m", "subgidname": "groups", "subuidname": "users", "variant": "v8",
        "detach": false, "debug": true,
    });
    let args = Args::parse("podman_container", Value::from_json(&given).as_map().unwrap()).unwrap();
    let mut output: Vec<String> = create_command(&args, "/srv/root", &[])
        .argv
        .iter()
        .skip(4)
        .map(ToString::to_string)
        .collect();
    assert_eq!(output.pop().as_deref(), Some("/srv/root"));
    let expected = "--chrootdirs=/a --conmon-pidfile=/run/c --decryption-key=/key --gpus=all --group-entry=g:x:5: --health-startup-cmd=test -e /up \
            --health-startup-interval=2s --health-startup-retries=3 --health-startup-success=1 --health-startup-timeout=4s --init-path=/init --ip6=fd00::5 \
            --pidfile=/run/p --preserve-fd=4 --preserve-fd=5 --rdt-class=slow --rmi=true --rootfs=true --seccomp-policy=image --shm-size-systemd=1m \
            --subgidname=groups --subuidname=users --variant=v8";
    assert_eq!(output.join(" "), expected);
}

#[test]
fn container_gets_time_to_stop() {
    let mut harness = ModuleHarness::new();
    harness.install_program("podman", PODMAN);
    let mut output = |args: serde_json::Value| {
        contract::test_support::return_value_text(&harness.apply(&MODULE, args).0, "podman_actions")
    };
    output(json!({"name": "web", "image": "nginx"}));
    let restarted = output(
        json!({"name": "web", "image": "nginx", "force_restart": true, "restart_time": "5"}),
    );
    assert_eq!(restarted, "['podman container restart --time=5 web']");
    let stopped =
        output(json!({"name": "web", "image": "nginx", "state": "stopped", "stop_time": "7"}));
    assert_eq!(stopped, "['podman container stop --time=7 web']");
}
