//! The `dpkg_selections` module: sets a package's dpkg selection state.

use contract::{arguments, module};
use host::files::edit::lines::require_single_word;
use host::overlay::creators::HostObject;
use host::system::settings::Setting;
use host::{Command, Host};
use protocol::choices;
use protocol::outcome::{Failure, ModuleError, Outcome};
use protocol::value::Value;

choices! { pub enum Selection { Install = "install", Hold = "hold", Deinstall = "deinstall", Purge = "purge" } }

arguments! {
    pub struct Args {
        @no_leading_dash ["name"];
        /// The package name.
        name: String,
        /// The selection state. `hold` keeps the package at its current version.
        selection: Selection,
    }
}

module! {
    name: "dpkg_selections", collection: "ansible.builtin", aliases: [], effects: Local,
    foresight: Declares,
    values: Lines,
    resources: |task| task.resources(Kind::Selection, "{name}").updated(),
    doc: "Marks a package in dpkg to be installed, held at its version or removed. The module \
          itself installs and removes nothing.",
    examples: [r#"{"name": "python3", "selection": "hold"}"#],
}

pub(crate) use host::packages::SELECTION_KIND as KIND;

fn converge(args: &Args, host: &mut Host) -> Result<Outcome, ModuleError> {
    let wanted = args.selection.word();
    require_single_word(&args.name)?;
    let setting = Setting { kind: KIND, name: &args.name, field: "selection" };
    let name = args.name.clone();
    let observe = move |host: &mut Host| {
        let output = host.query(&Command::new(["dpkg", "--get-selections", &name]))?;
        Ok(output.stdout_text().split_whitespace().nth(1).map_or(Value::Null, Value::str))
    };
    if host.read_setting(setting, &observe)? == Value::Null {
        let failure = Failure::new(format!(
            "Failed to find package '{}' to perform selection '{wanted}'.",
            args.name
        ));
        return Err(match host.pending_creator(HostObject::Other) {
            Some(reason) => ModuleError::Unknown(format!("the package {} ({reason})", args.name)),
            None => failure.hint("dpkg only tracks installed packages and those added with `apt-cache dumpavail | dpkg --merge-avail`").into(),
        });
    }
    let stdin = Some(format!("{} {wanted}\n", args.name).into_bytes());
    let build_commands =
        |_: &Value| vec![Command { stdin, ..Command::new(["dpkg", "--set-selections"]) }];
    let converged = host.converge_setting(setting, &Value::str(wanted), observe, build_commands)?;
    Ok(Outcome::new().with("before", converged.before).with("after", wanted))
}
