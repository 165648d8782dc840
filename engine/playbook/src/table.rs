//! A list of variables, indexed by name.

use super::Vars;
use language::yaml::Node;
use protocol::hash_map::HashMap;
use std::ops::Deref;
use std::sync::Arc;

/// A role's variables. They are indexed because a role may have hundreds, and every task looks up
/// names that it does not define. Cloning is cheap, because all uses share the data.
#[derive(Debug, Clone, Default)]
pub struct VarTable(Arc<Indexed>);

#[derive(Debug, Default)]
struct Indexed {
    vars: Vars,
    index_by_name: HashMap<String, usize>,
}

impl VarTable {
    /// Returns the last definition of a name.
    pub fn get(&self, name: &str) -> Option<&Node> {
        self.0.index_by_name.get(name).map(|index| &self.0.vars[*index].1)
    }
}

impl From<Vars> for VarTable {
    fn from(vars: Vars) -> VarTable {
        let index_by_name =
            vars.iter().enumerate().map(|(index, (name, _))| (name.clone(), index)).collect();
        VarTable(Arc::new(Indexed { vars, index_by_name }))
    }
}

impl Deref for VarTable {
    type Target = Vars;
    fn deref(&self) -> &Vars {
        &self.0.vars
    }
}
