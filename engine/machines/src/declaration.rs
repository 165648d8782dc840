//! Reads and validates an inventory file with `plugin: machines`.

use crate::addresses::{self, Network};
use crate::cloud_init::CloudConfig;
use crate::error::io_error;
use crate::host_names::HostNames;
use crate::images::{self, Checksum, Image, Location};
use crate::presets;
use crate::spec::{Arch, Forward, GIB, MIB, Spec, parse_size};
use crate::state::Store;
use language::diagnostic::{Diagnostic, Result};
use language::yaml::{Data, Node};
use std::net::Ipv4Addr;
use std::ops::RangeInclusive;
use std::path::{Path, PathBuf};
use std::time::Duration;

const FILE_KEYS: [&str; 4] = ["plugin", "network", "defaults", "machines"];
/// The keys that `defaults` and each entry of `machines` accept.
const SHARED_KEYS: [&str; 11] = [
    "image",
    "arch",
    "cpus",
    "memory",
    "disk",
    "extra_disks",
    "boot_timeout",
    "cloud_init",
    "qemu_options",
    "groups",
    "vars",
];
const ENTRY_KEYS: [&str; 5] = ["name", "count", "private_ip", "ssh_port", "ports"];

const DEFAULT_MEMORY_BYTES: u64 = GIB;
const MIN_MEMORY_BYTES: u64 = 128 * MIB;
const DEFAULT_DISK_BYTES: u64 = 20 * GIB;
/// Every disk takes one of the PCI bus's 32 slots.
const MAX_EXTRA_DISKS: usize = 16;
const MAX_COUNT: u16 = 200;

/// The machines that one inventory file declares.
#[derive(Debug)]
pub struct Cluster {
    /// The declared machines, in order.
    pub machines: Vec<Machine>,
    /// The machines that exist for this file.
    pub store: Store,
    /// The file's canonical path.
    pub(crate) inventory: PathBuf,
}

/// A declared machine.
#[derive(Debug, Clone)]
pub struct Machine {
    /// Its host name.
    pub name: String,
    /// Its inventory groups.
    pub groups: Vec<String>,
    /// Its host variables. Later entries take precedence.
    pub vars: Vec<(String, Node)>,
    pub(crate) spec: Spec,
    pub(crate) image: Image,
    pub(crate) cloud_config: CloudConfig,
    pub(crate) boot_timeout: Option<Duration>,
}

impl Machine {
    /// Returns its address on the private network.
    pub fn private_ip(&self) -> Ipv4Addr {
        self.spec.private_ip
    }

    /// Returns its architecture, as `uname -m` prints it.
    pub fn arch(&self) -> &'static str {
        self.spec.arch.name()
    }
}

impl Cluster {
    /// Reads the declaration in an inventory file. Creates no file and starts no process.
    ///
    /// # Errors
    /// Fails if the declaration is invalid, or the machines' state cannot be read.
    pub fn read(root: &Node) -> Result<Cluster> {
        let path = root.place().source.path();
        let inventory = path.canonicalize().map_err(io_error("resolve", path))?;
        let store = Store::of_inventory(&inventory)?;
        Cluster::read_with_store(root, inventory, store)
    }

    pub(crate) fn read_with_store(
        root: &Node,
        inventory: PathBuf,
        store: Store,
    ) -> Result<Cluster> {
        check_keys(root, "the inventory", &FILE_KEYS)?;
        let defaults = root.get("defaults");
        if let Some(defaults) = defaults {
            check_keys(defaults, "`defaults`", &SHARED_KEYS)?;
        }
        let network = match root.get("network") {
            Some(node) => Network::parse(expect_string(node, "network")?)
                .map_err(|why| invalid_error(node, why))?,
            None => Network::DEFAULT,
        };
        let entries = root.get("machines").ok_or_else(|| {
            let error = Diagnostic::input("the inventory has no `machines`").at(root.place());
            Box::new(error.hint("for example: `machines: [{name: web, count: 2}]`"))
        })?;
        let directory = inventory.parent().unwrap_or(Path::new("/"));
        let mut machines: Vec<Machine> = Vec::new();
        for node in expect_list(entries, "machines")? {
            check_keys(node, "a machine", &[&ENTRY_KEYS[..], &SHARED_KEYS[..]].concat())?;
            for machine in (Entry { node, defaults }).expand(directory, network)? {
                if let Some(conflict) = machines.iter().find_map(|other| conflict(other, &machine))
                {
                    return Err(invalid_error(node, conflict));
                }
                machines.push(machine);
            }
        }
        let mut requests: Vec<(&str, &mut Ipv4Addr)> = machines
            .iter_mut()
            .map(|machine| (machine.name.as_str(), &mut machine.spec.private_ip))
            .collect();
        addresses::assign(&mut requests, &store.instances()?, network)
            .map_err(|why| invalid_error(entries, why))?;
        Ok(Cluster { machines, store, inventory })
    }

