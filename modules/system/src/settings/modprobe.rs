//! The `modprobe` module: loads and unloads kernel modules.

use contract::{arguments, module};
use host::files::edit::lines::{Lines, require_single_line};
use host::files::{Content, DesiredPath, Entry};
use host::system::settings::Setting;
use host::{Command, Host};
use protocol::choices;
use protocol::outcome::{Failure, ModuleError, Outcome};
use protocol::value::Value;
use std::path::{Path, PathBuf};

choices! { pub enum State { Present = "present", Absent = "absent" } }
choices! { pub enum Persistent { Disabled = "disabled", Present = "present", Absent = "absent" } }

arguments! {
    pub struct Args {
        @no_leading_dash ["name"];
        /// Name of the kernel module.
        name: String,
        /// Whether the module should be loaded.
        state: State = State::Present,
        /// Module parameters, separated by spaces.
        params: String = String::new(),
        /// Whether to load the module at boot, through files in `/etc/modules-load.d` and
        /// `/etc/modprobe.d`. `disabled` leaves those files unchanged.
        persistent: Persistent = Persistent::Disabled,
    }
}

module! {
    name: "modprobe", collection: "community.general", aliases: [], effects: World,
    foresight: Declares,
    values: Lines,
    resources: |task| {
        let file = task.resources(Kind::File, "/etc/modules-load.d/{name}.conf").edited();
        let is_persistent = task.is("persistent", &["present", "absent"]);
        task.resources(Kind::KernelModule, "{name}")
            .and(file.only_if(is_persistent).described_by(&["persistent"]))
    },
    doc: "Loads or unloads a kernel module and, with `persistent`, configures it to load at boot.",
    examples: [r#"{"name": "8021q", "state": "present"}"#, r#"{"name": "dummy", "params": "numdummies=2", "persistent": "present"}"#],
}

fn converge(args: &Args, host: &mut Host) -> Result<Outcome, ModuleError> {
    // Reject line breaks, which would inject lines into modprobe.d.
    require_single_line(&args.params)?;
    if args.name.is_empty()
        || args.name.starts_with('-')
        || args.name.contains(|c: char| c == '/' || c.is_whitespace())
    {
        return Err(ModuleError::failed(format!(
            "`{}` cannot be the name of a kernel module",
            args.name
        )));
    }
    let present_value = Value::str("loaded");
    let wanted = if args.state == State::Present { present_value.clone() } else { Value::Null };
    let name = args.name.replace('-', "_");
    let observe = |host: &mut Host| {
        let loaded = host.files().read(Path::new("/proc/modules"))?.unwrap_or_default();
        let loaded =
            String::from_utf8_lossy(&loaded).lines().any(|l| l.split(' ').next() == Some(&name));
        Ok(if loaded || is_built_in(host, &name)? { present_value.clone() } else { Value::Null })
    };
    let build_commands = |_: &Value| {
        let argv: Vec<String> = match args.state {
            State::Present => ["modprobe".into(), args.name.clone()]
                .into_iter()
                .chain(args.params.split_whitespace().map(String::from))
                .collect(),
            State::Absent => vec!["modprobe".into(), "-r".into(), args.name.clone()],
        };
        vec![Command::new(argv)]
    };
    if !host.is_live() && args.state == State::Present && observe(host)? != wanted {
        let dry_run = host.query(&Command::new(["modprobe", "-n", "--", &args.name]));
        if let Some(output) = dry_run
            .ok()
            .filter(|output| !output.success() && output.stderr_text().contains("not found"))
        {
            let failure = Failure::new(format!(
                "the kernel has no module {}: {}",
                args.name,
                output.stderr_text().trim()
            ));
            // An earlier task may install a package that provides it.
            if let failed @ ModuleError::Failed(_) = host.defer_failure(failure) {
                return Err(failed);
            }
        }
    }
    host.converge_setting(
        Setting { kind: "kernel module", name: &args.name, field: "state" },
        &wanted,
        observe,
        build_commands,
    )?;
    persist(args, host)?;
    Ok(Outcome::new()
        .with("name", args.name.as_str())
        .with("params", args.params.as_str())
        .with("state", args.state.word()))
}

/// Returns true if the module is built into the kernel.
fn is_built_in(host: &mut Host, name: &str) -> Result<bool, ModuleError> {
    let release = rustix::system::uname().release().to_string_lossy().into_owned();
    let list = host
        .files()
        .read(&PathBuf::from(format!("/lib/modules/{release}/modules.builtin")))?
        .unwrap_or_default();
    let matches_module = |line: &str| {
        line.rsplit('/')
            .next()
            .and_then(|f| f.strip_suffix(".ko"))
            .is_some_and(|m| m.replace('-', "_") == name)
    };
    Ok(String::from_utf8_lossy(&list).lines().any(matches_module))
}

/// Writes or removes the module's lines in `/etc/modules-load.d` and `/etc/modprobe.d`, according
/// to `persistent`.
fn persist(args: &Args, host: &mut Host) -> Result<(), ModuleError> {
    let Args { name, params, persistent, .. } = args;
    if *persistent == Persistent::Disabled {
        return Ok(());
    }
    let load = (*persistent == Persistent::Present).then(|| name.clone());
    let options =
        (load.is_some() && !params.is_empty()).then(|| format!("options {name} {params}"));
    let files: [(&str, &[&str], _); 2] =
        [("modules-load.d", &[name], load), ("modprobe.d", &["options", name], options)];
    for (directory, first_words, line) in files {
        let path = PathBuf::from(format!("/etc/{directory}/{name}.conf"));
        let existing = host.read_lines(&path)?;
        let lines = with_line(existing, first_words, line.as_deref())?;
        let entry = if lines.is_empty() {
            Entry::Absent
        } else {
            Entry::File(Content::of(lines.to_bytes()))
        };
        host.files()
            .converge(&path, &DesiredPath { entry: Some(entry), ..DesiredPath::default() })?;
    }
    Ok(())
}

/// Replaces the lines that start with `first_words` by `line`. The file may also hold a `blacklist`
/// or other modules, so all other lines are kept.
fn with_line(
    mut lines: Lines,
    first_words: &[&str],
    line: Option<&str>,
) -> Result<Lines, ModuleError> {
    let is_managed = |text: &str| {
        text.split_whitespace().take(first_words.len()).eq(first_words.iter().copied())
    };
    lines.retain(|text| !is_managed(text) || Some(text) == line);
    if let Some(line) = line.filter(|line| !lines.texts().any(|text| text == *line)) {
        lines.push(line)?;
    }
    Ok(lines)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn changes_only_the_lines_of_its_module() {
        let before = "blacklist other\noptions dummy a=1\noptions dummy2 a=1\n";
        let edited =
            |line| with_line(Lines::parse(before), &["options", "dummy"], line).unwrap().to_text();
        assert_eq!(edited(Some("options dummy a=1")), before);
        assert_eq!(edited(None), "blacklist other\noptions dummy2 a=1\n");
        assert_eq!(
            edited(Some("options dummy a=2")),
            "blacklist other\noptions dummy2 a=1\noptions dummy a=2\n"
        );
    }
}
