//! The `docker_secret` module: manages swarm secrets.

use crate::arguments;
use crate::docker::swarm::secrets_and_configs::{WantedObject, converge as converge_object};
use contract::module;
use host::Host;
use protocol::choices;
use protocol::outcome::{ModuleError, Outcome};
use protocol::value::Map;
use std::path::PathBuf;

choices! { pub enum State { Present = "present", Absent = "absent" } }

arguments! {
    pub struct Args {
        /// Name of the secret.
        name: String,
        /// Whether the secret should exist.
        state: State = State::Present,
        /// Content of the secret.
        data: Option<String>,
        /// Decode `data` from Base64.
        data_is_b64: bool = false,
        /// Path of a file on the host to read the content from.
        data_src: Option<PathBuf>,
        /// Labels of the secret.
        labels: Option<Map>,
        /// Recreate the secret on every run.
        force: bool = false,
        /// Create a new version named `NAME_vN` instead of replacing the secret.
        rolling_versions: bool = false,
        /// Number of versions to keep. -1 keeps all of them.
        versions_to_keep: i64 = 5,
    } with docker connection
}

module! {
    name: "docker_secret", collection: "community.docker", aliases: [], effects: World,
    traits: [secret_arguments = &["data"]],
    resources: |task| task.resources(Kind::SwarmSecret, "{name}"),
    doc: "Manages swarm secrets. A digest of the content is stored in a label, so that later runs \
          can detect changes.",
    examples: [r#"{"name": "app", "data": "content"}"#, r#"{"name": "app", "data_src": "/srv/app.conf", "rolling_versions": true}"#],
}

fn converge(args: &Args, host: &mut Host) -> Result<Outcome, ModuleError> {
    let engine = args.engine(host)?;
    let wanted = WantedObject {
        kind: "secret",
        name: &args.name,
        present: args.state == State::Present,
        data: args.data.as_deref(),
        data_is_b64: args.data_is_b64,
        data_src: args.data_src.as_ref(),
        labels: args.labels.as_ref(),
        force: args.force,
        rolling_versions: args.rolling_versions,
        versions_to_keep: args.versions_to_keep,
        template_driver: None,
    };
    converge_object(&wanted, &engine, host)
}

#[cfg(test)]
mod tests {
    use super::*;
    use contract::test_support::{ModuleHarness, Server};
    use protocol::change::Action;
    use serde_json::json;

    #[test]
    fn force_replaces_a_secret_that_would_be_kept() {
        let server = Server::start(&[(
            "/secrets?filters=%7B%22name%22%3A%5B%22app%22%5D%7D",
            "200 OK",
            r#"[{"ID": "s1", "Spec": {"Name": "app"}}]"#,
        )]);
        let plan = |force: bool| {
            let args =
                json!({"name": "app", "data": "x", "force": force, "docker_host": server.url});
            let ran = ModuleHarness::new().run(false, &MODULE, args);
            ran.result.unwrap();
            ran.changes.iter().map(|change| change.action).collect::<Vec<_>>()
        };
        assert!(plan(false).is_empty());
        assert_eq!(plan(true), [Action::Update]);
    }
}
