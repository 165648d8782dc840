//! Decides which services and firewalls a prune stops, so that it removes a whole thing or keeps a
//! working one.

use super::ids::named_id;
use super::model::{Deployment, Ledger, Origin, ResourceRecord, TaskRecord, TaskStatus};
use super::orphan::{Orphan, Retention};
use super::removal_check::package_that_needs;
use crate::Host;
use crate::packages::without_architecture;
use crate::records::rollback;
use crate::services::systemd::Scope;
use protocol::kind::Kind;
use protocol::model::resource::ResourceId;
use std::collections::{BTreeMap, BTreeSet, HashSet};
use std::path::{Path, PathBuf};

/// The name of both ufw's package and its state.
const UFW: &str = "ufw";
const UFW_SETTINGS: &str = "/etc/ufw/ufw.conf";

/// How the names of further units start that a host may need to be reached.
const NETWORK_PREFIXES: [&str; 9] = [
    "dbus",
    "dhc",
    "engine",
    "netbird",
    "openvpn",
    "strongswan",
    "systemd-",
    "tailscale",
    "zerotier",
];

/// The units whose names differ from those of the modules that need them.
const SERVERS_OF_MODULES: [(&str, &str); 4] =
    [("containerd", "docker"), ("crond", "cron"), ("mariadb", "mysql"), ("mysqld", "mysql")];
/// The services whose directory below `/etc` has another name than they have.
const OTHER_DIRECTORIES: [(&str, &str); 3] =
    [("mariadb", "mysql"), ("named", "bind"), ("bind9", "bind")];

/// A systemd unit, with what provides it.
struct Service {
    name: String,
    file: PathBuf,
    package: Option<String>,
    is_running: bool,
    /// True for another name of a unit, as `redis.service` is.
    is_alias: bool,
    /// The units that would stop with it.
    dependents: Vec<String>,
}

impl Service {
    fn observe(host: &mut Host, name: &str) -> Option<Service> {
        let unit = host.units(Scope::System).observe(name).ok().filter(|unit| unit.exists())?;
        let fragment = unit.property("FragmentPath");
        // systemd generates the unit of an init script.
        let file = PathBuf::from(
            Some(unit.property("SourcePath")).filter(|it| !it.is_empty()).unwrap_or(fragment),
        );
        let is_alias = !Path::new(fragment).ends_with(name);
        // A package may list the file with or without `/usr`.
        let without_usr = file.strip_prefix("/usr").map(|rest| Path::new("/").join(rest));
        let mut package = None;
        for path in [file.clone()].into_iter().chain(without_usr) {
            package = package.or(package_that_needs(host, Kind::File, path.to_str()?).ok()?);
        }
        let lists = ["RequiredBy", "BoundBy", "ConsistsOf"].map(|property| unit.property(property));
        let dependents =
            lists.iter().flat_map(|it| it.split_whitespace()).map(str::to_owned).collect();
        Some(Service {
            name: name.to_owned(),
            file,
            package,
            is_running: unit.is_running(),
            is_alias,
            dependents,
        })
    }

    /// Returns true for a path in the service's directory below `/etc`, as `/etc/redis` is for
    /// `redis-server.service`.
    fn is_configured_by(&self, path: &Path) -> bool {
        let mut names = [self.name.as_str()].into_iter().chain(self.package.as_deref());
        configuration_name(path)
            .is_some_and(|directory| names.any(|name| is_named_after(name, directory)))
    }
}

/// Returns true if a package's or unit's name starts with the word `directory`.
fn is_named_after(name: &str, directory: &str) -> bool {
    let starts_with = |word: &str| {
        name.strip_prefix(word)
            .is_some_and(|rest| rest.is_empty() || rest.starts_with(['.', '-', '@']))
    };
    starts_with(directory)
        || OTHER_DIRECTORIES.iter().any(|(word, other)| *other == directory && starts_with(word))
}

/// Returns `nginx` for `/etc/nginx/conf.d/shop.conf`, `/etc/nginx.conf` or `/etc/default/nginx`.
fn configuration_name(path: &Path) -> Option<&str> {
    let rest = path.strip_prefix("/etc/default").or(path.strip_prefix("/etc")).ok()?;
    rest.iter().next()?.to_str()?.split('.').next().filter(|name| !name.is_empty())
}

/// What the tasks of all owners still declare, and which packages have left with this one's tasks.
struct Declared<'a> {
    ids: HashSet<&'a ResourceId>,
    packages: HashSet<&'a str>,
    /// The first word of each task's module, such as `docker` or `postgresql`.
    module_families: HashSet<&'a str>,
    /// The packages that the deployment has installed, and that no remaining task needs.
    dropped_packages: HashSet<&'a str>,
}

