//! A Raft member: elections, log replication and membership checks.
//!
//! It follows Raft's rules: one vote per term, the most up-to-date log wins, an entry is committed
//! once a majority of voters has it, and a leader that cannot reach a majority steps down.
//! Membership changes go through the log, one at a time.

use crate::agreed::{Agreed, Change};
use crate::home::{Entry, Ledger, State};
use crate::wire::{self, Answer, Cluster, Message};
use stand_ins::geth_key::Enode;
use stand_ins::links::{lock, random};
use std::collections::{BTreeMap, BTreeSet};
use std::net::TcpListener;
use std::sync::{Arc, Mutex, MutexGuard};
use std::thread;
use std::time::{Duration, Instant, SystemTime, UNIX_EPOCH};

const TICK: Duration = Duration::from_millis(50);
/// The minimum time without a heartbeat before an election starts.
const ELECTION_TIMEOUT: Duration = Duration::from_millis(600);
/// How long a joining node waits to be contacted by the cluster.
const JOIN_TIMEOUT: Duration = Duration::from_secs(10);
/// How long a change may take to be committed.
const COMMIT_TIMEOUT: Duration = Duration::from_secs(5);
/// The maximum number of entries per message.
const MAX_BATCH_ENTRIES: usize = 500;

#[derive(Debug, Clone, Copy, PartialEq)]
pub(crate) enum Role {
    Follower,
    Candidate,
    Leader,
}

/// The member's mutable state.
pub(crate) struct RaftState {
    pub(crate) agreed: Agreed,
    pub(crate) role: Role,
    pub(crate) leader: Option<u16>,
    pub(crate) pool: Vec<String>,
    state: State,
    log: Vec<Entry>,
    heard: Instant,
    election_timeout: Duration,
    /// Per member: its log length, when it last responded, and whether a message is in flight.
    has: BTreeMap<u16, usize>,
    answered: BTreeMap<u16, Instant>,
    busy: BTreeSet<u16>,
    /// Removed members that are still being notified of their removal.
    leaving: BTreeMap<u16, (Enode, Instant)>,
    refused_by: BTreeSet<u16>,
    minted: Instant,
}

/// One member.
pub(crate) struct Raft {
    pub(crate) id: u16,
    genesis: String,
    enode: Enode,
    block_time: Duration,
    ledger: Ledger,
    now: Mutex<RaftState>,
}

/// The parameters with which a node starts or joins its cluster.
pub(crate) struct Start {
    pub(crate) enode: Enode,
    pub(crate) genesis: String,
    pub(crate) list: Vec<String>,
    pub(crate) joins: Option<u16>,
    pub(crate) block_time: Duration,
}

fn exit_with_error(why: &str) -> ! {
    eprintln!("Fatal: {why}");
    std::process::exit(1)
}

fn random_election_timeout() -> Duration {
    let more = random::<2>().map_or(0, |b| u64::from(u16::from_le_bytes(b)) % 600);
    ELECTION_TIMEOUT + Duration::from_millis(more)
}

/// Returns a new member's initial state: its ID and its cluster's initial node list.
fn initial_state(start: &Start) -> Result<State, String> {
    if let Some(raft_id) = start.joins {
        return Ok(State { raft_id, ..State::default() });
    }
    let enodes =
        start.list.iter().map(|text| text.parse::<Enode>()).collect::<Result<Vec<_>, _>>()?;
    let place = enodes.iter().position(|e| e.id == start.enode.id);
    let place = place.ok_or("failed to find this node's enode in static-nodes.json; a node that joins needs --raftjoinexisting")?;
    let raft_id = u16::try_from(place + 1).map_err(|_| "too many enodes")?;
    Ok(State { raft_id, initial: start.list.clone(), ..State::default() })
}

