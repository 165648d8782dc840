//! A Raft member: elections, log replication and membership checks.
//!
//! It follows Raft's rules: one vote per term, the most up-to-date log wins, an entry is committed
//! once a majority of voters has it. As in GoQuorum, a leader that is cut off keeps its role.
//! Membership changes go through the log, one at a time. As in GoQuorum, the caller gets an answer
//! before a change is committed, and the leader silently drops a change while another is pending.

use crate::datadir::{Entry, State, Storage};
use crate::replicated::{Change, ReplicatedState};
use crate::wire::{self, Cluster, Message, Response};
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
/// How long the leader holds a proposed change, so that a fast network hides no race from a test.
const PROPOSAL_DELAY: Duration = Duration::from_millis(500);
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
    pub(crate) replicated: ReplicatedState,
    pub(crate) role: Role,
    pub(crate) leader: Option<u16>,
    pub(crate) pending_transactions: Vec<String>,
    persistent: State,
    log: Vec<Entry>,
    election_timer_start: Instant,
    election_timeout: Duration,
    /// Per member: its log length, and whether a message is in flight.
    log_lengths: BTreeMap<u16, usize>,
    in_flight: BTreeSet<u16>,
    /// Removed members that are still being notified of their removal.
    leaving: BTreeMap<u16, (Enode, Instant)>,
    /// The membership change that the leader has accepted but not yet appended, and since when.
    proposal: Option<(Change, Instant)>,
    refused_by: BTreeSet<u16>,
    last_block_at: Instant,
}

/// One member.
pub(crate) struct Raft {
    pub(crate) id: u16,
    genesis: String,
    enode: Enode,
    block_time: Duration,
    storage: Storage,
    state: Mutex<RaftState>,
}

/// The parameters with which a node starts or joins its cluster.
pub(crate) struct StartOptions {
    pub(crate) enode: Enode,
    pub(crate) genesis: String,
    pub(crate) static_nodes: Vec<String>,
    pub(crate) join_as: Option<u16>,
    pub(crate) block_time: Duration,
}

fn exit_with_error(why: &str) -> ! {
    eprintln!("Fatal: {why}");
    std::process::exit(1)
}

fn random_election_timeout() -> Duration {
    let jitter_ms = random::<2>().map_or(0, |b| u64::from(u16::from_le_bytes(b)) % 600);
    ELECTION_TIMEOUT + Duration::from_millis(jitter_ms)
}

/// Returns a new member's initial state: its ID and its cluster's initial node list.
fn initial_state(start: &StartOptions) -> Result<State, String> {
    if let Some(raft_id) = start.join_as {
        return Ok(State { raft_id, ..State::default() });
    }
    let enodes = start
        .static_nodes
        .iter()
        .map(|text| text.parse::<Enode>())
        .collect::<Result<Vec<_>, _>>()?;
    let index = enodes.iter().position(|e| e.id == start.enode.id);
    let index = index.ok_or("failed to find this node's enode in static-nodes.json; a node that joins needs --raftjoinexisting")?;
    let raft_id = u16::try_from(index + 1).map_err(|_| "too many enodes")?;
    Ok(State { raft_id, initial: start.static_nodes.clone(), ..State::default() })
}

impl RaftState {
    /// Accepts a membership change, unless this member does not lead, another change is pending or
    /// no voter would remain. Returns whether it was accepted.
    fn accept_proposal(&mut self, change: Change) -> bool {
        let uncommitted = &self.log[self.persistent.commit..];
        let is_busy = self.proposal.is_some()
            || uncommitted.iter().any(|entry| !matches!(entry.change, Change::Block { .. }));
        let removes_last_voter =
            matches!(change, Change::Remove { raft_id } if self.replicated.voters() == [raft_id]);
        if self.role != Role::Leader || is_busy || removes_last_voter {
            println!("dropped the proposal {change:?}");
            return false;
        }
        self.proposal = Some((change, Instant::now()));
        true
    }
}

