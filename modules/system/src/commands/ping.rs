//! The `ping` module: checks that modules can run on the host.

use host::Host;
use protocol::outcome::{ModuleError, Outcome};

contract::arguments! {
    pub struct Args {
        /// The value to return as `ping`. `crash` makes the module fail.
        data: String = "pong".to_string(),
    }
}

contract::module! {
    name: "ping", collection: "ansible.builtin", aliases: [], effects: Local,
    foresight: Reads,
    traits: [declares_nothing],
    doc: "Returns `pong`, which shows that the host is reachable and can run modules. This is not \
          an ICMP ping.",
    examples: [r#"{}"#, r#"{"data": "hello"}"#],
}

fn converge(args: &Args, _host: &mut Host) -> Result<Outcome, ModuleError> {
    if args.data == "crash" {
        return Err(ModuleError::failed("Task failed: Module failed: boom"));
    }
    Ok(Outcome::new().with("ping", args.data.as_str()))
}

#[cfg(test)]
mod tests {
    use super::MODULE;
    use contract::test_support::{ModuleHarness, return_value_text};
    use serde_json::json;

    #[test]
    fn returns_pong() {
        let mut harness = ModuleHarness::new();
        assert_eq!(
            return_value_text(&harness.assert_converges(&MODULE, json!({})).0, "ping"),
            "pong"
        );
        assert_eq!(
            return_value_text(&harness.assert_converges(&MODULE, json!({"data": 5})).0, "ping"),
            "5"
        );
        assert!(harness.expect_failure(&MODULE, json!({"data": "crash"})).ends_with("boom"));
    }
}
