//! Parses the output of `nft -j list ruleset`; see libnftables-json(5).

use super::rules::{ChainRule, Chains, Filter, Network, Rule, Selector, Traffic, Verdict};
use serde_json::Value as Json;

/// Returns the base chains that block any incoming traffic, each named by its family, table and
/// name. `saved_in` is the file that the rules were loaded from, unless they are the running ones.
pub(super) fn parse_filters(json: &Json, saved_in: Option<&str>) -> Vec<Filter> {
    let entries = |kind: &'static str| elements(&json["nftables"]).iter().map(move |e| &e[kind]);
    let mut filters = Vec::new();
    for base in entries("chain").filter(|c| c["hook"] == "input" && c["type"] == "filter") {
        let [family, table, name] = ["family", "table", "name"].map(|key| text(&base[key]));
        let scope = match family {
            _ if table == "firewalld" => continue,
            "inet" => Traffic::ALL,
            "ip" => Traffic::of_source(Network::ALL_IPV4),
            "ip6" => Traffic::of_source(Network::ALL_IPV6),
            _ => continue,
        };
        let is_in_table = |entry: &&Json| entry["family"] == family && entry["table"] == table;
        let sets: Vec<&Json> = entries("set").filter(is_in_table).collect();
        let mut chains = Chains::default();
        for rule in entries("rule").filter(is_in_table) {
            let (chain, number) = (text(&rule["chain"]), rule["handle"].to_string());
            let description = match saved_in {
                Some(file) => format!("a rule of the chain {family} {table} {chain} in {file}"),
                None => format!(
                    "the rule with handle {number} in the nftables chain {family} {table} {chain}"
                ),
            };
            let handle = [family, table, chain, "handle", &number].map(String::from);
            let branches = parse_rule(elements(&rule["expr"]), &sets);
            let rules = chains.0.entry(chain.to_owned()).or_default();
            let is_map = elements(&rule["expr"]).iter().any(|e| e.get("vmap").is_some());
            rules.extend(branches.into_iter().map(|(selector, verdict)| ChainRule {
                selector,
                verdict,
                description: description.clone(),
                handle: if is_map { Vec::new() } else { handle.to_vec() },
            }));
        }
        let mut rules = chains.flatten(name);
        if base["policy"] != "drop" {
            if !chains.blocks_anything(name) {
                continue;
            }
            let description =
                format!("the policy accept of the nftables chain {family} {table} {name}");
            rules.push(Rule::accepting(Traffic::ALL, description));
        }
        filters.push(Filter {
            name: [family, table, name].map(String::from).to_vec(),
            scope,
            rules,
        });
    }
    filters
}

fn elements(array: &Json) -> &[Json] {
    array.as_array().map_or(&[], Vec::as_slice)
}

fn text(value: &Json) -> &str {
    value.as_str().unwrap_or_default()
}

/// Returns a rule's verdicts, each with the connections that get it. Only a verdict map has several.
fn parse_rule(expressions: &[Json], sets: &[&Json]) -> Vec<(Selector, Verdict)> {
    let mut selector = Selector::all();
    for expression in expressions {
        if let Some(verdict) = parse_verdict(expression) {
            return vec![(selector, verdict)];
        } else if let Some(map) = expression.get("vmap") {
            let branch = |entry: &Json| {
                let mut selector = selector.clone();
                add_condition(&mut selector, &map["key"], &[&entry[0]]);
                Some((selector, parse_verdict(&entry[1])?))
            };
            return elements(&map["data"]["set"]).iter().filter_map(branch).collect();
        } else if let Some(condition) = expression.get("match") {
            let is_equality = condition["op"] == "==" || condition["op"] == "in";
            match values(&condition["right"], sets).filter(|_| is_equality) {
                Some(values) => add_condition(&mut selector, &condition["left"], &values),
                None => {
                    selector.require(Some(vec![implied_traffic(&condition["left"])]));
                    selector.is_conditional = true;
                }
            }
        } else if expression.get("counter").is_none() && expression.get("log").is_none() {
            selector.is_conditional = true;
        }
    }
    Vec::new()
}

fn parse_verdict(expression: &Json) -> Option<Verdict> {
    let (name, details) = expression.as_object()?.iter().next()?;
    match name.as_str() {
        "accept" => Some(Verdict::Accept),
        "drop" | "reject" => Some(Verdict::Block),
        "return" => Some(Verdict::Return),
        "jump" | "goto" => Some(Verdict::Jump(text(&details["target"]).to_owned())),
        _ => None,
    }
}