impl Raft {
    pub(crate) fn open(start: StartOptions, storage: Storage) -> Result<Raft, String> {
        let to_message = |e: crate::Error| e.to_string();
        let (persistent, log) = match storage.read().map_err(to_message)? {
            Some((state, _)) if start.join_as.is_some_and(|id| id != state.raft_id) => {
                return Err(format!(
                    "this node is {} already: --raftjoinexisting names another id",
                    state.raft_id
                ));
            }
            Some(stored) => stored,
            None => (initial_state(&start)?, Vec::new()),
        };
        storage
            .save(&persistent)
            .and_then(|()| storage.write_from(&log, 0, true))
            .map_err(to_message)?;
        let mut replicated = ReplicatedState::new(&persistent.initial, &start.genesis)?;
        log.iter().take(persistent.commit).for_each(|entry| replicated.apply(&entry.change));
        let stored_blocks = storage.height().map_err(to_message)? + 1;
        replicated.has_lost_blocks = stored_blocks < replicated.blocks.len();
        replicated.blocks.truncate(stored_blocks);
        let raft_state = RaftState {
            replicated,
            role: Role::Follower,
            leader: None,
            pending_transactions: Vec::new(),
            log,
            election_timer_start: Instant::now(),
            election_timeout: random_election_timeout(),
            log_lengths: BTreeMap::new(),
            in_flight: BTreeSet::new(),
            leaving: BTreeMap::new(),
            proposal: None,
            refused_by: BTreeSet::new(),
            last_block_at: Instant::now(),
            persistent,
        };
        let id = raft_state.persistent.raft_id;
        Ok(Raft {
            id,
            genesis: start.genesis,
            enode: start.enode,
            block_time: start.block_time,
            storage,
            state: Mutex::new(raft_state),
        })
    }

