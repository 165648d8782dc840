//! An agent as it is sent to hosts: its hash, its size, its bytes. Published programs carry some; other builds send themselves.

use crate::error::{Diagnostic, Kind, Result};
use crate::remote::contents::hex;
use crate::remote::startup::machine::{MACHINES, Machine};
use liblzma::read::XzEncoder;
use sha2::{Digest, Sha256};
use std::fs::File;
use std::io::{self, Read};
use std::path::{Path, PathBuf};
use tokio::sync::OnceCell;

/// An agent within this program.
#[derive(Debug, Clone, Copy)]
struct Carried {
    /// The name of its machine.
    machine: &'static str,
    hash: &'static str,
    size: u64,
    zstd: &'static [u8],
    xz: &'static [u8],
    /// Its core agent.
    core: Option<&'static Carried>,
}

/// Written by build.rs.
const CARRIED: &[Carried] = include!(concat!(env!("OUT_DIR"), "/agents.rs"));

/// What is sent to hosts of one kind: a file, or what this program carries inside.
pub(crate) struct Executable {
    pub(crate) machine: &'static Machine,
    /// Its path, for messages.
    path: PathBuf,
    /// What to open.
    file: PathBuf,
    carried: Option<Carried>,
    /// The smaller agent with only the most used modules, which goes first over a network and fetches this one when a task needs it.
    pub(crate) core: Option<Box<Executable>>,
    identity: OnceCell<Identity>,
    /// What is sent, by the place of its form in `Form::ALL`.
    packed: [OnceCell<Vec<u8>>; Form::ALL.len()],
}

/// A form in which the agent travels.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Form {
    /// The fastest to unpack; not every host can.
    Zstd,
    /// The smallest, but slow to make and to unpack.
    Xz,
    Gzip,
    /// As it is.
    Raw,
}

impl Form {
    /// The best first.
    pub(crate) const ALL: [Form; 4] = [Form::Zstd, Form::Xz, Form::Gzip, Form::Raw];

    /// Its name in what the host asks for.
    pub(crate) fn word(self) -> &'static str {
        match self {
            Form::Zstd => "zst",
            Form::Xz => "xz",
            Form::Gzip => "gz",
            Form::Raw => "raw",
        }
    }
}

/// What tells one agent from another.
#[derive(Debug, Clone)]
pub(crate) struct Identity {
    /// SHA-256 in hex.
    pub(crate) hash: String,
    /// Bytes.
    pub(crate) size: u64,
    /// That of its core agent.
    pub(crate) core: Option<Box<Identity>>,
}

impl Executable {
    /// Returns the agent that is read from `file` and called `path` in messages.
    pub(crate) fn at(path: &Path, file: &Path, machine: &'static Machine) -> Executable {
        let (path, file) = (path.to_owned(), file.to_owned());
        Executable { machine, path, file, carried: None, core: None, identity: OnceCell::new(), packed: Default::default() }
    }

    /// A file such as `engine-agent-aarch64`, with the core agent that lies beside it if `is_current` holds for that.
    pub(crate) fn in_folder(path: &Path, machine: &'static Machine, is_current: impl Fn(&Path) -> bool) -> Executable {
        let core = path.with_file_name(format!("engine-core-agent-{}", machine.name));
        let core = is_current(&core).then(|| Box::new(Executable::at(&core, &core, machine)));
        Executable { core, ..Executable::at(path, path, machine) }
    }

    /// Returns an agent that is embedded in this program, with its core agent.
    fn inside(carried: &Carried, machine: &'static Machine) -> Executable {
        let core = carried.core.map(|core| Box::new(Executable::inside(core, machine)));
        Executable { carried: Some(*carried), core, ..Executable::at(Path::new(""), Path::new(""), machine) }
    }

    #[cfg(test)]
    pub(crate) fn path(&self) -> &Path {
        &self.path
    }

    /// Returns all agents that are embedded in this program.
    pub(crate) fn carried() -> Vec<Executable> {
        let machine = |carried: &Carried| MACHINES.iter().find(|machine| machine.name == carried.machine);
        CARRIED.iter().filter_map(|carried| Some(Executable::inside(carried, machine(carried)?))).collect()
    }

    /// The agent's hash and size.
    pub(crate) async fn identity(&self) -> Result<&Identity> {
        let make = || async {
            let core = match &self.core {
                Some(core) => Some(Box::new(core.identity_alone().await?)),
                None => None,
            };
            Ok(Identity { core, ..self.identity_alone().await? })
        };
        self.identity.get_or_try_init(make).await
    }

