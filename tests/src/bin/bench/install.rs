//! Times installing roles and collections from a local Galaxy server, compared with ansible-galaxy.
//!
//! The server implements only the parts of the Galaxy API that the two programs use: v3 for
//! collections and v1 for roles.

use super::Failure;
use super::report::{Goal, Row, log_duration, median};
use serde_json::{Value as Json, json};
use sha2::{Digest, Sha256};
use std::collections::HashMap;
use std::io::{BufRead, BufReader, Write};
use std::net::{TcpListener, TcpStream};
use std::path::Path;
use std::process::{Command, Stdio};
use std::sync::Arc;
use std::time::Instant;
use tests::program::binary_path;

/// The required speedup over ansible-galaxy.
const MIN_SPEEDUP: Goal = Goal::AtLeast(10.0);
/// The time limit, in seconds, for reinstalling from the lock file and the cache.
const MAX_REINSTALL_SECONDS: Goal = Goal::AtMost(0.2);

/// Response bodies by path. For a role lookup, the key ends with the role's name.
type Site = HashMap<String, Vec<u8>>;

pub(super) fn measure(count: usize, rounds: usize, peer: &Path) -> Result<Vec<Row>, Failure> {
    let directory = tempfile::tempdir()?;
    let listener = TcpListener::bind("127.0.0.1:0")?;
    let base = format!("http://{}", listener.local_addr()?);
    let url = format!("{base}/api/");
    let (site, requirements) = build_site(directory.path(), count, &base)?;
    let site = Arc::new(site);
    std::thread::spawn(move || {
        for stream in listener.incoming().flatten() {
            let site = site.clone();
            // Ignore errors from clients that disconnect early.
            std::thread::spawn(move || drop(handle_request(stream, &site)));
        }
    });
    let (mut engine, mut reinstall, mut galaxy) = (Vec::new(), Vec::new(), Vec::new());
    for round in 0..rounds {
        let home = directory.path().join(format!("home-{round}"));
        std::fs::create_dir_all(home.join("own"))?;
        std::fs::create_dir_all(home.join("theirs"))?;
        std::fs::write(home.join("own/requirements.yml"), &requirements)?;
        std::fs::write(home.join("theirs/requirements.yml"), &requirements)?;
        engine.push(time_program(
            &binary_path("engine"),
            &["install", "-s", &url],
            &home.join("own"),
        )?);
        log_duration("first", "engine", engine[round]);
        std::fs::remove_dir_all(home.join("own/.ansible"))?;
        reinstall.push(time_program(
            &binary_path("engine"),
            &["install", "--locked", "-s", &url],
            &home.join("own"),
        )?);
        log_duration("reinstall", "engine", reinstall[round]);
        galaxy.push(time_program(
            peer,
            &["install", "-r", "requirements.yml", "-s", &url],
            &home.join("theirs"),
        )?);
        log_duration("first", "ansible-galaxy", galaxy[round]);
    }
    let (engine, reinstall, galaxy) = (median(engine), median(reinstall), median(galaxy));
    let first = Row::new(format!("{} roles and collections", 2 * count))
        .metric("engine", engine, "s", None);
    let first = first.metric("ansible-galaxy", galaxy, "s", None).metric(
        "speedup",
        galaxy / engine,
        "x",
        Some(MIN_SPEEDUP),
    );
    Ok(vec![
        first,
        Row::new("reinstall from the lock file and cache").metric(
            "engine",
            reinstall,
            "s",
            Some(MAX_REINSTALL_SECONDS),
        ),
    ])
}

/// Times a program in seconds, with `home` as its working and home directory.
fn time_program(program: &Path, args: &[&str], home: &Path) -> Result<f64, Failure> {
    let mut command = Command::new(program);
    command
        .args(args)
        .current_dir(home)
        .env("HOME", home)
        .env_remove("XDG_CACHE_HOME")
        .stdin(Stdio::null());
    let started = Instant::now();
    let output = command.output()?;
    if !output.status.success() {
        return Err(format!(
            "{} failed: {}",
            program.display(),
            String::from_utf8_lossy(&output.stderr)
        )
        .into());
    }
    Ok(started.elapsed().as_secs_f64())
}

