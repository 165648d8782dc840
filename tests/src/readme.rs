//! Extracts commands from the README and the page on bundled playbooks, so that tests run them
//! exactly as written.

use crate::program::repository_root;

/// The pages whose commands need this repository's test hosts, playbooks or virtual machines. The
/// `engine` crate's tests cover all other pages.
const PAGES: [&str; 2] = ["README.md", "engine/docs/playbooks.md"];

/// Returns every line of the pages' `sh` blocks.
///
/// # Panics
/// If a page is missing.
pub fn commands() -> Vec<String> {
    let read = |page| {
        std::fs::read_to_string(repository_root().join(page))
            .unwrap_or_else(|e| panic!("{page}: {e}"))
    };
    let text = PAGES.map(read).join("\n");
    let mut inside = false;
    let mut found = Vec::new();
    for line in text.lines() {
        match line.trim_end() {
            "```sh" => inside = true,
            "```" => inside = false,
            command if inside && !command.is_empty() => found.push(command.to_owned()),
            _ => {}
        }
    }
    found
}

/// Returns the lines of the README block that begins with `start`.
///
/// # Panics
/// If there is no such block.
pub fn block(start: &str) -> Vec<String> {
    let text = std::fs::read_to_string(repository_root().join("README.md"))
        .unwrap_or_else(|e| panic!("README.md: {e}"));
    let mut lines = text.lines().skip_while(|line| !line.starts_with(start)).peekable();
    assert!(lines.peek().is_some(), "no block of the README begins with `{start}`");
    lines.take_while(|line| *line != "```").map(str::to_owned).collect()
}

/// Returns the arguments of a README command that runs `engine`, directly or through Cargo. Returns
/// `None` for other programs.
pub fn engine_arguments(command: &str) -> Option<Vec<&str>> {
    let command = command.strip_prefix("cargo build --profile quick && ").unwrap_or(command);
    let mut rest = command
        .strip_prefix("cargo run --profile quick --bin engine -- ")
        .or_else(|| command.strip_prefix("engine "))?;
    let mut arguments = Vec::new();
    while !rest.is_empty() {
        let (word, after) = match rest.strip_prefix('\'') {
            Some(quoted) => quoted.split_once('\'')?,
            None => rest.split_once(' ').unwrap_or((rest, "")),
        };
        arguments.push(word);
        rest = after.trim_start();
    }
    Some(arguments)
}
