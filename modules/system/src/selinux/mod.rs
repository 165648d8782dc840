//! The `selinux` module: manages the SELinux mode and policy.

pub mod seboolean;
pub mod sefcontext;
pub mod selinux_permissive;
pub mod seport;

use contract::{arguments, module};
use host::files::edit::lines::Lines;
use host::files::{Content, DesiredPath, Entry};
use host::system::settings::Setting;
use host::{Command, Host};
use protocol::choices;
use protocol::outcome::{Failure, ModuleError, Outcome};
use protocol::value::Value;
use std::path::PathBuf;

const DISABLING_PARAMETER: &str = "selinux=0";

choices! { pub enum State { Enforcing = "enforcing", Permissive = "permissive", Disabled = "disabled" } }

arguments! {
    pub struct Args {
        /// SELinux mode.
        state: State,
        /// Name of the policy, such as `targeted`. Required unless `state` is `disabled`.
        policy: Option<String>,
        /// Path of the SELinux configuration file.
        configfile ["conf", "file"]: PathBuf = PathBuf::from("/etc/selinux/config"),
        /// If true, also add `selinux=0` to the command line of all kernels, or remove it. Needs
        /// `grubby`.
        update_kernel_param: bool = false,
    }
}

module! {
    name: "selinux", collection: "ansible.posix", aliases: [], effects: Local,
    values: Lines,
    resources: |task| task.resources(Kind::File, "{configfile=/etc/selinux/config}").edited(),
    doc: "Sets the SELinux mode and policy in the configuration file, and also in the running \
          kernel if that is possible without a reboot.",
    examples: [
        r#"{"state": "enforcing", "policy": "targeted"}"#,
        r#"{"state": "disabled"}"#,
    ],
}

fn converge(args: &Args, host: &mut Host) -> Result<Outcome, ModuleError> {
    if args.policy.is_none() && args.state != State::Disabled {
        return Err(ModuleError::failed("Policy is required if state is not 'disabled'"));
    }
    let Some(before) = host.files().read(&args.configfile)? else {
        let message = format!("Unable to find file {}", args.configfile.display());
        return Err(Failure::new(message).hint("is SELinux installed on this host?").into());
    };
    if args.update_kernel_param && !host.has_program("grubby") {
        return Err(
            host.missing_program_error("grubby", "install `grubby`, or omit `update_kernel_param`")
        );
    }
    let mut lines = Lines::from_bytes(&before);
    let old_policy = config_value(&lines, "SELINUXTYPE");
    let mut messages = Vec::new();
    if let Some(policy) = args.policy.as_ref().filter(|_| args.policy != old_policy) {
        if args.state != State::Disabled {
            require_policy(args, host, policy)?;
        }
        let subject = format!("SELinux policy configuration in '{}'", args.configfile.display());
        messages.extend(change_message(&subject, &old_policy.clone().into(), policy));
    }
    let old_state = config_value(&lines, "SELINUX").into();
    set_config_key(&mut lines, "SELINUX", args.state.word())?;
    if let Some(policy) = &args.policy {
        set_config_key(&mut lines, "SELINUXTYPE", policy)?;
    }
    let entry = Some(Entry::File(Content::of(lines.to_bytes())));
    host.files().converge(
        &args.configfile,
        &DesiredPath { entry, follow: true, ..DesiredPath::default() },
    )?;
    let current_mode = running_mode(host)?;
    let is_enabled = current_mode.as_str().is_some_and(|mode| mode != "disabled");
    let reboot_required = is_enabled == (args.state == State::Disabled);
    if is_enabled {
        // Only a reboot disables SELinux. Until then, permissive is the closest mode.
        let (mode, flag) =
            if args.state == State::Enforcing { ("enforcing", "1") } else { ("permissive", "0") };
        let setting = Setting { kind: "SELinux", name: "kernel", field: "mode" };
        host.converge_setting(setting, &Value::str(mode), running_mode, |_| {
            vec![Command::new(["setenforce", flag])]
        })?;
    }
    if is_enabled && !reboot_required {
        messages.extend(change_message("SELinux state", &current_mode, args.state.word()));
    }
    messages.extend(change_message("Config SELinux state", &old_state, args.state.word()));
    if args.update_kernel_param {
        let (wanted, option) = if args.state == State::Disabled {
            ("disabled", "--args")
        } else {
            ("enabled", "--remove-args")
        };
        let setting = Setting { kind: "SELinux", name: "kernel command line", field: "at boot" };
        let converged =
            host.converge_setting(setting, &Value::str(wanted), state_at_boot, |_| {
                vec![Command::new(["grubby", "--update-kernel=ALL", option, DISABLING_PARAMETER])]
            })?;
        messages.extend(change_message("Kernel SELinux state", &converged.before, wanted));
    }
    let outcome = Outcome::new()
        .with("configfile", args.configfile.display().to_string())
        .with("state", args.state.word())
        .with("policy", args.policy.clone().or(old_policy))
        .with("reboot_required", reboot_required)
        .with("msg", messages.join(", "));
    Ok(if reboot_required && host.has_changes() {
        outcome.warn("SELinux state change will take effect next reboot")
    } else {
        outcome
    })
}

fn change_message(subject: &str, old: &Value, new: &str) -> Option<String> {
    (old.as_str() != Some(new)).then(|| format!("{subject} changed from '{old}' to '{new}'"))
}

/// Fails unless a policy is installed, because an enforcing host does not boot without it.
fn require_policy(args: &Args, host: &mut Host, policy: &str) -> Result<(), ModuleError> {
    // The configuration may be that of an image.
    for directory in
        [args.configfile.with_file_name(policy), PathBuf::from("/etc/selinux").join(policy)]
    {
        if host.files().stat_followed(&directory.join("policy"))?.is_some() {
            return Ok(());
        }
    }
    Err(ModuleError::failed(format!("Policy {policy} does not exist in /etc/selinux/")))
}

