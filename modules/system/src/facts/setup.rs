//! The `setup` module: gathers facts about the host.

use contract::{arguments, module};
use host::Host;
use host::facts::{FactSelection, INTERPRETER_FACT};
use protocol::outcome::{Failure, ModuleError, Outcome};
use protocol::value::{Map, Value};
use protocol::wildcard;

arguments! {
    pub struct Args {
        @paths [fact_path];
        /// The groups of facts to gather, e.g. `all`, `min`, `hardware`, `network`, `virtual` or
        /// `local`. Prefix a group with `!` to exclude it.
        gather_subset: Vec<String> = vec!["all".to_string()],
        /// Glob patterns. Only return facts whose names match one of them.
        filter: Option<Vec<String>>,
        /// Accepted for compatibility but ignored: facts are read immediately.
        gather_timeout: u64 = 10 => Ignored,
        /// The directory that contains local facts.
        fact_path: String = "/etc/ansible/facts.d".to_string(),
    }
}

module! {
    name: "setup", collection: "ansible.builtin", aliases: ["gather_facts"], effects: Local,
    foresight: Reads,
    tells_facts: true,
    traits: [gathers_standard_facts],
    doc: "Gathers facts about the host natively, under Ansible's names. Python facts are omitted, \
          because the host does not need Python.",
    examples: [r#"{}"#, r#"{"gather_subset": ["!all", "network"], "filter": "ansible_default_ipv4"}"#],
}

fn converge(args: &Args, host: &mut Host) -> Result<Outcome, ModuleError> {
    let subset = FactSelection::of(&args.gather_subset).map_err(|reason| {
        Failure::new(format!("argument `gather_subset` of `setup`: {reason}"))
            .hint("the valid groups include all, min, hardware, network and virtual")
    })?;
    let fact_path = host.expand_home(&args.fact_path);
    let filter: Vec<&str> = args
        .filter
        .iter()
        .flatten()
        .map(String::as_str)
        .filter(|f| !matches!(*f, "" | "*"))
        .collect();
    let matches_filter = |name: &str| {
        filter.is_empty()
            || filter.iter().any(|f| {
                wildcard::matches(f, name)
                    || wildcard::matches(f, name.trim_start_matches("ansible_"))
            })
    };
    let mut gathered = Map::default();
    for group in subset.subsets() {
        let found = host.gather_facts(&[group], &fact_path)?;
        gathered.extend(
            found.into_iter().filter(|(name, _)| subset.includes(group, &name.to_string())),
        );
    }
    let mut facts = Map::default();
    for (name, value) in gathered {
        let name = if name.as_str() == Some(INTERPRETER_FACT) {
            name.to_string()
        } else {
            format!("ansible_{name}")
        };
        if matches_filter(&name) {
            facts.insert(Value::str(name), value);
        }
    }
    if filter.is_empty() {
        facts.insert(Value::str("gather_subset"), args.gather_subset.clone().into());
        facts.insert(Value::str("module_setup"), true.into());
    }
    Ok(Outcome::new().with("ansible_facts", facts))
}
