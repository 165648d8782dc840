//! The agents that this program can send to hosts, by platform.

use crate::startup::executable::{Executable, Identity};
use crate::startup::platform::Platform;
use language::diagnostic::{Diagnostic, Kind, Result};
use protocol::hash_map::HashMap;
use std::os::unix::fs::MetadataExt;
use std::path::{Path, PathBuf};
use std::process::{Command, Stdio};
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};

/// The environment variable that names a directory with agents for other platforms.
const AGENTS_DIR_VARIABLE: &str = "ENGINE_AGENTS";

/// Identifies the sources of the agents that belong to this program; see `build.rs`.
pub const AGENT_BUILD_ID: &str = env!("ENGINE_AGENT_BUILD_ID");

/// An `engine` executable and its agents.
pub(crate) struct Program {
    /// Its path, for messages and for ssh.
    pub(crate) path: PathBuf,
    /// The path to open and execute. For the running program this is `/proc/self/exe`, which stays
    /// valid if the file is replaced.
    pub(crate) file: PathBuf,
    /// The loaded agents. Agents in `search_dirs` are added when a host needs them.
    agents: Mutex<Vec<Arc<Executable>>>,
    /// The directories to search for other agents.
    search_dirs: Vec<PathBuf>,
    /// Each host's fallback directory for the agent, if its home directory is unusable.
    fallback_dirs: Mutex<HashMap<String, String>>,
}

impl Program {
    /// The running program.
    pub(crate) fn current() -> Program {
        let path = std::env::current_exe().unwrap_or_else(|_| PathBuf::from("engine"));
        let file =
            if cfg!(target_os = "linux") { PathBuf::from("/proc/self/exe") } else { path.clone() };
        let configured_dir = std::env::var_os(AGENTS_DIR_VARIABLE)
            .filter(|directory| !directory.is_empty())
            .map(PathBuf::from);
        let search_dirs: Vec<PathBuf> =
            configured_dir.into_iter().chain(path.parent().map(Path::to_owned)).collect();
        let agents = Executable::all_embedded().into_iter().map(Arc::new).collect();
        Program {
            path,
            file,
            agents: Mutex::new(agents),
            search_dirs,
            fallback_dirs: Mutex::default(),
        }
    }

