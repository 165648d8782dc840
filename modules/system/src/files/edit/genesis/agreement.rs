//! Keeps a genesis once it is agreed. A genesis identifies its chain, so a node with
//! another one can never join it.

use super::merge::{digest_of, has_several_validators};
use super::{Args, own, settings};
use formats::json_numbers;
use host::Host;
use host::files::FileKind;
use protocol::change::{Action, Change};
use protocol::kind::RECREATED_FIELD;
use protocol::outcome::{Failure, ModuleError, Outcome};
use protocol::value::Value;
use serde_json::Value as Json;
use std::path::PathBuf;

const HAS_DATA: &str = "has_data";
/// The return value with the text of a started node's genesis.
const AGREED: &str = "agreed_text";
/// The return value with the text of an agreed genesis, on a node that has no data.
const MERGED: &str = "merged_text";
const REPLACE_HINT: &str =
    "to start a new chain instead, set `replace: true` and delete the data of every node";

/// A genesis, with the exact text of its file.
pub(super) struct Genesis {
    pub(super) json: Json,
    pub(super) text: String,
}

impl Genesis {
    /// Parses the genesis of `origin`, such as a node.
    pub(super) fn parse(origin: &str, text: String) -> Result<Genesis, ModuleError> {
        match json_numbers::parse(text.as_bytes()) {
            Ok(json) if json.is_object() => Ok(Genesis { json, text }),
            Ok(_) => {
                Err(ModuleError::failed(format!("the genesis of {origin} is not a JSON object")))
            }
            Err(error) => {
                Err(ModuleError::failed(format!("the genesis of {origin} is not JSON: {error}")))
            }
        }
    }
}

/// Where the content of the genesis file comes from.
pub(super) enum Source {
    /// The genesis that nodes with data run on. A node without data gets it whatever it had.
    Running(Genesis),
    /// A genesis that nodes have agreed on, or that the task supplies.
    Finished(Genesis),
    /// The nodes' own files, which are to be merged.
    Parts(Vec<Value>),
}

/// A node may generate its genesis again, or somebody may edit it, so the agreed one has its own file.
pub(super) fn agreed_path(args: &Args) -> PathBuf {
    own::with_suffix(&args.path, host::AGREED_SUFFIX)
}

/// Returns the agreed genesis, if this node holds it.
pub(super) fn held_text(args: &Args, host: &mut Host) -> Result<Option<String>, ModuleError> {
    if let Some(text) = host.files().read(&agreed_path(args))? {
        return Ok(Some(String::from_utf8_lossy(&text).into_owned()));
    }
    if let Some(text) = started_text(args, host)? {
        return Ok(Some(text));
    }
    if let Some(text) = own::merged_text(args, host)? {
        return Ok(Some(text));
    }
    // A file that was right from the start has no copy beside it.
    let Some(file) = host.files().read(&args.path)? else { return Ok(None) };
    let is_agreed = match host.recorded_chain(&args.path)? {
        Some(recorded) => json_numbers::parse(&file).is_ok_and(|json| digest_of(&json) == recorded),
        None => args.founders.is_none() && host.is_as_left_by("genesis", &args.path)?,
    };
    Ok(is_agreed.then(|| String::from_utf8_lossy(&file).into_owned()))
}

pub(super) fn has_data(args: &Args, host: &mut Host) -> Result<bool, ModuleError> {
    let Some(data) = &args.data else { return Ok(false) };
    Ok(match host.files().stat_followed(data)? {
        Some(stat) if stat.kind == FileKind::Directory => {
            host.files().list(data)?.is_some_and(|names| !names.is_empty())
        }
        stat => stat.is_some(),
    })
}

/// Returns the text of this node's genesis file if the node has started.
pub(super) fn started_text(args: &Args, host: &mut Host) -> Result<Option<String>, ModuleError> {
    if !has_data(args, host)? {
        return Ok(None);
    }
    let text = host.files().read(&args.path)?.map(String::from_utf8).transpose();
    text.map_err(|_| ModuleError::failed(format!("{} is not UTF-8", args.path.display())))
}

