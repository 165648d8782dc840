//! `jubavisor`, which runs servers as child processes, and `jubactl`, which asks it to.
//!
//! A request is one line of JSON, and the response is `ok.` or `failed.`.

use crate::zookeeper::Session;
use crate::{Error, Kind, first_address};
use clap::{Parser, ValueEnum};
use serde::{Deserialize, Serialize};
use stand_ins::links::{dial, lock};
use std::collections::VecDeque;
use std::io::{self, BufRead, BufReader, Read, Write};
use std::net::{TcpListener, TcpStream};
use std::process::{Child, Command};
use std::sync::{Arc, Mutex};
use std::time::Duration;

/// The number of ports after its own that a supervisor gives to servers.
const MAX_SERVERS: u16 = 16;
const REQUEST_TIMEOUT: Duration = Duration::from_secs(10);
/// The session timeout that the real supervisor requests.
const SESSION_TIMEOUT: Duration = Duration::from_secs(1024);

#[derive(Parser)]
#[command(about = "A stand-in for jubavisor")]
struct SupervisorOptions {
    /// ZooKeeper ensemble, as HOST:PORT,HOST:PORT
    #[arg(short, long)]
    zookeeper: String,
    /// Port to listen on
    #[arg(short = 'p', long = "rpc-port", default_value_t = 9198)]
    rpc_port: u16,
}

#[derive(Clone, Copy, PartialEq, ValueEnum, Serialize, Deserialize)]
enum Action {
    Start,
    Stop,
}

/// The options of `jubactl`, which it also sends to each supervisor.
#[derive(Clone, Parser, Serialize, Deserialize)]
#[command(about = "A stand-in for jubactl")]
struct Request {
    /// What to do
    #[arg(short, long)]
    cmd: Action,
    /// Server program
    #[arg(short, long)]
    server: String,
    /// Cluster name
    #[arg(short, long)]
    name: String,
    /// Server type
    #[arg(short = 't', long = "type")]
    kind: String,
    /// Number of servers; 0 means one for each supervisor
    #[arg(short = 'N', long, default_value_t = 0)]
    num: usize,
    /// ZooKeeper ensemble, as HOST:PORT,HOST:PORT
    #[arg(short, long, env = "ZK")]
    zookeeper: String,
    /// Directory for saved models
    #[arg(short = 'D', long, default_value = "/tmp")]
    datadir: String,
    /// Ignored; servers use the host's first address
    #[arg(short = 'B', long = "listen_if")]
    listen_if: Option<String>,
}

struct Server {
    cluster: String,
    port: u16,
    process: Child,
}

struct Supervisor {
    zookeeper: String,
    free_ports: VecDeque<u16>,
    servers: Vec<Server>,
}

impl Supervisor {
    /// Frees the ports of servers that have exited. As in Jubatus, they are not restarted.
    fn reap(&mut self) {
        self.servers.retain_mut(|server| {
            let is_running = matches!(server.process.try_wait(), Ok(None));
            if !is_running {
                self.free_ports.push_back(server.port);
            }
            is_running
        });
    }

    fn handle(&mut self, mut stream: &TcpStream) -> io::Result<()> {
        stream.set_read_timeout(Some(REQUEST_TIMEOUT))?;
        let mut line = String::new();
        // A port check connects and sends nothing.
        if BufReader::new(stream).read_line(&mut line)? == 0 {
            return Ok(());
        }
        let result = self.perform(&serde_json::from_str(&line)?);
        stream.write_all(if result.is_ok() { b"ok." } else { b"failed." })?;
        result
    }

    fn perform(&mut self, request: &Request) -> io::Result<()> {
        self.reap();
        let cluster_servers =
            self.servers.iter_mut().filter(|server| server.cluster == request.name);
        if request.cmd == Action::Stop {
            for server in cluster_servers {
                server.process.kill()?;
                server.process.wait()?;
            }
            return Ok(());
        }
        let missing = request.num.checked_sub(cluster_servers.count());
        for _ in 0..missing.ok_or_else(|| io::Error::other("more servers are already running"))? {
            let port =
                self.free_ports.pop_front().ok_or_else(|| io::Error::other("no free port"))?;
            let process = Command::new(&request.server)
                .args(["-z", &self.zookeeper, "-n", &request.name, "-d", &request.datadir])
                .args(["-p", &port.to_string()])
                .spawn()?;
            self.servers.push(Server { cluster: request.name.clone(), port, process });
        }
        Ok(())
    }
}

/// Runs `jubavisor` until it is killed or loses its session.
pub(crate) fn run() -> Result<(), Error> {
    let SupervisorOptions { zookeeper, rpc_port } = SupervisorOptions::parse();
    let mut session = Session::open_with_timeout(&zookeeper, SESSION_TIMEOUT)?;
    let path =
        format!("{}/{}_{rpc_port}", Kind::Supervisor.registration_path(""), first_address()?);
    // The real supervisor also continues without a registration, and never tries again.
    if !session.try_register(&path)? {
        eprintln!("cannot register, because {path} exists");
    }
    let address = format!("0.0.0.0:{rpc_port}");
    let listener = TcpListener::bind(&address).map_err(|e| Error::Io(address, e))?;
    let free_ports = (1..=MAX_SERVERS).filter_map(|offset| rpc_port.checked_add(offset)).collect();
    let supervisor =
        Arc::new(Mutex::new(Supervisor { zookeeper, free_ports, servers: Vec::new() }));
    let shared = Arc::clone(&supervisor);
    std::thread::spawn(move || {
        for stream in listener.incoming().flatten() {
            if let Err(error) = lock(&shared).handle(&stream) {
                eprintln!("{error}");
            }
        }
    });
    loop {
        std::thread::sleep(Duration::from_secs(1));
        session.ping()?;
        if let Ok(mut supervisor) = supervisor.try_lock() {
            supervisor.reap();
        }
    }
}

/// Runs `jubactl`. As in Jubatus, a supervisor that reports a failure does not affect the exit code.
pub(crate) fn run_jubactl() -> Result<(), Error> {
    let request = Request::parse();
    let supervisors =
        Session::open(&request.zookeeper)?.children(&Kind::Supervisor.registration_path(""))?;
    let count = supervisors.len();
    if count == 0 {
        return Err(Error::NoSupervisor);
    }
    let total = if request.num == 0 { count } else { request.num };
    for (index, supervisor) in supervisors.iter().enumerate() {
        let num = total / count + usize::from(index < total % count);
        let response = send(supervisor, &Request { num, ..request.clone() });
        let response = response.map_err(|e| Error::Io(supervisor.clone(), e))?;
        println!("{}/{} on {supervisor}...{response}", request.server, request.name);
    }
    Ok(())
}

fn send(supervisor: &str, request: &Request) -> io::Result<String> {
    let mut stream = dial(&supervisor.replace('_', ":")).map_err(io::Error::other)?;
    stream.set_read_timeout(Some(REQUEST_TIMEOUT))?;
    writeln!(stream, "{}", serde_json::to_string(request)?)?;
    let mut response = String::new();
    stream.read_to_string(&mut response)?;
    Ok(response)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_supervisor_needs_zookeeper_and_has_no_listen_address() {
        let parses = |line: &str| SupervisorOptions::try_parse_from(line.split(' ')).is_ok();
        assert!(parses("jubavisor --zookeeper a:1 --rpc-port 2"));
        assert!(!parses("jubavisor --zookeeper a:1 --listen_addr 127.0.0.1"));
        assert!(!parses("jubavisor --rpc-port 2"));
    }
}