    pub(crate) fn host_names(&self) -> HostNames {
        self.machines.iter().map(|machine| (machine.name.clone(), machine.private_ip())).collect()
    }
}

/// Describes why two machines cannot both exist.
fn conflict(first: &Machine, second: &Machine) -> Option<String> {
    let same_setting_message = |setting: &str| {
        format!("machines `{}` and `{}` have the same `{setting}`", first.name, second.name)
    };
    if first.name == second.name {
        Some(format!("machine `{}` is declared twice", first.name))
    } else if first.spec.ssh_port.is_some() && first.spec.ssh_port == second.spec.ssh_port {
        Some(same_setting_message("ssh_port"))
    } else if !first.private_ip().is_unspecified() && first.private_ip() == second.private_ip() {
        Some(same_setting_message("private_ip"))
    } else {
        let is_shared = |port: &u16| second.spec.host_ports().any(|other| other == *port);
        first.spec.host_ports().find(is_shared).map(|port| {
            format!("machines `{}` and `{}` both use port {port}", first.name, second.name)
        })
    }
}

/// An entry of `machines`, with the file's defaults.
struct Entry<'a> {
    node: &'a Node,
    defaults: Option<&'a Node>,
}

impl<'a> Entry<'a> {
    /// Returns the values of a key in the defaults and in the entry, in that order.
    fn get_all(&self, key: &str) -> Vec<&'a Node> {
        [self.defaults, Some(self.node)].into_iter().flatten().filter_map(|n| n.get(key)).collect()
    }

    fn get(&self, key: &str) -> Option<&'a Node> {
        self.get_all(key).pop()
    }

    fn number(&self, key: &str, range: RangeInclusive<u16>) -> Result<Option<u16>> {
        self.get(key).map(|node| expect_number(node, key, range)).transpose()
    }

    /// Expands the entry. A machine without a declared `private_ip` gets the unspecified address.
    fn expand(&self, directory: &Path, network: Network) -> Result<Vec<Machine>> {
        let name_node =
            self.get("name").ok_or_else(|| invalid_error(self.node, "a machine needs a `name`"))?;
        let name = expect_string(name_node, "name")?;
        let count = self.number("count", 0..=MAX_COUNT)?;
        let first = self.first_machine(name, directory)?;
        let first_ip = self.get("private_ip").map(expect_address).transpose()?;
        let mut machines = Vec::new();
        for index in 0..count.unwrap_or(1) {
            let mut machine = first.clone();
            if count.is_some() {
                machine.name = format!("{name}-{index}");
            }
            if !is_valid_name(&machine.name) {
                let error =
                    Diagnostic::input(format!("`{}` cannot be a machine's name", machine.name));
                return Err(Box::new(error.at(name_node.place()).hint(
                    "use up to 63 lowercase letters, digits and hyphens, and start with a letter; `localhost`, `all` and `ungrouped` are reserved",
                )));
            }
            if let Some(port) = first.spec.ssh_port {
                let port = port.checked_add(index);
                machine.spec.ssh_port = Some(port.ok_or_else(|| {
                    invalid_error(self.node, "`ssh_port` is too high for this `count`")
                })?);
            }
            for forward in &mut machine.spec.ports {
                forward.host = forward.host.checked_add(index).ok_or_else(|| {
                    invalid_error(self.node, "a port in `ports` is too high for this `count`")
                })?;
            }
            if let Some(first_ip) = first_ip {
                let ip = Ipv4Addr::from(u32::from(first_ip).saturating_add(index.into()));
                if !network.contains(ip) {
                    let why = format!("{ip} is not a host address in the network {network}");
                    return Err(invalid_error(self.get("private_ip").unwrap_or(self.node), why));
                }
                machine.spec.private_ip = ip;
            }
            machines.push(machine);
        }
        Ok(machines)
    }

    /// Reads the settings that all machines of the entry share.
    fn first_machine(&self, name: &str, directory: &Path) -> Result<Machine> {
        let arch = match self.get("arch") {
            Some(node) => Arch::parse(expect_string(node, "arch")?)
                .ok_or_else(|| invalid_error(node, "`arch` must be `x86_64` or `aarch64`"))?,
            None => Arch::native().unwrap_or(Arch::Amd64),
        };
        let (image_name, image) = match self.get("image") {
            Some(node) if node.as_map().is_some() => custom_image(node, directory)?,
            Some(node) => preset(expect_string(node, "image")?, node, arch)?,
            None => preset(presets::DEFAULT, self.node, arch)?,
        };
        let memory_bytes = match self.get("memory") {
            Some(node) if expect_size(node)? < MIN_MEMORY_BYTES => {
                return Err(invalid_error(node, "`memory` must be at least 128M"));
            }
            Some(node) => expect_size(node)?,
            None => DEFAULT_MEMORY_BYTES,
        };
        let mut disk_bytes = vec![self.get("disk").map_or(Ok(DEFAULT_DISK_BYTES), expect_size)?];
        if let Some(node) = self.get("extra_disks") {
            let disks = expect_list(node, "extra_disks")?;
            if disks.len() > MAX_EXTRA_DISKS {
                return Err(invalid_error(
                    node,
                    format!("a machine can have at most {MAX_EXTRA_DISKS} extra disks"),
                ));
            }
            for disk in disks {
                disk_bytes.push(expect_size(disk)?);
            }
        }
        let (mut groups, mut vars) = (Vec::new(), Vec::new());
        for node in self.get_all("groups") {
            for group in expect_list(node, "groups")? {
                groups.push(expect_string(group, "groups")?.to_owned());
            }
        }
        for node in self.get_all("vars") {
            let pairs =
                node.as_map().ok_or_else(|| invalid_error(node, "`vars` must be a dictionary"))?;
            vars.extend(
                pairs.iter().map(|(key, value)| (key.raw_value().to_string(), value.clone())),
            );
        }
        let cloud_config =
            self.get("cloud_init").map(CloudConfig::read).transpose()?.unwrap_or_default();
        let spec = Spec {
            image: image_name,
            arch,
            cpus: self.number("cpus", 1..=255)?.unwrap_or(1),
            memory_bytes,
            disk_bytes,
            private_ip: Ipv4Addr::UNSPECIFIED,
            ssh_port: self.number("ssh_port", 1..=u16::MAX)?,
            ports: self.get("ports").map_or(Ok(Vec::new()), expect_ports)?,
            qemu_options: self.get("qemu_options").map_or(Ok(Vec::new()), expect_qemu_options)?,
            cloud_init: cloud_config.digest(),
        };
        let mut seen = std::collections::HashSet::new();
        if let Some(port) = spec.host_ports().find(|port| !seen.insert(*port)) {
            return Err(invalid_error(self.node, format!("`{name}` uses port {port} twice")));
        }
        let boot_timeout = self
            .number("boot_timeout", 1..=u16::MAX)?
            .map(|seconds| Duration::from_secs(seconds.into()));
        Ok(Machine { name: name.to_owned(), groups, vars, spec, image, cloud_config, boot_timeout })
    }
}

