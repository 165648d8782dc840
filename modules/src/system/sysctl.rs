//! Module `sysctl`: parameters of the kernel, now and for the next boot.

mod kernel_value;

use crate::{arguments, choices, module};
use host::files::edit::lines::{Lines, one};
use host::files::edit::whole_file::normal;
use host::files::{Content, Desired, Entry};
use host::ledger::{Part, PartKind};
use host::{Command, Host};
use protocol::outcome::{Failure, ModuleError, Outcome};
use std::path::{Path, PathBuf};

const USUAL: &str = "/etc/sysctl.conf";
const FOLDER: &str = "/etc/sysctl.d";

choices! { pub enum State { Present = "present", Absent = "absent" } }

arguments! {
    pub struct Args {
        /// The parameter, e.g. `net.ipv4.ip_forward`.
        name ["key"]: String,
        /// Its value.
        value ["val"]: Option<String>,
        /// Whether the file has a line for it.
        state: State = State::Present,
        /// The file. The usual one counts at the next boot too: where only /etc/sysctl.d is read, a link there leads to it.
        sysctl_file: String = USUAL.to_string(),
        /// Whether the kernel's own value is compared and set too.
        sysctl_set: bool = false,
        /// Whether the kernel reads the file again after it changed.
        reload: bool = true,
        /// Passes over parameters that this kernel does not have.
        ignoreerrors: bool = false,
    }
}

module! {
    name: "sysctl", collection: "ansible.posix", aliases: [], effects: Local,
    foresight: Edits,
    values: Lines,
    doc: "Parameters of the kernel: their lines in a file of sysctl, and their values now.",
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
            return Err(Failure::new("`sysctl` needs the argument `value`").with("msg", "value cannot be None").into());
        }
        (State::Present, Some(value)) => Some(number(one(value)?)),
        (State::Absent, _) => None,
    };
    let is_invalid =
        args.name.starts_with(['-', '#', ';']) || args.name.contains(|c: char| c.is_whitespace() || c == '=') || args.name.contains("..");
    if is_invalid && args.state == State::Present {
        return Err(ModuleError::failed(format!("`{}` cannot be the name of a parameter", args.name)));
    }
    let file = PathBuf::from(&args.sysctl_file);
    let before = host.files().read(&file)?;
    let there = Lines::of(before.as_deref().unwrap_or_default());
    let after = edit(there.clone(), &args.name, wanted.as_deref())?;
    if wanted.is_some() {
        host.declare_part(&file, &there.whole(), &Part::new(PartKind::KernelParameter, &dotted(&args.name), "setting", &args.name))?;
    }
    let mut written = false;
    if after != there || (before.is_none() && wanted.is_some()) {
        let desired = Desired { entry: Some(Entry::File(Content::of(after.bytes()))), follow: true, ..Desired::default() };
        written = host.files().converge(&file, &desired)?;
    }
    if let Some(value) = &wanted
        && (args.sysctl_set || (written && args.reload))
    {
        let set = converge_parameter(host, &args.name, value, args.sysctl_set, args.ignoreerrors);
        // Otherwise the next run would find nothing left to do.
        if set.is_err() && written {
            host.put_back(&file, before.map(Into::into))?;
        }
        set?;
    }
    if wanted.is_some() && file == Path::new(USUAL) {
        read_at_boot(host, &file, Path::new(FOLDER), Path::new("/usr/lib/systemd/systemd-sysctl"))?;
    }
    Ok(Outcome::new().with("name", args.name.as_str()).with("value", args.value.clone()))
}

/// Symlinks `file` into `folder` (sysctl.d) if systemd's `reader` exists and no link leads there yet, so that it applies at boot. That
/// reader knows folders alone (sysctl.d(5)), and since Debian 13 no package ships the link.
fn read_at_boot(host: &mut Host, file: &Path, folder: &Path, reader: &Path) -> Result<(), ModuleError> {
    let reads = host.files().stat_followed(reader)?.is_some();
    let Some(names) = host.files().list(folder)?.filter(|_| reads) else { return Ok(()) };
    for name in names.iter().filter(|name| name.ends_with(".conf")) {
        if host.files().followed(&folder.join(name)).is_ok_and(|leads_to| normal(&leads_to) == file) {
            return Ok(());
        }
    }
    // Somebody's own file may have the name that the link had.
    let free = ["99-sysctl.conf", "99-zz-sysctl.conf"].into_iter().find(|name| !names.iter().any(|known| known == name));
    let Some(link) = free.map(|name| folder.join(name)) else { return Ok(()) };
    let target = Path::new("..").join(file.file_name().unwrap_or_default());
    host.files().converge(&link, &Desired { entry: Some(Entry::Link(target)), ..Desired::default() }).map(drop)
}

