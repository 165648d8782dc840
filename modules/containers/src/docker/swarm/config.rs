//! The `docker_config` module: manages swarm configs.

use crate::arguments;
use crate::docker::swarm::secrets_and_configs::{WantedObject, converge as converge_object};
use contract::module;
use host::Host;
use protocol::choices;
use protocol::outcome::{ModuleError, Outcome};
use protocol::value::Map;
use std::path::PathBuf;

choices! { pub enum State { Present = "present", Absent = "absent" } }
choices! { pub enum Template { Golang = "golang" } }

arguments! {
    pub struct Args {
        /// Name of the config.
        name: String,
        /// Whether the config should exist.
        state: State = State::Present,
        /// Content of the config.
        data: Option<String>,
        /// Decode `data` from Base64.
        data_is_b64: bool = false,
        /// Path of a file on the host to read the content from.
        data_src: Option<PathBuf>,
        /// Labels of the config.
        labels: Option<Map>,
        /// Recreate the config on every run.
        force: bool = false,
        /// Create a new version named `NAME_vN` instead of replacing the config.
        rolling_versions: bool = false,
        /// Number of versions to keep. -1 keeps all of them.
        versions_to_keep: i64 = 5,
        /// Set to `golang` if the content is a Go template.
        template_driver: Option<Template>,
    } with docker connection
}

module! {
    name: "docker_config", collection: "community.docker", aliases: [], effects: World,
    resources: |task| task.resources(Kind::SwarmConfig, "{name}"),
    doc: "Manages swarm configs. A digest of the content is stored in a label, so that later runs \
          can detect changes.",
    examples: [r#"{"name": "app", "data": "content"}"#, r#"{"name": "app", "data_src": "/srv/app.conf", "rolling_versions": true}"#],
}

fn converge(args: &Args, host: &mut Host) -> Result<Outcome, ModuleError> {
    let engine = args.engine(host)?;
    let wanted = WantedObject {
        kind: "config",
        name: &args.name,
        present: args.state == State::Present,
        data: args.data.as_deref(),
        data_is_b64: args.data_is_b64,
        data_src: args.data_src.as_ref(),
        labels: args.labels.as_ref(),
        force: args.force,
        rolling_versions: args.rolling_versions,
        versions_to_keep: args.versions_to_keep,
        template_driver: args.template_driver.map(|t| t.word()),
    };
    converge_object(&wanted, &engine, host)
}