    pub(crate) fn lock_state(&self) -> MutexGuard<'_, RaftState> {
        lock(&self.state)
    }

    pub(crate) fn run(self: &Arc<Self>, listener: TcpListener) {
        let raft = Arc::clone(self);
        thread::spawn(move || wire::serve(&listener, &raft));
        let began = Instant::now();
        loop {
            thread::sleep(TICK);
            let mut state = self.lock_state();
            if state.persistent.initial.is_empty() && began.elapsed() > JOIN_TIMEOUT {
                exit_with_error(
                    "no cluster member has connected: was this node added by raft_addPeer, and is its id right?",
                );
            }
            if state.role == Role::Leader {
                self.leader_tick(&mut state);
            } else if state.replicated.voters().contains(&self.id)
                && state.election_timer_start.elapsed() > state.election_timeout
            {
                self.start_election(&mut state);
            }
            self.forward_transactions(&mut state);
        }
    }

    fn save(&self, state: &RaftState) {
        if let Err(error) = self.storage.save(&state.persistent) {
            exit_with_error(&error.to_string());
        }
    }

    fn cluster(&self, state: &RaftState) -> Cluster {
        Cluster { genesis: self.genesis.clone(), initial: state.persistent.initial.clone() }
    }

    /// Starts an election by requesting votes from all voters.
    fn start_election(self: &Arc<Self>, state: &mut RaftState) {
        state.persistent.term += 1;
        state.persistent.voted = Some(self.id);
        (state.role, state.leader, state.election_timer_start, state.election_timeout) =
            (Role::Candidate, None, Instant::now(), random_election_timeout());
        self.save(state);
        let (term, last) = (state.persistent.term, state.log.len());
        let last_term = state.log.last().map_or(0, |e| e.term);
        let message =
            Message::Vote { cluster: self.cluster(state), term, from: self.id, last, last_term };
        let votes = Arc::new(Mutex::new(BTreeSet::from([self.id])));
        self.tally_votes(state, term, &votes);
        for id in state.replicated.voters().into_iter().filter(|id| *id != self.id) {
            let (raft, votes, message) = (Arc::clone(self), Arc::clone(&votes), message.clone());
            let enode = state.replicated.members[&id].enode.clone();
            thread::spawn(move || {
                let Some(response) = wire::send_request(&enode, &message) else { return };
                let mut state = raft.lock_state();
                raft.handle_response(&mut state, id, &response);
                if response.agrees {
                    lock(&votes).insert(id);
                    raft.tally_votes(&mut state, term, &votes);
                }
            });
        }
    }

    /// Makes this member the leader if it is still a candidate in `term` and has a majority of
    /// votes.
    fn tally_votes(&self, state: &mut RaftState, term: u64, votes: &Mutex<BTreeSet<u16>>) {
        let voters = state.replicated.voters();
        let won = voters.iter().filter(|id| lock(votes).contains(id)).count() * 2 > voters.len();
        if won && state.persistent.term == term && state.role == Role::Candidate {
            println!("{} leads term {term}", self.id);
            (state.role, state.leader) = (Role::Leader, Some(self.id));
            state.log_lengths = BTreeMap::new();
            self.append(state, Change::Lead);
        }
    }

    /// Handles what is common to all responses: rejections and newer terms.
    fn handle_response(&self, state: &mut RaftState, from: u16, response: &Response) {
        if let Some(why) = &response.refused {
            println!("{from} refused: {why}");
            state.refused_by.insert(from);
            // If half of the members reject this node's list, genesis or history, this node is the
            // misconfigured one.
            if state.persistent.commit == 0
                && state.refused_by.len() * 2 >= state.replicated.members.len()
            {
                exit_with_error(why);
            }
        }
        if response.term > state.persistent.term {
            self.become_follower(state, response.term, None);
        }
    }

    fn become_follower(&self, state: &mut RaftState, term: u64, leader: Option<u16>) {
        if term > state.persistent.term {
            (state.persistent.term, state.persistent.voted) = (term, None);
            self.save(state);
        }
        (state.role, state.leader, state.proposal) = (Role::Follower, leader, None);
    }

    fn append(&self, state: &mut RaftState, change: Change) {
        state.log.push(Entry { term: state.persistent.term, change });
        if let Err(error) = self.storage.write_from(&state.log, state.log.len() - 1, false) {
            exit_with_error(&error.to_string());
        }
        self.advance_commit_index(state);
    }

    /// Commits the entries that a majority has.
    fn advance_commit_index(&self, state: &mut RaftState) {
        let voters = state.replicated.voters();
        let local_length = state.log.len();
        let mut log_lengths: Vec<usize> = voters
            .iter()
            .map(|id| {
                if *id == self.id {
                    local_length
                } else {
                    state.log_lengths.get(id).copied().unwrap_or(0)
                }
            })
            .collect();
        log_lengths.sort_unstable();
        let by_majority = log_lengths[(log_lengths.len() - 1) / 2];
        if by_majority > state.persistent.commit
            && state.log[by_majority - 1].term == state.persistent.term
        {
            self.commit(state, by_majority);
        }
    }

    /// Applies the log's entries up to the length `to`. Exits the process if they give this
    /// member's ID to another node. As in GoQuorum, a removed member keeps running.
    fn commit(&self, state: &mut RaftState, to: usize) {
        for index in state.persistent.commit..to {
            let change = state.log[index].change.clone();
            if let Change::Remove { raft_id } = change
                && let Some(member) = state.replicated.members.get(&raft_id)
            {
                state.leaving.insert(raft_id, (member.enode.clone(), Instant::now()));
            }
            state.replicated.apply(&change);
        }
        if let Err(error) = self.storage.save_height(state.replicated.blocks.len() - 1) {
            exit_with_error(&error.to_string());
        }
        state.persistent.commit = to;
        self.save(state);
        let local_member = state.replicated.members.get(&self.id);
        if local_member.is_some_and(|m| m.enode.id != self.enode.id) {
            exit_with_error(&format!("raft id {} is another node's", self.id));
        }
    }

    /// Does the leader's periodic work: steps down if it is removed,
    /// appends a block or a proposal that is due, and sends entries to the other members.
    fn leader_tick(self: &Arc<Self>, state: &mut RaftState) {
        let voters = state.replicated.voters();
        // A removed leader first notifies the other members.
        let has_left = !voters.contains(&self.id)
            && state.leaving.get(&self.id).is_none_or(|(_, at)| at.elapsed() > ELECTION_TIMEOUT);
        if has_left {
            println!("{} steps down", self.id);
            (state.election_timer_start, state.election_timeout) =
                (Instant::now(), random_election_timeout());
            return self.become_follower(state, state.persistent.term, None);
        }
        if !state.pending_transactions.is_empty()
            && state.last_block_at.elapsed() >= self.block_time
        {
            let transactions = std::mem::take(&mut state.pending_transactions);
            let time = SystemTime::now().duration_since(UNIX_EPOCH).map_or(0, |t| t.as_secs());
            state.last_block_at = Instant::now();
            self.append(state, Change::Block { transactions, time });
        }
        if let Some((change, _)) =
            state.proposal.take_if(|(_, since)| since.elapsed() >= PROPOSAL_DELAY)
        {
            self.append(state, change);
        }
        state.leaving.retain(|_, (_, since)| since.elapsed() < Duration::from_secs(3));
        let members = state.replicated.members.iter().map(|(id, m)| (*id, m.enode.clone()));
        let recipients: Vec<(u16, Enode)> =
            members.chain(state.leaving.iter().map(|(id, (e, _))| (*id, e.clone()))).collect();
        for (id, enode) in recipients {
            if id != self.id && state.in_flight.insert(id) {
                self.send_entries(state, id, enode);
            }
        }
    }

    fn send_entries(self: &Arc<Self>, state: &RaftState, id: u16, enode: Enode) {
        let prev_log_index = state.log_lengths.get(&id).copied().unwrap_or(0).min(state.log.len());
        let entries = state.log[prev_log_index..].iter().take(MAX_BATCH_ENTRIES).cloned().collect();
        let prev_log_term =
            if prev_log_index == 0 { 0 } else { state.log[prev_log_index - 1].term };
        let (term, commit) = (state.persistent.term, state.persistent.commit);
        let message = Message::Append {
            cluster: self.cluster(state),
            term,
            from: self.id,
            to: id,
            before: prev_log_index,
            before_term: prev_log_term,
            entries,
            commit,
        };
        let raft = Arc::clone(self);
        thread::spawn(move || {
            let response = wire::send_request(&enode, &message);
            let mut state = raft.lock_state();
            state.in_flight.remove(&id);
            let Some(response) = response else { return };
            raft.handle_response(&mut state, id, &response);
            if state.role != Role::Leader
                || state.persistent.term != term
                || response.refused.is_some()
            {
                return;
            }
            state.log_lengths.insert(id, response.has);
            if response.agrees {
                raft.advance_commit_index(&mut state);
            }
        });
    }

    /// Forwards pending transactions to the leader.
    fn forward_transactions(self: &Arc<Self>, state: &mut RaftState) {
        let leader = state
            .leader
            .filter(|id| *id != self.id)
            .and_then(|id| state.replicated.members.get(&id));
        let Some(enode) =
            leader.map(|m| m.enode.clone()).filter(|_| !state.pending_transactions.is_empty())
        else {
            return;
        };
        let transactions = std::mem::take(&mut state.pending_transactions);
        let raft = Arc::clone(self);
        thread::spawn(move || {
            if wire::send_request(&enode, &Message::Pool { transactions: transactions.clone() })
                .is_none_or(|response| !response.agrees)
            {
                raft.lock_state().pending_transactions.extend(transactions);
            }
        });
    }

    /// Sends a membership change to the leader, without waiting for the outcome.
    pub(crate) fn propose(&self, change: Change) {
        let mut state = self.lock_state();
        let leader = state.leader.filter(|id| *id != self.id);
        if let Some(member) = leader.and_then(|id| state.replicated.members.get(&id)) {
            let enode = member.enode.clone();
            thread::spawn(move || wire::send_request(&enode, &Message::Propose { change }));
        } else {
            state.accept_proposal(change);
        }
    }

    /// Handles a message from another member.
    pub(crate) fn handle_message(&self, message: Message) -> Response {
        let mut state = self.lock_state();
        let result = match message {
            Message::Vote { cluster, term, from, last, last_term } => self
                .check_sender(&mut state, &cluster, from)
                .map(|()| self.vote(&mut state, term, from, (last_term, last))),
            Message::Append { cluster, term, from, to, before, before_term, entries, commit } => {
                if to == self.id {
                    self.check_sender(&mut state, &cluster, from).map(|()| {
                        self.append_entries(
                            &mut state,
                            (term, from),
                            (before, before_term),
                            entries,
                            commit,
                        )
                    })
                } else if to < self.id {
                    // The sender has not yet dropped an earlier member at this address.
                    Ok(false)
                } else {
                    exit_with_error(&format!(
                        "the cluster added this node as {to}, but it was started as {}",
                        self.id
                    ))
                }
            }
            Message::Pool { transactions } => {
                state.pending_transactions.extend(transactions);
                Ok(true)
            }
            Message::Propose { change } => Ok(state.accept_proposal(change)),
        };
        let (agrees, refused) =
            result.map_or_else(|why| (false, Some(why)), |agrees| (agrees, None));
        Response { term: state.persistent.term, agrees, refused, has: state.log.len() }
    }

    /// Checks that the sender belongs to the same cluster and has not been removed.
    fn check_sender(
        &self,
        state: &mut RaftState,
        cluster: &Cluster,
        from: u16,
    ) -> Result<(), String> {
        if cluster.genesis != self.genesis {
            return Err(format!("{} has another genesis", self.id));
        }
        if state.persistent.initial.is_empty() {
            state.replicated = ReplicatedState::new(&cluster.initial, &self.genesis)?;
            state.persistent.initial.clone_from(&cluster.initial);
        }
        if cluster.initial != state.persistent.initial {
            return Err(format!(
                "the list of static-nodes.json, or its order, differs on {}",
                self.id
            ));
        }
        if state.replicated.removed.contains(&from) {
            return Err(format!(
                "raft id {from} was removed from the cluster; ids are never used again"
            ));
        }
        Ok(())
    }

    /// Handles a vote request and returns whether the vote is granted. `candidate_log` is the last
    /// term and the length of the candidate's log.
    fn vote(
        &self,
        state: &mut RaftState,
        term: u64,
        from: u16,
        candidate_log: (u64, usize),
    ) -> bool {
        let has_live_leader = state.leader.is_some()
            && (state.role == Role::Leader
                || state.election_timer_start.elapsed() < ELECTION_TIMEOUT);
        if has_live_leader || term < state.persistent.term {
            return false;
        }
        self.become_follower(state, term, None);
        let local_log = (state.log.last().map_or(0, |e| e.term), state.log.len());
        let can_vote = state.persistent.voted.is_none_or(|id| id == from);
        if can_vote && candidate_log >= local_log {
            state.persistent.voted = Some(from);
            state.election_timer_start = Instant::now();
            self.save(state);
            return true;
        }
        false
    }

    /// Handles Raft's AppendEntries request and returns whether it is accepted. `leader` is the
    /// sender's term and ID, and `before` is the index and term of the entry that precedes
    /// `entries`.
    fn append_entries(
        &self,
        state: &mut RaftState,
        leader: (u64, u16),
        before: (usize, u64),
        entries: Vec<Entry>,
        commit: usize,
    ) -> bool {
        let ((term, from), (before, before_term)) = (leader, before);
        if term < state.persistent.term {
            return false;
        }
        self.become_follower(state, term, Some(from));
        state.election_timer_start = Instant::now();
        let log_matches =
            before == 0 || state.log.get(before - 1).is_some_and(|e| e.term == before_term);
        if !log_matches {
            // Uncommitted entries may be wrong, so drop them and let the leader resend from the
            // commit index.
            let keep = state.persistent.commit;
            self.replace_log_tail(state, keep, Vec::new());
            return false;
        }
        let already_stored = entries
            .iter()
            .zip(&state.log[before..])
            .take_while(|(new, old)| new.term == old.term)
            .count();
        if already_stored < entries.len() {
            self.replace_log_tail(
                state,
                before + already_stored,
                entries.into_iter().skip(already_stored).collect(),
            );
        }
        let to = commit.min(state.log.len());
        if to > state.persistent.commit {
            self.commit(state, to);
        }
        true
    }

    /// Replaces everything after the first `keep` entries with `entries`.
    fn replace_log_tail(&self, state: &mut RaftState, keep: usize, entries: Vec<Entry>) {
        let replaces = keep < state.log.len();
        state.log.truncate(keep);
        state.log.extend(entries);
        if let Err(error) = self.storage.write_from(&state.log, keep, replaces) {
            exit_with_error(&error.to_string());
        }
    }
}
