//! The `capabilities` module: manages the Linux capabilities of executables.

mod text;

use contract::{arguments, module};
use host::overlay::creators::HostObject;
use host::system::settings::Setting;
use host::{Command, Host};
use protocol::choices;
use protocol::outcome::{Failure, ModuleError, Outcome};
use protocol::value::Value;
use std::path::PathBuf;
use text::Capabilities;

choices! { pub enum State { Present = "present", Absent = "absent" } }

arguments! {
    pub struct Args {
        @no_leading_dash ["capability"];
        /// Path of the executable.
        path ["key"]: PathBuf,
        /// Capabilities in `setcap` syntax, such as `cap_net_bind_service+ep` or
        /// `cap_net_raw,cap_net_admin=eip`.
        capability ["cap"]: String,
        /// Whether the file should have the capability.
        state: State = State::Present,
    }
}

module! {
    name: "capabilities", collection: "community.general", aliases: [], effects: Local,
    foresight: Declares,
    resources: |task| {
        let names = task.resources(Kind::Capability, "{capability} of {path}");
        // The flags after the operator are the value.
        names.renamed(|name| match (name.find(['=', '+', '-']), name.find(" of ")) {
            (Some(flags), Some(end)) if flags < end => format!("{}{}", &name[..flags], &name[end..]),
            _ => name.to_owned(),
        })
    },
    doc: "Manages a file's Linux capabilities with `setcap`. The file's other capabilities are \
          left unchanged.",
    examples: [r#"{"path": "/usr/bin/web", "capability": "cap_net_bind_service+ep"}"#],
}

fn converge(args: &Args, host: &mut Host) -> Result<Outcome, ModuleError> {
    if !host.has_program("setcap") {
        return Err(
            host.missing_program_error("setcap", "install the package `libcap2-bin` or `libcap`")
        );
    }
    let path = args.path.display().to_string();
    if host.files().stat_followed(&args.path)?.is_none() {
        return Err(match host.pending_creator(HostObject::Path(&args.path)) {
            Some(reason) => ModuleError::Unknown(format!("the file {path} ({reason})")),
            None => Failure::new(format!("there is no file {path}")).into(),
        });
    }
    let requested = args.capability.trim().to_lowercase();
    if !requested.contains(text::OPERATORS) && args.state == State::Present {
        let failure = Failure::new(format!(
            "Couldn't find operator (one of: ['=', '-', '+']) in `{requested}`"
        ));
        return Err(failure.hint(format!("e.g. `{requested}+ep`")).into());
    }
    let declared = Capabilities::parse(&requested).map_err(ModuleError::failed)?;
    let names = text::names_in(&requested);
    let declared = if args.state == State::Present { declared } else { Capabilities::default() };
    let wanted = Value::from(declared.describe(&names));
    let read = |host: &mut Host| {
        if host.files().is_planned_without_capabilities(&args.path)? {
            return Ok(Capabilities::default());
        }
        let output = host.query(&Command::new(["getcap", &path]))?;
        let line = output.require_success("`getcap` failed")?.stdout_text();
        Capabilities::parse(line.strip_prefix(&path).unwrap_or_default())
            .map_err(ModuleError::failed)
    };
    let observe = |host: &mut Host| Ok(Value::from(read(host)?.describe(&names)));
    let all = read(host)?.replace(&names, declared).to_text();
    let command = Command::new(["setcap", if all.is_empty() { "-r" } else { &all }, &path]);
    let label =
        format!("{} of {path}", requested.split(text::OPERATORS).next().unwrap_or_default());
    host.converge_setting(
        Setting { kind: "capability", name: &label, field: "flags" },
        &wanted,
        observe,
        |_| vec![command],
    )?;
    Ok(Outcome::new().with("state", args.state.word()))
}

#[cfg(test)]
mod tests {
    use super::*;
    use contract::test_support::ModuleHarness;
    use serde_json::json;

    #[test]

    fn removing_one_capability_keeps_others() {
        let mut harness = ModuleHarness::new();
        harness.install_program("getcap", "#!/bin/sh\necho \"$1 $(cat \"${0%/*}/all\")\"\n");
        harness.install_program(
            "setcap",
            "#!/bin/sh\n[ \"$1\" = -r ] && set ''\necho \"$1\" >\"${0%/*}/all\"\n",
        );
        harness.write("web", "");
        harness.write("all", "cap_chown,cap_net_raw=ep");
        let args = |name: &str, state: &str| json!({"path": "/scratch/web", "capability": name, "state": state});
        harness.assert_converges(&MODULE, args("cap_net_raw+ep", "absent"));
        assert_eq!(harness.read("all").as_deref(), Some("cap_chown=ep\n"));
        harness.assert_converges(&MODULE, args("cap_chown", "absent"));
        assert_eq!(harness.read("all").as_deref(), Some("\n"));
    }
}
