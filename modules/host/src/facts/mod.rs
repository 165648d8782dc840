//! Gathers a host's facts natively, under Ansible's names.

mod disks;
mod hardware;
mod local;
mod lvm;
pub mod mount_facts;
mod network;
mod platform;
mod python;
mod subsets;
mod sysfs;
mod virtualization;

use super::Host;
use protocol::name_service::{self, Key};
use protocol::outcome::ModuleError;
use protocol::value::{Map, Value};
pub use python::INTERPRETER_FACT;
use std::fs::File;
use std::io::Read;
use std::path::Path;
pub use subsets::FactSelection;

/// A group of facts that is gathered together.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
#[expect(missing_docs, reason = "the variants are Ansible's `gather_subset` names")]
pub enum Subset {
    Min,
    Hardware,
    Network,
    Virtual,
}

const ALL_SUBSETS: [Subset; 4] = [Subset::Min, Subset::Hardware, Subset::Network, Subset::Virtual];

/// The `gather_subset` names of whole subsets.
const SUBSET_NAMES: [&str; 4] = ["min", "hardware", "network", "virtual"];

impl Subset {
    /// Returns the subsets that `gather_subset` selects.
    ///
    /// # Errors
    /// Fails on the first unknown name that is not an exclusion.
    pub(crate) fn from_gather_subset(names: &[String]) -> Result<Vec<Subset>, String> {
        let (mut wanted, mut excluded, mut explicit) = (Vec::new(), Vec::new(), Vec::new());
        for name in names {
            let (is_negated, name) =
                name.strip_prefix('!').map_or((false, name.as_str()), |n| (true, n));
            let subsets: &[Subset] = match name {
                // `!all` keeps `min`; only `!min` excludes it.
                "all" if is_negated => &ALL_SUBSETS[1..],
                "all" => &ALL_SUBSETS,
                // Excluding one fact does not exclude the rest of its subset, and excluding an
                // unknown name has no effect.
                _ if is_negated && !SUBSET_NAMES.contains(&name) => continue,
                _ => &[Subset::subset_of(name)
                    .ok_or_else(|| format!("there are no facts called `{name}`"))?],
            };
            if is_negated {
                excluded.extend_from_slice(subsets);
            } else {
                wanted.extend_from_slice(subsets);
                // `!all` does not exclude a subset that is named explicitly.
                explicit.extend_from_slice(if name == "all" { &[] } else { subsets });
            }
        }
        if names.is_empty() {
            wanted.extend(ALL_SUBSETS);
        }
        wanted.push(Subset::Min);
        Ok(ALL_SUBSETS
            .into_iter()
            .filter(|s| wanted.contains(s) && (explicit.contains(s) || !excluded.contains(s)))
            .collect())
    }

    /// Returns the parts of the `min` subset that `gather_subset` lists individually alongside
    /// `!min`, or `None` if it does not restrict `min` that way.
    pub(crate) fn selected_min_parts(names: &[String]) -> Option<Vec<&str>> {
        let excludes_min = names.iter().any(|name| name == "!min");
        let is_min_part =
            |name: &&str| *name != "min" && Subset::subset_of(name) == Some(Subset::Min);
        let parts: Vec<&str> = names.iter().map(String::as_str).filter(is_min_part).collect();
        (excludes_min && !parts.is_empty() && !names.iter().any(|name| name == "min"))
            .then_some(parts)
    }

    /// Returns true if a fact belongs to the `gather_subset` name `part` itself, ignoring its
    /// dependencies.
    fn is_fact_directly_in_part(fact: &str, part: &str) -> bool {
        let prefixes: &[&str] = match part {
            "caps" => &["system_capabilities"],
            "chroot" => &["is_chroot"],
            "cmdline" => &["cmdline", "proc_cmdline"],
            "distribution" => &["distribution", "os_family"],
            "devices" => &["device"],
            "dmi" => &["bios_", "board_", "chassis_", "form_factor", "product_", "system_vendor"],
            "iscsi" => &["iscsi"],
            "memory" => &["mem", "swap"],
            "platform" | "machine" | "kernel" | "system" | "architecture" => &[
                "architecture",
                "domain",
                "fqdn",
                "hostname",
                "kernel",
                "machine",
                "nodename",
                "python_version",
                "system",
                "userspace",
            ],
            "ssh_pub_keys" | "ssh_host_pub_keys" => &["ssh_host_key"],
            "user" => &["user_", "real_", "effective_"],
            part => &[part],
        };
        let is_capability_fact = prefixes.contains(&"userspace") && fact.starts_with("system_cap");
        prefixes.iter().any(|start| fact.starts_with(start)) && !is_capability_fact
    }

