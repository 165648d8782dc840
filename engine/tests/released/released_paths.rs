//! Checks that every public path of release 0.1.0 still resolves.
#![expect(unused_imports, reason = "that they are there is the test")]

use engine::apply::{
    Aim as _, Ask as _, Counts as _, Disturbed as _, Gone as _, Listing as _, PlayUse as _,
    Progress as _, Prompts as _, Prune as _, Reviewed as _, Run as _, Settings as _, Setup as _,
    Unanswered as _, Undone as _, Unknown as _,
};
use engine::check::{Finding as _, Report as _, Weight as _, check as _};
use engine::cli::main as _;
use engine::error::{
    Diagnostic as _, EXIT_DONE as _, EXIT_FAILED as _, EXIT_INPUT as _, EXIT_INTERRUPTED as _,
    EXIT_PENDING as _, EXIT_STALE as _, EXIT_UNREACHABLE as _, Kind as _, Result as _,
    render_all as _,
};
use engine::event::{
    Changed as _, Event as _, Observer as _, Observers as _, Status as _, TaskName as _,
    TaskResult as _, VERSION as _,
};
use engine::graph::compile::{
    Compiler as _, Handler as _, RoleCall as _, Unfolded as _, missing_file as _, task_file as _,
};
use engine::graph::dag::{
    Dag as _, Edge as _, Fragment as _, Hosts as _, Order as _, Strategy as _, Tails as _,
    Vertex as _, append as _, barrier as _, insert as _, observes as _, successors as _,
    wait_as as _,
};
use engine::graph::draw::{Play as _, dot as _, mermaid as _, svg as _};
use engine::graph::outlook::{Needs as _, Outlook as _};
use engine::graph::tags::Selection as _;
use engine::graph::{Context as _, Found as _, Part as _, Section as _, Step as _, StepKind as _};
use engine::inventory::{
    Group as _, Host as _, Inventory as _, LOCAL_NAMES as _, PlaybookVars as _, Reading as _,
    Var as _, Vars as _, View as _,
};
use engine::plan::compare::{Deviation as _, Guard as _, deviations as _};
use engine::plan::saved::{
    Command as _, Extra as _, FORMAT as _, Saved as _, VERSION as _, is_saved as _, now as _,
};
use engine::plan::seal::{Seal as _, Sealer as _};
use engine::plan::{
    Left as _, Plan as _, PlannedChange as _, PlannedField as _, PlannedPlay as _,
    PlannedTask as _, Recorder as _, Row as _, Totals as _, Wave as _, differs as _,
};
use engine::playbook::actions::{
    CONTROLLER_ACTIONS as _, controller_action as _, known_module as _, short_name as _,
};
use engine::playbook::library::{
    Installed as _, action as _, also as _, collection_folders as _, collections as _, find as _,
    has as _, installed as _, meant as _, plain_name as _, use_collections as _,
};
use engine::playbook::routing::{Route as _, follow as _};
use engine::playbook::schema::{inventory as _, playbook as _, tasks as _};
use engine::playbook::search::{folders as _, task_folders as _};
use engine::playbook::{
    Action as _, Block as _, Duplicates as _, Item as _, Keywords as _, Loader as _, Loop as _,
    Play as _, PlayItem as _, Playbook as _, PlaybookImport as _, Role as _, RoleUse as _,
    Table as _, Task as _, Vars as _, in_group as _, key_values as _, known_module as _,
    playbook_file as _, short_name as _, unknown_module as _,
};
use engine::plugins::stand_ins::{SOURCES as _, is_package as _};
use engine::plugins::{
    Answers as _, Kind as _, Plugin as _, Question as _, Work as _, also as _, bases as _,
    find as _, generation as _, near as _,
};
use engine::remote::{
    Asked as _, Claimant as _, Contents as _, Kept as _, Remotes as _, Step as _, Timing as _,
};
use engine::report::familiar::{Console as _, Familiar as _, Style as _, complaint as _};
use engine::report::html::{Page as _, Timed as _, Timeline as _};
use engine::report::junit::render as _;
use engine::report::legible::{json as _, line as _, lines as _, original as _, value as _};
use engine::report::live::Live as _;
use engine::report::markdown::{MARKER as _, render as _};
use engine::report::minimal::Minimal as _;
use engine::report::paint::{Paint as _, columns as _};
use engine::report::plan_text::{
    Style as _, changes as _, names as _, render as _, styled as _, summary as _,
};
use engine::report::profile::{Profile as _, Profiler as _};
use engine::report::undone::render as _;
use engine::schedule::{Growth as _, Way as _, walk as _};
use engine::source::inputs::{Inputs as _, LIMIT as _, note as _, read as _, so_far as _};
use engine::source::output::{LIMIT as _, finished as _, of as _};
use engine::source::planned::{
    Found as _, at as _, content as _, file as _, first as _, folder as _, forget as _, gone as _,
    is_changed_below as _, leave_open as _, matching as _, may_make as _,
};
use engine::source::project::{NAME_FILE as _, Project as _};
use engine::source::{Place as _, Source as _, Unchanged as _, listed as _, near as _};
use engine::template::{
    Allocator as _, Binding as _, Condition as _, Names as _, OMIT as _, Scope as _, Scopes as _,
    Templates as _, encoded as _, local_time as _, missing as _, to_indented_yaml as _,
    to_yaml as _,
};
use engine::transport::askpass::answer as _;
use engine::transport::inside::{Inside as _, KINDS as _, OPTIONS as _, Told as _, names as _};
use engine::transport::{
    Become as _, Connection as _, ConnectionKind as _, Inside as _, Listening as _, Ssh as _,
    quote as _, refuse_option_like as _, split_args as _,
};
use engine::vars::{
    FactCache as _, Facts as _, Fleet as _, Gathering as _, HostScope as _, Levels as _,
    Memory as _, Names as _, Open as _, Options as _, PlayInstance as _, Promise as _,
    RoleInstance as _, RoleRun as _, Shown as _, Sight as _, extra_vars as _,
};
use engine::vault::{
    Ask as _, DEFAULT_ID as _, Secret as _, Vault as _, Wanted as _, collect as _,
    is_encrypted as _, seal as _, seal_with as _,
};
use engine::yaml::{Data as _, Documents as _, Node as _, parse as _};
