//! Messages between `engine` and its agent, which travel as [`frames`] over stdin and stdout. Their fields are named, so that either side may
//! be newer. Content travels by its digest ([`CONTENT`](host::formats::digest::CONTENT)) and only when asked for.

pub mod bytes;
pub mod frames;
mod request;

use crate::change::{Change, Named};
use crate::ledger::{Known, Ledger, Resource, Run, Task};
use crate::outcome::Failure;
use crate::value::Map;
use base64::Engine;
use base64::engine::general_purpose::URL_SAFE_NO_PAD;
pub use frames::{FRAME_LIMIT, PIECE, compressed, decode, encode, encode_with_room, read_frame, write_frame};
pub use request::{QueuePosition, Request, ReviewedPackages, RollbackTimer, Step, Undo};
use serde::{Deserialize, Serialize};
use std::time::Duration;

/// The version of both sides: `engine` speaks only to an agent of its own.
pub const VERSION: &str = env!("CARGO_PKG_VERSION");
/// How many bytes of what a program prints are kept, of each of its two streams.
pub const OUTPUT_LIMIT: usize = 64 << 20;
/// How often a run that has locked a host says that it is still there.
pub const BEAT: Duration = Duration::from_secs(15);
/// What a core agent asks for in place of a digest to get the full agent. The pieces of the answer are packed by zstd, and have this word and
/// the agent's SHA-256 as their digest: the name of its file on the host.
pub const FULL_AGENT: &str = "agent-";
/// What an agent asks for in place of a digest to learn which packages later tasks of a plan will install. The answer is one piece, with a
/// name on each line.
pub const LATER_PACKAGES: &str = "later-packages";

/// What `engine` tells an agent.
#[derive(Debug, Clone, Serialize, Deserialize)]
pub enum ToAgent {
    /// Run a module.
    Run(Box<Request>),
    /// A piece of content that the agent asked for; the last piece has `last`.
    Blob {
        /// Its digest in hex.
        hash: String,
        /// The bytes.
        #[serde(with = "bytes")]
        data: Vec<u8>,
        /// Whether nothing follows.
        last: bool,
    },
    /// The content that the agent asked for is more than it wants now.
    LargeBlob {
        /// Its digest in hex.
        hash: String,
        /// How many bytes it has.
        size: u64,
    },
    /// The content that the agent asked for cannot be had.
    NoBlob {
        /// Its digest in hex.
        hash: String,
        /// Why.
        why: String,
    },
    /// Small contents that the agent asked for together, but for those that cannot be had.
    SmallBlobs(Vec<SmallBlob>),
    /// What other hosts of the run have of the packages that the agent asked for.
    PackageFiles(Vec<PackageFiles>),
    /// Tell at once what is known here of these installed packages.
    FindPackageFiles(Vec<String>),
    /// Hand over what this plan has written in memory, for another user's agent on the same host.
    TakeOverlay,
    /// Go on from what another user's agent has written in memory.
    PutOverlay(#[serde(with = "bytes")] Vec<u8>),
    /// In a plan: what a path will hold, or anything that is missing, is not known from now on.
    LeaveOpen {
        /// The path, as a task names it. Where it ends with `/`, that goes for all that is missing below it too.
        path: Option<String>,
        /// What decides about it, as a noun.
        why: String,
    },
    /// In a plan: this task runs or not. What it would make may be there from now on.
    MayRun {
        /// The task.
        request: Box<Request>,
        /// What it is, as a noun.
        what: String,
    },
    /// These handlers have run: they are owed no longer.
    Settle(Vec<PendingHandler>),
    /// Keep other runs from changing this host until the agent ends.
    Lock(RunIdentity),
    /// The run is over: write down what it declared here.
    Close {
        /// The run.
        run: Run,
        /// Whether it ended well everywhere, so that there is nothing to resume.
        well: bool,
    },
    /// Every host has written down that the run ended well: what was kept to resume it can go.
    Forget,
    /// What a step came to stands, though it failed: the run goes on.
    Stand(Box<Step>),
    /// Tell which runs of a project broke off here.
    FindBroken(String),
    /// Tell what has become of a guard.
    LookAtGuard {
        /// Its name.
        id: String,
        /// Whether the changes that it guards may stay.
        disarm: bool,
    },
    /// Have the firewall that the run of this name has turned on let ssh in.
    LetIn(String),
    /// Tell whether the firewall would refuse new logins, were this plan carried out.
    WouldShut,
    /// Put back what the run of this name has changed of who gets in.
    PutBack(String),
    /// Tell what is no longer declared here, were this run over. For `Run::default()`, tell only all [`names`](Undeclared::names) under
    /// which the ledger has tasks.
    FindUndeclared(Run),
    /// Write down that a saved plan is applied, which must not be done twice.
    UsePlan {
        /// What tells it from others.
        plan: String,
        /// The run that applies it.
        run: String,
        /// When.
        when: String,
        /// Who does.
        by: String,
    },
    /// Tell how a saved plan was applied here.
    FindPlan(String),
    /// Write down that all of a saved plan was done, on every host that it is for.
    FinishPlan(String),
    /// Give a project another name in the ledger, or forget it.
    RenameProject {
        /// The project.
        project: String,
        /// Its new name; none where it is gone.
        to: Option<String>,
    },
    /// Tell what is managed here.
    ReadLedger,
    /// Begin nothing more that was asked ahead of its turn.
    Hold,
    /// The run that has locked this host is still there.
    Beat,
    /// End: nothing follows.
    Stop,
}

/// The largest content that is sent together with others, in bytes.
pub const SMALL: u64 = 64 << 10;

/// A whole small content.
#[derive(Debug, Clone, Serialize, Deserialize)]
pub struct SmallBlob {
    /// Its digest in hex.
    pub hash: String,
    /// The bytes.
    #[serde(with = "bytes")]
    pub data: Vec<u8>,
}

/// What an installed package holds outside `/usr`.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct PackageFiles {
    /// The package.
    pub name: String,
    /// Its files and folders.
    pub paths: Vec<String>,
}