/// Returns whether the command lines of the installed kernels allow SELinux.
fn state_at_boot(host: &mut Host) -> Result<Value, ModuleError> {
    let output = host.query(&Command::new(["grubby", "--info=ALL"]))?;
    let entries = output.require_success("unable to run grubby")?.stdout_text();
    let is_disabled: Vec<bool> = entries
        .lines()
        .filter_map(|line| line.strip_prefix("args="))
        .map(|line| line.split([' ', '"']).any(|word| word == DISABLING_PARAMETER))
        .collect();
    Ok(Value::str(match (is_disabled.contains(&true), is_disabled.contains(&false)) {
        (true, true) => "<inconsistent>",
        (true, false) => "disabled",
        (false, _) => "enabled",
    }))
}

fn config_value(lines: &Lines, key: &str) -> Option<String> {
    let mut settings = lines.texts().filter_map(|line| line.split_once('='));
    settings.find(|(name, _)| name.trim() == key).map(|(_, value)| value.trim().to_owned())
}

/// Returns the running kernel's SELinux mode.
fn running_mode(host: &mut Host) -> Result<Value, ModuleError> {
    if !host.has_program("getenforce") {
        return Ok(Value::str("disabled"));
    }
    let output = host.query(&Command::new(["getenforce"]))?;
    let output = host.require_answer(output, "cannot read the SELinux mode")?;
    Ok(Value::str(output.stdout_text().trim().to_lowercase()))
}

/// Sets a key in the configuration, appending it if it is missing.
fn set_config_key(lines: &mut Lines, key: &str, value: &str) -> Result<(), ModuleError> {
    let sets_key =
        |line: &str| line.trim_start().split_once('=').is_some_and(|(name, _)| name.trim() == key);
    let existing: Vec<usize> =
        lines.texts().enumerate().filter(|(_, line)| sets_key(line)).map(|(at, _)| at).collect();
    let wanted = format!("{key}={value}");
    match existing.is_empty() {
        true => lines.push(&wanted),
        false => existing.into_iter().try_for_each(|at| lines.set(at, &wanted)),
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use contract::test_support::{ModuleHarness, return_value_text};
    use serde_json::json;

    #[test]
    fn keys_change_in_place() {
        let text = "# SELINUX= can be\nSELINUX=enforcing\nSELINUXTYPE=targeted\n";
        let with = |text: &str, key: &str, value: &str| {
            let mut lines = Lines::parse(text);
            set_config_key(&mut lines, key, value).unwrap();
            lines.to_text()
        };
        assert_eq!(
            with(text, "SELINUX", "permissive"),
            "# SELINUX= can be\nSELINUX=permissive\nSELINUXTYPE=targeted\n"
        );
        assert_eq!(with("", "SELINUX", "disabled"), "SELINUX=disabled\n");
    }

    #[test]
    fn kernel_parameter_is_set_for_all_kernels() {
        let mut harness = ModuleHarness::new();
        harness.install_program("getenforce", "#!/bin/sh\necho Disabled\n");
        harness.install_program(
            "grubby",
            r#"#!/bin/sh
cd "${0%/*}"
case "$*" in
--info=ALL) cat entries ;;
'--update-kernel=ALL --args selinux=0') sed -i 's/ro"/ro selinux=0"/' entries ;;
'--update-kernel=ALL --remove-args selinux=0') sed -i 's/ selinux=0//' entries ;;
esac
"#,
        );
        harness.write("config", "SELINUX=disabled\nSELINUXTYPE=targeted\n");
        harness.write("entries", "args=\"ro selinux=0\"\nargs=\"ro\"\n");
        for (state, count) in [("disabled", 2), ("permissive", 0)] {
            let args = json!({"state": state, "policy": "targeted", "configfile": "/scratch/config", "update_kernel_param": true});
            harness.assert_converges(&MODULE, args);
            assert_eq!(harness.read("entries").unwrap().matches("selinux=0").count(), count);
        }
    }

    #[test]
    fn current_and_persistent_mode() {
        let mut harness = ModuleHarness::new();
        harness.install_program("getenforce", "#!/bin/sh\ncat $(dirname $0)/mode\n");
        harness.install_program("setenforce", "#!/bin/sh\n[ $1 = 1 ] && echo Enforcing >$(dirname $0)/mode || echo Permissive >$(dirname $0)/mode\n");
        harness.write("mode", "Permissive\n");
        harness.write("real", "SELINUX=permissive\nSELINUXTYPE=targeted\n");
        std::os::unix::fs::symlink("real", harness.path("config")).expect("made");
        let args = |state: &str, policy: &str| json!({"state": state, "policy": policy, "configfile": "/scratch/config"});
        assert_eq!(
            harness.expect_failure(&MODULE, args("enforcing", "mistyped")),
            "Policy mistyped does not exist in /etc/selinux/"
        );
        harness.write("mls/policy/policy.33", "");
        let (outcome, changes) = harness.assert_converges(&MODULE, args("enforcing", "mls"));
        assert_eq!(
            (return_value_text(&outcome, "reboot_required"), changes.len()),
            ("False".to_string(), 2)
        );
        assert_eq!(harness.read("real").as_deref(), Some("SELINUX=enforcing\nSELINUXTYPE=mls\n"));
        let (outcome, changes) = harness.assert_converges(&MODULE, args("disabled", "mls"));
        assert_eq!(
            (return_value_text(&outcome, "reboot_required"), changes.len()),
            ("True".to_string(), 2)
        );
        assert_eq!(harness.read("mode").as_deref(), Some("Permissive\n"), "only a boot ends it");
    }
}