    /// Returns the subset that a `gather_subset` name belongs to, or `None` for an unknown name.
    fn subset_of(name: &str) -> Option<Subset> {
        Some(match name {
            "hardware" | "devices" | "dmi" | "memory" | "mounts" | "processor"
            | "processor_cores" | "processor_count" => Subset::Hardware,
            "network" | "interfaces" | "default_ipv4" | "default_ipv6" | "all_ipv4_addresses"
            | "all_ipv6_addresses" => Subset::Network,
            "virtual"
            | "virtualization_type"
            | "virtualization_role"
            | "virtualization_tech_guest"
            | "virtualization_tech_host" => Subset::Virtual,
            "min"
            | "apparmor"
            | "architecture"
            | "caps"
            | "chroot"
            | "cmdline"
            | "date_time"
            | "distribution"
            | "distribution_major_version"
            | "distribution_release"
            | "distribution_version"
            | "dns"
            | "env"
            | "facter"
            | "fibre_channel_wwn"
            | "fips"
            | "iscsi"
            | "is_chroot"
            | "kernel"
            | "kernel_version"
            | "loadavg"
            | "local"
            | "lsb"
            | "machine"
            | "machine_id"
            | "ohai"
            | "os_family"
            | "pkg_mgr"
            | "platform"
            | "python"
            | "python_version"
            | "real_user_id"
            | "selinux"
            | "service_mgr"
            | "ssh_host_key_dsa_public"
            | "ssh_host_key_ecdsa_public"
            | "ssh_host_key_ed25519_public"
            | "ssh_host_key_rsa_public"
            | "ssh_host_pub_keys"
            | "ssh_pub_keys"
            | "system"
            | "system_capabilities"
            | "system_capabilities_enforced"
            | "systemd"
            | "user"
            | "user_dir"
            | "user_gecos"
            | "user_gid"
            | "user_id"
            | "user_shell"
            | "user_uid" => Subset::Min,
            _ => return None,
        })
    }
}

/// Facts, keyed by name without the `ansible_` prefix.
pub(super) type Facts = Map;

fn insert_fact(facts: &mut Facts, name: &str, value: impl Into<Value>) {
    facts.insert(Value::str(name), value.into());
}

/// Reads an open file to its end as text.
fn read_to_text(file: File) -> Option<String> {
    let mut bytes = Vec::with_capacity(4096);
    // A bare `File` would first query its size, which is meaningless for the kernel's virtual
    // files.
    file.take(u64::MAX).read_to_end(&mut bytes).ok()?;
    Some(
        String::from_utf8(bytes)
            .unwrap_or_else(|invalid| String::from_utf8_lossy(invalid.as_bytes()).into_owned()),
    )
}

/// Reads a file as text. Returns an empty string if it is unreadable.
fn read_or_empty(path: impl AsRef<Path>) -> String {
    File::open(path).ok().and_then(read_to_text).unwrap_or_default()
}

/// Returns a file's trimmed text, or `None` if it is unreadable or empty.
fn read_trimmed(path: impl AsRef<Path>) -> Option<String> {
    Some(read_or_empty(path).trim().to_owned()).filter(|text| !text.is_empty())
}

impl Host {
    /// Gathers the facts of these subsets, keyed by name without the `ansible_` prefix.
    pub fn gather_facts(
        &mut self,
        subsets: &[Subset],
        fact_path: &Path,
    ) -> Result<Map, ModuleError> {
        let mut facts = Facts::default();
        for subset in subsets {
            match subset {
                Subset::Min => {
                    platform::gather(&mut facts);
                    self.add_fqdn_from_resolver(&mut facts);
                    self.apply_planned_names(&mut facts);
                    if facts
                        .get("service_mgr")
                        .is_some_and(|manager| manager.as_str() == Some("systemd"))
                    {
                        self.systemd_facts(&mut facts);
                    }
                    self.user_facts(&mut facts);
                    self.clock_facts(&mut facts);
                    let local = self.local_facts(fact_path)?;
                    insert_fact(&mut facts, "local", local);
                    self.python_facts(&mut facts);
                }
                Subset::Hardware => {
                    hardware::gather(&mut facts);
                    self.lvm_facts(&mut facts);
                }
                Subset::Network => network::gather(&mut facts),
                Subset::Virtual => virtualization::gather(&mut facts),
            }
        }
        Ok(facts)
    }

