//! Docker CLI contexts: named engine endpoints, stored in the CLI's configuration directory.
//!
//! Source: <https://docs.docker.com/engine/manage-resources/contexts/>.

use super::Engine;
use crate::Host;
use formats::digest;
use protocol::outcome::{Failure, ModuleError};
use serde_json::Value as Json;
use std::path::{Path, PathBuf};

impl Host {
    /// Returns the engine of the Docker context that `DOCKER_CONTEXT` names, or `default_engine` if
    /// that is unset or `default`.
    ///
    /// # Errors
    /// Fails if the context does not exist, because a fallback would target the wrong engine.
    pub fn resolve_docker_context(&self, default_engine: Engine) -> Result<Engine, ModuleError> {
        let non_empty_variable = |name: &str| self.env_var(name).filter(|value| !value.is_empty());
        let Some(name) = non_empty_variable("DOCKER_CONTEXT").filter(|name| name != "default")
        else {
            return Ok(default_engine);
        };
        let directory = non_empty_variable("DOCKER_CONFIG")
            .map_or_else(|| self.expand_home("~/.docker"), PathBuf::from)
            .join("contexts");
        let id = digest::hex("sha256", name.as_bytes()).unwrap_or_default();
        let file = directory.join("meta").join(&id).join("meta.json");
        let metadata = std::fs::read(&file)
            .ok()
            .and_then(|bytes| serde_json::from_slice::<Json>(&bytes).ok())
            .unwrap_or_default();
        let docker = &metadata["Endpoints"]["docker"];
        let Some(address) = docker["Host"].as_str().filter(|address| !address.is_empty()) else {
            let failure = Failure::new(format!(
                "DOCKER_CONTEXT is {name:?}, but {} does not specify an engine",
                file.display()
            ));
            return Err(failure
                .hint("`docker context ls` lists the available contexts; `docker_host` selects an engine by its address")
                .into());
        };
        let tls_directory = directory.join("tls").join(&id).join("docker");
        let file = |name: &str| Some(tls_directory.join(name)).filter(|path| Path::exists(path));
        let skips_verification = docker["SkipTLSVerify"] == true;
        let uses_tls = file("ca.pem").or_else(|| file("cert.pem")).is_some();
        Ok(Engine {
            address: address.to_string(),
            tls: default_engine.tls || skips_verification || uses_tls,
            validate_certs: default_engine.validate_certs || !skips_verification && uses_tls,
            ca_path: default_engine.ca_path.or_else(|| file("ca.pem")),
            client_certificate: default_engine
                .client_certificate
                .or_else(|| file("cert.pem").map(|certificate| (certificate, file("key.pem")))),
            ..default_engine
        })
    }
}
