//! The `apache2_module` module: enables and disables Apache modules with `a2enmod` and `a2dismod`.

use contract::{arguments, module};
use host::system::settings::Setting;
use host::{Command, Host};
use protocol::choices;
use protocol::outcome::{Failure, ModuleError, Outcome};
use protocol::value::Value;
use std::path::Path;

choices! { pub enum State { Present = "present", Absent = "absent" } }

arguments! {
    pub struct Args {
        @no_leading_dash ["name"];
        /// Name of the module as `a2enmod` expects it, such as `rewrite`.
        name: String,
        /// Whether the module should be enabled.
        state: State = State::Present,
        /// Allow disabling modules that Debian marks as essential.
        force: bool = false,
        /// Ignored. The module is detected in the configuration by `name`.
        identifier: Option<String> => NoEffect,
        /// Continue if Apache's configuration check fails, as it does while switching between MPM
        /// modules (`mpm_…`).
        ignore_configcheck: bool = false,
        /// With `ignore_configcheck`, warn if the check fails because no MPM module is loaded.
        warn_mpm_absent: bool = true,
    }
}

module! {
    name: "apache2_module", collection: "community.general", aliases: [], effects: Local,
    foresight: Declares,
    resources: |task| task.resources(Kind::ApacheModule, "{name}"),
    doc: "Enables or disables Apache modules on hosts that have `a2enmod`. The change takes \
          effect when Apache next starts or reloads. The task fails if the resulting \
          configuration is invalid.",
    examples: [r#"{"name": "rewrite"}"#, r#"{"name": "autoindex", "state": "absent", "force": true}"#],
}

fn converge(args: &Args, host: &mut Host) -> Result<Outcome, ModuleError> {
    let name = args.name.as_str();
    let program = if args.state == State::Present { "a2enmod" } else { "a2dismod" };
    if !host.has_program(program) {
        return Err(host.missing_program_error(program, "install the package `apache2`"));
    }
    let available = Path::new("/etc/apache2/mods-available");
    let is_debian = host.files().stat_followed(available)?.is_some();
    if is_debian
        && args.state == State::Present
        && host.files().stat_followed(&available.join(format!("{name}.load")))?.is_none()
    {
        let failure = Failure::new(format!(
            "Failed to set module {name} to enabled: there is no module {name}"
        ));
        return Err(failure.hint("is the package that provides it installed?").into());
    }
    check_config(args, host)?;
    let observe = |host: &mut Host| {
        let enabled = if is_debian {
            host.files()
                .stat(&Path::new("/etc/apache2/mods-enabled").join(format!("{name}.load")))?
                .is_some()
        } else {
            host.query(&Command::new(["a2enmod", "-q", name]))?.success()
        };
        Ok(if enabled { Value::str("enabled") } else { Value::Null })
    };
    let wanted = if args.state == State::Present { Value::str("enabled") } else { Value::Null };
    let command =
        Command::new([program].into_iter().chain(args.force.then_some("-f")).chain([name]));
    let converged = host.converge_setting(
        Setting { kind: "apache module", name, field: "state" },
        &wanted,
        observe,
        |_| vec![command],
    )?;
    if converged.differed && host.is_live() {
        check_config(args, host)?;
    }
    let state_name = if args.state == State::Present { "enabled" } else { "disabled" };
    Ok(Outcome::new().with("result", format!("Module {name} {state_name}")))
}

/// Runs Apache's configuration check.
fn check_config(args: &Args, host: &mut Host) -> Result<(), ModuleError> {
    if host.allows_assumptions() {
        // The plan has yet to install Apache.
        return Ok(());
    }
    let Some(program) =
        ["apache2ctl", "apachectl"].into_iter().find(|program| host.has_program(program))
    else {
        return Ok(());
    };
    let output = host.query(&Command::new([program, "-M"]))?;
    if output.success() {
        return Ok(());
    }
    let stderr = output.stderr_text().trim().to_string();
    // Apache's error code for a missing MPM.
    let lacks_mpm = stderr.contains("AH00534");
    match args.ignore_configcheck {
        true if lacks_mpm && !args.warn_mpm_absent => {}
        true if lacks_mpm => host
            .warn("No MPM module loaded! apache2 reload AND other module actions will fail if no MPM module is loaded immediately.".into()),
        true => host.warn(format!("Apache rejected its configuration: {stderr}")),
        false => {
            let failure =
                Failure::new(format!("Error executing {program}: {stderr}")).hint("to continue anyway, set `ignore_configcheck: true`");
            return Err(host.defer_failure(failure));
        }
    }
    Ok(())
}

#[cfg(test)]
mod tests {
    use super::*;
    use contract::test_support::ModuleHarness;
    use serde_json::json;

    #[test]
    fn a_configuration_that_apache_refuses() {
        let mut harness = ModuleHarness::new();
        harness.install_program(
            "a2enmod",
            "#!/bin/sh\n[ \"$1\" = -q ] && exec test -e \"$0.done\"\ntouch \"$0.done\"\n",
        );
        harness.install_program(
            "apache2ctl",
            "#!/bin/sh\necho 'AH00534: No MPM loaded.' >&2\nexit 1\n",
        );
        let mut args = json!({"name": "mpm_event", "identifier": "mpm_event_module"});
        assert!(harness.expect_failure(&MODULE, args.clone()).contains("AH00534"));
        args["ignore_configcheck"] = json!(true);
        harness.apply(&MODULE, args.clone());
        assert!(harness.host.take_warnings().concat().contains("No MPM module loaded"));
        args["warn_mpm_absent"] = json!(false);
        harness.apply(&MODULE, args);
        assert_eq!(harness.host.take_warnings(), Vec::<String>::new());
    }
}
