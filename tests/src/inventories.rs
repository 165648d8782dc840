//! Large inventories.

use std::fmt::Write;
use std::path::Path;

/// The number of groups in every inventory that [`write()`] generates.
pub const GROUPS: usize = 500;

/// Writes an inventory of `hosts` hosts to `directory`. Every group has `group_vars` and belongs to
/// one of ten parent groups. Each host is in two groups and has its own variables.
///
/// # Errors
/// If the directory is not writable.
pub fn write(directory: &Path, hosts: usize) -> std::io::Result<()> {
    let mut text = String::from(
        "all:\n  vars: {fleet: large, ntp: [a.example.org, b.example.org]}\n  children:\n",
    );
    let write_group = |text: &mut String, group: usize| {
        // Writing to a `String` cannot fail.
        let _ = writeln!(text, "        group{group:03}:\n          hosts:");
        for host in (group..hosts).step_by(GROUPS) {
            let _ = writeln!(
                text,
                "            node{host:05}.example.org: {{ansible_host: 10.{}.{}.{}, rack: r{}}}",
                host >> 16,
                host >> 8 & 255,
                host & 255,
                host % 40
            );
        }
        for host in ((group + 1) % GROUPS..hosts).step_by(GROUPS) {
            let _ = writeln!(text, "            node{host:05}.example.org:");
        }
    };
    for region in 0..10 {
        let _ = writeln!(
            text,
            "    region{region}:\n      vars: {{region: r{region}}}\n      children:"
        );
        (region..GROUPS).step_by(10).for_each(|group| write_group(&mut text, group));
    }
    std::fs::write(directory.join("hosts.yaml"), text)?;
    let vars = directory.join("group_vars");
    std::fs::create_dir_all(&vars)?;
    for group in 0..GROUPS {
        let text = format!(
            "port: {}\npackages: [nginx, curl, group{group}]\nlimits: {{files: 1024, memory: {group}}}\nname_of_{group:03}: \"{{{{ region }}}}-{group}\"\n",
            8000 + group
        );
        std::fs::write(vars.join(format!("group{group:03}.yaml")), text)?;
    }
    Ok(())
}