impl<'a> Declared<'a> {
    fn new(ledger: &'a Ledger, deployment: &'a Deployment) -> Declared<'a> {
        let is_dropped = |task: &&TaskRecord| matches!(task.status, TaskStatus::Dropped(_));
        let package_name = |owner: &'a Deployment, id: &ResourceId| {
            let entry =
                owner.resources.get(id).filter(|it| it.kind() == Kind::Package && !it.absent);
            entry.map(|entry| (without_architecture(&entry.name), entry.origin))
        };
        let (mut ids, mut packages) = (HashSet::new(), HashSet::new());
        for owner in &ledger.deployments {
            for claim in owner.tasks.iter().filter(|it| !is_dropped(it)).flat_map(|it| &it.claims) {
                ids.insert(&claim.id);
                packages.extend(package_name(owner, &claim.id).map(|(name, _)| name));
            }
        }
        let tasks =
            ledger.deployments.iter().flat_map(|owner| &owner.tasks).filter(|it| !is_dropped(it));
        let module_families = tasks.filter_map(|task| task.module.split('_').next()).collect();
        let mut dropped_packages = HashSet::new();
        for task in deployment.tasks.iter().filter(is_dropped) {
            let own = task.claims.iter().filter_map(|claim| package_name(deployment, &claim.id));
            // The task's other packages may be dependencies of one that stays.
            if task.primary_claims().any(|claim| ids.contains(&claim.id)) {
                packages.extend(own.map(|(name, _)| name));
            } else {
                let installed = own.filter(|(_, origin)| *origin == Origin::Created);
                dropped_packages.extend(installed.map(|(name, _)| name));
            }
        }
        dropped_packages.retain(|name| !packages.contains(name));
        Declared { ids, packages, module_families, dropped_packages }
    }

    fn has_dropped_package_of(&self, service: &Service) -> bool {
        service.package.as_deref().is_some_and(|name| self.dropped_packages.contains(name))
    }

    /// Returns why a service must keep running, although no task declares its state.
    fn reason_to_keep(&self, service: &Service) -> Option<Retention> {
        if rollback::unit_affects_login(&service.name)
            || NETWORK_PREFIXES.iter().any(|it| service.name.starts_with(it))
        {
            return Some(Retention::permanent(
                "prune never stops SSH, the network or a firewall service",
            ));
        }
        if let Some(package) = service.package.as_deref().filter(|it| self.packages.contains(it)) {
            return Some(Retention::claimed(format!("its package {package} is still declared")));
        }
        let is_declared = |unit: &&String| self.ids.contains(&named_id(Kind::Unit.name(), unit));
        if let Some(unit) = service.dependents.iter().find(is_declared) {
            return Some(Retention::claimed(format!("the declared unit {unit} needs it")));
        }
        let alias = SERVERS_OF_MODULES.iter().find(|(unit, _)| service.name.starts_with(unit));
        let server = alias.map_or(service.name.as_str(), |(_, family)| family);
        if let Some(family) =
            self.module_families.iter().find(|it| server.split(['.', '-', '@']).next() == Some(it))
        {
            return Some(Retention::claimed(format!(
                "tasks with a `{family}` module still need it"
            )));
        }
        let mut paths = self.ids.iter().filter_map(|id| id.whole().path());
        let path = paths.find(|path| service.is_configured_by(path) || *path == service.file)?;
        Some(Retention::claimed(format!("its file {} is still declared", path.display())))
    }
}

/// Returns true if prune keeps an orphan only because it cannot remove it.
fn is_unremovable(orphan: &Orphan) -> bool {
    orphan.retention.as_ref().is_some_and(|kept| kept.is_permanent && !kept.reason.is_empty())
}

/// Decides about the services and the firewall among the orphans, and adds the services whose
/// configuration is among them. Returns the files that stay, and that no service will read.
pub(super) fn decide(
    host: &mut Host,
    (ledger, deployment): (&Ledger, &Deployment),
    orphans: &mut Vec<Orphan>,
) -> HashSet<ResourceId> {
    let is_relevant =
        |it: &Orphan| matches!(it.entry.kind(), Kind::Unit | Kind::Package | Kind::Ufw);
    let mut unread_files = HashSet::new();
    if !orphans.iter().any(is_relevant) {
        return unread_files;
    }
    let declared = Declared::new(ledger, deployment);
    decide_firewall(&declared, orphans);
    if !host.runs_systemd() {
        return unread_files;
    }
    for orphan in
        orphans.iter_mut().filter(|it| it.entry.kind() == Kind::Unit && is_unremovable(it))
    {
        let Some(service) = Service::observe(host, &orphan.change_name) else { continue };
        // A unit whose file a task has written goes or stays with that file.
        let has_own_file = deployment.resources.contains_key(&ResourceId::of_path(&service.file));
        let has_declared_package =
            service.package.as_deref().is_some_and(|it| declared.packages.contains(it));
        let is_own =
            declared.has_dropped_package_of(&service) || orphan.entry.origin == Origin::Created;
        if !has_own_file && (is_own || has_declared_package) {
            orphan.retention = declared.reason_to_keep(&service);
        }
    }
    for (service, package) in configured_services(host, &declared, orphans) {
        let id = named_id(Kind::Unit.name(), &service.name);
        match orphans.iter().find(|orphan| orphan.id == id) {
            Some(named) if named.retention.is_some() => continue,
            None if service.is_running => {
                orphans.push(unit_orphan(id, &service, &orphans[package]))
            }
            _ => {}
        }
        // What the project has overwritten was the package's default.
        for file in orphans.iter_mut().filter(|it| is_unremovable(it)) {
            if file.id.whole().path().is_some_and(|path| service.is_configured_by(&path)) {
                file.retention = Some(Retention::claimed(format!(
                    "it stays with the package of {}, which is stopped",
                    service.name
                )));
                unread_files.insert(file.id.clone());
            }
        }
    }
    unread_files
}

