//! The `sysctl` module: manages kernel parameters at runtime and in the files read at boot.

mod kernel_value;
mod running;

use contract::{arguments, module};
use formats::paths::normalize;
use host::Host;
use host::files::edit::lines::{Lines, require_single_line};
use host::files::{Content, DesiredPath, Entry};
use host::ledger::{FilePart, FilePartKind};
use protocol::choices;
use protocol::outcome::{Failure, ModuleError, Outcome};
use std::path::{Path, PathBuf};

const DEFAULT_FILE: &str = "/etc/sysctl.conf";
const DROP_IN_DIR: &str = "/etc/sysctl.d";

choices! { pub enum State { Present = "present", Absent = "absent" } }

arguments! {
    pub struct Args {
        @no_leading_dash ["name"];
        @paths [sysctl_file];
        /// Name of the parameter, such as `net.ipv4.ip_forward`.
        name ["key"]: String,
        /// Value of the parameter.
        value ["val"]: Option<String>,
        /// Whether the file should contain the parameter.
        state: State = State::Present,
        /// Path of the sysctl file. If it is `/etc/sysctl.conf` and the host reads only
        /// `/etc/sysctl.d` at boot, a symlink to it is created there.
        sysctl_file: String = "/etc/sysctl.conf".into(),
        /// Set the value in the running kernel even if `reload` is false.
        sysctl_set: bool = false,
        /// Apply all of the file's values to the running kernel if the file changed, or if the
        /// kernel has another value for this parameter.
        reload: bool = true,
        /// Ignore parameters that this kernel does not have.
        ignoreerrors: bool = false,
    }
}

module! {
    name: "sysctl", collection: "ansible.posix", aliases: [], effects: Local,
    foresight: Edits,
    values: Lines,
    traits: [writes_companion_files],
    resources: |task| {
        let sets_kernel = !task.is("state", &["absent"])
            && (task.flag("sysctl_set") || !task.is("reload", &["false"]));
        let parameter = task.resources(Kind::Parameter, "{name}").updated().only_if(sets_kernel);
        task.resources(Kind::File, "{sysctl_file=/etc/sysctl.conf}")
            .entry("setting", "{name}")
            .and(parameter.described_by(&["value"]))
    },
    doc: "Manages kernel parameters in a sysctl file and in the running kernel.",
    examples: [
        r#"{"name": "net.ipv4.ip_forward", "value": "1", "sysctl_set": true, "sysctl_file": "/etc/sysctl.d/90-forward.conf"}"#,
        r#"{"name": "kernel.panic", "state": "absent"}"#,
    ],
}

fn converge(args: &Args, host: &mut Host) -> Result<Outcome, ModuleError> {
    if args.name.is_empty() {
        return Err(ModuleError::failed("name cannot be blank"));
    }
    let wanted = match (args.state, &args.value) {
        (State::Present, None) => {
            return Err(Failure::new("`sysctl` needs the argument `value`")
                .with("msg", "value cannot be None")
                .into());
        }
        (State::Present, Some(value)) => Some(normalize_value(require_single_line(value)?)),
        (State::Absent, _) => None,
    };
    let is_invalid = args.name.starts_with(['-', '#', ';'])
        || args.name.contains(|c: char| c.is_whitespace() || c == '=')
        || args.name.contains("..");
    if is_invalid && args.state == State::Present {
        return Err(ModuleError::failed(format!(
            "`{}` cannot be the name of a parameter",
            args.name
        )));
    }
    let file = PathBuf::from(&args.sysctl_file);
    let before = host.files().read(&file)?;
    let existing = Lines::from_bytes(before.as_deref().unwrap_or_default());
    let after = set_parameter_line(existing.clone(), &args.name, wanted.as_deref())?;
    if wanted.is_some() {
        host.declare_part(
            &file,
            &existing.to_text(),
            &FilePart::new(
                FilePartKind::KernelParameter,
                &to_dotted_name(&args.name),
                "setting",
                &args.name,
            ),
        )?;
    }
    let mut file_changed = false;
    if after != existing || (before.is_none() && wanted.is_some()) {
        let desired = DesiredPath {
            entry: Some(Entry::File(Content::of(after.to_bytes()))),
            follow: true,
            ..DesiredPath::default()
        };
        file_changed = host.files().converge(&file, &desired)?;
    }
    let set_result = running::converge(host, args, wanted.as_deref(), &after, file_changed);
    // A value that the kernel rejects would fail again at boot.
    if set_result.is_err() && file_changed {
        host.roll_back_file(&file, before.map(Into::into))?;
    }
    set_result?;
    if wanted.is_some() && file == Path::new(DEFAULT_FILE) {
        ensure_read_at_boot(
            host,
            &file,
            Path::new(DROP_IN_DIR),
            Path::new("/usr/lib/systemd/systemd-sysctl"),
        )?;
    }
    Ok(Outcome::new().with("name", args.name.as_str()).with("value", args.value.clone()))
}

