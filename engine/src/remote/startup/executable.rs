//! An agent as it is sent to hosts: its hash, its size, its bytes. It is embedded in this program, or it is a file.

use crate::error::{Diagnostic, Kind, Result};
use crate::remote::startup::digest_cache;
use crate::remote::startup::machine::{MACHINES, Machine};
use liblzma::read::XzEncoder;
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

/// Where the bytes of an agent are.
enum Source {
    Embedded(Carried),
    /// `path` is for messages, and `file` is what to open.
    File {
        path: PathBuf,
        file: PathBuf,
    },
}

/// The agent for hosts of one architecture.
pub(crate) struct Executable {
    pub(crate) machine: &'static Machine,
    source: Source,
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
        Executable::new(Source::File { path: path.to_owned(), file: file.to_owned() }, machine)
    }

    fn new(source: Source, machine: &'static Machine) -> Executable {
        Executable { machine, source, core: None, identity: OnceCell::new(), packed: Default::default() }
    }

    /// Returns the full agent at `path`, with the core agent named `core_name` in the same directory if `is_current` accepts that.
    pub(crate) fn in_folder(path: &Path, core_name: &str, machine: &'static Machine, is_current: impl Fn(&Path) -> bool) -> Executable {
        let core = path.with_file_name(core_name);
        let core = is_current(&core).then(|| Box::new(Executable::at(&core, &core, machine)));
        Executable { core, ..Executable::at(path, path, machine) }
    }

    /// Returns an agent that is embedded in this program, with its core agent.
    fn inside(carried: &Carried, machine: &'static Machine) -> Executable {
        let core = carried.core.map(|core| Box::new(Executable::inside(core, machine)));
        Executable { core, ..Executable::new(Source::Embedded(*carried), machine) }
    }

    /// Returns the agent's path, or a description if it is embedded.
    pub(crate) fn path(&self) -> &Path {
        match &self.source {
            Source::Embedded(_) => Path::new("embedded agent"),
            Source::File { path, .. } => path,
        }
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
        match &self.source {
            Source::Embedded(carried) => Ok(Identity { hash: carried.hash.to_owned(), size: carried.size, core: None }),
            Source::File { file, .. } => {
                let file = file.clone();
                let (hash, size) = self.blocking(move || digest_cache::hash_and_size(&file)).await?;
                Ok(Identity { hash, size, core: None })
            }
        }
    }

    /// Returns true if the agent is quickly available in this compression: xz is slow to make, so only embedded agents come in it.
    pub(crate) fn comes_as(&self, form: Form) -> bool {
        form != Form::Xz || matches!(self.source, Source::Embedded(_))
    }

    /// Returns the agent's bytes in this compression, compressing them on first use and caching the result.
    pub(crate) async fn packed(&self, form: Form) -> Result<&[u8]> {
        let cached = &self.packed[form as usize];
        let packed = match (&self.source, form) {
            (Source::Embedded(carried), Form::Zstd) => return Ok(carried.zstd),
            (Source::Embedded(carried), Form::Xz) => return Ok(carried.xz),
            (&Source::Embedded(Carried { zstd, .. }), _) => {
                cached.get_or_try_init(|| self.blocking(move || pack(zstd::stream::read::Decoder::new(zstd)?, form))).await
            }
            (Source::File { file, .. }, _) => {
                let file = file.clone();
                cached.get_or_try_init(|| self.blocking(move || pack(File::open(file)?, form))).await
            }
        };
        packed.map(Vec::as_slice)
    }

    /// Runs `read` on a thread that may block, and names this agent in its error.
    async fn blocking<T: Send + 'static>(&self, read: impl FnOnce() -> io::Result<T> + Send + 'static) -> Result<T> {
        let done = tokio::task::spawn_blocking(read).await.unwrap_or_else(|e| Err(io::Error::other(e)));
        done.map_err(|e| Box::new(Diagnostic::new(Kind::System, format!("cannot read `{}`", self.path().display())).note(e.to_string())))
    }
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
    use crate::remote::contents::hex;
    use liblzma::read::XzDecoder;
    use sha2::{Digest, Sha256};

    #[tokio::test]
    async fn all_forms_are_the_same_agent() {
        let dir = tempfile::tempdir().unwrap();
        let path = dir.path().join("program");
        std::fs::write(&path, "one").unwrap();
        let embedded = Carried {
            machine: Machine::own().name,
            hash: hex(&Sha256::digest("two")).leak(),
            size: 3,
            zstd: pack(&b"two"[..], Form::Zstd).unwrap().leak(),
            xz: pack(&b"two"[..], Form::Xz).unwrap().leak(),
            core: None,
        };
        let samples = [Executable::inside(&embedded, Machine::own()), Executable::at(&path, &path, Machine::own())];
        let cores = Executable::carried().into_iter().filter_map(|agent| agent.core.map(|core| *core));
        for agent in Executable::carried().into_iter().chain(cores).chain(samples) {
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