/// What an agent tells `engine`.
#[derive(Debug, Clone, Serialize, Deserialize)]
pub enum FromAgent {
    /// First message: the agent is up.
    Hello {
        /// [`VERSION`] of the agent.
        version: String,
        /// Who it runs as.
        user: String,
        /// Handlers that earlier runs notified as this user, and that have not run.
        #[serde(default)]
        owed: Vec<PendingHandler>,
        /// What tells its files from those of other machines.
        #[serde(default)]
        tree: String,
        /// What came of the claim that it was started with.
        #[serde(default)]
        claimed: Option<LockAnswer>,
        /// What the user should know of what is kept there.
        #[serde(default)]
        notices: Vec<String>,
    },
    /// A module is done.
    Done(Response),
    /// The agent ends because of an error of its own. The module at work fails, and what else was asked for has not been begun.
    BreaksOff,
    /// The module needs content.
    NeedBlob {
        /// Its digest in hex.
        hash: String,
        /// If it has more bytes than these, only their number is wanted.
        most: u64,
    },
    /// The module needs several contents, each no larger than [`SMALL`]: their digests in hex.
    NeedSmallBlobs(Vec<String>),
    /// A plan installs these packages, and nothing on this host tells what they hold: another host may have them.
    NeedPackageFiles(Vec<String>),
    /// Answer to `FindPackageFiles`.
    PackageFiles(Vec<PackageFiles>),
    /// A module that plans has found so many changes that some of them are told before it is done.
    Changes {
        /// The request's.
        id: u64,
        /// How many were told before that still count.
        after: usize,
        /// The changes.
        changes: Vec<Change>,
    },
    /// Answer to `Close`: why it could not be written down.
    Closed(Option<String>),
    /// Answer to `FindBroken`.
    Broken(Vec<String>),
    /// Answer to `LookAtGuard` and `PutBack`.
    Guard(RollbackState),
    /// Answer to `LetIn`: the port and the firewall.
    LetIn(Option<String>),
    /// Answer to `WouldShut`: what would refuse what.
    WouldShut(Option<String>),
    /// Answer to `Lock`.
    Locked(LockAnswer),
    /// Answer to `ReadLedger`.
    Ledger {
        /// What is managed as the agent's user.
        ledger: Ledger,
        /// Whether root keeps a ledger there too, which this user may not read.
        roots: bool,
        /// Where it is and why it cannot be read.
        damaged: Option<String>,
    },
    /// Answer to `UsePlan`: when another run applied it and who did, or why that cannot be told.
    PlanUsed(Result<Option<String>, String>),
    /// Answer to `FindPlan`: nothing where it was not, or why that cannot be told.
    PlanFound(Result<Option<PlanUse>, String>),
    /// Answer to `RenameProject`: how many tasks it had here, or why that cannot be written down.
    ProjectRenamed(Result<usize, String>),
    /// Answer to `FindUndeclared`.
    Undeclared(Undeclared),
    /// Answer to `TakeOverlay`.
    Overlay(#[serde(with = "bytes")] Vec<u8>),
}

#[doc(hidden)]
pub use QueuePosition as Turn;

#[doc(hidden)]
pub use RollbackTimer as Guard;

/// What a step came to before its run broke off.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub struct Earlier {
    /// Whether it was finished; else it had begun to change something.
    pub finished: bool,
    /// Whether it changed anything then.
    pub changed: bool,
    /// Whether the run went on although it failed.
    pub stands: bool,
}

