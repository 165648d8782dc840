//! The `capabilities` module: manages the Linux capabilities of executables.

use contract::{arguments, module};
use host::overlay::creators::HostObject;
use host::system::settings::Setting;
use host::{Command, Host};
use protocol::choices;
use protocol::outcome::{Failure, ModuleError, Outcome};
use protocol::value::Value;
use std::collections::BTreeMap;
use std::path::PathBuf;

choices! { pub enum State { Present = "present", Absent = "absent" } }

arguments! {
    pub struct Args {
        @no_leading_dash ["capability"];
        /// Path of the executable.
        path ["key"]: PathBuf,
        /// Capability with its operator and flags, such as `cap_net_bind_service+ep`.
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

/// Flags by capability.
type Capabilities = BTreeMap<String, String>;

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
    let (name, flags) = requested.split_once(['=', '+']).unwrap_or((&requested, ""));
    if flags.is_empty() && args.state == State::Present {
        let failure = Failure::new(format!(
            "Couldn't find operator (one of: ['=', '-', '+']) in `{requested}`"
        ));
        return Err(failure.hint(format!("e.g. `{name}+ep`")).into());
    }
    let wanted =
        if args.state == State::Present { Value::from(sort_flags(flags)) } else { Value::Null };
    let read = |host: &mut Host| {
        Ok::<_, ModuleError>(parse_getcap(
            &host
                .query(&Command::new(["getcap", &path]))?
                .require_success("`getcap` failed")?
                .stdout_text(),
        ))
    };
    let mut capabilities = read(host)?;
    let observe = |host: &mut Host| Ok(read(host)?.remove(name).map_or(Value::Null, Value::from));
    match args.state {
        State::Present => capabilities.insert(name.to_string(), sort_flags(flags)),
        State::Absent => capabilities.remove(name),
    };
    let text = capabilities
        .iter()
        .map(|(name, flags)| format!("{name}={flags}"))
        .collect::<Vec<_>>()
        .join(" ");
    let command = if capabilities.is_empty() {
        Command::new(["setcap", "-r", &path])
    } else {
        Command::new(["setcap", &text, &path])
    };
    let label = format!("{name} of {path}");
    host.converge_setting(
        Setting { kind: "capability", name: &label, field: "flags" },
        &wanted,
        observe,
        |_| vec![command],
    )?;
    Ok(Outcome::new().with("state", args.state.word()))
}

fn sort_flags(flags: &str) -> String {
    let mut letters: Vec<char> = flags.chars().collect();
    letters.sort_unstable();
    letters.into_iter().collect()
}

/// Parses the output of `getcap`: `PATH cap_a,cap_b=ep cap_c+i`, or `PATH = cap_a+ep` in older
/// versions.
fn parse_getcap(text: &str) -> Capabilities {
    let clauses = text
        .lines()
        .next()
        .unwrap_or_default()
        .split_whitespace()
        .filter(|word| word.starts_with("cap_"));
    let mut found = Capabilities::new();
    for (names, flags) in clauses.filter_map(|clause| clause.split_once(['=', '+'])) {
        found.extend(names.split(',').map(|name| (name.to_string(), sort_flags(flags))));
    }
    found
}

#[cfg(test)]
mod tests {
    use super::*;
    use contract::test_support::ModuleHarness;
    use serde_json::json;

    #[test]
    fn reads_what_getcap_prints() {
        for text in [
            "/srv/l cap_chown,cap_net_raw=ep\n",
            "/srv/l = cap_chown,cap_net_raw+ep\n",
            "/srv/l cap_chown=pe cap_net_raw=ep",
        ] {
            let found = parse_getcap(text);
            assert_eq!(
                found.into_iter().collect::<Vec<_>>(),
                [("cap_chown", "ep"), ("cap_net_raw", "ep")].map(|(a, b)| (a.into(), b.into()))
            );
        }
        assert!(parse_getcap("").is_empty());
    }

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