    /// Locks the list of agents. On first use, adds the agent for this machine's architecture
    /// unless one is embedded.
    fn lock_agents(&self) -> MutexGuard<'_, Vec<Arc<Executable>>> {
        let mut agents = self.agents.lock().unwrap_or_else(PoisonError::into_inner);
        if !agents.iter().any(|agent| agent.machine == Platform::local()) {
            let agent = Program::choose_external_agent(&self.path, &self.file, &self.search_dirs);
            tracing::debug!(
                "hosts with this machine's architecture receive {}",
                agent.path().display()
            );
            agents.insert(0, Arc::new(agent));
        }
        agents
    }

    /// Chooses the agent for this machine's architecture if none is embedded. In order of
    /// preference:
    ///
    /// 1. `engine-agent-ARCH` in one of `search_dirs`, unless it is older than the program;
    /// 2. `engine-agent` beside the program, if it was built from the same sources;
    /// 3. the program itself, which is several times larger.
    fn choose_external_agent(path: &Path, file: &Path, search_dirs: &[PathBuf]) -> Executable {
        let local_machine = Platform::local();
        let modified_at = |path: &Path| path.metadata().and_then(|data| data.modified()).ok();
        let name = format!("engine-agent-{}", local_machine.name);
        let is_current = |agent: &Path| {
            modified_at(agent).is_some_and(|modified| Some(modified) >= modified_at(file))
        };
        if let Some(agent) = search_dirs
            .iter()
            .map(|directory| directory.join(&name))
            .find(|agent| is_current(agent))
        {
            return Executable::with_sibling_core(
                &agent,
                &core_name(local_machine),
                local_machine,
                is_current,
            );
        }
        let sibling_agent = path.with_file_name("engine-agent");
        if is_same_build(&sibling_agent) {
            Executable::with_sibling_core(
                &sibling_agent,
                "engine-core-agent",
                local_machine,
                is_same_build,
            )
        } else {
            Executable::from_file(path, file, local_machine)
        }
    }

    /// Describes the executable at `path`, rather than the running one. It serves as its own agent.
    pub(crate) fn at(path: &Path) -> Program {
        let agent = Executable::from_file(path, path, Platform::local());
        let search_dirs = path.parent().map(Path::to_owned).into_iter().collect();
        Program {
            path: path.to_owned(),
            file: path.to_owned(),
            agents: Mutex::new(vec![Arc::new(agent)]),
            search_dirs,
            fallback_dirs: Mutex::default(),
        }
    }

    /// Sets the directory (`ansible_remote_tmp`) in which a host stores the agent if its user's
    /// home is unusable. The path becomes part of a shell command, so it is ignored unless it
    /// starts with `/`, `~/` or `$HOME/` and has no other special characters.
    pub(crate) fn set_fallback_dir(&self, host: &str, directory: &str) {
        let directory = directory
            .strip_prefix("~/")
            .map_or_else(|| directory.to_owned(), |relative| format!("$HOME/{relative}"));
        let is_shell_safe =
            |path: &str| path.chars().all(|c| c.is_alphanumeric() || "/._-+@%,: ".contains(c));
        if directory.strip_prefix("$HOME").unwrap_or(&directory).starts_with('/')
            && is_shell_safe(directory.strip_prefix("$HOME").unwrap_or(&directory))
        {
            self.fallback_dirs
                .lock()
                .unwrap_or_else(PoisonError::into_inner)
                .insert(host.to_owned(), directory);
        }
    }

    /// Returns the fallback directory that `set_fallback_dir` set for a host, if any.
    pub(crate) fn fallback_dir_of(&self, host: &str) -> Option<String> {
        self.fallback_dirs.lock().unwrap_or_else(PoisonError::into_inner).get(host).cloned()
    }

    /// Does the slow work that the first start of an agent would wait for.
    pub(crate) async fn prepare_agents(&self) {
        let agents = self.lock_agents().clone();
        for agent in agents {
            // A host that needs the agent repeats the work, and reports the error.
            if let Err(error) = agent.prepare().await {
                tracing::debug!(error = error.summary, "cannot prepare an agent");
            }
        }
    }

    /// Returns the loaded agents with their identities.
    pub(crate) async fn agents(&self) -> Result<Vec<(Arc<Executable>, Identity)>> {
        let agents = self.lock_agents().clone();
        let mut identified = Vec::new();
        for agent in agents {
            let identity = agent.identity().await?.clone();
            identified.push((agent, identity));
        }
        Ok(identified)
    }

    /// Fails unless there is an agent for a host whose `uname -sm` prints `uname`.
    pub(crate) fn require_agent(&self, host: &str, uname: &str) -> Result<()> {
        let platform = Platform::from_uname(uname);
        if self.lock_agents().iter().any(|agent| Some(agent.machine) == platform) {
            return Ok(());
        }
        self.load_agent_for(host, uname)
    }

    /// Finds and loads the agent file for a host whose `uname -sm` matches no loaded agent. Fails
    /// as unreachable if there is none.
    pub(crate) fn load_agent_for(&self, host: &str, uname: &str) -> Result<()> {
        let Some(machine) = Platform::from_uname(uname) else {
            let error = Diagnostic::new(
                Kind::Unreachable,
                format!("{host} is a `{uname}` machine, for which there is no agent"),
            );
            return Err(Box::new(error.hint("only the `raw` module works on this host")));
        };
        let name = format!("engine-agent-{}", machine.name);
        let found = self
            .search_dirs
            .iter()
            .map(|directory| directory.join(&name))
            .find(|path| path.is_file());
        let Some(path) = found else {
            return Err(Box::new(self.missing_agent_error(host, uname, machine, &name)));
        };
        let mut agents = self.lock_agents();
        // Another host may have loaded it concurrently.
        if !agents.iter().any(|agent| agent.machine == machine) {
            agents.push(Arc::new(Executable::with_sibling_core(
                &path,
                &core_name(machine),
                machine,
                Path::is_file,
            )));
        }
        Ok(())
    }

    /// Returns the error for an agent that is neither embedded nor found, with the command that
    /// builds it.
    fn missing_agent_error(
        &self,
        host: &str,
        uname: &str,
        machine: &Platform,
        name: &str,
    ) -> Diagnostic {
        let directory = self
            .search_dirs
            .first()
            .map_or_else(|| ".".into(), |directory| directory.display().to_string());
        Diagnostic::new(
            Kind::Unreachable,
            format!("{host} is a `{uname}` machine, and this program has no agent for it"),
        )
        .note(format!(
            "release builds embed the agent; this build looked for {name} in {}",
            self.describe_search_dirs()
        ))
        .hint(format!(
            "in a clone of engine {}, run `.ci/agent {} {}`",
            env!("CARGO_PKG_VERSION"),
            machine.name,
            formats::shell::quoted(&directory)
        ))
    }

    /// Lists the directories that are searched for agents, for an error message.
    fn describe_search_dirs(&self) -> String {
        let dirs: Vec<String> =
            self.search_dirs.iter().map(|directory| directory.display().to_string()).collect();
        dirs.join(" and ")
    }
}

