//! The replicated state, built entry by entry: the members, the retired IDs and the chain.

use data_encoding::HEXLOWER;
use serde::{Deserialize, Serialize};
use serde_json::{Value, json};
use sha3::{Digest, Keccak256};
use stand_ins::geth_key::Enode;
use std::collections::{BTreeMap, BTreeSet};

/// A change recorded in the Raft log.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
#[serde(tag = "what", rename_all = "snake_case")]
pub(crate) enum Change {
    /// A term began.
    Lead,
    Block {
        transactions: Vec<String>,
        time: u64,
    },
    Add {
        raft_id: u16,
        enode: String,
        learner: bool,
    },
    Promote {
        raft_id: u16,
    },
    Remove {
        raft_id: u16,
    },
}

#[derive(Debug, Clone, PartialEq)]
pub(crate) struct Member {
    pub(crate) enode: Enode,
    pub(crate) learner: bool,
}

#[derive(Debug, Clone, PartialEq)]
pub(crate) struct Block {
    pub(crate) hash: String,
    pub(crate) parent: String,
    pub(crate) transactions: Vec<String>,
    pub(crate) time: u64,
}

/// The state that results from all committed entries.
#[derive(Debug, Clone, PartialEq)]
pub(crate) struct ReplicatedState {
    pub(crate) members: BTreeMap<u16, Member>,
    pub(crate) removed: BTreeSet<u16>,
    pub(crate) blocks: Vec<Block>,
    /// True if the chain lacks blocks that the log has committed, so that no later block extends it.
    pub(crate) has_lost_blocks: bool,
}

/// Hashes a string and formats it as geth does. The stand-in hashes JSON, whereas geth hashes RLP.
pub(crate) fn keccak(text: &str) -> String {
    format!("0x{}", HEXLOWER.encode(&Keccak256::digest(text.as_bytes())))
}

impl ReplicatedState {
    /// Returns the initial state of a cluster of these enodes. The first has ID 1.
    pub(crate) fn new(initial: &[String], genesis: &str) -> Result<ReplicatedState, String> {
        let member = |(index, text): (usize, &String)| {
            let id = u16::try_from(index + 1).map_err(|_| "too many enodes".to_owned())?;
            Ok((id, Member { enode: text.parse()?, learner: false }))
        };
        let first = Block {
            hash: genesis.to_owned(),
            parent: format!("0x{}", "0".repeat(64)),
            transactions: Vec::new(),
            time: 0,
        };
        let members = initial.iter().enumerate().map(member).collect::<Result<_, String>>()?;
        Ok(ReplicatedState {
            members,
            removed: BTreeSet::new(),
            blocks: vec![first],
            has_lost_blocks: false,
        })
    }

    /// Returns the ID for a new member. It is not reserved, so concurrent callers get the same one.
    pub(crate) fn next_id(&self, new: &Enode) -> Result<u16, String> {
        for (id, member) in &self.members {
            if member.enode.id == new.id {
                return Err(format!(
                    "node with this enode has already been added to the cluster: {id}"
                ));
            }
            if member.enode.host == new.host
                && (member.enode.raft_port == new.raft_port || member.enode.port == new.port)
            {
                return Err(format!("the address of {id} is the same: remove it first"));
            }
        }
        Ok(self.members.keys().chain(&self.removed).max().copied().unwrap_or(0) + 1)
    }

    /// Applies a committed entry.
    pub(crate) fn apply(&mut self, change: &Change) {
        match change {
            Change::Lead => {}
            Change::Block { .. } if self.has_lost_blocks => println!("Non-extending block"),
            Change::Block { transactions, time } => {
                let parent = self.head().hash.clone();
                let hash = keccak(&json!([parent, transactions, time]).to_string());
                self.blocks.push(Block {
                    hash,
                    parent,
                    transactions: transactions.clone(),
                    time: *time,
                });
            }
            Change::Add { raft_id, enode, learner } => {
                if let Ok(enode) = enode.parse()
                    && !self.removed.contains(raft_id)
                {
                    self.members.entry(*raft_id).or_insert(Member { enode, learner: *learner });
                }
            }
            Change::Promote { raft_id } => {
                if let Some(member) = self.members.get_mut(raft_id) {
                    member.learner = false;
                }
            }
            Change::Remove { raft_id } => {
                self.members.remove(raft_id);
                self.removed.insert(*raft_id);
            }
        }
    }

