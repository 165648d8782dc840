//! Checks that the manual shows the program's real output and refers only to things that exist.
//!
//! Each page gets its own temporary directory. A code block whose first line is `# NAME.EXT`
//! becomes a file there. In `console` blocks, lines that start with `$ ` are run in
//! order, and the lines below each command must match its output. `…` matches any text within a
//! line or, on a line of its own, any number of lines. Timestamps and durations are ignored. Every
//! host name refers to the local machine.
//!
//! Set `ENGINE_MANUAL=write` to update the pages with the actual output.

#![expect(clippy::unwrap_used, reason = "a test fails by panicking")]

mod help;
mod reference;

use crate::support::{join_comments, launcher, replace_owner};
use std::fmt::Write;
use std::path::{Path, PathBuf};
use std::process::{Command, Stdio};

/// Host directories that the pages mention. They are relocated into the page's temporary directory.
const ROOTS: [&str; 4] = ["/home/ann", "/srv/", "/etc/", "/opt/"];
/// Variables for every inventory, which make all hosts local.
const LOCAL_HOST_VARS: &str = "{ansible_connection: local, ansible_become: false}\n";

/// A parsed piece of a page.
enum Part<'a> {
    /// A line that is kept unchanged.
    Line(&'a str),
    /// A file to create in the page's directory.
    File(&'a str, Vec<&'a str>),
    /// The lines of a `console` block.
    Console(Vec<&'a str>),
}

fn parse_page(text: &str) -> Vec<Part<'_>> {
    let (mut parts, mut lines) = (Vec::new(), text.lines());
    while let Some(line) = lines.next() {
        parts.push(Part::Line(line));
        let kind = line.trim_start_matches('`');
        let fence = &line[..line.len() - kind.len()];
        if fence.len() < 3 {
            continue;
        }
        let inside: Vec<&str> = lines.by_ref().take_while(|line| *line != fence).collect();
        let name = inside
            .first()
            .and_then(|first| first.strip_prefix("# "))
            .filter(|name| name.contains('.') && !name.contains(' '));
        match name {
            _ if kind == "console" => parts.push(Part::Console(inside)),
            Some(name) if kind != "text" && kind != "sh" => parts.push(Part::File(name, inside)),
            _ => parts.extend(inside.into_iter().map(Part::Line)),
        }
        parts.push(Part::Line(fence));
    }
    parts
}

/// A page's temporary directory, which contains a home directory and the binary.
struct Sandbox {
    directory: tempfile::TempDir,
    /// Exit code of the last command, for `$?`.
    code: i32,
}

impl Sandbox {
    fn new() -> Sandbox {
        let directory = tempfile::tempdir().unwrap();
        let at = |name: &str| directory.path().join(name);
        for name in ["programs", "home/ann/shop/group_vars", "srv", "etc", "opt"] {
            std::fs::create_dir_all(at(name)).unwrap();
        }
        std::os::unix::fs::symlink(launcher::ENGINE, at("programs/engine")).unwrap();
        std::fs::write(at("home/ann/shop/group_vars/all.yaml"), LOCAL_HOST_VARS).unwrap();
        Sandbox { directory, code: 0 }
    }

    fn path(&self, name: &str) -> PathBuf {
        self.directory.path().join(name)
    }

    /// Relocates the paths in `text` into the temporary directory.
    fn relocate_paths(&self, text: &str) -> String {
        let marked = ROOTS
            .iter()
            .fold(text.to_owned(), |text, root| text.replace(root, &format!("\0{root}")));
        marked.replace('\0', &self.directory.path().display().to_string())
    }

    fn write(&self, name: &str, lines: &[&str]) {
        // Absolute paths also go into the page's directory.
        let path = match name.strip_prefix('/') {
            Some(name) => self.path(name),
            None => self.path("home/ann/shop").join(name),
        };
        std::fs::create_dir_all(path.parent().unwrap()).unwrap();
        std::fs::write(path, self.relocate_paths(&(lines.join("\n") + "\n"))).unwrap();
    }

