//! Hardware facts: processors, memory, mounts, disks and DMI.

use super::sysfs::Device;
use super::{Facts, disks, insert_fact, mount_facts, read_or_empty};
use protocol::value::Value;
use std::collections::{HashMap, HashSet};

pub(super) fn gather(facts: &mut Facts) {
    let usable_cpus = std::thread::available_parallelism().map_or(1, usize::from);
    for (name, value) in parse_cpuinfo(&read_or_empty("/proc/cpuinfo"), usable_cpus) {
        insert_fact(facts, name, value);
    }
    add_memory_facts(facts, &read_or_empty("/proc/meminfo"));
    insert_fact(facts, "mounts", mount_facts::gather());
    disks::gather(facts);
    dmi_facts(facts);
    let uptime = read_or_empty("/proc/uptime");
    insert_fact(
        facts,
        "uptime_seconds",
        uptime.split('.').next().and_then(|s| s.parse::<i64>().ok()).unwrap_or_default(),
    );
}

/// Parses `/proc/cpuinfo` into the processor facts. `usable_cpus` is how many processors this
/// process may use.
fn parse_cpuinfo(cpuinfo: &str, usable_cpus: usize) -> Vec<(&'static str, Value)> {
    let mut processor_list = Vec::new();
    let mut sockets = HashSet::new();
    let (mut cores, mut siblings, mut vcpus) = (1, 1, 0);
    let mut flags = Vec::new();
    for entry in cpuinfo.lines() {
        let Some((key, value)) = entry.split_once(':').map(|(k, v)| (k.trim(), v.trim())) else {
            continue;
        };
        match key {
            "processor" => {
                vcpus += 1;
                processor_list.push(Value::str(value));
            }
            "vendor_id" | "model name" | "Processor" | "cpu" => {
                processor_list.push(Value::str(value))
            }
            "physical id" => {
                sockets.insert(value.to_string());
            }
            "flags" | "Features" if flags.is_empty() => {
                flags = value.split_whitespace().map(Value::str).collect()
            }
            "cpu cores" => cores = value.parse().unwrap_or(1),
            "siblings" => siblings = value.parse().unwrap_or(1),
            _ => {}
        }
    }
    let count = if sockets.is_empty() { vcpus } else { sockets.len() };
    let threads = (siblings / cores.max(1)).max(1);
    vec![
        ("processor", Value::list(processor_list)),
        ("processor_count", count.into()),
        ("processor_cores", cores.into()),
        ("processor_threads_per_core", threads.into()),
        ("processor_vcpus", (threads * count * cores).into()),
        ("processor_nproc", usable_cpus.into()),
        ("flags", Value::list(flags)),
    ]
}

fn add_memory_facts(facts: &mut Facts, meminfo: &str) {
    let kib: HashMap<&str, i64> = meminfo
        .lines()
        .filter_map(|l| l.split_once(':'))
        .filter_map(|(k, v)| Some((k, v.split_whitespace().next()?.parse().ok()?)))
        .collect();
    let mib = |name: &str| kib.get(name).copied().unwrap_or(0) / 1024;
    for (name, key) in [
        ("memtotal_mb", "MemTotal"),
        ("memfree_mb", "MemFree"),
        ("swaptotal_mb", "SwapTotal"),
        ("swapfree_mb", "SwapFree"),
    ] {
        insert_fact(facts, name, mib(key));
    }
    let free_without_caches = mib("MemFree") + mib("Cached") + mib("Buffers");
    let numbers =
        |pairs: &[(&str, i64)]| Value::map(pairs.iter().map(|(k, v)| (*k, Value::Int(*v))));
    let (total, free) = (mib("MemTotal"), mib("MemFree"));
    insert_fact(
        facts,
        "memory_mb",
        Value::map([
            ("real", numbers(&[("total", total), ("used", total - free), ("free", free)])),
            (
                "nocache",
                numbers(&[("free", free_without_caches), ("used", total - free_without_caches)]),
            ),
            (
                "swap",
                numbers(&[
                    ("total", mib("SwapTotal")),
                    ("free", mib("SwapFree")),
                    ("used", mib("SwapTotal") - mib("SwapFree")),
                    ("cached", mib("SwapCached")),
                ]),
            ),
        ]),
    );
}

