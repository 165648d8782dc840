//! The `selinux_permissive` module: manages permissive SELinux domains.

use contract::{arguments, module};
use host::system::settings::Setting;
use host::{Command, Host};
use protocol::outcome::{ModuleError, Outcome};
use protocol::value::Value;

arguments! {
    pub struct Args {
        @no_leading_dash ["domain"];
        /// Name of the domain, such as `httpd_t`.
        domain ["name"]: String,
        /// Make the domain permissive: SELinux logs its violations but does not deny them.
        permissive: bool,
        /// Do not reload the policy after a change.
        no_reload: bool = false,
        /// Name of the policy store.
        store: String = String::new(),
    }
}

module! {
    name: "selinux_permissive", collection: "community.general", aliases: [], effects: Local,
    traits: [client_programs = &["semanage"]],
    resources: |task| task.resources(Kind::SelinuxDomain, "{domain}").updated(),
    doc: "Makes an SELinux domain permissive or enforcing with `semanage`. The module is tested \
          against sample `semanage` output, not on a host with SELinux.",
    examples: [r#"{"name": "httpd_t", "permissive": true}"#],
}

fn converge(args: &Args, host: &mut Host) -> Result<Outcome, ModuleError> {
    let name = args.domain.as_str();
    if !host.has_program("semanage") {
        return Err(host.missing_program_error(
            "semanage",
            "install the package `policycoreutils-python-utils`",
        ));
    }
    let semanage = |arguments: &[&str]| {
        let store: Vec<&str> =
            if args.store.is_empty() { Vec::new() } else { vec!["-S", &args.store] };
        Command::new(
            ["semanage", "permissive"].into_iter().chain(arguments.iter().copied()).chain(store),
        )
    };
    let observe = |host: &mut Host| {
        let text = host
            .query(&semanage(&["-l", "-n"]))?
            .require_success("cannot list the permissive domains")?
            .stdout_text();
        Ok(Value::Bool(text.lines().any(|line| line.trim() == name)))
    };
    let verb = if args.permissive { "-a" } else { "-d" };
    let build_command = || {
        semanage(
            &[verb, name].into_iter().chain(args.no_reload.then_some("-N")).collect::<Vec<_>>(),
        )
    };
    let setting = Setting { kind: "selinux domain", name, field: "permissive" };
    host.converge_setting(setting, &Value::Bool(args.permissive), observe, |_| {
        vec![build_command()]
    })?;
    let returns = [
        ("name", Value::str(name)),
        ("permissive", args.permissive.into()),
        ("store", Value::str(&args.store)),
    ];
    Ok(returns.into_iter().fold(Outcome::new(), |outcome, (name, value)| outcome.with(name, value)))
}

#[cfg(test)]
mod tests {
    use super::*;
    use contract::test_support::ModuleHarness;
    use serde_json::json;

    /// A fake `semanage` that has the domains of one store and records whether it reloaded the
    /// policy.
    const SEMANAGE: &str = r#"#!/bin/sh
cd "$(dirname "$0")"
case "$*" in *"-S mine") ;; *) echo "no such store" >&2; exit 1 ;; esac
case "$2" in
  -l) cat domains ;;
  -a) echo "$3" >>domains; [ "$4" = -N ] || touch loaded ;;
  -d) grep -vx "$3" domains >left; mv left domains; touch loaded ;;
esac
"#;

    #[test]
    fn domains_are_added_and_removed() {
        let mut harness = ModuleHarness::new();
        harness.install_program("semanage", SEMANAGE);
        harness.write("domains", "ftpd_t\n");
        let args = |on: bool, quiet: bool| json!({"name": "httpd_t", "permissive": on, "store": "mine", "no_reload": quiet});
        assert_eq!(harness.assert_converges(&MODULE, args(true, true)).1.len(), 1);
        assert_eq!(
            (harness.read("domains").as_deref(), harness.read("loaded")),
            (Some("ftpd_t\nhttpd_t\n"), None)
        );
        assert_eq!(harness.assert_converges(&MODULE, args(false, false)).1.len(), 1);
        assert_eq!(
            (harness.read("domains").as_deref(), harness.read("loaded").is_some()),
            (Some("ftpd_t\n"), true)
        );
    }
}