/// Returns what the other nodes need to know about this node's chain.
pub(super) fn describe_node(args: &Args, host: &mut Host) -> Result<Outcome, ModuleError> {
    if args.data.is_none() {
        return Ok(Outcome::new());
    }
    let agreed = started_text(args, host)?.map_or(Value::Null, Value::from);
    let has_data = has_data(args, host)?;
    let merged = if has_data { None } else { held_text(args, host)? };
    Ok(Outcome::new().with(HAS_DATA, has_data).with(AGREED, agreed).with(MERGED, merged))
}

/// Decides between the genesis of the started nodes and a merge.
pub(super) fn find(args: &Args, host: &mut Host, parts: &[Value]) -> Result<Source, ModuleError> {
    if args.data.is_none() {
        return Ok(Source::Parts(parts.to_vec()));
    }
    // This node comes first, so that its file keeps its formatting.
    let mut holders = Vec::from_iter(started_text(args, host)?.map(|it| ("this node".into(), it)));
    let (mut is_started, mut absent) = (has_data(args, host)?, None);
    for (number, part) in (1..).zip(parts) {
        if matches!(part, Value::Null) {
            absent = absent.or(Some(number));
            continue;
        }
        let Some(has_data) = part.get(HAS_DATA) else {
            return Err(Failure::new(format!(
                "part {number} of `parts` does not say whether its node has started"
            ))
            .hint("set `data` in the task with `state: own` too, and pass its whole result")
            .into());
        };
        is_started |= *has_data == Value::from(true);
        let text = part.get(AGREED).and_then(Value::as_str);
        holders.extend(text.map(|text| (format!("the node of part {number}"), text.to_owned())));
    }
    if is_started && !args.replace {
        return agree(args, holders).map(Source::Running);
    }
    if let Some(number) = absent {
        return Err(Failure::new(format!(
            "the node of part {number} is not in this run, and a new genesis needs every node"
        ))
        .hint("run on all nodes, or on at least one that has started")
        .into());
    }
    Ok(Source::Parts(parts.iter().filter_map(|part| part.get("own_text")).cloned().collect()))
}

/// Returns the genesis that all `holders` have. Each is a description of a node and its file's text.
pub(super) fn agree(args: &Args, holders: Vec<(String, String)>) -> Result<Genesis, ModuleError> {
    let parse = |(node, text): &(String, String)| Genesis::parse(node, text.clone());
    let Some(first) = holders.first() else {
        return Err(Failure::new(
            "the chain has started, but no node with data has a genesis file",
        )
        .hint(format!("restore {} on one of them; {REPLACE_HINT}", args.path.display()))
        .into());
    };
    let genesis = parse(first)?;
    for other in holders.iter().filter(|other| other.1 != first.1) {
        if parse(other)?.json != genesis.json {
            return Err(Failure::new(format!(
                "{} and {} have started with different genesis files",
                first.0, other.0
            ))
            .hint(format!(
                "if {} was edited on a node, delete it there to get a new copy. If a node is on another chain, delete its data",
                args.path.display()
            ))
            .into());
        }
    }
    if let Some(path) = settings::first_difference(args, &genesis.json) {
        return Err(Failure::new(format!("the task changes `{path}` in a genesis that is agreed"))
            .hint(format!("set the chain's value again; {REPLACE_HINT}"))
            .into());
    }
    Ok(genesis)
}

