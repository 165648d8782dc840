//! Stores a record of each active run in JetStream, so that another controller can take over the
//! run if its controller dies.
//!
//! The `engine-runs` bucket has one entry per run, rewritten every few seconds as a heartbeat. An
//! entry that stops changing belongs to a dead controller. It holds one copy of the record for each
//! machine in the `peers` file, encrypted to that machine's key with Noise pattern X, which also
//! authenticates the writer. The bus operator can therefore neither read nor forge records. Task
//! results are stored on the hosts, not here.

use super::Bus;
use super::client::require_version;
use super::keys::{KeyPair, NamedKey};
use super::messages::{PROTOCOL_VERSION, decode, encode};
use async_nats::Client;
use async_nats::jetstream::{self, kv, stream};
use bytes::Bytes;
use futures::TryStreamExt;
use futures::future::BoxFuture;
use language::diagnostic::{Diagnostic, Kind, Result};
use serde::{Deserialize, Serialize};
use std::collections::BTreeMap;
use std::path::PathBuf;
use std::sync::Arc;
use std::time::{Duration, Instant, SystemTime, UNIX_EPOCH};
use tokio::task::AbortHandle;

const BUCKET: &str = "engine-runs";
/// The oldest NATS server with direct gets, which the bucket's readers use.
const MIN_SERVER_VERSION: (i64, i64) = (2, 9);
const NOISE_PATTERN: &str = "Noise_X_25519_ChaChaPoly_BLAKE2s";
/// The maximum size of a Noise message, less room for its overhead.
const MAX_RECORD_BYTES: usize = 65_000;
/// How often a run renews its entry.
const HEARTBEAT_INTERVAL: Duration = Duration::from_secs(5);
/// How long an entry must stay unchanged to count as abandoned. This exceeds the time that a NATS
/// cluster may take to elect a new leader.
const HEARTBEAT_TIMEOUT: Duration = Duration::from_secs(20);
/// The delay before retrying a failed JetStream request.
const RETRY_DELAY: Duration = Duration::from_millis(500);
/// How long a run can be taken over. An older record could be a replayed copy from a run that has
/// since ended.
const MAX_RECORD_AGE: Duration = Duration::from_secs(24 * 3600);

/// What another controller needs to take over a run.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct RunRecord {
    /// The ID under which hosts record the run's task results.
    pub run: String,
    /// The user who started the run.
    #[serde(rename = "by")]
    pub started_by: String,
    /// The project name, which is the same in every clone of the repository.
    pub project: String,
    /// The checked-out commit, if the playbooks are in a repository.
    pub commit: Option<String>,
    /// The working directory, relative to the repository root.
    #[serde(rename = "folder")]
    pub directory: PathBuf,
    /// The playbooks, relative to the working directory.
    pub playbooks: Vec<PathBuf>,
    /// The command-line arguments.
    pub arguments: Vec<String>,
    /// What else the run depends on; `None` if an older version wrote the record.
    #[serde(default)]
    pub inputs: Option<RunInputs>,
}

/// Digests of what a run depends on besides its commit and its arguments.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct RunInputs {
    /// The value of each environment variable.
    pub environment: BTreeMap<String, String>,
    /// The content of each file that the run has read and that git does not track.
    pub untracked_files: BTreeMap<PathBuf, String>,
    /// The uncommitted changes to tracked files.
    pub uncommitted_changes: String,
    /// The names, addresses and login users of the hosts.
    pub hosts: String,
}

/// The plaintext that is encrypted for a peer.
#[derive(Debug, Serialize, Deserialize)]
struct RecordPlaintext {
    protocol: u32,
    /// The Unix time of writing, in seconds.
    written: u64,
    record: RunRecord,
}

/// The value of an entry: one encrypted copy per peer.
#[derive(Debug, Default, Serialize, Deserialize)]
struct EncryptedCopies(Vec<Ciphertext>);

