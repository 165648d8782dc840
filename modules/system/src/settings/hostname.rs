//! The `hostname` module: sets the hostname at runtime and for the next boot.

use contract::{arguments, module};
use host::Host;
use host::files::{Content, DesiredPath, Entry};
use protocol::choices;
use protocol::outcome::{Failure, ModuleError, Outcome};
use protocol::value::Value;
use std::path::Path;

choices! {
    pub enum Strategy {
        Alpine = "alpine", Debian = "debian", Freebsd = "freebsd", Generic = "generic", Macos = "macos" | "macosx" | "darwin",
        Openbsd = "openbsd", Openrc = "openrc", Redhat = "redhat", Sles = "sles", Solaris = "solaris", Systemd = "systemd",
    }
}

arguments! {
    pub struct Args {
        @no_leading_dash ["name"];
        /// Hostname to set.
        name: String,
        /// Ignored. The module always sets `/etc/hostname` and the kernel's hostname.
        strategy as "use": Option<Strategy> => Ignored,
    }
}

module! {
    name: "hostname", collection: "ansible.builtin", aliases: [], effects: Local,
    foresight: Declares,
    tells_facts: true,
    values: Lines,
    resources: |task| task.resources(Kind::Hostname, "{name}").updated(),
    doc: "Sets the hostname in the running kernel and in `/etc/hostname`.",
    examples: [r#"{"name": "node-1"}"#],
}

fn converge(args: &Args, host: &mut Host) -> Result<Outcome, ModuleError> {
    let is_valid_label = |l: &str| {
        !l.is_empty()
            && l.len() <= 63
            && !l.starts_with('-')
            && l.chars().all(|c| c.is_ascii_alphanumeric() || matches!(c, '-' | '_'))
    };
    if args.name.len() > 64 || !args.name.split('.').all(is_valid_label) {
        let failure = Failure::new(format!("`{}` cannot be the name of a host", args.name));
        return Err(failure
            .hint("use at most 64 characters: letters, digits, hyphens and dots")
            .into());
    }
    let file = Path::new("/etc/hostname");
    let before = host.files().read(file)?.unwrap_or_default();
    if String::from_utf8_lossy(&before).trim() != args.name {
        let content = Content::of(format!("{}\n", args.name).into_bytes());
        host.files().converge(
            file,
            &DesiredPath { entry: Some(Entry::File(content)), ..DesiredPath::default() },
        )?;
    }
    host.converge_hostname(&args.name)?;
    let short = args.name.split('.').next().unwrap_or_default();
    let domain = args.name.split_once('.').map_or("", |(_, d)| d);
    let facts = [
        ("ansible_hostname", short),
        ("ansible_nodename", &args.name),
        ("ansible_fqdn", &args.name),
        ("ansible_domain", domain),
    ];
    Ok(Outcome::new()
        .with("name", args.name.as_str())
        .with("ansible_facts", Value::map(facts.map(|(k, v)| (k, Value::str(v))))))
}
