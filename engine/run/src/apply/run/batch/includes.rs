//! Include requests, kept until all hosts have reached the include.

use super::Batch;
use crate::apply::run::Run;
use crate::graph::compile::{Expansion, RoleCall};
use crate::graph::{Context, Step};
use language::diagnostic::Result;
use language::source::SourceLocation;
use protocol::value::Value;
use std::collections::HashMap;
use std::path::PathBuf;
use std::sync::Arc;

/// Each host's include requests, in order.
pub(crate) type IncludeRequests = HashMap<Arc<str>, Vec<IncludeRequest>>;

/// One host's request to include a file or role, for one loop item.
#[derive(Debug, Clone)]
pub(crate) struct IncludeRequest {
    pub(crate) include_target: IncludeTarget,
    pub(crate) context: Context,
    pub(crate) key: String,
    pub(crate) location: SourceLocation,
    /// The item's index, starting at 0.
    pub(crate) item_index: usize,
    /// `loop_control.label`, if set.
    pub(crate) label: Option<String>,
    /// True if `no_log` hides the item.
    pub(crate) hidden: bool,
}

impl IncludeRequest {
    /// Returns the `{file, item}` dictionary that represents this include in results. `item` is the
    /// loop label if there is one, and is censored under `no_log`.
    pub(crate) fn to_result_value(&self) -> Value {
        let item = self
            .context
            .locals
            .get("ansible_loop_var")
            .and_then(|name| self.context.locals.get(name));
        let censored = Value::str("(censored due to no_log)");
        let label = self.label.as_ref().map(Value::str);
        let item =
            item.map(|item| if self.hidden { &censored } else { label.as_ref().unwrap_or(item) });
        let file_or_role = match &self.include_target {
            IncludeTarget::Role(call) => &call.name,
            IncludeTarget::Tasks(_) => &self.key,
        };
        Value::map([
            ("file", Value::str(file_or_role)),
            ("item", item.cloned().unwrap_or_default()),
        ])
    }
}

#[derive(Debug, Clone)]
pub(crate) enum IncludeTarget {
    Tasks(PathBuf),
    Role(Box<RoleCall>),
}

/// Compiles the steps of an included file or role, and adds its handlers to the batch.
pub(crate) fn expand_include(
    run: &Arc<Run>,
    batch: &Arc<Batch>,
    step: &Step,
    request: &IncludeRequest,
) -> Result<Expansion> {
    let context = &Context {
        trail: format!("{}[{}]", step.path, request.item_index).into(),
        ..request.context.clone()
    };
    let expansion = match &request.include_target {
        IncludeTarget::Tasks(path) => run
            .compiler
            .include_tasks(&run.fleet, &batch.instance, path, context)
            .map_err(|e| e.at(&request.location))?,
        IncludeTarget::Role(call) => run
            .compiler
            .include_role(&run.fleet, &batch.instance, call, context)
            .map_err(|e| e.at(&request.location))?,
    };
    batch.add_handlers(run, &expansion.handlers)?;
    Ok(expansion)
}