/// A name is used as a host name, as a directory name and in the options of QEMU and `ssh`.
fn is_valid_name(name: &str) -> bool {
    name.len() <= 63
        && name.starts_with(|c: char| c.is_ascii_lowercase())
        && !name.ends_with('-')
        && name.chars().all(|c| c.is_ascii_lowercase() || c.is_ascii_digit() || c == '-')
        && !["localhost", "all", "ungrouped"].contains(&name)
}

/// Returns the built-in image with this name, and the name that plans compare.
fn preset(name: &str, node: &Node, arch: Arch) -> Result<(String, Image)> {
    let image = presets::image(name, arch).ok_or_else(|| {
        let error = Diagnostic::input(format!("unknown image preset `{name}`"))
            .at(node.place())
            .note(format!("the presets are {}", presets::NAMES.join(", ")))
            .suggest_similar(name, presets::NAMES);
        Box::new(
            error.hint("for another image, write `image: {url: URL, checksum: \"sha256:DIGEST\"}`"),
        )
    })?;
    Ok((name.to_owned(), image))
}

/// Reads an image with a `url` or a `path`, and returns it with the name that plans compare.
fn custom_image(node: &Node, directory: &Path) -> Result<(String, Image)> {
    check_keys(node, "`image`", &["url", "path", "checksum"])?;
    let location = match (node.get("url"), node.get("path")) {
        (Some(url), None) if is_url(expect_string(url, "url")?) => {
            Location::Url(expect_string(url, "url")?.to_owned())
        }
        (Some(url), None) => {
            return Err(invalid_error(url, "`url` must start with `https://` or `http://`"));
        }
        (None, Some(path)) => Location::Path(directory.join(expect_string(path, "path")?)),
        _ => return Err(invalid_error(node, "`image` needs either a `url` or a `path`")),
    };
    let checksum_error =
        |node: &Node| {
            let error = Diagnostic::input("`image` needs a valid `checksum`").at(node.place());
            Box::new(error.hint(
                "write `sha256:DIGEST`, `sha512:DIGEST`, or `sha256:URL` for a checksum file",
            ))
        };
    let checksum_node = node.get("checksum").ok_or_else(|| checksum_error(node))?;
    let (algorithm, value) = match expect_string(checksum_node, "checksum")?.split_once(':') {
        Some(("sha256", value)) => ("sha256", value),
        Some(("sha512", value)) => ("sha512", value),
        _ => return Err(checksum_error(checksum_node)),
    };
    let (name, checksum) = if is_url(value) {
        (location.to_string(), Checksum::File(value.to_owned()))
    } else if images::is_digest(algorithm, value) {
        let digest = value.to_ascii_lowercase();
        (format!("{algorithm}:{digest}"), Checksum::Digest(digest))
    } else {
        return Err(checksum_error(checksum_node));
    };
    Ok((name, Image { location, algorithm, checksum }))
}

