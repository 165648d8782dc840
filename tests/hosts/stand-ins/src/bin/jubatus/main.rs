//! Stand-ins for the Jubatus programs, selected by executable name: `jubavisor`, `jubactl`,
//! `jubaTYPE` and `jubaTYPE_proxy`. Each accepts only options that the real program has.
//!
//! They use ZooKeeper as Jubatus does: a server reads its configuration from
//! `/jubatus/config/TYPE/NAME` and registers in `/jubatus/actors/TYPE/NAME/nodes`, and supervisors
//! and proxies register under their own paths, all with ephemeral nodes. The client protocol is not
//! Jubatus's: a server reads a line of words to add to its [`model`], and returns its identity and
//! model as JSON. A proxy reads a cluster name followed by such words, sends them to that cluster's
//! active servers, and forwards one response. They do no machine learning.

mod model;
mod supervisor;
mod zookeeper;

use clap::Parser;
use model::Model;
use serde_json::{Value, json};
use stand_ins::links::lock;
use std::io::{BufRead, BufReader, Read, Write};
use std::net::{IpAddr, Ipv4Addr, TcpListener, TcpStream};
use std::path::{Path, PathBuf};
use std::process::{Command, ExitCode};
use std::sync::atomic::{AtomicUsize, Ordering};
use std::sync::{Arc, Mutex};
use std::thread;
use std::time::Duration;
use zookeeper::{Session, SessionError};

/// The options of a proxy, which servers have too.
#[derive(Parser)]
#[command(about = "A stand-in for a Jubatus proxy", name = "jubatus-1.1.1", version = "(stand-in)")]
struct NetworkOptions {
    /// ZooKeeper ensemble, as HOST:PORT,HOST:PORT; without it a server runs standalone
    #[arg(short, long, default_value = "")]
    zookeeper: String,
    /// Port to listen on
    #[arg(short = 'p', long = "rpc-port", default_value_t = 9199)]
    rpc_port: u16,
    /// Address to listen on and advertise
    #[arg(short = 'b', long = "listen_addr")]
    listen_addr: Option<IpAddr>,
}

/// The options of a server.
#[derive(Parser)]
#[command(
    about = "A stand-in for a Jubatus server",
    name = "jubatus-1.1.1",
    version = "(stand-in)"
)]
struct Options {
    #[command(flatten)]
    network: NetworkOptions,
    /// Cluster name
    #[arg(short, long, default_value = "")]
    name: String,
    /// Directory for saved models
    #[arg(short, long, default_value = "/tmp")]
    datadir: PathBuf,
    /// Configuration file for a standalone server
    #[arg(short = 'f', long)]
    configpath: Option<PathBuf>,
}

/// The program being simulated.
#[derive(Debug, Clone, PartialEq)]
enum Kind {
    Supervisor,
    Server(String),
    Proxy(String),
}

impl Kind {
    fn of(program: &str) -> Option<Kind> {
        match program.strip_prefix("juba")? {
            "visor" => Some(Kind::Supervisor),
            "" | "tus" | "ctl" => None,
            rest => Some(
                rest.strip_suffix("_proxy")
                    .map_or_else(|| Kind::Server(rest.into()), |kind| Kind::Proxy(kind.into())),
            ),
        }
    }

    /// Returns the ZooKeeper path under which this kind of program registers.
    fn registration_path(&self, name: &str) -> String {
        match self {
            Kind::Supervisor => "/jubatus/supervisors".into(),
            Kind::Server(kind) => format!("/jubatus/actors/{kind}/{name}/nodes"),
            Kind::Proxy(kind) => format!("/jubatus/jubaproxies/{kind}"),
        }
    }
}