/// A value as the kernel shows it: words with one space between.
fn words(value: &str) -> String {
    value.split_whitespace().collect::<Vec<_>>().join(" ")
}

/// Normalises a value for the kernel: boolean words become `1` or `0`, and whitespace is collapsed.
fn number(value: &str) -> String {
    match value.trim().to_ascii_lowercase().as_str() {
        "true" | "yes" | "on" | "y" | "t" => "1".to_string(),
        "false" | "no" | "off" | "n" | "f" => "0".to_string(),
        _ => words(value),
    }
}

/// A parameter's name with dots between its parts.
fn dotted(name: &str) -> String {
    name.trim_start_matches('-').trim().replace('/', ".")
}

/// The file with a value in the parameter's line, or without the line. Other lines stay as they are.
fn edit(mut lines: Lines, name: &str, value: Option<&str>) -> Result<Lines, ModuleError> {
    let (mut placed, mut at) = (false, 0);
    while let Some(line) = lines.text(at) {
        let entry = line.split_once('=').filter(|_| !line.trim_start().starts_with(['#', ';']));
        let Some((_, old)) = entry.filter(|(key, _)| dotted(key.trim()) == dotted(name)) else {
            at += 1;
            continue;
        };
        match value.filter(|_| !placed) {
            Some(value) => {
                if words(old) != value {
                    lines.set(at, &format!("{name}={value}"))?;
                }
                (placed, at) = (true, at + 1);
            }
            None => lines.remove(at),
        }
    }
    if let Some(value) = value.filter(|_| !placed) {
        lines.push(&format!("{name}={value}"))?;
    }
    Ok(lines)
}

/// Sets a parameter in the running kernel if it differs. That is recorded as a change only if `record`, as otherwise the file's change
/// stands for it; `lenient` skips a parameter that cannot be read.
fn converge_parameter(host: &mut Host, name: &str, value: &str, record: bool, lenient: bool) -> Result<(), ModuleError> {
    let now = host.query(&Command::new(["sysctl", "-n", "--", name]))?;
    if now.success() && kernel_value::is_in_force(&dotted(name), &now.text(), value) {
        return Ok(());
    }
    if !now.success() && lenient {
        return Ok(());
    }
    if !now.success() && !host.is_live() {
        // What loads modules of the kernel or starts something may bring it.
        let failure = Failure::new(format!("cannot set {name}: exit code {}: {}", now.code, now.errors().trim()));
        if let failed @ ModuleError::Failed(_) = host.premature(failure) {
            return Err(failed);
        }
    }
    host.set_parameter(name, &words(&now.text()), value, record)?.map(|o| o.require(&format!("cannot set {name}"))).transpose()?;
    Ok(())
}

#[cfg(test)]
mod tests {
    use super::*;

    fn edit(text: &str, name: &str, value: Option<&str>) -> String {
        super::edit(Lines::read(text), name, value).unwrap().whole()
    }

    #[test]
    fn truth_values_are_numbers() {
        assert_eq!(["True", "no", " 4096  1 ", "1"].map(number), ["1", "0", "4096 1", "1"]);
    }

    #[test]
    fn the_usual_file_is_read_at_boot() {
        let mut bench = crate::tests::bench::Bench::new();
        bench.write("sysctl.conf", "a.b=1\n");
        bench.write("sysctl.d/10-other.conf", "");
        let links = |bench: &mut crate::tests::bench::Bench, reader: &str| {
            bench.host.begin(true, Vec::new());
            let [file, folder, reader] = ["sysctl.conf", "sysctl.d", reader].map(|name| bench.path(name));
            read_at_boot(&mut bench.host, &file, &folder, &reader).unwrap();
            bench.host.finish().len()
        };
        assert_eq!(links(&mut bench, "no-reader"), 0, "without systemd the file itself is read");
        assert_eq!((links(&mut bench, "sysctl.conf"), links(&mut bench, "sysctl.conf")), (1, 0));
        assert_eq!(bench.read("sysctl.d/99-sysctl.conf").as_deref(), Some("a.b=1\n"));
    }

    #[test]
    fn lines_of_the_file() {
        let text = "# kernel.panic=1\nkernel.panic = 5\nnet/ipv4/tcp_rmem=4096 1  2\n";
        assert_eq!(edit(text, "kernel.panic", Some("5")), text);
        assert_eq!(edit(text, "kernel.panic", Some("6")), text.replace("kernel.panic = 5", "kernel.panic=6"));
        assert_eq!(edit(text, "net.ipv4.tcp_rmem", Some("4096 1 2")), text);
        assert_eq!(edit(text, "kernel.panic", None), text.replace("kernel.panic = 5\n", ""));
        assert_eq!(edit("", "a.b", Some("1")), "a.b=1\n");
        assert_eq!(edit("", "a.b", None), "");
    }
}