/// Builds the server's content and a requirements file that lists all of it.
fn build_site(directory: &Path, count: usize, base: &str) -> Result<(Site, String), Failure> {
    let mut site = Site::new();
    let mut add = |path: String, json: &Json| site.insert(path, json.to_string().into_bytes());
    add("/api/".into(), &json!({ "available_versions": { "v1": "v1/", "v3": "v3/" } }));
    let (mut roles, mut collections) = (String::from("roles:\n"), String::from("collections:\n"));
    let mut archives = Vec::new();
    for number in 0..count {
        let role = directory.join(format!("role-{number}-1.0.0"));
        for (file, text) in [
            ("tasks/main.yml", "- debug:\n"),
            ("meta/main.yml", "galaxy_info: {author: me}\ndependencies: []\n"),
        ] {
            let path = role.join(file);
            std::fs::create_dir_all(path.parent().unwrap_or(&role))?;
            std::fs::write(path, text)?;
        }
        let packed = Command::new("tar")
            .arg("-C")
            .arg(directory)
            .arg("-czf-")
            .arg(role.file_name().unwrap_or_default())
            .output()?;
        archives.push((format!("/role-{number}.tar.gz"), packed.stdout));
        let source = format!("{base}/role-{number}.tar.gz");
        add(
            format!("/api/v1/roles/ role{number}"),
            &json!({ "count": 1, "next": null, "results": [{ "id": number + 1, "name": format!("role{number}"), "github_user": "x", "github_repo": "y" }] }),
        );
        add(
            // ansible-galaxy treats the ID 0 as missing.
            format!("/api/v1/roles/{}/versions/", number + 1),
            &json!({ "next": null, "next_link": null, "results": [{ "name": "1.0.0", "download_url": source }] }),
        );
        roles += &format!("  - {{src: bench.role{number}, version: 1.0.0}}\n");

        let sources = directory.join(format!("set{number}"));
        std::fs::create_dir_all(sources.join("plugins/modules"))?;
        let manifest = format!(
            "{{namespace: bench, name: set{number}, version: 1.0.0, readme: README.md, authors: [me]}}\n"
        );
        std::fs::write(sources.join("galaxy.yml"), manifest)?;
        std::fs::write(sources.join("README.md"), "# Set\n")?;
        for module in 0..20 {
            std::fs::write(
                sources.join(format!("plugins/modules/m{module}.py")),
                "# A module\n".repeat(200),
            )?;
        }
        let built = Command::new(binary_path("engine"))
            .args(["galaxy", "collection", "build", "--output-path"])
            .arg(directory)
            .arg(&sources)
            .output()?;
        let name = format!("bench-set{number}-1.0.0.tar.gz");
        let bytes = std::fs::read(directory.join(&name))
            .map_err(|error| format!("{error}: {}", String::from_utf8_lossy(&built.stderr)))?;
        let digest: String =
            Sha256::digest(&bytes).iter().map(|byte| format!("{byte:02x}")).collect();
        let root = format!("/api/v3/collections/bench/set{number}/");
        let version = json!({ "version": "1.0.0", "href": format!("{root}versions/1.0.0/") });
        add(
            root.clone(),
            &json!({ "namespace": "bench", "name": format!("set{number}"), "highest_version": version, "updated_at": "2026-01-01T00:00:00Z", "created_at": "2026-01-01T00:00:00Z", "versions_url": format!("{root}versions/") }),
        );
        add(
            format!("{root}versions/"),
            &json!({ "meta": { "count": 1 }, "links": { "next": null }, "data": [version] }),
        );
        add(
            format!("{root}versions/1.0.0/"),
            &json!({
                "version": "1.0.0", "href": format!("{root}versions/1.0.0/"), "name": format!("set{number}"), "namespace": { "name": "bench" },
                "collection": { "name": format!("set{number}") }, "download_url": format!("/{name}"), "signatures": [],
                "artifact": { "filename": name, "sha256": digest, "size": bytes.len() }, "metadata": { "dependencies": {} },
            }),
        );
        archives.push((format!("/{name}"), bytes));
        collections += &format!("  - bench.set{number}\n");
    }
    site.extend(archives);
    Ok((site, roles + &collections))
}

fn handle_request(mut stream: TcpStream, site: &Site) -> std::io::Result<()> {
    let mut reader = BufReader::new(stream.try_clone()?);
    let (mut request_line, mut line) = (String::new(), String::new());
    reader.read_line(&mut request_line)?;
    while reader.read_line(&mut line)? > 2 {
        line.clear();
    }
    let target = request_line.split(' ').nth(1).unwrap_or_default();
    let (path, query) = target.split_once('?').unwrap_or((target, ""));
    let role_name = query.split('&').find_map(|pair| pair.strip_prefix("name="));
    let found =
        role_name.and_then(|name| site.get(&format!("{path} {name}"))).or_else(|| site.get(path));
    let (status, body): (&str, &[u8]) =
        found.map_or(("404 Not Found", b"{}"), |body| ("200 OK", body));
    write!(
        stream,
        "HTTP/1.1 {status}\r\nContent-Type: application/json\r\nContent-Length: {}\r\nConnection: close\r\n\r\n",
        body.len()
    )?;
    stream.write_all(body)
}