/// Fails if writing `genesis` would end a chain that the task may not end, and otherwise reports that it
/// does. `nodes` are the task's `parts`.
pub(super) fn require_consent(
    args: &Args,
    host: &mut Host,
    nodes: &[Value],
    genesis: &Json,
) -> Result<(), ModuleError> {
    let differs =
        |text: &str| !json_numbers::parse(text.as_bytes()).is_ok_and(|other| other == *genesis);
    let texts_of =
        |name: &'static str| nodes.iter().filter_map(move |node| node.get(name)?.as_str());
    let path = args.path.display().to_string();
    let started = started_text(args, host)?;
    // With `replace`, the controller passes only the genesis of a founder that has data.
    let started_elsewhere = args.agreed.as_deref().filter(|_| args.replace);
    if args.replace
        && started
            .as_deref()
            .into_iter()
            .chain(started_elsewhere)
            .chain(texts_of(AGREED))
            .any(differs)
    {
        let data = args.data.as_ref().map(|data| data.display().to_string()).unwrap_or_default();
        return Err(Failure::new(format!(
            "cannot replace {path}: a node has {data}, and would ignore the new genesis"
        ))
        .hint("to start a new chain, stop every node and delete its data first")
        .into());
    }
    let held = held_text(args, host)?;
    let file = host.files().read(&args.path)?.and_then(|file| json_numbers::parse(&file).ok());
    let objection = if held.as_deref().into_iter().chain(texts_of(MERGED)).any(differs) {
        let failure = match &args.data {
            Some(data) if started.is_none() => Failure::new(format!(
                "the agreed genesis would change, because no node has {}",
                data.display()
            )),
            _ => Failure::new(format!("the agreed genesis in {path} would change")),
        };
        failure
            .hint(format!("correct the task, or use `founders` to let a node join; {REPLACE_HINT}"))
    } else if held.is_some() {
        return Ok(());
    } else if host
        .recorded_chain(&args.path)?
        .is_some_and(|recorded| recorded != digest_of(genesis))
    {
        lost_chain_failure(args)
    } else if file.is_some_and(|file| file != *genesis && has_several_validators(args, &file)) {
        Failure::new(format!(
            "{path} lists several validators, so it may be that of another chain which runs already"
        ))
        .hint("to adopt that chain, put this node in `founders`. To discard it, delete the file")
    } else {
        return Ok(());
    };
    if !args.replace {
        return Err(objection.into());
    }
    // Only other nodes still have the former genesis.
    if held.as_deref().is_some_and(|held| !differs(held)) {
        return Ok(());
    }
    let change = Change::new(Action::Update, "genesis", path);
    host.record_change(change.field(RECREATED_FIELD, false, true));
    Ok(())
}

/// Explains that the host has recorded a chain whose genesis it no longer has.
pub(super) fn lost_chain_failure(args: &Args) -> Failure {
    Failure::new(format!("this host has recorded a chain, but {} is no longer its genesis", args.path.display()))
        .hint("is its disk mounted? Restore the file, or include a node that has it. To start a new chain, set `replace: true`")
}

#[cfg(test)]
mod tests {
    use super::super::MODULE;
    use super::*;
    use contract::test_support::{ModuleHarness, merge_arguments};
    use protocol::protection::Destruction;
    use serde_json::json;

    fn arguments(node: &str, extra: &Json) -> Json {
        let paths =
            json!({"path": format!("/scratch/{node}"), "data": format!("/scratch/{node}.db")});
        merge_arguments(paths, extra)
    }

    /// Initialises the nodes that are new, and returns the parts. `-` is a node that is down.
    fn parts(harness: &mut ModuleHarness, nodes: &str) -> Json {
        let part = |node: &str| {
            if node == "-" {
                return Json::Null;
            }
            if harness.read(node).is_none() {
                harness.write(node, json!({"time": node, "validators": [node]}).to_string());
            }
            let (outcome, _) = harness.apply(&MODULE, arguments(node, &json!({"state": "own"})));
            json_numbers::from_value(&Value::from(outcome.returns))
        };
        nodes.split(' ').map(part).collect()
    }

    /// Returns the nodes `a` and `b` of a chain that has started, and its genesis.
    fn started_chain() -> (ModuleHarness, Option<String>) {
        let mut harness = ModuleHarness::new();
        let parts = json!({"parts": parts(&mut harness, "a b")});
        for node in ["a", "b"] {
            harness.assert_converges(&MODULE, arguments(node, &parts));
        }
        harness.write("a.db", "block");
        harness.write("b.db", "block");
        let genesis = harness.read("a");
        (harness, genesis)
    }