/// Symlinks `file` into `dir` (sysctl.d) so that it applies at boot, if the program
/// `systemd_sysctl` exists and no link points to the file yet. systemd reads only directories
/// (sysctl.d(5)), and since Debian 13 no package ships the link.
fn ensure_read_at_boot(
    host: &mut Host,
    file: &Path,
    dir: &Path,
    systemd_sysctl: &Path,
) -> Result<(), ModuleError> {
    let uses_systemd = host.files().stat_followed(systemd_sysctl)?.is_some();
    let Some(names) = host.files().list(dir)?.filter(|_| uses_systemd) else { return Ok(()) };
    for name in names.iter().filter(|name| name.ends_with(".conf")) {
        if host
            .files()
            .resolve_symlinks(&dir.join(name))
            .is_ok_and(|resolved_path| normalize(&resolved_path) == file)
        {
            return Ok(());
        }
    }
    // A user's own file may already have the link's traditional name.
    let unused_name = ["99-sysctl.conf", "99-zz-sysctl.conf"]
        .into_iter()
        .find(|name| !names.iter().any(|existing| existing == name));
    let Some(link) = unused_name.map(|name| dir.join(name)) else { return Ok(()) };
    let target = Path::new("..").join(file.file_name().unwrap_or_default());
    host.files()
        .converge(
            &link,
            &DesiredPath { entry: Some(Entry::Link(target)), ..DesiredPath::default() },
        )
        .map(drop)
}

/// Collapses whitespace to single spaces, for comparison with the kernel's output.
fn collapse_whitespace(value: &str) -> String {
    value.split_whitespace().collect::<Vec<_>>().join(" ")
}

/// Normalises a value for the kernel: boolean words become `1` or `0`, and whitespace is collapsed.
fn normalize_value(value: &str) -> String {
    match value.trim().to_ascii_lowercase().as_str() {
        "true" | "yes" | "on" | "y" | "t" => "1".to_string(),
        "false" | "no" | "off" | "n" | "f" => "0".to_string(),
        _ => collapse_whitespace(value),
    }
}

/// Normalises a parameter's name to dotted form.
fn to_dotted_name(name: &str) -> String {
    name.trim_start_matches('-').trim().replace('/', ".")
}

/// Sets the parameter's line to `value`, or removes it if `value` is `None`. Other lines are left
/// unchanged.
fn set_parameter_line(
    mut lines: Lines,
    name: &str,
    value: Option<&str>,
) -> Result<Lines, ModuleError> {
    let (mut is_written, mut at) = (false, 0);
    while let Some(line) = lines.text(at) {
        let entry = parse_entry(line);
        let Some((_, old)) =
            entry.filter(|(key, _)| to_dotted_name(key.trim()) == to_dotted_name(name))
        else {
            at += 1;
            continue;
        };
        match value.filter(|_| !is_written) {
            Some(value) => {
                if collapse_whitespace(old) != value {
                    lines.set(at, &format!("{name}={value}"))?;
                }
                (is_written, at) = (true, at + 1);
            }
            None => lines.remove(at),
        }
    }
    if let Some(value) = value.filter(|_| !is_written) {
        lines.push(&format!("{name}={value}"))?;
    }
    Ok(lines)
}

/// Splits a line into name and value, unless it is a comment.
fn parse_entry(line: &str) -> Option<(&str, &str)> {
    line.split_once('=').filter(|_| !line.trim_start().starts_with(['#', ';']))
}

#[cfg(test)]
mod tests {
    use super::*;
    use host::ModuleRun;

    fn edit(text: &str, name: &str, value: Option<&str>) -> String {
        super::set_parameter_line(Lines::parse(text), name, value).unwrap().to_text()
    }

    #[test]
    fn booleans_become_numbers() {
        assert_eq!(
            ["True", "no", " 4096  1 ", "1"].map(normalize_value),
            ["1", "0", "4096 1", "1"]
        );
    }

    #[test]
    fn default_file_is_read_at_boot() {
        let mut harness = contract::test_support::ModuleHarness::new();
        harness.write("sysctl.conf", "a.b=1\n");
        harness.write("sysctl.d/10-other.conf", "");
        let links = |harness: &mut contract::test_support::ModuleHarness, reader: &str| {
            harness.host.begin_module_run(ModuleRun::new(true, Vec::new()));
            let [file, dir, reader] =
                ["sysctl.conf", "sysctl.d", reader].map(|name| harness.path(name));
            ensure_read_at_boot(&mut harness.host, &file, &dir, &reader).unwrap();
            harness.host.finish_module_run().len()
        };
        assert_eq!(links(&mut harness, "no-reader"), 0, "without systemd the file itself is read");
        assert_eq!(
            (links(&mut harness, "sysctl.conf"), links(&mut harness, "sysctl.conf")),
            (1, 0)
        );
        assert_eq!(harness.read("sysctl.d/99-sysctl.conf").as_deref(), Some("a.b=1\n"));
    }

    #[test]
    fn lines_of_the_file() {
        let text = "# kernel.panic=1\nkernel.panic = 5\nnet/ipv4/tcp_rmem=4096 1  2\n";
        assert_eq!(edit(text, "kernel.panic", Some("5")), text);
        assert_eq!(
            edit(text, "kernel.panic", Some("6")),
            text.replace("kernel.panic = 5", "kernel.panic=6")
        );
        assert_eq!(edit(text, "net.ipv4.tcp_rmem", Some("4096 1 2")), text);
        assert_eq!(edit(text, "kernel.panic", None), text.replace("kernel.panic = 5\n", ""));
        assert_eq!(edit("", "a.b", Some("1")), "a.b=1\n");
        assert_eq!(edit("", "a.b", None), "");
    }
}
