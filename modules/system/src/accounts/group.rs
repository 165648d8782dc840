//! The `group` module: manages user groups.

use contract::{arguments, module};
use host::Host;
use host::accounts::DesiredGroup;
use protocol::choices;
use protocol::outcome::{ModuleError, Outcome};

choices! { pub enum State { Present = "present", Absent = "absent" } }

arguments! {
    pub struct Args {
        @no_leading_dash ["name"];
        /// The group name.
        name: String,
        /// Whether the group should exist.
        state: State = State::Present,
        /// The group ID.
        gid: Option<u64>,
        /// The lowest GID that the system may assign.
        gid_min: Option<u64>,
        /// The highest GID that the system may assign.
        gid_max: Option<u64>,
        /// If true, allow a GID that another group already has.
        non_unique: bool = false,
        /// If true, create the group as a system group. Has no effect on an existing group.
        system: bool = false,
        /// If true, use the tools that only change local account files.
        local: bool = false,
        /// If true, `state: absent` removes the group even if it is a user's primary group.
        force: bool = false,
    }
}

module! {
    name: "group", collection: "ansible.builtin", aliases: [], effects: Local,
    foresight: Declares,
    values: Lines,
    resources: |task| task.resources(Kind::Group, "{name}"),
    doc: "Manages user groups and their GIDs.",
    examples: [r#"{"name": "engine-example", "system": true}"#, r#"{"name": "engine-example", "state": "absent"}"#],
}

fn converge(args: &Args, host: &mut Host) -> Result<Outcome, ModuleError> {
    if args.state == State::Absent && super::is_invalid_account_name(&args.name) {
        return Ok(Outcome::new()
            .with("name", args.name.as_str())
            .with("state", args.state.word()));
    }
    if args.name.is_empty() || args.name.starts_with('-') || args.name.contains([':', '/', '\n']) {
        return Err(ModuleError::failed(format!("`{}` cannot be the name of a group", args.name)));
    }
    if args.non_unique && args.gid.is_none() {
        return Err(ModuleError::failed(
            "non_unique is True but all of the following are missing: gid",
        ));
    }
    let ranges = [("gid_min", args.gid_min), ("gid_max", args.gid_max)];
    if let Some((name, _)) = ranges.iter().find(|(_, given)| args.local && given.is_some()) {
        return Err(ModuleError::failed(format!("'{name}' can not be used with 'local'")));
    }
    let to_gid = |value: Option<u64>| {
        value
            .map(u32::try_from)
            .transpose()
            .map_err(|_| ModuleError::failed("a group ID must be below 4294967296"))
    };
    let desired = DesiredGroup {
        gid: to_gid(args.gid)?,
        system: args.system,
        non_unique: args.non_unique,
        range: (to_gid(args.gid_min)?, to_gid(args.gid_max)?),
        local: args.local,
        force: args.force,
    };
    let outcome = Outcome::new().with("name", args.name.as_str());
    if args.state == State::Absent {
        host.accounts().remove_group(&args.name, &desired)?;
        return Ok(outcome.with("state", "absent"));
    }
    let group = host.accounts().converge_group(&args.name, &desired)?;
    let outcome = outcome.with("state", "present").with("system", args.system);
    Ok(match group.gid {
        Some(gid) => outcome.with("gid", gid),
        None => outcome.with_unknown("gid"),
    })
}