impl Raft {
    pub(crate) fn open(start: Start, ledger: Ledger) -> Result<Raft, String> {
        let words = |e: crate::Error| e.to_string();
        let (state, log) = match ledger.read().map_err(words)? {
            Some((state, _)) if start.joins.is_some_and(|id| id != state.raft_id) => {
                return Err(format!(
                    "this node is {} already: --raftjoinexisting names another id",
                    state.raft_id
                ));
            }
            Some(kept) => kept,
            None => (initial_state(&start)?, Vec::new()),
        };
        ledger.save(&state).and_then(|()| ledger.write_from(&log, 0, true)).map_err(words)?;
        let mut agreed = Agreed::new(&state.initial, &start.genesis)?;
        log.iter().take(state.commit).for_each(|entry| agreed.apply(&entry.change));
        if agreed.removed.contains(&state.raft_id) {
            return Err(format!(
                "raft id {} was removed from the cluster; ids are never used again",
                state.raft_id
            ));
        }
        let now = RaftState {
            agreed,
            role: Role::Follower,
            leader: None,
            pool: Vec::new(),
            log,
            heard: Instant::now(),
            election_timeout: random_election_timeout(),
            has: BTreeMap::new(),
            answered: BTreeMap::new(),
            busy: BTreeSet::new(),
            leaving: BTreeMap::new(),
            refused_by: BTreeSet::new(),
            minted: Instant::now(),
            state,
        };
        let id = now.state.raft_id;
        Ok(Raft {
            id,
            genesis: start.genesis,
            enode: start.enode,
            block_time: start.block_time,
            ledger,
            now: Mutex::new(now),
        })
    }