#[derive(Debug, Serialize, Deserialize)]
struct Ciphertext(#[serde(with = "protocol::wire::bytes")] Vec<u8>);

/// A run whose heartbeat is being sent, until it is stopped or dropped.
pub struct RunHeartbeat {
    entry: Arc<RunEntry>,
    heartbeat_task: AbortHandle,
}

struct RunEntry {
    bucket: kv::Store,
    key: KeyPair,
    peers: Vec<NamedKey>,
    /// `None` once the run has ended.
    record: tokio::sync::Mutex<Option<RunRecord>>,
}

/// An abandoned run, whose controller has stopped sending heartbeats.
pub struct AbandonedRun {
    /// The record that its controller last wrote.
    pub record: RunRecord,
    bucket: kv::Store,
    value: Bytes,
    revision: u64,
}

/// Returns the error for a failure to store run records in JetStream, with `why` as its cause.
fn jetstream_error(why: &dyn std::fmt::Display) -> Box<Diagnostic> {
    let error = Diagnostic::new(
        Kind::System,
        "the message bus does not keep the records that other controllers need to resume runs",
    )
    .note(why.to_string());
    Box::new(error.hint("enable JetStream with `nats-server --jetstream`; `engine bus permissions` prints the required permissions"))
}

impl Bus {
    /// Returns true if other controllers may take over this controller's runs.
    pub fn has_peers(&self) -> bool {
        // An invalid file is reported when it is used.
        self.address.folder.peers().map_or(true, |peers| !peers.is_empty())
    }

    /// Stores a run's record in JetStream and renews it as a heartbeat, so that a peer can take the
    /// run over if this controller dies. Returns `None` if there are no peers.
    ///
    /// # Errors
    /// The file `peers` is invalid, or the record cannot be stored on the bus.
    pub fn register_run(&self, record: RunRecord) -> BoxFuture<'_, Result<Option<RunHeartbeat>>> {
        Box::pin(async move {
            let peers = self.address.folder.peers()?;
            if peers.is_empty() {
                return Ok(None);
            }
            let bus_connection = self.bus_connection().await?;
            let bucket = open_bucket(&bus_connection.client).await?;
            let entry = Arc::new(RunEntry {
                bucket,
                key: bus_connection.key.clone(),
                peers,
                record: tokio::sync::Mutex::new(Some(record)),
            });
            entry.write().await?;
            let heartbeat_entry = entry.clone();
            let heartbeat_task = tokio::spawn(async move {
                loop {
                    tokio::time::sleep(HEARTBEAT_INTERVAL).await;
                    // While the bus is down, no peer can take over the run either.
                    let _ = heartbeat_entry.write().await;
                }
            });
            Ok(Some(RunHeartbeat { entry, heartbeat_task: heartbeat_task.abort_handle() }))
        })
    }

    /// Returns the record that a peer has stored for a run, if there is one.
    ///
    /// # Errors
    /// The bus cannot be queried.
    pub fn find_run<'a>(&'a self, run: &'a str) -> BoxFuture<'a, Result<Option<RunRecord>>> {
        Box::pin(async move {
            let bus_connection = self.bus_connection().await?;
            let peers = self.address.folder.peers()?;
            let bucket = open_bucket(&bus_connection.client).await?;
            let value = bucket.get(run).await.map_err(|e| jetstream_error(&e))?;
            Ok(value.and_then(|value| decrypt_record(&value, run, &bus_connection.key, &peers)))
        })
    }

    /// Returns the runs of peers whose heartbeat has stopped. Waits for `HEARTBEAT_TIMEOUT` to be
    /// sure, unless there are no runs at all.
    ///
    /// # Errors
    /// The bus cannot be queried.
    pub fn abandoned_runs(&self) -> BoxFuture<'_, Result<Vec<AbandonedRun>>> {
        Box::pin(async move {
            let bus_connection = self.bus_connection().await?;
            let peers = self.address.folder.peers()?;
            let bucket = open_bucket(&bus_connection.client).await?;
            let before = entries(&bucket).await?;
            if before.is_empty() {
                return Ok(Vec::new());
            }
            tokio::time::sleep(HEARTBEAT_TIMEOUT).await;
            let after = entries(&bucket).await?;
            // A replica that lags behind may answer with an old revision. Claiming the run then
            // fails.
            let unchanged = after.into_iter().filter(|entry| {
                before.iter().any(|old| (&old.key, old.revision) == (&entry.key, entry.revision))
            });
            let abandoned = unchanged.filter_map(|entry| {
                let record = decrypt_record(&entry.value, &entry.key, &bus_connection.key, &peers)?;
                Some(AbandonedRun {
                    record,
                    bucket: bucket.clone(),
                    value: entry.value,
                    revision: entry.revision,
                })
            });
            Ok(abandoned.collect())
        })
    }
}

/// Returns the bucket, creating it if necessary, with three replicas if the cluster allows.
async fn open_bucket(client: &Client) -> Result<kv::Store> {
    require_version(client, MIN_SERVER_VERSION).map_err(|why| {
        let summary = "the message bus is too old to keep the records that other controllers need";
        Box::new(Diagnostic::new(Kind::System, summary).note(why))
    })?;
    let (context, is_cluster) =
        (jetstream::new(client.clone()), client.server_info().cluster.is_some());
    if let Ok(bucket) = context.get_key_value(BUCKET).await {
        return Ok(bucket);
    }
    // A cluster that has just started has no leader yet.
    for _ in 0..if is_cluster { 10 } else { 0 } {
        if let Ok(bucket) = create_bucket(&context, 3).await {
            return Ok(bucket);
        }
        tokio::time::sleep(RETRY_DELAY).await;
    }
    create_bucket(&context, 1).await
}

