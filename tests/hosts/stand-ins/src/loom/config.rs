//! A node's listen addresses, from `loom.yml` and Tendermint's `config.toml`. As in Loom, unknown
//! keys are ignored.

use super::Error;
use serde::Deserialize;
use std::path::Path;

/// Tendermint's configuration file.
pub(crate) const TENDERMINT_CONFIG: &str = "chaindata/config/config.toml";

/// The build of Loom to imitate.
#[derive(Debug, Clone, Copy, PartialEq)]
pub(crate) enum Build {
    /// The build of Loom's guide, with a separate query server.
    Of2018,
    /// The last build.
    Of2021,
}

impl Build {
    /// Returns the address for peers that `init` writes to `config.toml`.
    pub(crate) fn default_peer_url(self) -> &'static str {
        match self {
            Build::Of2018 => "tcp://0.0.0.0:46656",
            Build::Of2021 => "tcp://0.0.0.0:26656",
        }
    }
}

/// The listen addresses in `loom.yml`.
#[derive(Debug, Clone, Deserialize, PartialEq)]
#[serde(rename_all = "PascalCase", default)]
pub(crate) struct Config {
    /// The query server of the 2018 build.
    pub(crate) query_server_host: String,
    /// Tendermint's RPC.
    #[serde(rename = "RPCListenAddress")]
    pub(crate) rpc_listen_address: String,
    /// The 2018 build's proxy in front of the RPC.
    #[serde(rename = "RPCProxyPort")]
    pub(crate) rpc_proxy_port: u16,
    /// The 2021 build's server for queries and the RPC.
    #[serde(rename = "RPCBindAddress")]
    pub(crate) rpc_bind_address: String,
}

impl Default for Config {
    fn default() -> Config {
        Config {
            query_server_host: "tcp://127.0.0.1:9999".into(),
            rpc_listen_address: "tcp://0.0.0.0:46657".into(),
            rpc_proxy_port: 46658,
            rpc_bind_address: "tcp://0.0.0.0:46658".into(),
        }
    }
}

/// Reads a node's `loom.yml`, or returns the defaults if it is missing.
pub(crate) fn read(home: &Path) -> Result<Config, Error> {
    let path = home.join("loom.yml");
    match std::fs::read_to_string(&path) {
        Ok(text) => serde_yaml::from_str(&text).map_err(|cause| Error::Yaml { path, cause }),
        Err(cause) if cause.kind() == std::io::ErrorKind::NotFound => Ok(Config::default()),
        Err(cause) => Err(Error::Io { path, cause }),
    }
}

/// Returns `laddr` of the `[p2p]` table in `config.toml`, or the build's default.
pub(crate) fn peer_url(home: &Path, build: Build) -> Result<String, Error> {
    let path = home.join(TENDERMINT_CONFIG);
    let text = match std::fs::read_to_string(&path) {
        Ok(text) => text,
        Err(cause) if cause.kind() == std::io::ErrorKind::NotFound => String::new(),
        Err(cause) => return Err(Error::Io { path, cause }),
    };
    let table = text.lines().map(str::trim).skip_while(|line| *line != "[p2p]").skip(1);
    let mut pairs =
        table.take_while(|line| !line.starts_with('[')).filter_map(|l| l.split_once('='));
    let Some((_, value)) = pairs.find(|(key, _)| key.trim() == "laddr") else {
        return Ok(build.default_peer_url().to_owned());
    };
    let url = value.trim().strip_prefix('"').and_then(|rest| rest.strip_suffix('"'));
    url.map(str::to_owned).ok_or(Error::Content { path, cause: "laddr is not a string".into() })
}

/// Extracts `HOST:PORT` from `tcp://HOST:PORT`.
pub(crate) fn address(url: &str) -> Result<&str, Error> {
    let rest = url.strip_prefix("tcp://").unwrap_or(url);
    let port = rest
        .rsplit_once(':')
        .and_then(|(host, port)| port.parse::<u16>().ok().filter(|_| !host.is_empty()));
    port.map(|_| rest).ok_or_else(|| Error::Address(url.to_owned()))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_file_sets_what_it_names() {
        let home = tempfile::tempdir().unwrap();
        assert_eq!(read(home.path()).unwrap(), Config::default());
        let text = "QueryServerHost: tcp://0.0.0.0:10009\nTendermintLogLevel: debug\nDPOSVersion: 3\nRPCBindAddress: tcp://0.0.0.0:47000\n";
        std::fs::write(home.path().join("loom.yml"), text).unwrap();
        let config = read(home.path()).unwrap();
        assert_eq!(
            (config.query_server_host.as_str(), config.rpc_bind_address.as_str()),
            ("tcp://0.0.0.0:10009", "tcp://0.0.0.0:47000")
        );
        assert_eq!(config.rpc_proxy_port, 46658);
        std::fs::write(home.path().join("loom.yml"), "RPCProxyPort: many\n").unwrap();
        assert!(matches!(read(home.path()), Err(Error::Yaml { .. })));
    }

    #[test]
    fn only_config_toml_sets_the_peer_port() {
        let home = tempfile::tempdir().unwrap();
        let url = || peer_url(home.path(), Build::Of2021);
        std::fs::write(home.path().join("loom.yml"), "P2PPort: 47000\n").unwrap();
        assert_eq!(url().unwrap(), "tcp://0.0.0.0:26656");
        std::fs::create_dir_all(home.path().join("chaindata/config")).unwrap();
        let text = "[rpc]\nladdr = \"tcp://a:1\"\n[p2p]\nladdr = \"tcp://b:2\"\n";
        std::fs::write(home.path().join(TENDERMINT_CONFIG), text).unwrap();
        assert_eq!(url().unwrap(), "tcp://b:2");
        std::fs::write(home.path().join(TENDERMINT_CONFIG), text.replace('"', "")).unwrap();
        assert!(matches!(url(), Err(Error::Content { .. })));
    }

    #[test]
    fn addresses() {
        assert_eq!(address("tcp://0.0.0.0:9999").unwrap(), "0.0.0.0:9999");
        for bad in ["tcp://0.0.0.0", "tcp://:1", "9999", "tcp://a:b"] {
            assert!(address(bad).is_err(), "{bad}");
        }
    }
}
