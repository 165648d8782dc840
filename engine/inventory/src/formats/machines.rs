//! Inventories with `plugin: machines`, which declare local virtual machines. Reading one boots
//! nothing.

use crate::Var;
use crate::builder::InventoryBuilder;
use formats::shell::quoted;
use language::diagnostic::Result;
use language::yaml::Node;
use machines::Cluster;
use protocol::value::Value;
use std::sync::Arc;

/// Adds the declared machines as hosts, with their groups, connection variables, `private_ip` and
/// `machine_arch`.
pub(crate) fn read(root: &Node, builder: &mut InventoryBuilder) -> Result<()> {
    let cluster = Cluster::read(root)?;
    for machine in &cluster.machines {
        let name = &machine.name;
        let declares_same_name = |other: &Arc<Cluster>| {
            other.store != cluster.store
                && other.machines.iter().any(|other_machine| other_machine.name == *name)
        };
        if builder.inventory.clusters.iter().any(declares_same_name) {
            builder.record_error(
                root.place(),
                format!("another inventory also declares the machine `{name}`"),
            );
        }
        builder.add_host(name, "ungrouped");
        machine.groups.iter().for_each(|group| builder.add_host(name, group));
        let ssh_config = cluster.store.ssh_config(name);
        for (variable, value) in [
            ("ansible_connection", "ssh".to_owned()),
            ("ansible_user", machines::USER.to_owned()),
            ("ansible_ssh_common_args", format!("-F {}", quoted(&ssh_config.to_string_lossy()))),
            ("private_ip", machine.private_ip().to_string()),
            ("machine_arch", machine.arch().to_owned()),
        ] {
            builder.set_host_var(name, variable, Var::Data(Value::from(value)));
        }
        for (variable, value) in &machine.vars {
            builder.set_host_var(name, variable, Var::Source(value.clone()));
        }
    }
    // A file can be named twice, such as directly and through its directory.
    if builder.inventory.clusters.iter().all(|other| other.store != cluster.store) {
        builder.inventory.clusters.push(Arc::new(cluster));
    }
    Ok(())
}