    /// Runs a shell command as the manual's example user, `ann@desk`, and returns its output.
    fn run(&mut self, line: &str) -> String {
        let programs =
            format!("{}:{}", self.path("programs").display(), std::env::var("PATH").unwrap());
        let line = format!("exec 2>&1; (exit {}); {}", self.code, self.relocate_paths(line));
        let mut command = Command::new("sh");
        command
            .args(["-c", &line])
            .current_dir(self.path("home/ann/shop"))
            .stdin(Stdio::null())
            .env_clear()
            .env("PATH", programs);
        command
            .env("HOME", self.path("home/ann"))
            .env("XDG_STATE_HOME", self.path("state"))
            .env("USER", "ann")
            .env("LC_ALL", "C.UTF-8");
        let output = command.output().unwrap();
        self.code = output.status.code().unwrap();
        let printed = String::from_utf8(output.stdout)
            .unwrap()
            .replace(&self.directory.path().display().to_string(), "");
        let machine = std::fs::read_to_string("/proc/sys/kernel/hostname").unwrap();
        replace_owner("ann", &printed).replace(&format!("ann@{}", machine.trim()), "ann@desk")
    }
}

/// Replaces timestamps and durations with `…`, because they vary between runs.
fn mask_times(line: &str) -> String {
    let word = |word: &str| {
        let bare = word.trim_end_matches([',', '.', ':', ';']);
        let is_duration =
            bare.strip_suffix('s').is_some_and(|n| n.contains('.') && n.parse::<f64>().is_ok());
        let is_timestamp =
            bare.len() == 20 && bare.starts_with("20") && bare.ends_with('Z') && bare.contains('T');
        if is_duration || is_timestamp { word.replace(bare, "…") } else { word.to_owned() }
    };
    line.split(' ').map(word).collect::<Vec<_>>().join(" ").trim_end().to_owned()
}

/// Whether an output line matches a line of the page, in which `…` is a wildcard.
fn line_matches(output: &str, expected: &str) -> bool {
    let (output, expected) = (mask_times(output), mask_times(expected));
    let mut pieces = expected.split('…');
    let Some(mut rest) = output.strip_prefix(pieces.next().unwrap_or_default()) else {
        return false;
    };
    let Some(last) = expected.rsplit_once('…').map(|(_, last)| last) else {
        return rest.is_empty();
    };
    for piece in pieces {
        let Some((_, after)) = rest.split_once(piece) else { return false };
        rest = after;
    }
    output.ends_with(last)
}

/// Whether all output lines match the page. A lone `…` matches any number of lines.
fn output_matches(output: &[&str], expected: &[&str]) -> bool {
    match (expected.split_first(), output.split_first()) {
        (None, rest) => rest.is_none(),
        (Some((first, after)), _) if first.trim() == "…" => {
            (0..=output.len()).any(|skipped| output_matches(&output[skipped..], after))
        }
        (Some((first, after)), Some((line, rest))) => {
            line_matches(line, first) && output_matches(rest, after)
        }
        (Some(_), None) => false,
    }
}

/// Sorts the lines, because hosts respond in any order.
fn sorted(lines: &[&str]) -> Vec<String> {
    let mut lines: Vec<String> = lines.iter().map(|line| mask_times(line)).collect();
    lines.sort();
    lines
}

