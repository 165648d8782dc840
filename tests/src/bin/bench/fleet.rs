//! Simulated hosts: each connection to a socket is one host, which reports almost every task as
//! unchanged.

mod facts;
pub(super) mod fake_shell;
pub(super) mod fake_ssh;

use ::tests::Failure;
use protocol::change::{Action, Change};
use protocol::value::{Map, Value};
use protocol::wire;
use protocol::wire::{FromAgent, Response};
use serde::Deserialize;
use serde_json::json;
use std::collections::BTreeMap;
use std::io;
use std::path::Path;
use tokio::io::{AsyncRead, AsyncReadExt, AsyncWrite, AsyncWriteExt, BufReader};
use tokio::net::{UnixListener, UnixStream};

/// Templates whose path contains this string are reported as out of date.
pub(super) const OUTDATED_PATH_PART: &str = "/r0/";

/// The messages that a simulated host understands. The agent's own types would refuse those of the
/// release that `bench earlier` measures.
#[derive(Deserialize)]
enum Message {
    /// Only 0.4.0 sends this.
    Begin,
    Run(Request),
    Heartbeat,
    HoldPipelinedRequests,
}

#[derive(Deserialize)]
struct Request {
    id: u64,
    module: String,
    args: Map,
}

/// Simulates hosts on a socket, in a background thread, until the process exits.
pub(super) fn listen(path: &Path) -> Result<(), Failure> {
    listen_as(path, wire::VERSION.to_owned())
}

/// Like `listen`, for another release. A controller accepts only agents of its own version.
pub(super) fn listen_as(path: &Path, version: String) -> Result<(), Failure> {
    serve(path, move |stream| {
        let (input, output) = stream.into_split();
        simulate_host(input, output, version.clone())
    })
}

/// Accepts connections on a socket and spawns `handle_connection` for each one.
fn serve<S: Future<Output = io::Result<()>> + Send + 'static>(
    path: &Path,
    handle_connection: impl Fn(UnixStream) -> S + Send + 'static,
) -> Result<(), Failure> {
    let runtime = tokio::runtime::Builder::new_current_thread().enable_io().build()?;
    let listener = std::os::unix::net::UnixListener::bind(path)?;
    listener.set_nonblocking(true)?;
    // Use a large backlog, because many connections arrive at once.
    rustix::net::listen(&listener, 4096)?;
    let listener = runtime.block_on(async { UnixListener::from_std(listener) })?;
    std::thread::spawn(move || {
        runtime.block_on(async move {
            while let Ok((stream, _)) = listener.accept().await {
                // Errors are ignored here, because the client notices a connection that ends early.
                tokio::spawn(handle_connection(stream));
            }
        });
    });
    Ok(())
}

/// Acts as one host's agent: sends the greeting, then responds to each task.
async fn simulate_host(
    input: impl AsyncRead + Unpin,
    mut output: impl AsyncWrite + Unpin,
    version: String,
) -> io::Result<()> {
    let mut input = BufReader::new(input);
    // The last two fields are those of 0.4.0. Each release ignores the fields that it does not know.
    let hello = json!({"Hello": {"version": version, "user": "root", "file_system_id": "elsewhere", "tree": "elsewhere", "supports_wire": true}});
    output.write_all(&wire::frames::encode(&hello)?).await?;
    let (mut frame, mut nests_responses) = (Vec::new(), false);
    loop {
        let header = input.read_u32_le().await?;
        // The highest bit marks a compressed frame, and is not part of the length.
        frame.resize(4 + (header & (u32::MAX >> 1)) as usize, 0);
        frame[..4].copy_from_slice(&header.to_le_bytes());
        input.read_exact(&mut frame[4..]).await?;
        // Any other message, such as `Stop`, ends the connection.
        let Ok(Some(message)) = wire::frames::read_frame(&mut frame.as_slice()) else {
            return Ok(());
        };
        nests_responses |= matches!(message, Message::Begin);
        let Message::Run(request) = message else { continue };
        let response = simulate_response(&request);
        let reply = if nests_responses {
            wire::frames::encode(&BTreeMap::from([(
                "Done",
                BTreeMap::from([("response", response)]),
            )]))
        } else {
            FromAgent::Done(response).to_frame()
        };
        output.write_all(&reply?).await?;
    }
}

/// Returns a simulated host's response to a task.
fn simulate_response(request: &Request) -> Response {
    let path = ["path", "dest"]
        .iter()
        .find_map(|name| request.args.get(*name))
        .cloned()
        .unwrap_or(Value::Null);
    let mut returns = Map::default();
    match request.module.as_str() {
        "setup" => _ = returns.insert("ansible_facts".into(), facts::of_next_host()),
        "stat" => {
            let stat = [
                ("exists", Value::Bool(true)),
                ("isdir", Value::Bool(true)),
                ("path", path.clone()),
                ("uid", Value::Int(0)),
            ];
            returns.insert("stat".into(), Value::map(stat));
        }
        _ => {
            let state = [
                ("dest", path.clone()),
                ("mode", "0644".into()),
                ("owner", "root".into()),
                ("group", "root".into()),
            ];
            returns.extend(state.map(|(name, value)| (Value::str(name), value)));
        }
    }
    let is_outdated = request.module == "template" && path.to_string().contains(OUTDATED_PATH_PART);
    let changes = is_outdated.then(|| {
        Change::new(Action::Update, "file", path.to_string()).field("content", "old\n", "new\n")
    });
    Response {
        id: request.id,
        returns,
        changes: changes.into_iter().collect(),
        ..Response::default()
    }
}