/// Returns the values that the right side of a comparison lists, or `None` for an unknown set.
fn values<'a>(right: &'a Json, sets: &[&'a Json]) -> Option<Vec<&'a Json>> {
    let list = match right.as_str().and_then(|name| name.strip_prefix('@')) {
        Some(name) => elements(&sets.iter().copied().find(|set| set["name"] == name)?["elem"]),
        None if right.is_array() => elements(right),
        None => right.get("set").map_or(std::slice::from_ref(right), elements),
    };
    // An element with a comment or a timeout is wrapped.
    Some(list.iter().map(|value| value.get("elem").map_or(value, |e| &e["val"])).collect())
}

/// Returns the connections that have the header which a comparison reads.
fn implied_traffic(left: &Json) -> Traffic {
    match text(&left["payload"]["protocol"]) {
        "" | "ether" => Traffic::ALL,
        "ip" => Traffic::of_source(Network::ALL_IPV4),
        "ip6" => Traffic::of_source(Network::ALL_IPV6),
        protocol => Traffic::of_protocol(protocol),
    }
}

/// Adds the condition that `left` equals one of the `values`.
fn add_condition(selector: &mut Selector, left: &Json, values: &[&Json]) {
    selector.require(Some(vec![implied_traffic(left)]));
    let each = |parse: fn(&Json) -> Option<Traffic>| values.iter().map(|v| parse(v)).collect();
    let options = match (text(&left["payload"]["field"]), text(&left["meta"]["key"])) {
        ("dport", _) => each(parse_ports),
        ("saddr", _) => each(parse_source),
        ("protocol" | "nexthdr", _) | (_, "l4proto") => each(|value| {
            Some(Traffic::of_protocol(
                &value.as_str().map_or_else(|| value.to_string(), String::from),
            ))
        }),
        (_, "iif" | "iifname") => values.iter().all(|value| **value == "lo").then(Vec::new),
        _ if left["ct"]["key"] == "state" => {
            Some(values.iter().filter(|value| ***value == "new").map(|_| Traffic::ALL).collect())
        }
        _ => None,
    };
    selector.require(options);
}

fn parse_ports(value: &Json) -> Option<Traffic> {
    let port = |value: &Json| u16::try_from(value.as_u64()?).ok();
    let (first, last) = match elements(&value["range"]) {
        [first, last] => (first, last),
        _ => (value, value),
    };
    Some(Traffic { first: port(first)?, last: port(last)?, ..Traffic::ALL })
}

fn parse_source(value: &Json) -> Option<Traffic> {
    let network = match value.get("prefix") {
        Some(prefix) => Network::parse(&format!("{}/{}", text(&prefix["addr"]), prefix["len"])),
        None => Network::parse(text(value)),
    };
    network.map(Traffic::of_source)
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::firewall::rules::tests::{accepting, traffic};
    use serde_json::json;

    fn equals(protocol: &str, field: &str, right: Json) -> Json {
        json!({"match": {"op": "==", "left": {"payload": {"protocol": protocol, "field": field}}, "right": right}})
    }

    fn base_chain(name: &str, hook: &str, policy: &str) -> Json {
        json!({"chain": {"family": "inet", "table": "site", "name": name, "type": "filter", "hook": hook, "prio": 0, "policy": policy}})
    }

    #[test]
    fn ruleset() {
        let rule = |chain: &str, handle: u32, expr: Json| json!({"rule": {"family": "inet", "table": "site", "chain": chain, "handle": handle, "expr": expr}});
        let accept = json!({"accept": null});
        let json = json!({"nftables": [
            {"metainfo": {"version": "1.0.6"}},
            {"set": {"family": "inet", "table": "site", "name": "admins", "elem": ["10.0.0.1", "10.0.0.2"]}},
            base_chain("in", "input", "drop"),
            base_chain("out", "output", "drop"),
            rule("in", 3, json!([{"vmap": {"key": {"ct": {"key": "state"}}, "data": {"set": [["established", accept]]}}}])),
            rule("in", 4, json!([equals("tcp", "dport", json!({"set": [22, {"range": [46656, 46658]}]})), accept])),
            rule("in", 5, json!([{"match": {"op": "==", "left": {"meta": {"key": "iif"}}, "right": "lo"}}, accept])),
            rule("in", 6, json!([{"jump": {"target": "more"}}])),
            rule("more", 7, json!([
                equals("ip", "saddr", json!({"prefix": {"addr": "10.0.0.0", "len": 8}})),
                equals("tcp", "dport", json!(80)), {"counter": {}}, accept])),
            rule("more", 8, json!([equals("ip", "saddr", json!("@admins")), accept])),
            rule("more", 9, json!([equals("icmp", "type", json!("echo-request")), accept])),
        ]});
        let [filter] = parse_filters(&json, None).try_into().unwrap();
        let lacks = |name| filter.lacks_rule_for(&traffic(name));
        assert!(!lacks("22") && !lacks("46656-46658") && !lacks("80 from 10.0.0.0/8"));
        assert!(lacks("80") && lacks("23") && lacks("22/udp"));
        assert_eq!(filter.removable_rules(&traffic("80 from 10.0.0.0/8")).len(), 1);
        assert!(filter.removable_rules(&traffic("22")).is_empty());
        assert_eq!(
            accepting(&filter, "23"),
            ["the rule with handle 8 in the nftables chain inet site more"; 2]
        );
    }

    #[test]
    fn open_chains_are_no_firewall() {
        assert!(
            parse_filters(&json!({"nftables": [base_chain("in", "input", "accept")]}), None)
                .is_empty()
        );
    }
}