fn core_name(machine: &Platform) -> String {
    format!("engine-core-agent-{}", machine.name)
}

/// Returns true if `agent` was built from the same sources as this program. A file that another
/// user could have planted is not run.
fn is_same_build(agent: &Path) -> bool {
    let owner = |path: &Path| path.metadata().map(|metadata| metadata.uid()).ok();
    // The program's owner is trusted, since that user could replace the program itself.
    let is_trusted = owner(agent) == owner(Path::new("/proc/self/exe"))
        || language::files::trust::distrust_reason(agent).is_none();
    let build_id = || Command::new(agent).arg("--build-id").stdin(Stdio::null()).output();
    agent.is_absolute()
        && is_trusted
        && build_id().is_ok_and(|output| output.stdout.trim_ascii() == AGENT_BUILD_ID.as_bytes())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn directories_are_not_commands() {
        let program = Program::at(Path::new("/engine"));
        for (given, kept) in [
            ("/opt/tmp", Some("/opt/tmp")),
            ("~/.ansible/tmp", Some("$HOME/.ansible/tmp")),
            ("/a$(b)", None),
            ("tmp", None),
        ] {
            program.set_fallback_dir(given, given);
            assert_eq!(program.fallback_dir_of(given).as_deref(), kept);
        }
    }

    #[test]
    fn available_agent_is_preferred_unless_older() {
        let dir = tempfile::tempdir().unwrap();
        let (program, agent) = (
            dir.path().join("engine"),
            dir.path().join(format!("engine-agent-{}", Platform::local().name)),
        );
        let sent = || {
            Program::choose_external_agent(&program, &program, &[dir.path().to_owned()])
                .path()
                .to_owned()
        };
        std::fs::write(&program, "own").unwrap();
        assert_eq!(sent(), program);
        std::fs::write(&agent, "agent").unwrap();
        assert_eq!(sent(), agent);
        let past = std::time::SystemTime::now() - std::time::Duration::from_secs(60);
        std::fs::File::options().append(true).open(&agent).unwrap().set_modified(past).unwrap();
        assert_eq!(sent(), program);
    }

    #[test]
    fn the_agent_beside_the_program_is_sent_only_if_it_is_of_the_same_build() {
        let dir = tempfile::tempdir().unwrap();
        let [program, agent, core] =
            ["engine", "engine-agent", "engine-core-agent"].map(|name| dir.path().join(name));
        // A child process writes the script: a descriptor that another test's fork inherits would
        // make it "text file busy".
        let install = |path: &Path, build_id: &str| {
            let write = "printf '#!/bin/sh\\necho %s\\n' \"$1\" >\"$0\" && chmod 755 \"$0\"";
            assert!(
                Command::new("sh")
                    .args(["-c", write])
                    .arg(path)
                    .arg(build_id)
                    .status()
                    .unwrap()
                    .success()
            );
        };
        let sent = || {
            let chosen = Program::choose_external_agent(&program, &program, &[]);
            (chosen.path().to_owned(), chosen.core.map(|core| core.path().to_owned()))
        };
        install(&agent, "0.1.0-older");
        install(&core, "0.1.0-older");
        assert_eq!(sent(), (program.clone(), None));
        install(&agent, AGENT_BUILD_ID);
        assert_eq!(sent(), (agent.clone(), None));
        install(&core, AGENT_BUILD_ID);
        assert_eq!(sent(), (agent, Some(core)));
    }

    #[tokio::test]
    async fn agents_for_other_platforms_are_found_beside_the_program() {
        let dir = tempfile::tempdir().unwrap();
        let program = Program::at(&dir.path().join("engine"));
        std::fs::write(&program.path, "own").unwrap();
        let error = program.load_agent_for("pi", "Linux armv7l").unwrap_err();
        assert_eq!(
            error.summary,
            "pi is a `Linux armv7l` machine, and this program has no agent for it"
        );
        let hint = error.hints.join("");
        assert!(hint.ends_with(&format!("`.ci/agent armv7 {}`", dir.path().display())), "{hint}");
        let location = dir.path().join("engine-agent-armv7");
        std::fs::write(&location, "other").unwrap();
        for _ in 0..2 {
            program.load_agent_for("pi", "Linux armv7l").unwrap();
        }
        let known = program.agents().await.unwrap();
        let sizes: Vec<_> =
            known.iter().map(|(agent, identity)| (agent.machine.name, identity.size)).collect();
        assert_eq!(sizes, [(Platform::local().name, 3), ("armv7", 5)]);
        assert!(
            program
                .load_agent_for("vax", "NetBSD vax")
                .unwrap_err()
                .summary
                .contains("there is no agent")
        );
    }
}
