//! This build against an earlier one. They differ by less than the machine's speed does from one minute to the next, so each figure is the
//! median ratio of pairs of runs, in which each goes first by turns.

use crate::connections::scale;
use crate::fleet;
use crate::report::{Row, median, note};
use crate::usual::{self, Contender};
use ::tests::program::built;
use ::tests::{Failure, Hosts, inventories};
use std::path::{Path, PathBuf};
use std::time::Duration;

const NAMES: [&str; 2] = ["earlier", "now"];
/// How many hosts get the usual tasks, and how many are planned for.
const HOSTS: usize = 4;
const FLEET: usize = 1500;
/// Agents end after `engine` does. The next run is not to pay for that.
const PAUSE: Duration = Duration::from_millis(100);

/// Times the usual tasks and a plan for a fleet. Short runs vary most, and get most pairs.
pub(super) fn measure(earlier: &Path, rounds: usize) -> Result<Vec<Row>, Failure> {
    let earlier = earlier.canonicalize().map_err(|error| format!("{}: {error}", earlier.display()))?;
    let programs = [earlier, built("engine")];
    let mut rows = applies(&programs, rounds)?;
    rows.push(plans(&programs, rounds)?);
    Ok(rows)
}

fn applies(programs: &[PathBuf; 2], rounds: usize) -> Result<Vec<Row>, Failure> {
    let hosts = Hosts::start_with(HOSTS, &usual::PYTHON)?;
    // Each keeps its own connections.
    let homes = NAMES.map(|name| hosts.folder().join(name));
    homes.iter().try_for_each(std::fs::create_dir_all)?;
    let ways = programs.each_ref().map(|program| usual::engines(&hosts, program));
    let (kept, anew) = (ways.each_ref().map(|[kept, _]| kept), ways.each_ref().map(|[_, anew]| anew));
    let apply = |contenders: [&Contender; 2], which: usize, again: bool| {
        std::thread::sleep(PAUSE);
        usual::time(contenders[which], &hosts, &homes[which], again).map(|cost| [cost.seconds, cost.worked])
    };
    let first = pairs("first apply", rounds * 2, |which| {
        hosts.reset()?;
        apply(kept, which, false)
    })?;
    // Both agents have to be on the hosts.
    (0..2).try_for_each(|which| apply(kept, which, true).map(drop))?;
    let again = pairs("again", rounds * 30, |which| apply(kept, which, true))?;
    let connecting = pairs("again, connecting anew", rounds * 10, |which| apply(anew, which, true))?;
    Ok([first, again, connecting].map(|pairs| pairs.row("work")).into())
}

fn plans(programs: &[PathBuf; 2], rounds: usize) -> Result<Row, Failure> {
    let folder = tempfile::tempdir()?;
    scale::playbook(folder.path())?;
    inventories::write(folder.path(), FLEET)?;
    fleet::listen(&folder.path().join("fleet"))?;
    let plan = |which: usize| scale::plan(&programs[which], folder.path()).map(<[f64; 2]>::from);
    Ok(pairs(&format!("plan for {FLEET} hosts"), rounds * 2, plan)?.row("memory"))
}

/// What the earlier program and this one took in each pair of runs: seconds, and one more figure.
struct Pairs {
    what: String,
    taken: Vec<[[f64; 2]; 2]>,
}

/// Runs so many pairs. `run` gets 0 for the earlier program, and 1 for this one.
fn pairs(what: &str, count: usize, run: impl Fn(usize) -> Result<[f64; 2], Failure>) -> Result<Pairs, Failure> {
    let mut taken = vec![[[0.0; 2]; 2]; count];
    for (number, pair) in taken.iter_mut().enumerate() {
        for which in [number % 2, 1 - number % 2] {
            pair[which] = run(which)?;
            note(what, NAMES[which], pair[which][0]);
        }
    }
    Ok(Pairs { what: what.to_owned(), taken })
}

impl Pairs {
    /// The row of the table; `other` names the second figure.
    fn row(self, other: &str) -> Row {
        let seconds = |which: usize| median(self.taken.iter().map(|pair| pair[which][0]).collect());
        let ratio = |figure: usize| median(self.taken.iter().map(|[earlier, now]| now[figure] / earlier[figure]).collect());
        let row = Row::new(&self.what).figure(NAMES[0], seconds(0), "s", None).figure(NAMES[1], seconds(1), "s", None);
        row.figure("time, of earlier", ratio(0), "x", None).figure(format!("{other}, of earlier"), ratio(1), "x", None)
    }
}