    /// Returns the IDs of the voting members.
    pub(crate) fn voters(&self) -> Vec<u16> {
        self.members.iter().filter(|(_, m)| !m.learner).map(|(id, _)| *id).collect()
    }

    fn head(&self) -> &Block {
        &self.blocks[self.blocks.len() - 1]
    }

    /// Returns a block in the format of `eth_getBlockByNumber`.
    pub(crate) fn block(&self, number: usize) -> Value {
        let Some(block) = self.blocks.get(number) else { return Value::Null };
        json!({"number": format!("0x{number:x}"), "hash": block.hash, "parentHash": block.parent,
            "timestamp": format!("0x{:x}", block.time), "transactions": block.transactions})
    }

    /// Returns a receipt that names the block containing a transaction.
    pub(crate) fn receipt(&self, transaction: &str) -> Value {
        let found =
            self.blocks.iter().position(|b| b.transactions.iter().any(|t| t == transaction));
        found.map_or(
            Value::Null,
            |number| json!({"transactionHash": transaction, "blockNumber": format!("0x{number:x}"), "blockHash": self.blocks[number].hash}),
        )
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn enode(n: u8) -> String {
        format!(
            "enode://{}@10.0.0.{n}:21000?discport=0&raftport=50400",
            format!("{n:02x}").repeat(64)
        )
    }

    fn add(raft_id: u16, n: u8) -> Change {
        Change::Add { raft_id, enode: enode(n), learner: true }
    }

    #[test]
    fn ids_are_never_reused() {
        let mut agreed = ReplicatedState::new(&[enode(1), enode(2)], "0x0").unwrap();
        for (n, expected) in [(3, 3), (4, 4), (3, 5)] {
            assert_eq!(agreed.next_id(&enode(n).parse().unwrap()), Ok(expected));
            agreed.apply(&add(expected, n));
            assert_eq!(agreed.voters(), [1, 2]);
            agreed.apply(&Change::Remove { raft_id: expected });
        }
        assert_eq!(agreed.removed, BTreeSet::from([3, 4, 5]));
    }

    #[test]
    fn an_addition_with_a_used_id_is_ignored() {
        let mut agreed = ReplicatedState::new(&[enode(1), enode(2)], "0x0").unwrap();
        agreed.apply(&Change::Remove { raft_id: 2 });
        let before = agreed.clone();
        agreed.apply(&add(1, 3));
        agreed.apply(&add(2, 3));
        assert_eq!(agreed, before);
    }

    #[test]
    fn a_known_key_or_address_gets_no_id() {
        let agreed = ReplicatedState::new(&[enode(1)], "0x0").unwrap();
        let error = |enode: String| agreed.next_id(&enode.parse().unwrap()).unwrap_err();
        assert_eq!(
            error(enode(1)),
            "node with this enode has already been added to the cluster: 1"
        );
        assert_eq!(
            error(enode(2).replace("10.0.0.2", "10.0.0.1")),
            "the address of 1 is the same: remove it first"
        );
    }

    #[test]
    fn chain_depends_on_all_earlier_entries() {
        let mut agreed = ReplicatedState::new(&[enode(1)], "0xab").unwrap();
        agreed.apply(&Change::Block { transactions: vec!["0x1".into()], time: 5 });
        agreed.apply(&Change::Block { transactions: vec!["0x2".into()], time: 6 });
        assert_eq!(agreed.block(2)["parentHash"], agreed.block(1)["hash"]);
        assert_eq!(agreed.block(1)["parentHash"], "0xab");
        assert_eq!(
            (agreed.receipt("0x2")["blockNumber"].as_str(), agreed.receipt("0x3")),
            (Some("0x2"), Value::Null)
        );
    }
}
