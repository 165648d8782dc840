//! Virtualisation facts: the container or hypervisor that the host runs in or provides.

use super::{Facts, insert_fact, read_or_empty, read_trimmed};
use std::path::Path;

pub(super) fn gather(facts: &mut Facts) {
    let (kind, role) = detect();
    insert_fact(facts, "virtualization_type", kind);
    insert_fact(facts, "virtualization_role", role);
    let mut guest = if role == "guest" { vec![kind] } else { vec![] };
    if ["docker", "podman", "lxc"].contains(&kind) {
        guest.push("container");
    }
    // A machine can be both a guest and a hypervisor.
    let modules = read_or_empty("/proc/modules");
    let is_module_loaded = |name: &str| modules.lines().any(|l| l.split(' ').next() == Some(name));
    let mut host = if role == "host" { vec![kind] } else { vec![] };
    for (is_detected, kind) in [
        (is_module_loaded("kvm") || Path::new("/dev/kvm").exists(), "kvm"),
        (is_module_loaded("vboxdrv"), "virtualbox"),
    ] {
        if is_detected && !host.contains(&kind) {
            host.push(kind);
        }
    }
    insert_fact(facts, "virtualization_tech_guest", guest);
    insert_fact(facts, "virtualization_tech_host", host);
}

/// Returns the virtualisation type and role, such as `("docker", "guest")`, looking for containers
/// first.
fn detect() -> (&'static str, &'static str) {
    let environment = read_or_empty("/proc/1/environ");
    let from_environment = environment
        .split('\0')
        .find_map(|e| e.strip_prefix("container="))
        .map(str::to_string)
        .or_else(|| read_trimmed("/run/systemd/container"));
    match from_environment.as_deref() {
        Some("lxc") | Some("lxc-libvirt") => return ("lxc", "guest"),
        Some("podman") => return ("podman", "guest"),
        Some("docker") => return ("docker", "guest"),
        Some(_) => return ("container", "guest"),
        None => {}
    }
    if Path::new("/.dockerenv").exists() {
        return ("docker", "guest");
    }
    if Path::new("/run/.containerenv").exists() {
        return ("podman", "guest");
    }
    let dmi = |name: &str| read_trimmed(format!("/sys/class/dmi/id/{name}")).unwrap_or_default();
    detect_from_hardware(
        &dmi("sys_vendor"),
        &dmi("product_name"),
        &dmi("bios_vendor"),
        &read_or_empty("/proc/cpuinfo"),
    )
}

/// Detects the virtualisation type and role from DMI strings and `/proc/cpuinfo`. Both are `NA` if
/// none is detected.
fn detect_from_hardware(
    vendor: &str,
    product: &str,
    bios: &str,
    cpuinfo: &str,
) -> (&'static str, &'static str) {
    let guests = [
        (product.contains("VirtualBox"), "virtualbox"),
        (product.contains("VMware") || vendor.contains("VMware"), "VMware"),
        (vendor.contains("Microsoft") && product.contains("Virtual Machine"), "VirtualPC"),
        (
            vendor.contains("Xen")
                || product.contains("HVM domU")
                || bios == "Xen"
                || Path::new("/proc/xen").exists(),
            "xen",
        ),
        (product.contains("OpenStack") || vendor.contains("OpenStack"), "openstack"),
        (vendor.contains("Parallels") || product.contains("Parallels"), "parallels"),
        (["KVM", "Bochs", "AHV", "Standard PC"].iter().any(|p| product.contains(p)), "kvm"),
        (
            [
                "QEMU",
                "oVirt",
                "Amazon EC2",
                "DigitalOcean",
                "Hetzner",
                "Google",
                "Scaleway",
                "Nutanix",
            ]
            .iter()
            .any(|v| vendor.contains(v)),
            "kvm",
        ),
        (cpuinfo.contains("QEMU Virtual CPU") || cpuinfo.contains("Common KVM processor"), "kvm"),
    ];
    if let Some((_, kind)) = guests.iter().find(|(is_detected, _)| *is_detected) {
        return (kind, "guest");
    }
    let hypervisor = cpuinfo
        .lines()
        .any(|l| l.starts_with("flags") && l.split_whitespace().any(|f| f == "hypervisor"));
    match (hypervisor, Path::new("/dev/kvm").exists()) {
        (true, _) => ("kvm", "guest"),
        (false, true) => ("kvm", "host"),
        (false, false) => ("NA", "NA"),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn machines() {
        assert_eq!(
            detect_from_hardware("innotek GmbH", "VirtualBox", "", ""),
            ("virtualbox", "guest")
        );
        assert_eq!(
            detect_from_hardware("QEMU", "Standard PC (Q35 + ICH9, 2009)", "SeaBIOS", ""),
            ("kvm", "guest")
        );
        assert_eq!(
            detect_from_hardware("", "", "", "flags\t\t: fpu hypervisor lahf\n"),
            ("kvm", "guest")
        );
    }
}