    /// Returns the hash and size of this agent, without those of its core agent.
    async fn identity_alone(&self) -> Result<Identity> {
        match &self.carried {
            Some(carried) => Ok(Identity { hash: carried.hash.to_owned(), size: carried.size, core: None }),
            None => self.with_file(identify).await,
        }
    }

    /// Returns true if the agent is quickly available in this compression: xz is slow to make, so only embedded agents come in it.
    pub(crate) fn comes_as(&self, form: Form) -> bool {
        form != Form::Xz || self.carried.is_some()
    }

    /// Returns the agent's bytes in this compression, compressing them on first use and caching the result.
    pub(crate) async fn packed(&self, form: Form) -> Result<&[u8]> {
        match (form, &self.carried) {
            (Form::Zstd, Some(carried)) => return Ok(carried.zstd),
            (Form::Xz, Some(carried)) => return Ok(carried.xz),
            _ => {}
        }
        let make = || async {
            let carried = self.carried.as_ref().map(|carried| carried.zstd);
            self.with_file(move |file| {
                let agent: Box<dyn Read> = match carried {
                    Some(packed) => Box::new(zstd::stream::read::Decoder::new(packed)?),
                    None => Box::new(file),
                };
                pack(agent, form)
            })
            .await
        };
        self.packed[form as usize].get_or_try_init(make).await.map(Vec::as_slice)
    }

    async fn with_file<T: Send + 'static>(&self, work: impl FnOnce(File) -> io::Result<T> + Send + 'static) -> Result<T> {
        let file = self.file.clone();
        let done = tokio::task::spawn_blocking(move || work(File::open(file)?)).await.unwrap_or_else(|e| Err(io::Error::other(e)));
        done.map_err(|e| self.unreadable(&e))
    }

    fn unreadable(&self, error: &io::Error) -> Box<Diagnostic> {
        Box::new(Diagnostic::new(Kind::System, format!("cannot read `{}`", self.path.display())).note(error.to_string()))
    }
}

/// Computes the SHA-256 and the size of a file.
fn identify(mut file: File) -> io::Result<Identity> {
    let mut hasher = Sha256::new();
    let size = io::copy(&mut file, &mut hasher)?;
    Ok(Identity { hash: hex(&hasher.finalize()), size, core: None })
}

/// Compresses the agent into `form` at the fastest level, because a host waits for it.
fn pack(mut agent: impl Read, form: Form) -> io::Result<Vec<u8>> {
    let mut packed = Vec::new();
    match form {
        Form::Zstd => {
            zstd::stream::copy_encode(agent, &mut packed, 1)?;
            packed.len()
        }
        Form::Xz => XzEncoder::new(agent, 0).read_to_end(&mut packed)?,
        Form::Gzip => flate2::read::GzEncoder::new(agent, flate2::Compression::fast()).read_to_end(&mut packed)?,
        Form::Raw => agent.read_to_end(&mut packed)?,
    };
    Ok(packed)
}

#[cfg(test)]
mod tests {
    use super::*;
    use liblzma::read::XzDecoder;

    #[tokio::test]
    async fn all_forms_are_the_same_agent() {
        let dir = tempfile::tempdir().unwrap();
        let path = dir.path().join("program");
        std::fs::write(&path, "one").unwrap();
        // Those that this build carries, if it does, beside one that is a file.
        let cores = Executable::carried().into_iter().filter_map(|agent| agent.core.map(|core| *core));
        for agent in Executable::carried().into_iter().chain(cores).chain([Executable::at(&path, &path, Machine::own())]) {
            let bytes = agent.packed(Form::Raw).await.unwrap();
            let identity = agent.identity().await.unwrap();
            assert_eq!((identity.size, &identity.hash), (bytes.len() as u64, &hex(&Sha256::digest(bytes))));
            for form in Form::ALL.into_iter().filter(|form| agent.comes_as(*form)) {
                let (packed, mut unpacked) = (agent.packed(form).await.unwrap(), Vec::new());
                let read = match form {
                    Form::Zstd => zstd::stream::copy_decode(packed, &mut unpacked).map(|()| unpacked.len()),
                    Form::Xz => XzDecoder::new(packed).read_to_end(&mut unpacked),
                    Form::Gzip => flate2::read::GzDecoder::new(packed).read_to_end(&mut unpacked),
                    Form::Raw => continue,
                };
                assert!(read.is_ok() && unpacked == bytes, "{form:?}");
            }
        }
    }
}