    fn user_facts(&mut self, facts: &mut Facts) {
        use rustix::process::{getegid, geteuid, getgid, getuid};
        let ids = [("real_user_id", getuid().as_raw()), ("effective_user_id", geteuid().as_raw())];
        ids.into_iter().for_each(|(name, id)| insert_fact(facts, name, id));
        insert_fact(facts, "real_group_id", getgid().as_raw());
        insert_fact(facts, "effective_group_id", getegid().as_raw());
        let uid = getuid().as_raw();
        let user = name_service::user(Key::Id(uid));
        let name = user.as_ref().map(|user| user.name.clone());
        let id = name.or_else(|| self.env_var("USER")).unwrap_or_else(|| uid.to_string());
        insert_fact(facts, "user_id", id);
        insert_fact(facts, "user_uid", uid);
        insert_fact(facts, "user_gid", getgid().as_raw());
        // Without an account they stay undefined: an empty `user_dir` would lead tasks to `/`.
        if let Some(user) = user {
            insert_fact(facts, "user_gecos", user.comment);
            insert_fact(facts, "user_dir", user.home);
            insert_fact(facts, "user_shell", user.shell);
        }
        let absent = crate::command::absent_variables::get();
        let mut environment: Map = std::env::vars_os()
            .filter(|(name, _)| absent.iter().all(|absent| name != absent.as_str()))
            .map(|(k, v)| (Value::str(k.to_string_lossy()), Value::str(v.to_string_lossy())))
            .collect();
        environment
            .extend(self.programs.environment.iter().map(|(k, v)| (Value::str(k), Value::str(v))));
        insert_fact(facts, "env", environment);
    }

    fn clock_facts(&mut self, facts: &mut Facts) {
        let now = jiff::Timestamp::now().to_zoned_datetime(self.time_zone());
        insert_fact(facts, "date_time", platform::date_time_fact(&now));
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn subsets() {
        let chosen = |names: &[&str]| {
            Subset::from_gather_subset(&names.iter().map(|n| n.to_string()).collect::<Vec<_>>())
        };
        assert_eq!(chosen(&[]).unwrap(), ALL_SUBSETS);
        assert_eq!(chosen(&["all"]).unwrap(), ALL_SUBSETS);
        assert_eq!(chosen(&["!all"]).unwrap(), [Subset::Min]);
        assert_eq!(chosen(&["!all", "!min", "network"]).unwrap(), [Subset::Network]);
        assert_eq!(
            chosen(&["all", "!hardware"]).unwrap(),
            [Subset::Min, Subset::Network, Subset::Virtual]
        );
        assert_eq!(
            chosen(&["!hardware"]).unwrap(),
            [Subset::Min],
            "who only refuses gets the least, as in Ansible"
        );
        assert_eq!(chosen(&["!min"]).unwrap(), []);
        assert_eq!(chosen(&["min"]).unwrap(), [Subset::Min]);
        assert_eq!(chosen(&["!all", "!any", "network"]).unwrap(), [Subset::Min, Subset::Network]);
        assert!(chosen(&["netwrk"]).is_err());
    }

    #[test]
    fn individual_parts_of_the_min_subset() {
        let parts = |names: &[&str]| {
            Subset::selected_min_parts(&names.iter().map(|n| n.to_string()).collect::<Vec<_>>())
                .map(|parts| parts.join(" "))
        };
        assert_eq!(parts(&["!all", "!min", "pkg_mgr", "network"]).as_deref(), Some("pkg_mgr"));
        assert_eq!(
            (parts(&["!all", "pkg_mgr"]), parts(&["!all", "!min", "network"]), parts(&["all"])),
            (None, None, None)
        );
    }
}