/// What a project no longer declares for a host, as one user keeps it there.
#[derive(Debug, Clone, Default, Serialize, Deserialize)]
pub struct Undeclared {
    /// The user.
    pub user: String,
    /// The tasks, in the order in which they were declared.
    pub tasks: Vec<Task>,
    /// What others still declare of the same, and who does.
    pub others: Vec<(Resource, String)>,
    /// How many resources the project has there in all.
    pub managed: usize,
    /// What of it is still there, though nothing declares it.
    #[serde(default)]
    pub left: Vec<Resource>,
    /// What stays in any case: another project that is called the same may have declared it.
    #[serde(default)]
    pub doubtful: Vec<Resource>,
    /// How many tasks stood under the project's own name before this run.
    #[serde(default)]
    pub known: usize,
    /// Under which other names the host knows what the run declares.
    #[serde(default)]
    pub names: Vec<Known>,
    /// Whether root keeps a ledger there too, which this user may not read.
    pub roots: bool,
    /// Where the ledger is and why it cannot be read.
    #[serde(default)]
    pub damaged: Option<String>,
}

/// How a saved plan was applied, as a host remembers it.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct PlanUse {
    /// When it began: RFC 3339, UTC.
    pub when: String,
    /// Who did it; empty where nobody said so.
    pub by: String,
    /// Whether all of it was done, on every host that it is for.
    pub whole: bool,
}

#[doc(hidden)]
pub use RunIdentity as Claim;

/// A run that changes hosts, as it tells others of itself.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct RunIdentity {
    /// Its name.
    pub run: String,
    /// For which project.
    pub project: String,
    /// Who runs it where: `user@machine`.
    pub by: String,
    /// When it began: RFC 3339, UTC.
    pub since: String,
}

impl RunIdentity {
    /// Encodes the identity as URL-safe Base64 of its JSON, which needs no quoting on a command line.
    pub fn to_word(&self) -> String {
        // Texts alone always have a form in JSON.
        URL_SAFE_NO_PAD.encode(serde_json::to_vec(self).unwrap_or_default())
    }

    /// Decodes an identity from `to_word`; `None` if the word is malformed.
    pub fn of_word(word: &str) -> Option<RunIdentity> {
        serde_json::from_slice(&URL_SAFE_NO_PAD.decode(word).ok()?).ok()
    }
}

#[doc(hidden)]
pub use LockAnswer as Claimed;

/// What came of a claim.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct LockAnswer {
    /// The run that changes the host, if that is another.
    pub holder: Option<RunIdentity>,
    /// Why other runs will not see this one.
    pub trouble: Option<String>,
    /// The program that comes to its end there, though the run that began it is gone.
    #[serde(default)]
    pub doing: Option<String>,
    /// The handlers that earlier runs owe: known for sure once nobody else changes the host.
    #[serde(default)]
    pub owed: Vec<PendingHandler>,
    /// What the user should know of what is kept there.
    #[serde(default)]
    pub notices: Vec<String>,
}

#[doc(hidden)]
pub use PendingHandler as Owed;

/// A handler that was notified for a host of a play.
#[derive(Debug, Clone, PartialEq, Eq, Hash, Serialize, Deserialize)]
pub struct PendingHandler {
    /// The host, by its name in the inventory.
    pub host: String,
    /// The play's name.
    pub play: String,
    /// The name or topic that was notified.
    pub handler: String,
    /// The run whose steps tell of it, so that who resumes that run is notified again; empty where none do.
    #[serde(default)]
    pub run: String,
}

/// The answer to a [`Request`].
#[derive(Debug, Clone, Default, Serialize, Deserialize)]
pub struct Response {
    /// The request's.
    pub id: u64,
    /// How it ended.
    pub status: Status,
    /// Return values by Ansible's names.
    pub returns: Map,
    /// What changed, or would change.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub changes: Vec<Change>,
    /// Things the user should know.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub warnings: Vec<String>,
    /// What stays of a task that was undone.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub kept: Vec<RetainedResource>,
    /// Whether something changed that decides who gets in.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub access: bool,
    /// Whether the host puts back what changed, unless it is told not to.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub guarded: bool,
    /// Which of the resources that were asked for the task is for.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub met: Vec<Named>,
    /// That it was done or begun before; `changes` are what had to be done now.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub earlier: Option<Earlier>,
}

/// How a module ended.
#[derive(Debug, Clone, Default, Serialize, Deserialize)]
pub enum Status {
    /// Done.
    #[default]
    Done,
    /// Done; by its own conditions there was nothing to do.
    Skipped,
    /// Failed.
    Failed(Failure),
    /// Cannot be told before apply; the text says what it depends on.
    Unknown(String),
    /// It was not begun: something before it has failed.
    Refused,
}

#[doc(hidden)]
pub use RetainedResource as Kept;

/// A resource that stays.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct RetainedResource {
    /// Which.
    pub resource: Resource,
    /// Why.
    pub why: String,
    /// Whether the ledger gives it up: nothing will change that it stays.
    pub given_up: bool,
}

#[doc(hidden)]
pub use RollbackState as Guarded;

/// What has become of a guard.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub enum RollbackState {
    /// It is armed.
    Armed,
    /// It was disarmed: the changes stay.
    Disarmed,
    /// Its time was over: these resources are as they were before.
    PutBack(Vec<String>),
}
