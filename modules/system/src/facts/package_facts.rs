//! The `package_facts` module: gathers the installed packages.

use contract::{arguments, module};
use host::{Command, Host};
use protocol::choices;
use protocol::outcome::{Failure, ModuleError, Outcome};
use protocol::value::{Map, Value};

choices! {
    pub enum Manager {
        Auto = "auto", Apt = "apt", Rpm = "rpm" | "dnf" | "dnf5" | "yum" | "zypper", Apk = "apk", Pacman = "pacman",
        Pkg = "pkg" | "pkg5" | "pkgng", PkgInfo = "pkg_info" | "openbsd_pkg", Portage = "portage",
    }
}
choices! { pub enum Strategy { First = "first", All = "all" } }

arguments! {
    pub struct Args {
        /// The package managers to query.
        manager: Vec<Manager> = vec![Manager::Auto],
        /// Whether to query only the first available package manager or all of them.
        strategy: Strategy = Strategy::First,
    }
}

module! {
    name: "package_facts", collection: "ansible.builtin", aliases: [], effects: Local,
    foresight: Reads,
    tells_facts: true,
    traits: [fact_variables = &["packages"]],
    doc: "Gathers the installed packages as the fact `packages`, which maps each name to a list \
          of installed versions.",
    examples: [r#"{"manager": "auto"}"#],
}

/// Installed packages, as pairs of name and details.
type Packages = Vec<(String, Value)>;

fn converge(args: &Args, host: &mut Host) -> Result<Outcome, ModuleError> {
    let supported_managers = [Manager::Apt, Manager::Rpm, Manager::Apk, Manager::Pacman];
    let mut requested_managers: Vec<Manager> = Vec::new();
    for manager in &args.manager {
        let expanded: &[Manager] = if *manager == Manager::Auto {
            &supported_managers
        } else {
            std::slice::from_ref(manager)
        };
        requested_managers.extend(expanded);
    }
    let (mut versions_by_name, mut found_manager): (Map, bool) = (Map::default(), false);
    for manager in &requested_managers {
        // A manager with no packages is not the one that the host uses.
        let Some(packages) = list_installed(*manager, host)?.filter(|p| !p.is_empty()) else {
            continue;
        };
        for (name, package) in packages {
            let mut versions = versions_by_name
                .get(name.as_str())
                .and_then(Value::as_list)
                .map(<[Value]>::to_vec)
                .unwrap_or_default();
            versions.push(package);
            versions_by_name.insert(Value::str(name), Value::list(versions));
        }
        found_manager = true;
        if args.strategy == Strategy::First {
            break;
        }
    }
    if !found_manager {
        let names: Vec<String> =
            requested_managers.iter().map(|m| format!("'{}'", m.word())).collect();
        let message = format!(
            "Could not detect a supported package manager from the following list: [{}]",
            names.join(", ")
        );
        return Err(Failure::new(message)
            .hint("the supported package managers are apt, rpm, apk and pacman")
            .into());
    }
    host.planned_resources("package")
        .into_iter()
        .for_each(|(name, version)| apply_planned_change(&mut versions_by_name, &name, version));
    Ok(Outcome::new()
        .with("ansible_facts", Value::map([("packages", Value::from(versions_by_name))])))
}

/// Applies a planned installation, upgrade or removal (a null `version`) to the facts.
fn apply_planned_change(packages: &mut Map, name: &str, version: Value) {
    let name = name.split(':').next().unwrap_or(name);
    if version == Value::Null {
        packages.shift_remove(name);
        return;
    }
    // All packages of a manager have the same fields.
    let field_template = packages
        .values()
        .next()
        .and_then(|versions| versions.as_list()?.first()?.as_map().cloned())
        .unwrap_or_default();
    let has_whole_version = field_template.get("source").and_then(Value::as_str) == Some("apt");
    let planned_field = |(field, value): (Value, Value)| match field.as_str() {
        Some("name") => (field, name.into()),
        Some("source") => (field, value),
        Some("version") if has_whole_version => (field, version.clone()),
        _ => (field.clone(), Value::unknown(format!("the {field} of the package {name}"))),
    };
    packages.insert(
        name.into(),
        Value::list([field_template.into_iter().map(planned_field).collect::<Map>().into()]),
    );
}

/// Lists the packages that a manager has installed; `None` if the manager is missing, unsupported
/// or fails.
fn list_installed(manager: Manager, host: &mut Host) -> Result<Option<Packages>, ModuleError> {
    let (program, argv): (&str, &[&str]) = match manager {
        Manager::Apt => (
            "dpkg-query",
            &[
                "dpkg-query",
                "-W",
                "-f",
                "${db:Status-Status}\\t${Package}\\t${Version}\\t${Architecture}\\t${Section}\\t${Origin}\\n",
            ],
        ),
        Manager::Rpm => (
            "rpm",
            &[
                "rpm",
                "-qa",
                "--qf",
                "%{NAME}\\t%{VERSION}\\t%{RELEASE}\\t%|EPOCH?{%{EPOCH}}|\\t%{ARCH}\\n",
            ],
        ),
        Manager::Apk => ("apk", &["apk", "info", "-v"]),
        Manager::Pacman => ("pacman", &["pacman", "-Q"]),
        _ => return Ok(None),
    };
    if !host.has_program(program) {
        return Ok(None);
    }
    // A program that cannot be executed does not count as a package manager.
    let Ok(output) = host.query_cached(&Command::new(argv.iter().copied())) else {
        return Ok(None);
    };
    if !output.success() {
        return Ok(None);
    }
    let parse: fn(&str) -> Option<(String, Value)> = match manager {
        Manager::Apt => parse_apt,
        Manager::Rpm => parse_rpm,
        Manager::Apk => parse_apk,
        _ => parse_pacman,
    };
    Ok(Some(output.stdout_text().lines().filter_map(parse).collect()))
}

/// Builds the map of one package's facts from its fields.
fn package_details(fields: &[(&str, Value)]) -> Value {
    Value::map(fields.iter().map(|(k, v)| (*k, v.clone())))
}

fn parse_apt(line: &str) -> Option<(String, Value)> {
    let fields: Vec<&str> = line.split('\t').collect();
    let ["installed", name, version, arch, section, origin] = fields.as_slice() else {
        return None;
    };
    let details = [
        ("name", *name),
        ("version", *version),
        ("arch", *arch),
        ("category", *section),
        ("origin", *origin),
        ("source", "apt"),
    ];
    Some((name.to_string(), package_details(&details.map(|(k, v)| (k, Value::str(v))))))
}

fn parse_rpm(line: &str) -> Option<(String, Value)> {
    let fields: Vec<&str> = line.split('\t').collect();
    let [name, version, release, epoch, arch] = fields.as_slice() else { return None };
    let epoch_value = epoch.parse::<i64>().map_or(Value::Null, Value::from);
    let text = |v: &str| Value::str(v);
    let details = [
        ("name", text(name)),
        ("version", text(version)),
        ("release", text(release)),
        ("epoch", epoch_value),
        ("arch", if *arch == "(none)" { Value::Null } else { text(arch) }),
        ("source", text("rpm")),
    ];
    Some((name.to_string(), package_details(&details)))
}

fn parse_apk(line: &str) -> Option<(String, Value)> {
    // `NAME-VERSION-rRELEASE`
    let (rest, release) = line.trim().rsplit_once('-')?;
    let (name, version) = rest.rsplit_once('-')?;
    let full_version = format!("{version}-{release}");
    let details = [
        ("name", Value::str(name)),
        ("version", Value::str(full_version)),
        ("release", Value::str(release)),
        ("source", Value::str("apk")),
    ];
    Some((name.to_string(), package_details(&details)))
}

fn parse_pacman(line: &str) -> Option<(String, Value)> {
    let (name, version) = line.trim().split_once(' ')?;
    let details = [
        ("name", Value::str(name)),
        ("version", Value::str(version)),
        ("source", Value::str("pacman")),
    ];
    Some((name.to_string(), package_details(&details)))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn parses_package_manager_output() {
        let shown =
            |parsed: Option<(String, Value)>| parsed.map(|(name, value)| format!("{name} {value}"));
        assert_eq!(
            shown(parse_apt("installed\tbash\t5.2\tamd64\tshells\tDebian")).as_deref(),
            Some(
                "bash {'name': 'bash', 'version': '5.2', 'arch': 'amd64', 'category': 'shells', 'origin': 'Debian', 'source': 'apt'}"
            )
        );
        assert_eq!(parse_apt("config-files\tbash\t5.2\tamd64\tshells\t"), None);
        assert_eq!(
            shown(parse_rpm("bash\t5.2\t1.fc39\t\tx86_64")).as_deref(),
            Some(
                "bash {'name': 'bash', 'version': '5.2', 'release': '1.fc39', 'epoch': None, 'arch': 'x86_64', 'source': 'rpm'}"
            )
        );
        assert_eq!(
            shown(parse_apk("busybox-extras-1.36.1-r2")).as_deref(),
            Some(
                "busybox-extras {'name': 'busybox-extras', 'version': '1.36.1-r2', 'release': 'r2', 'source': 'apk'}"
            )
        );
        assert_eq!(
            shown(parse_pacman("bash 5.2-1")).as_deref(),
            Some("bash {'name': 'bash', 'version': '5.2-1', 'source': 'pacman'}")
        );
    }
}