/// Runs a block's commands. Returns the corrected block and a description of any mismatches.
fn run_console_block(sandbox: &mut Sandbox, lines: &[&str]) -> (String, String) {
    let (mut corrected, mut mismatches, mut rest) = (String::new(), String::new(), lines);
    while let Some((first, mut after)) = rest.split_first() {
        let mut line = first
            .strip_prefix("$ ")
            .unwrap_or_else(|| panic!("`{first}` is not a command"))
            .to_owned();
        writeln!(corrected, "{first}").unwrap();
        while line.ends_with('\\') {
            writeln!(corrected, "{}", after[0]).unwrap();
            line = format!("{}{}", line.trim_end_matches('\\'), after[0].trim_start());
            after = &after[1..];
        }
        let end = after.iter().position(|line| line.starts_with("$ ")).unwrap_or(after.len());
        let (expected, next) = after.split_at(end);
        let output = sandbox.run(&line);
        let actual: Vec<&str> = output.trim_end().lines().collect();
        let [joined_actual, joined_expected] =
            [&actual[..], expected].map(|lines| join_comments(&lines.join("\n")));
        let [joined_actual, joined_expected] =
            [&joined_actual, &joined_expected].map(|text| Vec::from_iter(text.lines()));
        if output_matches(&joined_actual, &joined_expected)
            || sorted(&joined_actual) == sorted(&joined_expected)
        {
            expected.iter().for_each(|line| writeln!(corrected, "{line}").unwrap());
        } else {
            actual.iter().for_each(|line| writeln!(corrected, "{}", line.trim_end()).unwrap());
            writeln!(mismatches, "$ {line}\n{output}instead of\n{}\n", expected.join("\n"))
                .unwrap();
        }
        rest = next;
    }
    (corrected, mismatches)
}

fn should_update_pages() -> bool {
    std::env::var_os("ENGINE_MANUAL").is_some_and(|mode| mode == "write")
}

/// Runs a page from top to bottom and returns its mismatches.
fn check_page(path: &Path) -> String {
    let text = std::fs::read_to_string(path).unwrap();
    let (mut sandbox, mut page, mut mismatches) = (Sandbox::new(), String::new(), String::new());
    for part in parse_page(&text) {
        match part {
            Part::Line(line) => writeln!(page, "{line}").unwrap(),
            Part::File(name, lines) => {
                sandbox.write(name, &lines);
                writeln!(page, "{}", lines.join("\n")).unwrap();
            }
            Part::Console(lines) => {
                let (corrected, found) = run_console_block(&mut sandbox, &lines);
                page += &corrected;
                mismatches += &found;
            }
        }
    }
    if should_update_pages() && page != text {
        std::fs::write(path, page).unwrap();
    }
    if mismatches.is_empty() { mismatches } else { format!("{}:\n{mismatches}", path.display()) }
}

fn pages() -> Vec<PathBuf> {
    let root = Path::new(env!("CARGO_MANIFEST_DIR")).join("..");
    let docs =
        std::fs::read_dir(root.join("engine/docs")).unwrap().map(|entry| entry.unwrap().path());
    docs.chain(["README.md", "CHANGELOG.md", "tests/README.md"].map(|name| root.join(name)))
        .collect()
}

#[test]
fn every_page_shows_what_the_program_prints() {
    let pages = pages();
    let mismatches: String = std::thread::scope(|scope| {
        let all: Vec<_> = pages.iter().map(|page| scope.spawn(|| check_page(page))).collect();
        all.into_iter().map(|page| page.join().unwrap()).collect()
    });
    assert!(
        mismatches.is_empty(),
        "set `ENGINE_MANUAL=write` to update the pages with the actual output\n\n{mismatches}"
    );
}

/// Output that is nothing but `…` shows the reader nothing, and matches whatever is printed.
#[test]
fn every_example_shows_some_output() {
    let mut hidden = Vec::new();
    for page in pages() {
        for part in parse_page(&std::fs::read_to_string(&page).unwrap()) {
            let Part::Console(lines) = part else { continue };
            let examples = lines.chunk_by(|_, next| !next.starts_with("$ "));
            hidden.extend(
                examples
                    .filter(|example| matches!(example, [_, output] if output.trim() == "…"))
                    .map(|example| format!("{}: {}", page.display(), example[0])),
            );
        }
    }
    assert_eq!(hidden, Vec::<String>::new());
}

#[test]
fn every_page_is_in_the_summary() {
    let root = Path::new(env!("CARGO_MANIFEST_DIR"));
    let summary = std::fs::read_to_string(root.join("docs/SUMMARY.md")).unwrap();
    for entry in std::fs::read_dir(root.join("docs")).unwrap() {
        let name = entry.unwrap().file_name().into_string().unwrap();
        if name != "SUMMARY.md" {
            assert!(summary.contains(&format!("]({name})")), "SUMMARY.md lacks {name}");
        }
    }
}