/// Adds the DMI facts (BIOS, board, chassis, product), with `NA` for those that cannot be read.
fn dmi_facts(facts: &mut Facts) {
    let dmi = Device::at("/sys/class/dmi/id");
    for (name, file) in [
        ("bios_date", "bios_date"),
        ("bios_vendor", "bios_vendor"),
        ("bios_version", "bios_version"),
        ("board_asset_tag", "board_asset_tag"),
        ("board_name", "board_name"),
        ("board_serial", "board_serial"),
        ("board_vendor", "board_vendor"),
        ("board_version", "board_version"),
        ("chassis_asset_tag", "chassis_asset_tag"),
        ("chassis_serial", "chassis_serial"),
        ("chassis_vendor", "chassis_vendor"),
        ("chassis_version", "chassis_version"),
        ("product_name", "product_name"),
        ("product_serial", "product_serial"),
        ("product_uuid", "product_uuid"),
        ("product_version", "product_version"),
        ("system_vendor", "sys_vendor"),
    ] {
        insert_fact(facts, name, dmi.attribute(file).unwrap_or_else(|| "NA".into()));
    }
    insert_fact(
        facts,
        "form_factor",
        dmi.attribute("chassis_type").map_or("NA", |number| form_factor(&number)),
    );
}

/// Returns the name of a chassis type, by its number in SMBIOS (DMTF DSP0134, "System Enclosure or
/// Chassis Types").
fn form_factor(number: &str) -> &'static str {
    const NAMES: &str = "Unknown,Other,Unknown,Desktop,Low Profile Desktop,Pizza Box,Mini Tower,Tower,Portable,Laptop,Notebook,Hand Held,\
        Docking Station,All In One,Sub Notebook,Space-saving,Lunch Box,Main Server Chassis,Expansion Chassis,Sub Chassis,\
        Bus Expansion Chassis,Peripheral Chassis,RAID Chassis,Rack Mount Chassis,Sealed-case PC,Multi-system,CompactPCI,AdvancedTCA,Blade,\
        Blade Enclosure,Tablet,Convertible,Detachable,IoT Gateway,Embedded PC,Mini PC,Stick PC";
    number.parse().ok().and_then(|number| NAMES.split(',').nth(number)).unwrap_or("Unknown")
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn chassis_types_have_names() {
        assert_eq!(
            ["1", "3", "23", "36", "99"].map(form_factor),
            ["Other", "Desktop", "Rack Mount Chassis", "Stick PC", "Unknown"]
        );
    }

    #[test]
    fn processor_facts() {
        let info = "processor\t: 0\nvendor_id\t: GenuineIntel\nmodel name\t: X\nphysical id\t: 0\nsiblings\t: 4\ncpu cores\t: 2\nflags\t\t: fpu vme\n\nprocessor\t: 1\nvendor_id\t: GenuineIntel\nmodel name\t: X\nphysical id\t: 0\nsiblings\t: 4\ncpu cores\t: 2\n";
        let found: HashMap<_, _> =
            parse_cpuinfo(info, 2).into_iter().map(|(k, v)| (k, v.to_string())).collect();
        assert_eq!(found["processor"], "['0', 'GenuineIntel', 'X', '1', 'GenuineIntel', 'X']");
        assert_eq!(
            (
                found["processor_count"].as_str(),
                found["processor_cores"].as_str(),
                found["processor_vcpus"].as_str()
            ),
            ("1", "2", "4")
        );
        assert_eq!(found["flags"], "['fpu', 'vme']");
    }

    #[test]
    fn memory_facts() {
        let mut facts = Facts::default();
        add_memory_facts(
            &mut facts,
            "MemTotal:       4096 kB\nMemFree:        1024 kB\nBuffers: 1024 kB\nCached: 1024 kB\nSwapTotal: 0 kB\n",
        );
        assert_eq!(facts.get("memtotal_mb"), Some(&Value::Int(4)));
        assert_eq!(
            facts.get("memory_mb").map(|m| m.get("nocache").map(Value::to_string)),
            Some(Some("{'free': 3, 'used': 1}".into()))
        );
    }
}