/// Creates the bucket's stream as ADR-8 of the NATS project specifies. `create_key_value` would
/// first query the account, and cannot parse the reply of NATS 2.9.
async fn create_bucket(context: &jetstream::Context, num_replicas: usize) -> Result<kv::Store> {
    let config = stream::Config {
        name: format!("KV_{BUCKET}"),
        description: Some("runs of engine, for controllers that take them up".to_owned()),
        subjects: vec![format!("$KV.{BUCKET}.>")],
        max_messages_per_subject: 1,
        max_age: MAX_RECORD_AGE,
        num_replicas,
        discard: stream::DiscardPolicy::New,
        allow_rollup: true,
        allow_direct: true,
        deny_delete: true,
        ..stream::Config::default()
    };
    context.create_stream(config).await.map_err(|e| jetstream_error(&e))?;
    context.get_key_value(BUCKET).await.map_err(|e| jetstream_error(&e))
}

/// Returns the bucket's current entries, without deleted ones.
async fn entries(bucket: &kv::Store) -> Result<Vec<kv::Entry>> {
    let subject_stream = bucket
        .stream
        .info_with_subjects(format!("{}>", bucket.prefix))
        .await
        .map_err(|e| jetstream_error(&e))?;
    let subjects: Vec<(String, usize)> =
        subject_stream.try_collect().await.map_err(|e| jetstream_error(&e))?;
    let mut entries = Vec::new();
    for (subject, _) in subjects {
        let key = subject.strip_prefix(&bucket.prefix).unwrap_or(&subject);
        let found = bucket.entry(key).await.map_err(|e| jetstream_error(&e))?;
        entries.extend(found.filter(|entry| entry.operation == kv::Operation::Put));
    }
    Ok(entries)
}

impl RunEntry {
    /// Writes the encrypted run record as a heartbeat, unless the run is over. Holds the record's
    /// lock, so that nothing is written after `unregister`.
    async fn write(&self) -> Result<()> {
        let record = self.record.lock().await;
        let Some(record) = record.as_ref() else { return Ok(()) };
        let value = encrypt_record(record, &self.key, &self.peers)?;
        self.bucket.put(&record.run, value.into()).await.map(drop).map_err(|e| jetstream_error(&e))
    }
}

impl RunHeartbeat {
    /// Stops the heartbeat and purges the run's record, retrying for a while, so that no peer takes
    /// over a run that has ended.
    pub fn unregister(&self) -> BoxFuture<'_, ()> {
        Box::pin(async move {
            self.heartbeat_task.abort();
            let Some(record) = self.entry.record.lock().await.take() else { return };
            let started_at = Instant::now();
            // A cluster that has lost a server needs time to elect a leader. If the record remains,
            // a peer takes over the run and finds it finished.
            while self.entry.bucket.purge(&record.run).await.is_err()
                && started_at.elapsed() < HEARTBEAT_TIMEOUT
            {
                tokio::time::sleep(RETRY_DELAY).await;
            }
        })
    }
}

impl Drop for RunHeartbeat {
    fn drop(&mut self) {
        self.heartbeat_task.abort();
    }
}

impl AbandonedRun {
    /// Claims the abandoned run for this controller by compare-and-swap. Returns false if that
    /// fails, for example because another controller was faster.
    pub fn claim(&mut self) -> BoxFuture<'_, bool> {
        Box::pin(async move {
            let claimed =
                self.bucket.update(&self.record.run, self.value.clone(), self.revision).await;
            claimed.map(|revision| self.revision = revision).is_ok()
        })
    }

    /// Purges the abandoned run's record, unless it was rewritten since it was read or claimed.
    /// Ignores errors.
    pub fn purge_record(&self) -> BoxFuture<'_, ()> {
        Box::pin(async move {
            // A record that remains is examined again later.
            let _ = self.bucket.purge_expect_revision(&self.record.run, Some(self.revision)).await;
        })
    }
}

fn now() -> u64 {
    SystemTime::now().duration_since(UNIX_EPOCH).unwrap_or_default().as_secs()
}

/// Returns a Noise builder with this machine's private key, bound to the run's ID.
fn noise_builder<'a>(
    run: &'a str,
    own_key: &'a KeyPair,
) -> std::result::Result<snow::Builder<'a>, snow::Error> {
    // Bind the ciphertext to its entry, so that the bus cannot move it to another.
    snow::Builder::new(NOISE_PATTERN.parse()?)
        .local_private_key(&own_key.private)?
        .prologue(run.as_bytes())
}

