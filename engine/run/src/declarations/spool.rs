//! The temporary file that holds the declarations of one revision.
//!
//! Each distinct declaration is one line, so that only those which differ have to be loaded. The last
//! line is the [`Index`].

use super::{Category, Declaration, Settings};
use indexmap::IndexMap;
use serde::{Deserialize, Serialize};
use std::collections::{BTreeMap, BTreeSet, HashMap};
use std::fs::File;
use std::hash::{DefaultHasher, Hash, Hasher};
use std::io::{self, BufRead, BufReader, Seek, SeekFrom, Write};
use std::rc::Rc;

/// The maximum total size of the lines whose declarations are kept in memory.
const MAX_CACHED_BYTES: usize = 32 << 20;

/// The plays of a revision, and the declarations of each host.
#[derive(Debug, Default, Serialize, Deserialize)]
pub(super) struct Index {
    /// Each play's name and hosts.
    pub(super) plays: Vec<(String, Vec<String>)>,
    /// The line numbers of each host's declarations, in order.
    pub(super) hosts: IndexMap<String, Vec<u32>>,
    /// The connection variables of each host.
    pub(super) host_settings: HashMap<String, Settings>,
    /// The templates and files that tasks copy.
    pub(super) sources: BTreeSet<String>,
    /// The `text_hash` of every declaration.
    pub(super) text_hashes: BTreeSet<u64>,
    /// The digests of the changed variables' definitions, by host, playbook and name.
    pub(super) variables: HashMap<String, BTreeMap<String, BTreeMap<String, String>>>,
    /// The text of those definitions, by name and digest.
    pub(super) definitions: HashMap<String, HashMap<String, String>>,
    pub(super) missing_role_calls: BTreeSet<MissingRoleCall>,
}

/// One use of a role that is not installed.
#[derive(Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub(super) struct MissingRoleCall {
    pub(super) role: String,
    pub(super) playbook: String,
    pub(super) host: String,
    /// The declaration's `role_context`.
    pub(super) context: String,
}

/// The start of a line, which suffices to detect a difference.
#[derive(Clone, Copy)]
pub(super) struct Header {
    /// A hash of the declaration's key.
    pub(super) key: u64,
    pub(super) digest: u128,
    pub(super) category: Category,
    pub(super) is_handler: bool,
    /// A hash of the task's name.
    pub(super) task: u64,
    /// A hash of the settings of the task and its play.
    pub(super) settings: u64,
    offset: u64,
}

pub(crate) fn hash_of(value: impl Hash) -> u64 {
    let mut hasher = DefaultHasher::new();
    value.hash(&mut hasher);
    hasher.finish()
}

pub(super) fn write_declaration(
    out: &mut impl Write,
    declaration: &Declaration,
    digest: u128,
) -> io::Result<()> {
    let origin = &declaration.origin;
    let is_handler = origin.handler.is_some();
    let key = hash_of((&declaration.key, is_handler));
    let settings = hash_of((&origin.task_settings, &origin.play_settings));
    let header = (key, digest, declaration.category, is_handler, hash_of(&origin.task), settings);
    serde_json::to_writer(&mut *out, &header)?;
    out.write_all(b"\t")?;
    serde_json::to_writer(&mut *out, declaration)?;
    out.write_all(b"\n")
}

pub(super) fn write_index(out: &mut impl Write, index: &Index) -> io::Result<()> {
    serde_json::to_writer(&mut *out, index)?;
    out.flush()
}

/// Reads the declarations of a revision. An empty file declares nothing.
pub(super) struct Reader {
    file: BufReader<File>,
    pub(super) index: Index,
    headers: Vec<Header>,
    /// The directory in which the revision was evaluated and the one to show instead, as in JSON.
    directories: (String, String),
    cache: HashMap<u32, Rc<Declaration>>,
    cached_bytes: usize,
}

impl Reader {
    pub(super) fn open(mut file: File, (evaluated, shown): (&str, &str)) -> io::Result<Reader> {
        let escaped = |text: &str| {
            let quoted = serde_json::Value::from(text).to_string();
            quoted[1..quoted.len() - 1].to_owned()
        };
        let directories = (escaped(evaluated), escaped(shown));
        let mut offset = file.stream_position()?;
        let mut file = BufReader::new(file);
        let (mut headers, mut index, mut line) = (Vec::new(), Index::default(), String::new());
        while file.read_line(&mut line)? > 0 {
            if let Some((header, _)) = line.split_once('\t') {
                let (key, digest, category, is_handler, task, settings) =
                    serde_json::from_str(header)?;
                headers.push(Header { key, digest, category, is_handler, task, settings, offset });
            } else {
                index = serde_json::from_str(&line.replace(&directories.0, &directories.1))?;
            }
            offset += line.len() as u64;
            line.clear();
        }
        Ok(Reader { file, index, headers, directories, cache: HashMap::new(), cached_bytes: 0 })
    }

    /// Returns the line number and header of each of a host's declarations, in order.
    pub(super) fn host_headers(&self, host: &str) -> Vec<(u32, Header)> {
        let numbers = self.index.hosts.get(host).into_iter().flatten();
        numbers.filter_map(|number| Some((*number, *self.headers.get(*number as usize)?))).collect()
    }

    /// Loads a declaration that `host_headers` has listed.
    pub(super) fn load(&mut self, number: u32) -> io::Result<Rc<Declaration>> {
        if let Some(cached) = self.cache.get(&number) {
            return Ok(cached.clone());
        }
        self.file.seek(SeekFrom::Start(self.headers[number as usize].offset))?;
        let mut line = String::new();
        self.file.read_line(&mut line)?;
        let json = line.split_once('\t').map_or("", |(_, json)| json);
        let json = json.replace(&self.directories.0, &self.directories.1);
        let declaration: Rc<Declaration> = Rc::new(serde_json::from_str(&json)?);
        self.cached_bytes += line.len();
        if self.cached_bytes > MAX_CACHED_BYTES {
            self.cache.clear();
            self.cached_bytes = line.len();
        }
        self.cache.insert(number, declaration.clone());
        Ok(declaration)
    }
}