    #[test]
    fn a_node_joins_while_a_founder_is_down() {
        let (mut harness, genesis) = started_chain();
        let parts = json!({"parts": parts(&mut harness, "- b c")});
        for node in ["c", "b"] {
            let (outcome, _) = harness.apply(&MODULE, arguments(node, &parts));
            assert_eq!(harness.read(node), genesis);
            assert_eq!(outcome.returns.get("counts").unwrap().to_string(), "{'validators': 2}");
            assert_eq!(harness.host.take_warnings(), [""; 0]);
            assert!(harness.apply(&MODULE, arguments(node, &parts)).1.is_empty());
        }
    }

    #[test]
    fn nothing_but_replace_starts_a_new_chain() {
        let (mut harness, genesis) = started_chain();
        let (all, new) = (parts(&mut harness, "a b c"), parts(&mut harness, "- - c"));
        harness.write("x.db", "block");
        for (node, extra, expected) in [
            ("c", json!({"parts": new}), "needs every node"),
            ("a", json!({"parts": all, "set": {"time": "now"}}), "the task changes `time`"),
            ("a", json!({"parts": [{"validators": []}]}), "does not say whether"),
            ("a", json!({"parts": parts(&mut harness, "a x")}), "different genesis files"),
            (
                "a",
                json!({"parts": parts(&mut harness, "a -"), "replace": true}),
                "needs every node",
            ),
        ] {
            let message = harness.expect_failure(&MODULE, arguments(node, &extra));
            assert!(message.contains(expected), "{message}");
        }
        assert_eq!(harness.read("a"), genesis);
        let replace = arguments("a", &json!({"parts": all, "replace": true}));
        assert!(harness.expect_failure(&MODULE, replace).contains("would ignore the new genesis"));

        for node in ["a.db", "b.db"] {
            std::fs::remove_file(harness.path(node)).unwrap();
        }
        let replace =
            arguments("a", &json!({"parts": parts(&mut harness, "a b c"), "replace": true}));
        let (_, changes) = harness.assert_converges(&MODULE, replace);
        assert_eq!(changes.iter().find_map(Destruction::of_change), Some(Destruction::Replacement));
        assert!(harness.read("a").unwrap().contains("\"c\""));
    }

    #[test]
    fn a_wrong_data_path_stops_every_node() {
        let (mut harness, genesis) = started_chain();
        for node in ["a", "b"] {
            std::fs::remove_file(harness.path(&format!("{node}.db"))).unwrap();
        }
        let parts = json!({"parts": parts(&mut harness, "a b c")});
        for node in ["a", "c"] {
            let message = harness.expect_failure(&MODULE, arguments(node, &parts));
            assert!(message.contains("the agreed genesis would change"), "{message}");
        }
        assert_eq!(harness.read("a"), genesis);
    }

    #[test]
    fn a_given_part_counts_only_until_the_chain_starts() {
        let mut harness = ModuleHarness::new();
        for (limit, is_started, expected) in [(1, false, 1), (2, false, 2), (3, true, 2)] {
            if is_started {
                harness.write("a.db", "block");
            }
            let own = json!({"state": "own", "part": {"limit": limit}});
            let (own, changes) = harness.apply(&MODULE, arguments("a", &own));
            assert!(changes.is_empty());
            let parts = [json_numbers::from_value(&Value::from(own.returns))];
            let merge = json!({"parts": parts, "merge": [], "replace": !is_started});
            harness.apply(&MODULE, arguments("a", &merge));
            assert!(harness.read("a").unwrap().contains(&format!("\"limit\": {expected}")));
        }
    }

    #[test]
    fn without_data_a_second_merge_must_agree() {
        let mut harness = ModuleHarness::new();
        harness.write("g", json!({"validators": ["a"]}).to_string());
        let merge = |other: &str| json!({"path": "/scratch/g", "parts": [{"validators": ["a"]}, {"validators": [other]}]});
        harness.assert_converges(&MODULE, merge("b"));
        assert!(harness.expect_failure(&MODULE, merge("c")).contains("would change"));
    }
}