/// Returns the commands that a page mentions without running them: in inline code or in blocks
/// other than `console`.
fn mentioned_commands(text: &str) -> Vec<String> {
    let lines = parse_page(text)
        .into_iter()
        .filter_map(|part| if let Part::Line(line) = part { Some(line) } else { None });
    let code = lines.flat_map(|line| {
        if line.contains('`') { line.split('`').skip(1).step_by(2).collect() } else { vec![line] }
    });
    let commands = code.filter_map(|code| {
        code.trim_start_matches(['$', '-', ' ']).trim_start_matches("run: ").strip_prefix("engine ")
    });
    let trimmed = commands
        .map(|command| command.split(['>', '|', '#']).next().unwrap_or_default().replace('…', ""));
    trimmed.filter(|command| !command.starts_with("COMMAND")).collect()
}

#[test]
fn every_command_has_the_options_that_pages_name() {
    let (mut sandbox, mut count, mut failures) = (Sandbox::new(), 0, String::new());
    for page in pages() {
        for command in mentioned_commands(&std::fs::read_to_string(&page).unwrap()) {
            // The arguments after the hosts of `run` belong to another program.
            let command = if command.starts_with("run ") { "run".to_owned() } else { command };
            let output = sandbox.run(&format!("engine {command} --help"));
            count += 1;
            if sandbox.code != 0 {
                writeln!(failures, "{}: engine {command}\n{output}", page.display()).unwrap();
            }
        }
    }
    assert!(failures.is_empty() && count > 50, "{count} commands\n{failures}");
}

/// Returns the URL fragment that Git forges generate for a heading.
fn anchor(heading: &str) -> String {
    let title = heading.trim_start_matches('#').trim().to_lowercase();
    title
        .chars()
        .filter(|c| c.is_alphanumeric() || [' ', '-', '_'].contains(c))
        .map(|c| if c == ' ' { '-' } else { c })
        .collect()
}

#[test]
fn every_link_resolves() {
    let mut broken = Vec::new();
    for page in pages() {
        let text = std::fs::read_to_string(&page).unwrap();
        for link in text
            .split("](")
            .skip(1)
            .filter_map(|rest| rest.split(')').next())
            .filter(|link| !link.contains("://"))
        {
            let (file, fragment) = link.split_once('#').unwrap_or((link, ""));
            let file = if file.is_empty() { page.clone() } else { page.with_file_name(file) };
            let headings = std::fs::read_to_string(&file).unwrap_or_default();
            let found = fragment.is_empty()
                || headings.lines().any(|line| line.starts_with('#') && anchor(line) == fragment);
            if !file.exists() || !found {
                broken.push(format!("{}: {link}", page.display()));
            }
        }
    }
    assert_eq!(broken, Vec::<String>::new());
}

/// Paths in the contributor documentation must exist, relative to the part of the tree that is
/// being described.
#[test]
fn code_maps_name_existing_files() {
    let root = Path::new(env!("CARGO_MANIFEST_DIR")).join("..");
    let path = regex::Regex::new("`((?:[a-z_]+/)+[a-z_]*(?:\\.rs)?|[a-z_]+\\.rs)`").unwrap();
    let (mut count, mut missing) = (0, Vec::new());
    for page in ["engine/README.md", "modules/README.md", ".github/CONTRIBUTING.md"] {
        let text = std::fs::read_to_string(root.join(page)).unwrap();
        // These look like source paths but are not, such as directories on a host.
        for name in path
            .captures_iter(&text)
            .map(|found| found.extract::<1>().1[0])
            .filter(|name| !["runs/", "guards/", "mod.rs"].contains(name))
        {
            count += 1;
            let base_dirs = [
                "",
                "engine/src",
                "engine/language/src",
                "engine/run/src",
                "engine/run/src/apply",
                "modules",
                "modules/src",
                "engine/tests",
            ];
            if !base_dirs.iter().any(|base| root.join(base).join(name).exists()) {
                missing.push(format!("{page}: {name}"));
            }
        }
    }
    assert_eq!(missing, Vec::<String>::new());
    assert!(count > 20, "{count} names");
}
