//! Inventories with `plugin: machines`, which declare local virtual machines. Reading one boots
//! nothing.

use crate::Var;
use crate::builder::InventoryBuilder;
use host::formats::shell::quoted;
use language::diagnostic::Result;
use language::yaml::Node;
use machines::Cluster;
use protocol::value::Value;
use std::sync::Arc;

/// Adds the declared machines as hosts, with their groups, connection variables and `private_ip`.
pub(crate) fn read(root: &Node, draft: &mut InventoryBuilder) -> Result<()> {
    let cluster = Cluster::read(root)?;
    for machine in &cluster.machines {
        let name = &machine.name;
        let has_name = |other: &Arc<Cluster>| {
            other.store != cluster.store && other.machines.iter().any(|known| known.name == *name)
        };
        if draft.inventory.clusters.iter().any(has_name) {
            draft.record_error(
                root.place(),
                format!("another inventory also declares the machine `{name}`"),
            );
        }
        draft.host(name, "ungrouped");
        machine.groups.iter().for_each(|group| draft.host(name, group));
        let ssh_config = cluster.store.ssh_config(name);
        for (variable, value) in [
            ("ansible_connection", "ssh".to_owned()),
            ("ansible_user", machines::USER.to_owned()),
            ("ansible_ssh_common_args", format!("-F {}", quoted(&ssh_config.to_string_lossy()))),
            ("private_ip", machine.private_ip().to_string()),
        ] {
            draft.host_var(name, variable, Var::Data(Value::from(value)));
        }
        for (variable, value) in &machine.vars {
            draft.host_var(name, variable, Var::Source(value.clone()));
        }
    }
    // A file can be named twice, such as directly and through its directory.
    if draft.inventory.clusters.iter().all(|other| other.store != cluster.store) {
        draft.inventory.clusters.push(Arc::new(cluster));
    }
    Ok(())
}
