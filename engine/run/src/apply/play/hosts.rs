//! Selects the hosts of a play, orders them, and splits them into batches.

use super::render_play_keyword;
use crate::apply::run::Run;
use inventory::Unmatched;
use language::diagnostic::{Diagnostic, Result};
use language::locks::read;
use language::template::Scope;
use language::yaml::Node;
use protocol::value::Value;
use std::sync::Arc;

/// Renders a play's `hosts` to one host pattern; a list is joined with commas.
pub(crate) fn render_host_pattern(
    run: &Run,
    hosts: &Node,
    scope: &Arc<dyn Scope>,
) -> Result<String> {
    let value = run.templates.render_value(hosts, scope)?;
    Ok(match value.as_list() {
        Some(list) => list.iter().map(|v| v.reveal().to_string()).collect::<Vec<_>>().join(","),
        None => value.reveal().to_string(),
    })
}

/// Returns the inventory hosts that match the pattern and `--limit`. `node` locates errors.
pub(crate) fn select_hosts(run: &Run, pattern: &str, node: &Node) -> Result<Vec<String>> {
    let inventory = read(&run.fleet.inventory);
    let mut hosts = inventory.select(pattern).map_err(|e| e.at(node.place()))?;
    if let Some(limit) = &run.options.limit {
        let allowed = inventory.select(limit)?;
        hosts.retain(|h| allowed.contains(h));
    }
    Ok(hosts)
}

/// Warns about the parts of a pattern that match nothing. A play without any host has its own
/// warning.
pub(crate) fn warn_about_unmatched_parts(run: &Run, pattern: &str, node: &Node) {
    let inventory = read(&run.fleet.inventory);
    let warnings = inventory.unmatched_pattern_warnings(pattern);
    if inventory.reading.unmatched == Unmatched::Warned
        && !warnings.is_empty()
        && inventory.select(pattern).is_ok_and(|hosts| !hosts.is_empty())
    {
        warnings.into_iter().for_each(|warning| run.warn(warning.at(node.place())));
    }
}

/// Warns or fails, as configured, if part of a pattern matches nothing. Call this only when the
/// play starts, because an earlier play may create its groups.
pub(crate) fn check_pattern_matches(run: &Run, pattern: &str, node: &Node) -> Result<()> {
    warn_about_unmatched_parts(run, pattern, node);
    let inventory = read(&run.fleet.inventory);
    match inventory
        .unmatched_pattern_warnings(pattern)
        .into_iter()
        .next()
        .filter(|_| inventory.reading.unmatched == Unmatched::Refused)
    {
        Some(unmatched) => Err(Box::new(unmatched.at(node.place()))),
        None => Ok(()),
    }
}

/// Builds the warning for a play without hosts.
pub(crate) fn no_hosts_warning(run: &Run, name: &str, pattern: &str, node: &Node) -> Diagnostic {
    let inventory = read(&run.fleet.inventory);
    let warning = Diagnostic::input(format!("play `{name}` has no hosts")).at(node.place());
    if inventory.hosts.is_empty() {
        return warning
            .label("the inventory is empty")
            .hint("name an inventory: `-i inventory.yaml`, or `-i host1,host2`");
    }
    let reasons = inventory.unmatched_pattern_warnings(pattern);
    let label = match (&reasons[..], &run.options.limit) {
        ([], Some(limit)) if inventory.select(pattern).is_ok_and(|hosts| !hosts.is_empty()) => {
            format!("`--limit {limit}` excludes all of its hosts")
        }
        ([only], _) => only.summary.clone(),
        _ => format!("no host matches `{pattern}`"),
    };
    reasons.into_iter().flat_map(|reason| reason.hints).fold(warning.label(label), Diagnostic::hint)
}

/// Sorts or shuffles the hosts in place according to `node`, the play's `order` keyword.
pub(crate) fn sort_hosts(
    hosts: &mut [String],
    node: Option<&Node>,
    run: &Run,
    scope: &Arc<dyn Scope>,
) -> Result<()> {
    let Some(node) = node else { return Ok(()) };
    match run.templates.render_value(node, scope)?.to_string().as_str() {
        "inventory" | "None" => {}
        "sorted" => hosts.sort(),
        "reverse_sorted" => {
            hosts.sort();
            hosts.reverse();
        }
        "reverse_inventory" => hosts.reverse(),
        "shuffle" => {
            // Any order will do, so the clock is random enough.
            let seed = std::time::SystemTime::now()
                .duration_since(std::time::UNIX_EPOCH)
                .map_or(0, |d| d.as_nanos() as u64);
            hosts.sort_by_key(|h| {
                use std::hash::{Hash, Hasher};
                let mut hasher = std::collections::hash_map::DefaultHasher::new();
                (seed, h).hash(&mut hasher);
                hasher.finish()
            });
        }
        other => {
            let valid_orders =
                ["inventory", "sorted", "reverse_sorted", "reverse_inventory", "shuffle"];
            let error =
                Diagnostic::input(format!("unknown `order` value `{other}`")).at(node.place());
            return Err(Box::new(
                error
                    .suggest_similar(other, valid_orders)
                    .hint(format!("it takes: {}", valid_orders.join(", "))),
            ));
        }
    }
    Ok(())
}

/// Splits hosts into batches by `serial`, which holds numbers or percentages. The last value is
/// repeated.
pub(crate) fn split_into_batches(
    run: &Run,
    serial: Option<&Node>,
    hosts: &[String],
    scope: &Arc<dyn Scope>,
) -> Result<Vec<Vec<String>>> {
    let mut sizes = batch_sizes(run, serial, hosts.len(), scope)?.into_iter();
    let (mut batches, mut rest, mut size) = (Vec::new(), hosts, hosts.len());
    while !rest.is_empty() {
        size = sizes.next().unwrap_or(size);
        let count = size.min(rest.len());
        batches.push(rest[..count].to_vec());
        rest = &rest[count..];
    }
    Ok(batches)
}

/// Returns the size of each `serial` entry among `host_count` hosts. There is at least one.
pub(super) fn batch_sizes(
    run: &Run,
    serial: Option<&Node>,
    host_count: usize,
    scope: &Arc<dyn Scope>,
) -> Result<Vec<usize>> {
    let mut sizes = Vec::new();
    if let (Some(node), Some(value)) = (serial, render_play_keyword(run, serial, scope)?) {
        for entry in value.as_list().unwrap_or(std::slice::from_ref(&value)) {
            let size = batch_size(entry, host_count, node)?;
            sizes.push(if size == 0 { host_count } else { size });
        }
    }
    Ok(if sizes.is_empty() { vec![host_count] } else { sizes })
}

/// Parses one `serial` value: a number, or a percentage of `host_count` (at least 1 host). A result
/// of 0 means all remaining hosts.
pub(crate) fn batch_size(value: &Value, host_count: usize, node: &Node) -> Result<usize> {
    let text = value.reveal().to_string();
    let size = match text.trim().strip_suffix('%') {
        Some(percent) => percent
            .trim()
            .parse::<f64>()
            .ok()
            .map(|p| ((p / 100.0 * host_count as f64) as usize).max(1)),
        None => text.trim().parse::<i64>().ok().map(|n| usize::try_from(n).unwrap_or(0)),
    };
    size.ok_or_else(|| {
        let summary =
            format!("`serial` must be a number, a percentage or a list of these, not `{text}`");
        Box::new(Diagnostic::input(summary).at(node.place()))
    })
}
