//! The `seboolean` module: sets SELinux booleans.

use contract::{arguments, module};
use host::system::settings::Setting;
use host::{Command, Host};
use protocol::outcome::{Failure, ModuleError, Outcome};
use protocol::value::Value;

arguments! {
    pub struct Args {
        @no_leading_dash ["name"];
        /// Name of the boolean.
        name: String,
        /// Value of the boolean.
        state: bool,
        /// Make the value persist across reboots.
        persistent: bool = false,
        /// With `persistent`, set the boolean even if SELinux is disabled.
        ignore_selinux_state: bool = false,
    }
}

module! {
    name: "seboolean", collection: "ansible.posix", aliases: [], effects: Local,
    foresight: Declares,
    resources: |task| task.resources(Kind::SelinuxBoolean, "{name}").updated(),
    doc: "Sets an SELinux boolean at runtime and, optionally, persistently.",
    examples: [r#"{"name": "httpd_can_network_connect", "state": true, "persistent": true}"#],
}

fn converge(args: &Args, host: &mut Host) -> Result<Outcome, ModuleError> {
    if !host.has_program("getsebool") || !host.has_program("setsebool") {
        return Err(host.missing_program_error(
            "setsebool",
            "install `policycoreutils` and `libselinux-utils`",
        ));
    }
    let outcome = Outcome::new()
        .with("name", args.name.as_str())
        .with("state", args.state)
        .with("persistent", args.persistent);
    let query_runtime = |host: &mut Host| host.query(&Command::new(["getsebool", &args.name]));
    let initial_query = query_runtime(host)?;
    let stderr = initial_query.stderr_text();
    let disabled = !initial_query.success() && stderr.contains("disabled");
    // The persistent value can be set even while SELinux is disabled.
    let persistent_only = disabled && args.ignore_selinux_state && args.persistent;
    if !initial_query.success() && !persistent_only {
        let failure = match disabled {
            true => Failure::new("SELinux is disabled on this host.")
                .hint("with `persistent`, `ignore_selinux_state: true` sets it anyway"),
            false => Failure::new(format!("SELinux boolean {} does not exist.", args.name)),
        };
        return Err(failure.with("stderr", stderr).into());
    }
    let has_semanage = host.has_program("semanage");
    if persistent_only && !has_semanage {
        return Err(
            host.missing_program_error("semanage", "install `policycoreutils-python-utils`")
        );
    }
    let on_or_off = |on: bool| if on { "on" } else { "off" };
    let query_persistent = |host: &mut Host| {
        let output = host.query(&Command::new(["semanage", "boolean", "-l", "-n"]))?;
        let output = host.require_answer(output, "semanage cannot list the booleans")?;
        Ok::<_, ModuleError>(parse_persistent_value(&output.stdout_text(), &args.name))
    };
    let observe = |host: &mut Host| {
        if persistent_only {
            return Ok(query_persistent(host)?.map_or(Value::Null, |on| on_or_off(on).into()));
        }
        // `NAME --> on`
        let runtime_value = query_runtime(host)?.stdout_text().contains("--> on");
        // `semanage` is slow, so query it only if the runtime value is already correct.
        let reverts_at_boot = runtime_value == args.state
            && args.persistent
            && has_semanage
            && query_persistent(host)?.is_some_and(|on| on != runtime_value);
        Ok(Value::from(if reverts_at_boot {
            format!("{} until the next boot", on_or_off(runtime_value))
        } else {
            on_or_off(runtime_value).to_string()
        }))
    };
    let build_commands = |_: &Value| {
        let persistent_flag = args.persistent.then_some("-P");
        vec![match persistent_only {
            true => Command::new([
                "semanage",
                "boolean",
                "-m",
                if args.state { "--on" } else { "--off" },
                &args.name,
            ]),
            false => Command::new(
                ["setsebool"]
                    .into_iter()
                    .chain(persistent_flag)
                    .chain([args.name.as_str(), on_or_off(args.state)]),
            ),
        }]
    };
    host.converge_setting(
        Setting { kind: "SELinux boolean", name: &args.name, field: "state" },
        &Value::str(on_or_off(args.state)),
        observe,
        build_commands,
    )?;
    if args.persistent && !has_semanage && !host.has_changes() {
        host.warn(format!(
            "cannot check the value of {} after a reboot: `semanage` is not installed",
            args.name
        ));
    }
    Ok(outcome)
}

/// Returns a boolean's persistent value from `semanage boolean -l`, whose lines are
/// `NAME   (off  ,   on)  What it allows`; `None` if it is not listed.
fn parse_persistent_value(list: &str, name: &str) -> Option<bool> {
    let line = list.lines().find(|line| line.split_whitespace().next() == Some(name))?;
    let (_, persistent) = line.split_once('(')?.1.split_once(')')?.0.split_once(',')?;
    Some(persistent.trim() == "on")
}

#[cfg(test)]
mod tests {
    use super::*;
    use contract::test_support::ModuleHarness;
    use serde_json::json;

    /// Fake SELinux tools. One file holds the runtime value, another the persistent value.
    const GETSEBOOL: &str = r#"#!/bin/sh
here=$(dirname "$0")
[ -e "$here/now" ] || { echo "getsebool:  SELinux is disabled" >&2; exit 1; }
[ "$1" = web ] || { echo "Error getting active value for $1" >&2; exit 1; }
echo "web --> $(cat "$here/now")"
"#;
    const SETSEBOOL: &str = r#"#!/bin/sh
here=$(dirname "$0")
[ "$1" = -P ] && { shift; printf %s "$2" >"$here/then"; }
printf %s "$2" >"$here/now"
"#;
    const SEMANAGE: &str = r#"#!/bin/sh
here=$(dirname "$0")
case "$2 $3" in
  "-l -n") echo "web_more   (on   ,   on)  More"; echo "web    (off  ,  $(cat "$here/then"))  Allow the web" ;;
  "-m --on") printf on >"$here/then" ;;
esac
"#;

    #[test]
    fn current_and_persistent_booleans() {
        let mut harness = ModuleHarness::new();
        for (name, script) in
            [("getsebool", GETSEBOOL), ("setsebool", SETSEBOOL), ("semanage", SEMANAGE)]
        {
            harness.install_program(name, script);
        }
        harness.write("then", "off");
        assert_eq!(
            harness.expect_failure(&MODULE, json!({"name": "web", "state": true})),
            "SELinux is disabled on this host."
        );
        let later =
            json!({"name": "web", "state": true, "persistent": true, "ignore_selinux_state": true});
        assert_eq!(
            harness.assert_converges(&MODULE, later).1[0].fields[0].before,
            Value::str("off")
        );
        assert_eq!((harness.read("now"), harness.read("then").as_deref()), (None, Some("on")));
        harness.write("now", "on");
        harness.write("then", "off");
        assert_eq!(harness.assert_converges(&MODULE, json!({"name": "web", "state": true})).1, []);
        let (_, changes) = harness
            .assert_converges(&MODULE, json!({"name": "web", "state": true, "persistent": true}));
        assert_eq!(changes[0].fields[0].before, Value::str("on until the next boot"));
        assert_eq!(harness.read("then").as_deref(), Some("on"));
        assert_eq!(
            harness.expect_failure(&MODULE, json!({"name": "none", "state": true})),
            "SELinux boolean none does not exist."
        );
    }
}