/// Returns the services that nothing needs, and whose package and configuration are both orphans. Each has
/// the index of that package. No task need have named the service.
fn configured_services(
    host: &mut Host,
    declared: &Declared<'_>,
    orphans: &[Orphan],
) -> Vec<(Service, usize)> {
    let unclaimed =
        orphans.iter().filter(|it| it.retention.as_ref().is_none_or(|kept| !kept.is_claimed));
    let paths: Vec<PathBuf> = unclaimed.filter_map(|orphan| orphan.id.whole().path()).collect();
    // Other packages use directories such as `/etc/cron.d` too.
    let is_shared = |path: &&PathBuf| {
        path.iter().nth(2).is_some_and(|it| it.as_encoded_bytes().ends_with(b".d"))
    };
    let directories: BTreeSet<&str> =
        paths.iter().filter(|it| !is_shared(it)).filter_map(|it| configuration_name(it)).collect();
    let mut candidates = BTreeMap::new();
    for (index, orphan) in
        orphans.iter().enumerate().filter(|(_, it)| it.is_package() && !it.is_companion)
    {
        let package = without_architecture(&orphan.entry.name);
        for directory in directories.iter().filter(|it| is_named_after(package, it)) {
            candidates.extend([package, directory].map(|name| (format!("{name}.service"), index)));
        }
    }
    candidates.retain(|name, _| !declared.ids.contains(&named_id(Kind::Unit.name(), name)));
    let observed = candidates
        .into_iter()
        .filter_map(|(name, index)| Some((Service::observe(host, &name)?, index)));
    let is_unneeded =
        |it: &Service| declared.has_dropped_package_of(it) && declared.reason_to_keep(it).is_none();
    observed.filter(|(service, _)| !service.is_alias && is_unneeded(service)).collect()
}

/// Describes a service that its package has started, as a resource of the package's task.
fn unit_orphan(id: ResourceId, service: &Service, package: &Orphan) -> Orphan {
    let (kind, name) = (Kind::Unit.name().to_owned(), service.name.clone());
    let TaskRecord { source, role, .. } = package.record.clone();
    Orphan {
        label: format!("{kind} {name}"),
        change_name: name.clone(),
        id,
        entry: ResourceRecord { kind, name, origin: Origin::Created, ..ResourceRecord::default() },
        retention: None,
        record: TaskRecord { source, role, ..TaskRecord::default() },
        ..package.clone()
    }
}

pub(super) const NOT_STARTED_REASON: &str =
    "this project has neither installed it nor started it first";

/// Returns true for the state of ufw, as opposed to its policies and rules.
fn is_state(orphan: &Orphan) -> bool {
    orphan.entry.kind() == Kind::Ufw && orphan.entry.name == UFW
}

fn is_rule(kind: Kind) -> bool {
    matches!(kind, Kind::UfwRule | Kind::Port)
}

/// Disables ufw if it leaves with its package.
fn decide_firewall(declared: &Declared<'_>, orphans: &mut [Orphan]) {
    if !orphans.iter().any(is_state) {
        return;
    }

    let is_still_used = declared.ids.iter().any(|id| is_rule(id.kind()) || id.kind() == Kind::Ufw);
    if declared.dropped_packages.contains(UFW) && !is_still_used {
        for setting in orphans.iter_mut().filter(|it| it.entry.kind() == Kind::Ufw) {
            // The policies have no effect once it is disabled.
            setting.retention = (!is_state(setting)).then(|| Retention::permanent(""));
        }
    }
}

/// Returns the indices of the rules that SSH needs, if `kept` is an enabled firewall.
pub(super) fn ssh_rules_of(kept: &Orphan, orphans: &[Orphan]) -> Vec<usize> {
    let settings = || std::fs::read_to_string(UFW_SETTINGS).unwrap_or_default();
    if !is_state(kept) || !settings().lines().any(|line| line.trim() == "ENABLED=yes") {
        return Vec::new();
    }
    let port = rollback::ssh_port().to_string();
    let admits_ssh = |rule: &str| {
        let mut words = rule.split([' ', '/', ',']);
        let names_no_port =
            !rule.contains(" port ") && !rule.contains(" app ") && rule.contains(" from ");
        !rule.starts_with("deny")
            && !rule.starts_with("reject")
            && (names_no_port
                || words.any(|word| [port.as_str(), "ssh", "OpenSSH"].contains(&word)))
    };
    let is_needed = |rule: &Orphan| is_rule(rule.entry.kind()) && admits_ssh(&rule.entry.name);
    (0..orphans.len()).filter(|index| is_needed(&orphans[*index])).collect()
}