/// Encrypts a run record once for each peer, and returns the encoded value of its bucket entry.
fn encrypt_record(record: &RunRecord, own_key: &KeyPair, peers: &[NamedKey]) -> Result<Vec<u8>> {
    let plaintext = encode(&RecordPlaintext {
        protocol: PROTOCOL_VERSION,
        written: now(),
        record: record.clone(),
    });
    if plaintext.len() > MAX_RECORD_BYTES {
        return Err(jetstream_error(&format!(
            "the record of the command and its inputs has {} bytes, but the limit is {MAX_RECORD_BYTES}",
            plaintext.len()
        )));
    }
    let encrypt_for = |peer: &NamedKey| {
        let mut noise =
            noise_builder(&record.run, own_key)?.remote_public_key(&peer.key)?.build_initiator()?;
        let mut ciphertext = vec![0; plaintext.len() + 512];
        let length = noise.write_message(&plaintext, &mut ciphertext)?;
        ciphertext.truncate(length);
        Ok(Ciphertext(ciphertext))
    };
    let copies = peers
        .iter()
        .map(encrypt_for)
        .collect::<std::result::Result<Vec<Ciphertext>, snow::Error>>()
        .map_err(|e| jetstream_error(&e))?;
    Ok(encode(&EncryptedCopies(copies)))
}

/// Decrypts this machine's copy of a run record from a bucket entry. Returns `None` unless a peer
/// wrote it, for this run and protocol version, within `MAX_RECORD_AGE`.
fn decrypt_record(
    value: &[u8],
    run: &str,
    own_key: &KeyPair,
    peers: &[NamedKey],
) -> Option<RunRecord> {
    let EncryptedCopies(copies) = decode(value)?;
    let plaintext = copies.iter().find_map(|Ciphertext(ciphertext)| {
        let mut noise = noise_builder(run, own_key).ok()?.build_responder().ok()?;
        let mut plaintext = vec![0; ciphertext.len()];
        let length = noise.read_message(ciphertext, &mut plaintext).ok()?;
        let sender_key = noise.get_remote_static()?;
        peers
            .iter()
            .any(|peer| peer.key == sender_key)
            .then(|| decode::<RecordPlaintext>(&plaintext[..length]))?
    })?;
    let is_fresh = now().abs_diff(plaintext.written) <= MAX_RECORD_AGE.as_secs();
    (plaintext.protocol == PROTOCOL_VERSION && is_fresh && plaintext.record.run == run)
        .then_some(plaintext.record)
}

#[cfg(test)]
mod tests {
    use super::*;

    fn pair() -> KeyPair {
        let pair = snow::Builder::new(NOISE_PATTERN.parse().unwrap()).generate_keypair().unwrap();
        KeyPair { private: pair.private, public: pair.public }
    }

    fn line(pair: &KeyPair) -> NamedKey {
        NamedKey { name: "peer".into(), key: pair.public.clone() }
    }

    #[test]
    fn only_peers_can_access_run_state() {
        let [desk, spare, other, stranger] = [(); 4].map(|()| pair());
        let record = RunRecord {
            run: "20260101T000000Z-0001".into(),
            started_by: "me@desk".into(),
            project: "shop/site.yaml".into(),
            commit: None,
            directory: PathBuf::new(),
            playbooks: vec!["site.yaml".into()],
            arguments: vec!["apply".into(), "-e".into(), "secret=1".into()],
            inputs: Some(RunInputs::default()),
        };
        let value = encrypt_record(&record, &desk, &[line(&spare), line(&other)]).unwrap();
        assert!(!value.windows(6).any(|part| part == b"secret"));
        let read = |own_key: &KeyPair, run: &str, from: &KeyPair| {
            decrypt_record(&value, run, own_key, &[line(from)])
        };
        assert_eq!(read(&spare, &record.run, &desk), Some(record.clone()));
        assert_eq!(read(&other, &record.run, &desk), Some(record.clone()));
        // Wrong recipient; untrusted writer; moved to another run's entry.
        assert_eq!(read(&stranger, &record.run, &desk), None);
        assert_eq!(read(&spare, &record.run, &other), None);
        assert_eq!(read(&spare, "20260101T000000Z-0002", &desk), None);
        let long = RunRecord { arguments: vec!["x".repeat(MAX_RECORD_BYTES)], ..record };
        assert!(
            encrypt_record(&long, &desk, &[line(&spare)]).unwrap_err().notes[0]
                .contains("the limit is")
        );
    }
}
