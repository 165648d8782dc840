//! Selects a play's strategy.

use crate::apply::run::Run;
use crate::graph::dag::Strategy;
use language::diagnostic::{Diagnostic, Result};
use language::yaml::Node;

/// Returns the strategy with this name. `keyword` is the play's `strategy`, if it has one.
pub(super) fn select(run: &Run, name: Option<&str>, keyword: Option<&Node>) -> Result<Strategy> {
    let name = name.and_then(|name| name.rsplit('.').next()).unwrap_or("linear");
    // These differ from a built-in strategy only in speed, or in starting a debugger.
    let equivalent = match name {
        "debug" | "mitogen" => "linear",
        _ => name.strip_prefix("mitogen_").unwrap_or(name),
    };
    let strategy = match equivalent {
        "linear" => Strategy::Linear,
        "free" | "host_pinned" => Strategy::Free,
        // A strategy plugin does not affect what tasks declare.
        _ if run.is_tolerant() => return Ok(Strategy::Linear),
        _ => {
            let error = Diagnostic::input(format!("unknown strategy `{name}`"));
            let error = keyword.iter().fold(error, |error, node| error.at(node.place()));
            return Err(Box::new(error.suggest_similar(name, ["linear", "free", "host_pinned"])));
        }
    };
    if equivalent != name && !run.mode.is_offline() {
        let notice = format!("the strategy `{name}` runs as the built-in `{equivalent}`");
        // The loader reports each warning once.
        run.compiler.loader.warn(Diagnostic::input(notice));
    }
    Ok(strategy)
}