#[derive(Debug, thiserror::Error)]
enum Error {
    #[error("this program must be named jubavisor, jubactl, jubaTYPE or jubaTYPE_proxy")]
    Name,
    #[error("{0}")]
    ZooKeeper(#[from] SessionError),
    #[error("there is no configuration {0}: write it with jubaconfig first")]
    Unconfigured(String),
    #[error("{0}: {1}")]
    Configuration(String, serde_json::Error),
    #[error("{0}: {1}")]
    Io(String, std::io::Error),
    #[error("a cluster server needs --name, and a standalone server needs --configpath")]
    Arguments,
    #[error("no supervisor is registered")]
    NoSupervisor,
}

fn configuration(
    kind: &str,
    options: &Options,
    session: Option<&mut Session>,
) -> Result<Value, Error> {
    let (source, text) = match (session, &options.configpath) {
        (Some(session), _) if !options.name.is_empty() => {
            let path = format!("/jubatus/config/{kind}/{}", options.name);
            let bytes = session.read(&path)?.ok_or_else(|| Error::Unconfigured(path.clone()))?;
            (path, String::from_utf8_lossy(&bytes).into_owned())
        }
        (None, Some(path)) => {
            let source = path.display().to_string();
            let text = std::fs::read_to_string(path).map_err(|e| Error::Io(source.clone(), e))?;
            (source, text)
        }
        _ => return Err(Error::Arguments),
    };
    serde_json::from_str(&text).map_err(|e| Error::Configuration(source, e))
}

/// Returns the znode that lists the servers of a cluster that have the model.
fn actives_path(server_type: &str, name: &str) -> String {
    format!("/jubatus/actors/{server_type}/{name}/actives")
}

fn read_request(stream: &TcpStream) -> std::io::Result<String> {
    stream.set_read_timeout(Some(Duration::from_secs(5)))?;
    let mut line = String::new();
    BufReader::new(stream).take(200).read_line(&mut line)?;
    Ok(line.trim().to_owned())
}

/// Learns the words that a client sends, and responds with the server's identity and model.
fn serve_request(mut stream: TcpStream, identity: &Value, model: &Model) -> std::io::Result<()> {
    let words = read_request(&stream)?;
    let mut model = lock(model);
    model.extend(words.split_whitespace().map(str::to_owned));
    let mut response = identity.clone();
    response["model"] = json!(*model);
    stream.write_all(format!("{response}\n").as_bytes())
}

/// Passes a request to the named cluster's servers, and forwards one response, chosen round-robin.
fn proxy_request(
    mut stream: TcpStream,
    server_type: &str,
    session: &Mutex<Session>,
    next_server: &AtomicUsize,
) -> Result<(), Error> {
    let io = |e| Error::Io("the connection".into(), e);
    let request = read_request(&stream).map_err(io)?;
    let (name, words) = request.split_once(' ').unwrap_or((&request, ""));
    let nodes = lock(session).children(&actives_path(server_type, name))?;
    // A registered server may already be dead.
    let mut responses: Vec<String> =
        nodes.iter().filter_map(|node| model::exchange(node, words).ok()).collect();
    if responses.is_empty() {
        responses.push(format!("{}\n", json!({"error": "no server is alive"})));
    }
    let chosen = next_server.fetch_add(1, Ordering::Relaxed) % responses.len();
    stream.write_all(responses[chosen].as_bytes()).map_err(io)
}

/// Returns the host's first IPv4 address that is not loopback, which Jubatus registers by default.
fn first_address() -> Result<IpAddr, Error> {
    let output = Command::new("hostname").arg("-I").output();
    let output = output.map_err(|e| Error::Io("hostname".into(), e))?;
    let text = String::from_utf8_lossy(&output.stdout);
    let first = text.split_whitespace().find_map(|word| word.parse().ok());
    Ok(IpAddr::V4(first.unwrap_or(Ipv4Addr::LOCALHOST)))
}

fn run(program: &str) -> Result<(), Error> {
    if program == "jubactl" {
        return supervisor::run_jubactl();
    }
    let kind = Kind::of(program).ok_or(Error::Name)?;
    let options = match kind {
        Kind::Supervisor => return supervisor::run(),
        Kind::Server(_) => Options::parse(),
        Kind::Proxy(_) => Options {
            network: NetworkOptions::parse(),
            name: String::new(),
            datadir: PathBuf::new(),
            configpath: None,
        },
    };
    let NetworkOptions { zookeeper, rpc_port, listen_addr } = &options.network;
    let address = format!("{}:{rpc_port}", listen_addr.unwrap_or(Ipv4Addr::UNSPECIFIED.into()));
    let node = format!("{}_{rpc_port}", listen_addr.map_or_else(first_address, Ok)?);
    let mut session = if zookeeper.is_empty() { None } else { Some(Session::open(zookeeper)?) };
    let mut identity = json!({"program": program, "name": options.name, "node": node});
    if let Kind::Server(server_type) = &kind {
        identity["method"] =
            configuration(server_type, &options, session.as_mut())?["method"].clone();
        std::fs::create_dir_all(&options.datadir)
            .map_err(|e| Error::Io(options.datadir.display().to_string(), e))?;
    }
    let listener = TcpListener::bind(&address).map_err(|e| Error::Io(address, e))?;
    if let Some(session) = &mut session {
        session.register(&format!("{}/{node}", kind.registration_path(&options.name)))?;
    }
    let model = Model::default();
    if let (Kind::Server(server_type), Some(session)) = (&kind, &mut session) {
        model::activate(&model, session, &actives_path(server_type, &options.name), &node)?;
    }
    println!("{program} is {node}");
    let session = session.map(|session| Arc::new(Mutex::new(session)));
    let shared_session = session.clone();
    thread::spawn(move || {
        let next_server = AtomicUsize::new(0);
        for stream in listener.incoming().flatten() {
            // Only log errors, such as a client that disconnects early.
            let _ = match (&kind, &shared_session) {
                (Kind::Proxy(server_type), Some(session)) => {
                    proxy_request(stream, server_type, session, &next_server)
                        .map_err(|e| eprintln!("{e}"))
                }
                _ => serve_request(stream, &identity, &model).map_err(|e| eprintln!("{e}")),
            };
        }
    });
    loop {
        thread::sleep(Duration::from_secs(1));
        if let Some(session) = &session {
            lock(session).ping()?;
        }
    }
}

fn main() -> ExitCode {
    let path = std::env::args_os().next().unwrap_or_default();
    let program = Path::new(&path).file_name().unwrap_or_default().to_string_lossy().into_owned();
    match run(&program) {
        Ok(()) => ExitCode::SUCCESS,
        Err(error) => {
            eprintln!("{program}: {error}");
            ExitCode::FAILURE
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_proxy_rejects_the_options_of_a_server() {
        for option in ["--name", "--datadir", "--configpath"] {
            assert!(Options::try_parse_from(["server", option, "a"]).is_ok(), "{option}");
            assert!(NetworkOptions::try_parse_from(["proxy", option, "a"]).is_err(), "{option}");
        }
    }

    #[test]
    fn programs_are_identified_by_name() {
        assert_eq!(Kind::of("jubavisor"), Some(Kind::Supervisor));
        assert_eq!(Kind::of("jubaclassifier"), Some(Kind::Server("classifier".into())));
        assert_eq!(Kind::of("jubaclassifier_proxy"), Some(Kind::Proxy("classifier".into())));
        assert_eq!((Kind::of("jubatus"), Kind::of("geth")), (None, None));
        assert_eq!(
            Kind::Server("classifier".into()).registration_path("demo"),
            "/jubatus/actors/classifier/demo/nodes"
        );
    }
}