fn is_url(text: &str) -> bool {
    text.starts_with("https://") || text.starts_with("http://")
}

pub(crate) fn invalid_error(node: &Node, summary: impl Into<String>) -> Box<Diagnostic> {
    Box::new(Diagnostic::input(summary).at(node.place()))
}

/// Fails unless `node` is a dictionary with only `known` keys. `owner` names it in errors.
fn check_keys(node: &Node, owner: &str, known: &[&str]) -> Result<()> {
    let pairs = node
        .as_map()
        .ok_or_else(|| invalid_error(node, format!("{owner} must be a dictionary")))?;
    for (key, _) in pairs {
        let name = key.raw_value().to_string();
        if !known.contains(&name.as_str()) {
            let error = Diagnostic::input(format!("unknown key `{name}` in {owner}"))
                .at(key.place())
                .note(format!("the keys are {}", known.join(", ")));
            return Err(Box::new(error.suggest_similar(&name, known.iter().copied())));
        }
    }
    Ok(())
}

fn expect_string<'a>(node: &'a Node, key: &str) -> Result<&'a str> {
    match node.as_str() {
        Some(text) if text.contains("{{") => {
            Err(invalid_error(node, format!("`{key}` cannot be a template; only `vars` can")))
        }
        Some(text) if !text.is_empty() => Ok(text),
        _ => Err(invalid_error(node, format!("`{key}` needs a non-empty string"))),
    }
}

fn expect_list<'a>(node: &'a Node, key: &str) -> Result<&'a [Node]> {
    node.as_list().ok_or_else(|| invalid_error(node, format!("`{key}` must be a list")))
}

fn expect_number(node: &Node, key: &str, range: RangeInclusive<u16>) -> Result<u16> {
    if let Data::Int(number) = node.data()
        && let Ok(number) = u16::try_from(*number)
        && range.contains(&number)
    {
        return Ok(number);
    }
    let (min, max) = (range.start(), range.end());
    Err(invalid_error(node, format!("`{key}` must be a whole number from {min} to {max}")))
}

/// Reads `ports`. There is no `HOST:GUEST` form, because YAML reads `2222:22` as a number.
fn expect_ports(node: &Node) -> Result<Vec<Forward>> {
    let mut ports = Vec::new();
    for item in expect_list(node, "ports")? {
        if item.as_map().is_some() {
            check_keys(item, "a port", &["guest", "host"])?;
        }
        let guest = item.get("guest").ok_or_else(|| {
            invalid_error(item, "a port needs the form `{guest: 80, host: 8080}`")
        })?;
        let guest = expect_number(guest, "guest", 1..=u16::MAX)?;
        let host =
            item.get("host").map_or(Ok(guest), |host| expect_number(host, "host", 1..=u16::MAX))?;
        ports.push(Forward { host, guest });
    }
    ports.sort();
    Ok(ports)
}

fn expect_qemu_options(node: &Node) -> Result<Vec<String>> {
    let word = |item: &Node| match item.data() {
        Data::Int(number) => Ok(number.to_string()),
        _ => expect_string(item, "qemu_options").map(str::to_owned),
    };
    expect_list(node, "qemu_options")?.iter().map(word).collect()
}

fn expect_size(node: &Node) -> Result<u64> {
    node.as_str().and_then(parse_size).ok_or_else(|| {
        invalid_error(node, "a size needs a whole number and a unit, such as `512M` or `20G`")
    })
}

fn expect_address(node: &Node) -> Result<Ipv4Addr> {
    expect_string(node, "private_ip")?
        .parse()
        .map_err(|_| invalid_error(node, "`private_ip` must be an IPv4 address"))
}