    pub(crate) fn now(&self) -> MutexGuard<'_, RaftState> {
        lock(&self.now)
    }

    pub(crate) fn run(self: &Arc<Self>, listener: TcpListener) {
        let raft = Arc::clone(self);
        thread::spawn(move || wire::serve(&listener, &raft));
        let began = Instant::now();
        loop {
            thread::sleep(TICK);
            let mut now = self.now();
            if now.state.initial.is_empty() && began.elapsed() > JOIN_TIMEOUT {
                exit_with_error(
                    "no cluster member has connected: was this node added by raft_addPeer, and is its id right?",
                );
            }
            if now.role == Role::Leader {
                self.lead(&mut now);
            } else if now.agreed.voters().contains(&self.id)
                && now.heard.elapsed() > now.election_timeout
            {
                self.start_election(&mut now);
            }
            self.forward_transactions(&mut now);
        }
    }

    fn save(&self, now: &RaftState) {
        if let Err(error) = self.ledger.save(&now.state) {
            exit_with_error(&error.to_string());
        }
    }

    fn cluster(&self, now: &RaftState) -> Cluster {
        Cluster { genesis: self.genesis.clone(), initial: now.state.initial.clone() }
    }

    /// Starts an election by requesting votes from all voters.
    fn start_election(self: &Arc<Self>, now: &mut RaftState) {
        now.state.term += 1;
        now.state.voted = Some(self.id);
        (now.role, now.leader, now.heard, now.election_timeout) =
            (Role::Candidate, None, Instant::now(), random_election_timeout());
        self.save(now);
        let (term, last) = (now.state.term, now.log.len());
        let last_term = now.log.last().map_or(0, |e| e.term);
        let message =
            Message::Vote { cluster: self.cluster(now), term, from: self.id, last, last_term };
        let votes = Arc::new(Mutex::new(BTreeSet::from([self.id])));
        self.count(now, term, &votes);
        for id in now.agreed.voters().into_iter().filter(|id| *id != self.id) {
            let (raft, votes, message) = (Arc::clone(self), Arc::clone(&votes), message.clone());
            let enode = now.agreed.members[&id].enode.clone();
            thread::spawn(move || {
                let Some(answer) = wire::ask(&enode, &message) else { return };
                let mut now = raft.now();
                raft.handle_response(&mut now, id, &answer);
                if answer.agrees {
                    lock(&votes).insert(id);
                    raft.count(&mut now, term, &votes);
                }
            });
        }
    }

    /// Makes this member the leader if it is still a candidate in `term` and has a majority of
    /// votes.
    fn count(&self, now: &mut RaftState, term: u64, votes: &Mutex<BTreeSet<u16>>) {
        let voters = now.agreed.voters();
        let won = voters.iter().filter(|id| lock(votes).contains(id)).count() * 2 > voters.len();
        if won && now.state.term == term && now.role == Role::Candidate {
            println!("{} leads term {term}", self.id);
            (now.role, now.leader) = (Role::Leader, Some(self.id));
            now.has = BTreeMap::new();
            now.answered = voters.iter().map(|id| (*id, Instant::now())).collect();
            self.append(now, Change::Lead);
        }
    }

    /// Handles what is common to all responses: rejections and newer terms.
    fn handle_response(&self, now: &mut RaftState, from: u16, answer: &Answer) {
        if let Some(why) = &answer.refused {
            println!("{from} refused: {why}");
            now.refused_by.insert(from);
            // If half of the members reject this node's list, genesis or history, this node is the
            // misconfigured one.
            if now.state.commit == 0 && now.refused_by.len() * 2 >= now.agreed.members.len() {
                exit_with_error(why);
            }
            if why.contains("was removed") {
                exit_with_error(why);
            }
        }
        if answer.term > now.state.term {
            self.follow(now, answer.term, None);
        }
    }

    fn follow(&self, now: &mut RaftState, term: u64, leader: Option<u16>) {
        if term > now.state.term {
            (now.state.term, now.state.voted) = (term, None);
            self.save(now);
        }
        (now.role, now.leader) = (Role::Follower, leader);
    }

    fn append(&self, now: &mut RaftState, change: Change) {
        now.log.push(Entry { term: now.state.term, change });
        if let Err(error) = self.ledger.write_from(&now.log, now.log.len() - 1, false) {
            exit_with_error(&error.to_string());
        }
        self.confirm(now);
    }

    /// Commits the entries that a majority has.
    fn confirm(&self, now: &mut RaftState) {
        let voters = now.agreed.voters();
        let own = now.log.len();
        let mut has: Vec<usize> = voters
            .iter()
            .map(|id| if *id == self.id { own } else { now.has.get(id).copied().unwrap_or(0) })
            .collect();
        has.sort_unstable();
        let by_majority = has[(has.len() - 1) / 2];
        if by_majority > now.state.commit && now.log[by_majority - 1].term == now.state.term {
            self.commit(now, by_majority);
        }
    }

    /// Applies the log's entries up to the length `to`. Exits the process if they remove this
    /// member or give its ID to another node.
    fn commit(&self, now: &mut RaftState, to: usize) {
        for index in now.state.commit..to {
            let change = now.log[index].change.clone();
            if let Change::Remove { raft_id } = change
                && let Some(member) = now.agreed.members.get(&raft_id)
            {
                now.leaving.insert(raft_id, (member.enode.clone(), Instant::now()));
            }
            now.agreed.apply(&change);
        }
        now.state.commit = to;
        self.save(now);
        let own = now.agreed.members.get(&self.id);
        if own.is_some_and(|m| m.enode.id != self.enode.id) {
            exit_with_error(&format!("raft id {} is another node's", self.id));
        }
        if now.agreed.removed.contains(&self.id) {
            // Delay the exit, so that the other members are notified first.
            let why = format!("raft id {} was removed from the cluster", self.id);
            thread::spawn(move || {
                thread::sleep(Duration::from_secs(1));
                exit_with_error(&why)
            });
        }
    }

    /// Does the leader's periodic work: steps down if it has lost its majority, creates a block if
    /// one is due, and sends entries to the other members.
    fn lead(self: &Arc<Self>, now: &mut RaftState) {
        let voters = now.agreed.voters();
        let near = |id: &&u16| {
            **id == self.id
                || now.answered.get(*id).is_some_and(|at| at.elapsed() < ELECTION_TIMEOUT * 2)
        };
        if voters.iter().filter(near).count() * 2 <= voters.len() {
            println!("{} cannot reach a majority", self.id);
            (now.heard, now.election_timeout) = (Instant::now(), random_election_timeout());
            return self.follow(now, now.state.term, None);
        }
        if !now.pool.is_empty() && now.minted.elapsed() >= self.block_time {
            let transactions = std::mem::take(&mut now.pool);
            let time = SystemTime::now().duration_since(UNIX_EPOCH).map_or(0, |t| t.as_secs());
            now.minted = Instant::now();
            self.append(now, Change::Block { transactions, time });
        }
        now.leaving.retain(|_, (_, since)| since.elapsed() < Duration::from_secs(3));
        let members = now.agreed.members.iter().map(|(id, m)| (*id, m.enode.clone()));
        let all: Vec<(u16, Enode)> =
            members.chain(now.leaving.iter().map(|(id, (e, _))| (*id, e.clone()))).collect();
        for (id, enode) in all {
            if id != self.id && now.busy.insert(id) {
                self.send_entries(now, id, enode);
            }
        }
    }

    fn send_entries(self: &Arc<Self>, now: &RaftState, id: u16, enode: Enode) {
        let before = now.has.get(&id).copied().unwrap_or(0).min(now.log.len());
        let entries = now.log[before..].iter().take(MAX_BATCH_ENTRIES).cloned().collect();
        let before_term = if before == 0 { 0 } else { now.log[before - 1].term };
        let (term, commit) = (now.state.term, now.state.commit);
        let message = Message::Append {
            cluster: self.cluster(now),
            term,
            from: self.id,
            to: id,
            before,
            before_term,
            entries,
            commit,
        };
        let raft = Arc::clone(self);
        thread::spawn(move || {
            let answer = wire::ask(&enode, &message);
            let mut now = raft.now();
            now.busy.remove(&id);
            let Some(answer) = answer else { return };
            raft.handle_response(&mut now, id, &answer);
            if now.role != Role::Leader || now.state.term != term || answer.refused.is_some() {
                return;
            }
            now.answered.insert(id, Instant::now());
            now.has.insert(id, answer.has);
            if answer.agrees {
                raft.confirm(&mut now);
            }
        });
    }

    /// Forwards pending transactions to the leader.
    fn forward_transactions(self: &Arc<Self>, now: &mut RaftState) {
        let leader =
            now.leader.filter(|id| *id != self.id).and_then(|id| now.agreed.members.get(&id));
        let Some(enode) = leader.map(|m| m.enode.clone()).filter(|_| !now.pool.is_empty()) else {
            return;
        };
        let transactions = std::mem::take(&mut now.pool);
        let raft = Arc::clone(self);
        thread::spawn(move || {
            if wire::ask(&enode, &Message::Pool { transactions: transactions.clone() })
                .is_none_or(|answer| !answer.agrees)
            {
                raft.now().pool.extend(transactions);
            }
        });
    }

    /// Commits a membership change through the leader and returns the affected member's ID.
    pub(crate) fn propose(&self, change: Change) -> Result<u16, String> {
        let leader = {
            let now = self.now();
            let id = now.leader.ok_or("no leader is currently elected")?;
            if id == self.id { None } else { now.agreed.members.get(&id).map(|m| m.enode.clone()) }
        };
        let Some(enode) = leader else { return self.commit_as_leader(change) };
        let answer =
            wire::ask(&enode, &Message::Propose { change }).ok_or("the leader does not answer")?;
        answer.refused.map_or(Ok(answer.raft_id), Err)
    }

    fn commit_as_leader(&self, change: Change) -> Result<u16, String> {
        let (index, term, id) = {
            let mut now = self.now();
            let open = &now.log[now.state.commit..];
            if now.role != Role::Leader
                || open.iter().any(|e| !matches!(e.change, Change::Block { .. }))
            {
                return Err("another change is under way: try again".into());
            }
            let change = now.agreed.checked(change)?;
            let (Change::Add { raft_id, .. }
            | Change::Promote { raft_id }
            | Change::Remove { raft_id }) = change
            else {
                return Err("this is not a membership change".into());
            };
            self.append(&mut now, change);
            (now.log.len(), now.state.term, raft_id)
        };
        let end = Instant::now() + COMMIT_TIMEOUT;
        while Instant::now() < end {
            let now = self.now();
            if now.state.commit >= index && now.log[index - 1].term == term {
                return Ok(id);
            }
            drop(now);
            thread::sleep(TICK);
        }
        Err("no majority confirmed it in time; it may still happen".into())
    }

    /// Handles a message from another member.
    pub(crate) fn answer(&self, message: Message) -> Answer {
        if let Message::Propose { change } = message {
            return match self.commit_as_leader(change) {
                Ok(raft_id) => Answer { agrees: true, raft_id, ..Answer::default() },
                Err(why) => Answer { refused: Some(why), ..Answer::default() },
            };
        }
        let mut now = self.now();
        let result = match message {
            Message::Vote { cluster, term, from, last, last_term } => self
                .accepts(&mut now, &cluster, from)
                .map(|()| self.vote(&mut now, term, from, (last_term, last))),
            Message::Append { cluster, term, from, to, before, before_term, entries, commit } => {
                if to == self.id {
                    self.accepts(&mut now, &cluster, from).map(|()| {
                        self.take(&mut now, (term, from), (before, before_term), entries, commit)
                    })
                } else {
                    exit_with_error(&format!(
                        "the cluster added this node as {to}, but it was started as {}",
                        self.id
                    ))
                }
            }
            Message::Pool { transactions } => {
                now.pool.extend(transactions);
                Ok(true)
            }
            Message::Propose { .. } => Ok(false),
        };
        let (agrees, refused) =
            result.map_or_else(|why| (false, Some(why)), |agrees| (agrees, None));
        Answer { term: now.state.term, agrees, refused, has: now.log.len(), raft_id: 0 }
    }

    /// Checks that the sender belongs to the same cluster and has not been removed.
    fn accepts(&self, now: &mut RaftState, cluster: &Cluster, from: u16) -> Result<(), String> {
        if cluster.genesis != self.genesis {
            return Err(format!("{} has another genesis", self.id));
        }
        if now.state.initial.is_empty() {
            now.agreed = Agreed::new(&cluster.initial, &self.genesis)?;
            now.state.initial.clone_from(&cluster.initial);
        }
        if cluster.initial != now.state.initial {
            return Err(format!(
                "the list of static-nodes.json, or its order, differs on {}",
                self.id
            ));
        }
        if now.agreed.removed.contains(&from) {
            return Err(format!(
                "raft id {from} was removed from the cluster; ids are never used again"
            ));
        }
        Ok(())
    }

    /// Handles a vote request and returns whether the vote is granted. `candidate_log` is the last
    /// term and the length of the candidate's log.
    fn vote(&self, now: &mut RaftState, term: u64, from: u16, theirs: (u64, usize)) -> bool {
        let led = now.leader.is_some()
            && (now.role == Role::Leader || now.heard.elapsed() < ELECTION_TIMEOUT);
        if led || term < now.state.term {
            return false;
        }
        self.follow(now, term, None);
        let own = (now.log.last().map_or(0, |e| e.term), now.log.len());
        let free = now.state.voted.is_none_or(|id| id == from);
        if free && theirs >= own {
            now.state.voted = Some(from);
            now.heard = Instant::now();
            self.save(now);
            return true;
        }
        false
    }

    /// Handles Raft's AppendEntries request and returns whether it is accepted. `leader` is the
    /// sender's term and ID, and `before` is the index and term of the entry that precedes
    /// `entries`.
    fn take(
        &self,
        now: &mut RaftState,
        leader: (u64, u16),
        before: (usize, u64),
        entries: Vec<Entry>,
        commit: usize,
    ) -> bool {
        let ((term, from), (before, before_term)) = (leader, before);
        if term < now.state.term {
            return false;
        }
        self.follow(now, term, Some(from));
        now.heard = Instant::now();
        let fits = before == 0 || now.log.get(before - 1).is_some_and(|e| e.term == before_term);
        if !fits {
            // Uncommitted entries may be wrong, so drop them and let the leader resend from the
            // commit index.
            let keep = now.state.commit;
            self.replace(now, keep, Vec::new());
            return false;
        }
        let known = entries
            .iter()
            .zip(&now.log[before..])
            .take_while(|(new, old)| new.term == old.term)
            .count();
        if known < entries.len() {
            self.replace(now, before + known, entries.into_iter().skip(known).collect());
        }
        let to = commit.min(now.log.len());
        if to > now.state.commit {
            self.commit(now, to);
        }
        true
    }

    /// Replaces everything after the first `keep` entries with `entries`.
    fn replace(&self, now: &mut RaftState, keep: usize, entries: Vec<Entry>) {
        let replaces = keep < now.log.len();
        now.log.truncate(keep);
        now.log.extend(entries);
        if let Err(error) = self.ledger.write_from(&now.log, keep, replaces) {
            exit_with_error(&error.to_string());
        }
    }
}
