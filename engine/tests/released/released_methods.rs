//! Checks that every public method of release 0.1.0 still exists. The list is deliberately kept in
//! one piece. Generic methods are omitted, because they have no single type.

#[test]
fn methods_are_still_there() {
    let _ = (engine::apply::Aim::parse,);
    let _ = (engine::apply::Prompts::new,);
    let _ = (
        engine::apply::Progress::gone,
        engine::apply::Progress::leave,
        engine::apply::Progress::active,
        engine::apply::Progress::doubt,
        engine::apply::Progress::may_rescue,
        engine::apply::Progress::fail,
        engine::apply::Progress::end_block,
        engine::apply::Progress::failure,
        engine::apply::Progress::notify,
        engine::apply::Progress::is_unsure,
        engine::apply::Progress::guard,
        engine::apply::Progress::guard_of,
        engine::apply::Progress::settle,
        engine::apply::Progress::owed,
        engine::apply::Progress::take_notified,
        engine::apply::Progress::renotify,
        engine::apply::Progress::any_notified,
        engine::apply::Progress::enter_play,
        engine::apply::Progress::clear_errors,
        engine::apply::Progress::end_role,
        engine::apply::Progress::ran_role,
        engine::apply::Progress::has_run,
        engine::apply::Progress::has_ended,
        engine::apply::Progress::begin,
        engine::apply::Progress::end,
        engine::apply::Progress::undone,
        engine::apply::Progress::pass,
        engine::apply::Progress::is_untouched,
        engine::apply::Progress::counts,
    );
    let _ = (engine::apply::Prune::reviewed,);
    let _ = (
        engine::apply::Run::disturb,
        engine::apply::Run::ledgers,
        engine::apply::Run::drift,
        engine::apply::Run::claim_hosts,
        engine::apply::Run::ended_well,
        engine::apply::Run::write_down,
        engine::apply::Run::prune,
        engine::apply::Run::new,
        engine::apply::Run::playbooks,
        engine::apply::Run::graphs,
        engine::apply::Run::listings,
        engine::apply::Run::flatten,
        engine::apply::Run::close,
        engine::apply::Run::became_somebody,
        engine::apply::Run::stopped,
        engine::apply::Run::stop,
    );
    let _ = (engine::check::Report::count,);
    let _ = (
        engine::error::Diagnostic::render,
        engine::error::Diagnostic::render_warning,
        engine::error::Diagnostic::unknown,
        engine::error::Diagnostic::at,
        engine::error::Diagnostic::said_while,
        engine::error::Diagnostic::words,
    );
    let _ = (engine::event::TaskResult::plain, engine::event::TaskResult::is_failure);
    let _ = (
        engine::graph::compile::Compiler::new,
        engine::graph::compile::Compiler::number,
        engine::graph::compile::Compiler::play,
        engine::graph::compile::Compiler::include_tasks,
        engine::graph::compile::Compiler::include_role,
        engine::graph::compile::Compiler::handlers,
    );
    let _ = (
        engine::graph::outlook::Outlook::of,
        engine::graph::outlook::Outlook::over,
        engine::graph::outlook::Outlook::take_in,
        engine::graph::outlook::Outlook::needs,
    );
    let _ = (engine::graph::tags::Selection::takes,);
    let _ = (engine::graph::Context::nearest,);
    let _ =
        (engine::graph::Step::task, engine::graph::Step::module, engine::graph::Step::is_include);
    let _ = (engine::inventory::Var::raw,);
    let _ = (
        engine::inventory::Inventory::select,
        engine::inventory::Inventory::warnings_for,
        engine::inventory::Inventory::to_json_list,
        engine::inventory::Inventory::to_json_view,
        engine::inventory::Inventory::to_nested_view,
        engine::inventory::Inventory::raw_variables,
        engine::inventory::Inventory::to_graph,
        engine::inventory::Inventory::read,
        engine::inventory::Inventory::read_with,
        engine::inventory::Inventory::groups_of,
        engine::inventory::Inventory::hosts_of,
        engine::inventory::Inventory::variables,
        engine::inventory::Inventory::add_host,
        engine::inventory::Inventory::add_to_group,
    );
    let _ = (engine::inventory::PlaybookVars::read,);
    let _ = (
        engine::plan::compare::Guard::new,
        engine::plan::compare::Guard::watch as fn(&_, &std::sync::Arc<engine::apply::Run>),
        engine::plan::compare::Guard::found,
    );
    let _ = (
        engine::plan::saved::Saved::read,
        engine::plan::saved::Saved::text,
        engine::plan::saved::Saved::write,
        engine::plan::saved::Saved::stale_inputs,
        engine::plan::saved::Saved::new_inputs,
    );
    let _ = (engine::plan::seal::Sealer::seals, engine::plan::seal::Sealer::secret);
    let _ = (engine::plan::Recorder::plan,);
    let _ = (
        engine::plan::Plan::hosts,
        engine::plan::Plan::of_host,
        engine::plan::Plan::plays_of,
        engine::plan::Plan::totals,
    );
    let _ = (
        engine::plan::Row::is_unknown,
        engine::plan::Row::is_forgiven,
        engine::plan::Row::says_anything,
    );
    let _ = (engine::plan::PlannedChange::telling,);
    let _ = (engine::plan::Totals::any,);
    let _ = (
        engine::playbook::Loader::new,
        engine::playbook::Loader::decrypting,
        engine::playbook::Loader::reading,
        engine::playbook::Loader::playbook,
        engine::playbook::Loader::tasks,
        engine::playbook::Loader::document,
        engine::playbook::Loader::survey,
        engine::playbook::Loader::survey_tasks,
        engine::playbook::Loader::variables,
        engine::playbook::Loader::role,
        engine::playbook::Loader::has_read,
        engine::playbook::Loader::warn_if_reserved,
        engine::playbook::Loader::provide,
        engine::playbook::Loader::warnings,
        engine::playbook::Loader::files,
    );
    let _ = (
        engine::playbook::Role::tasks,
        engine::playbook::Role::handlers,
        engine::playbook::Role::variables,
        engine::playbook::Role::file,
    );
    let _ = (engine::playbook::Table::get,);
    let _ = (engine::playbook::Keywords::other,);
    let _ = (engine::plugins::Plugin::call,);
    let _ = (
        engine::remote::Contents::keep,
        engine::remote::Contents::keep_text,
        engine::remote::Contents::keep_file,
        engine::remote::Contents::bytes,
    );
    let _ = (engine::remote::Asked::answer,);
    let _ = (
        engine::remote::Remotes::new,
        engine::remote::Remotes::with_program,
        engine::remote::Remotes::claim,
        engine::remote::Remotes::contents,
        engine::remote::Remotes::run,
        engine::remote::Remotes::ask,
        engine::remote::Remotes::raw,
        engine::remote::Remotes::reset,
        engine::remote::Remotes::timings,
        engine::remote::Remotes::take_owed,
        engine::remote::Remotes::settle,
        engine::remote::Remotes::handled,
        engine::remote::Remotes::write_down,
        engine::remote::Remotes::broken,
        engine::remote::Remotes::leave_open,
        engine::remote::Remotes::look_at_guard,
        engine::remote::Remotes::stand,
        engine::remote::Remotes::ways,
        engine::remote::Remotes::undeclared,
        engine::remote::Remotes::ledger,
        engine::remote::Remotes::hold,
        engine::remote::Remotes::close,
    );
    let _ = (engine::report::familiar::Console::logging,);
    let _ = (
        engine::report::familiar::Familiar::new,
        engine::report::familiar::Familiar::recap,
        engine::report::familiar::Familiar::statistics,
        engine::report::familiar::Familiar::end,
    );
    let _ = (engine::report::html::Timeline::starting, engine::report::html::Timeline::timed);
    let _ = (engine::report::html::Page::render,);
    let _ = (
        engine::report::live::Live::new,
        engine::report::live::Live::failures,
        engine::report::live::Live::finish,
    );
    let _ = (engine::report::minimal::Minimal::new,);
    let _ = (
        engine::report::paint::Paint::stdout,
        engine::report::paint::Paint::stderr,
        engine::report::paint::Paint::green,
        engine::report::paint::Paint::yellow,
        engine::report::paint::Paint::red,
        engine::report::paint::Paint::cyan,
        engine::report::paint::Paint::dim,
        engine::report::paint::Paint::bold,
    );
    let _ = (engine::report::profile::Profiler::new, engine::report::profile::Profiler::profile);
    let _ = (engine::report::profile::Profile::trace, engine::report::profile::Profile::text);
    let _ = (engine::schedule::Way::make,);
    let _ = (
        engine::source::Source::is,
        engine::source::Source::is_secret,
        engine::source::Source::decoded,
        engine::source::Source::path,
        engine::source::Source::text,
        engine::source::Source::line,
    );
    let _ = (engine::source::Place::nowhere,);
    let _ = (
        engine::template::Templates::new,
        engine::template::Templates::decrypting,
        engine::template::Templates::vault,
        engine::template::Templates::value,
        engine::template::Templates::condition,
        engine::template::Templates::readable,
        engine::template::Templates::readable_condition,
        engine::template::Templates::names,
        engine::template::Templates::text,
        engine::template::Templates::file,
        engine::template::Templates::answer,
        engine::template::Templates::lookup,
    );
    let _ = (engine::transport::inside::Inside::new,);
    let _ = (engine::transport::Inside::new,);
    let _ = (engine::transport::Connection::anew,);
    let _ = (engine::vars::FactCache::load, engine::vars::FactCache::store);
    let _ = (engine::vars::PlayInstance::shown,);
    let _ = (engine::vars::RoleInstance::depends_on,);
    let _ = (engine::vars::RoleRun::is_repeated_by, engine::vars::RoleRun::root);
    let _ = (
        engine::vars::HostScope::of_run,
        engine::vars::HostScope::of_host,
        engine::vars::HostScope::in_play,
        engine::vars::HostScope::in_context,
        engine::vars::HostScope::elsewhere,
        engine::vars::HostScope::with_locals,
        engine::vars::HostScope::seeing,
        engine::vars::HostScope::behind,
        engine::vars::HostScope::shared,
    );
    let _ = (engine::vars::Levels::host_name,);
    let _ = (
        engine::vars::Sight::behind,
        engine::vars::Sight::behind_one_more,
        engine::vars::Sight::ask,
        engine::vars::Sight::was_asked,
        engine::vars::Sight::fall,
        engine::vars::Sight::lift,
        engine::vars::Sight::is_clear,
        engine::vars::Sight::is_astray,
        engine::vars::Sight::is_over,
    );
    let _ = (
        engine::vars::Fleet::new,
        engine::vars::Fleet::memory,
        engine::vars::Fleet::layers,
        engine::vars::Fleet::is_written,
        engine::vars::Fleet::enter_playbook,
        engine::vars::Fleet::groups,
        engine::vars::Fleet::outlook,
        engine::vars::Fleet::age,
        engine::vars::Fleet::learn,
        engine::vars::Fleet::forget,
        engine::vars::Fleet::include,
        engine::vars::Fleet::leave_open,
        engine::vars::Fleet::remember,
    );
    let _ = (engine::vault::Wanted::parse, engine::vault::Wanted::is_prompt);
    let _ = (
        engine::vault::Vault::new,
        engine::vault::Vault::only_own,
        engine::vault::Vault::secrets,
        engine::vault::Vault::open,
        engine::vault::Vault::opened_by,
        engine::vault::Vault::id_of,
        engine::vault::Vault::text,
        engine::vault::Vault::remember,
        engine::vault::Vault::within,
        engine::vault::Vault::plain,
        engine::vault::Vault::content,
    );
    let _ = (
        engine::yaml::Node::new,
        engine::yaml::Node::place,
        engine::yaml::Node::holds,
        engine::yaml::Node::is,
        engine::yaml::Node::data,
        engine::yaml::Node::as_str,
        engine::yaml::Node::as_list,
        engine::yaml::Node::as_map,
        engine::yaml::Node::get,
        engine::yaml::Node::is_null,
        engine::yaml::Node::raw,
        engine::yaml::Node::type_name,
    );
    let _ = (modules::args::Kind::of, modules::args::Kind::listed);
    let _ = (modules::args::Reading::of,);
    let _ = (modules::bulk::Bulk::part, modules::bulk::Bulk::into_vec);
    let _ = (modules::bulk::Gathering::length, modules::bulk::Gathering::finish);
    let _ = (modules::change::Change::lasts, modules::change::Change::may_be_none);
    let _ = (
        modules::change::Named::covers,
        modules::change::Named::is_called,
        modules::change::Named::needs,
    );
    let _ = (modules::docker::compare::Shape::usual,);
    let _ = (modules::docker::Connection::engine,);
    let _ = (
        modules::host::accounts::Accounts::group,
        modules::host::accounts::Accounts::group_name,
        modules::host::accounts::Accounts::converge_group,
        modules::host::accounts::Accounts::remove_group,
        modules::host::accounts::Accounts::converge_key,
        modules::host::accounts::Accounts::user,
        modules::host::accounts::Accounts::converge_user,
        modules::host::accounts::Accounts::remove_user,
    );
    let _ = (modules::host::command::Command::line,);
    let _ = (
        modules::host::command::Output::success,
        modules::host::command::Output::text,
        modules::host::command::Output::errors,
        modules::host::command::Output::require,
    );
    let _ = (modules::host::command::Children::end,);
    let _ = (modules::host::digest::Naming::name,);
    let _ = (
        modules::host::docker::Answer::json,
        modules::host::docker::Answer::message,
        modules::host::docker::Answer::require,
    );
    let _ = (
        modules::host::facts::Subset::chosen,
        modules::host::facts::Subset::parts,
        modules::host::facts::Subset::is_part,
    );
    let _ = (modules::host::files::Stamp::of, modules::host::files::Stamp::of_path);
    let _ = (
        modules::host::files::Files::look_up_accounts,
        modules::host::files::Files::backup,
        modules::host::files::Files::validate,
        modules::host::files::Files::converge,
        modules::host::files::Files::letters,
        modules::host::files::Files::generation,
        modules::host::files::Files::nature,
        modules::host::files::Files::stat,
        modules::host::files::Files::stat_followed,
        modules::host::files::Files::followed,
        modules::host::files::Files::read,
        modules::host::files::Files::bulk,
        modules::host::files::Files::digest,
        modules::host::files::Files::digests,
        modules::host::files::Files::list,
    );
    let _ = (modules::host::firewall::Backend::name,);
    let _ = (modules::host::firewall::Opening::parse,);
    let _ =
        (modules::host::firewall::Firewall::detect, modules::host::firewall::Firewall::converge);
    let _ = (modules::host::init::Init::detect,);
    let _ = (
        modules::host::mounts::Mounts::mounted,
        modules::host::mounts::Mounts::converge_fstab,
        modules::host::mounts::Mounts::mount,
        modules::host::mounts::Mounts::mount_for_now,
        modules::host::mounts::Mounts::remount,
        modules::host::mounts::Mounts::unmount,
    );
    let _ = (
        modules::host::names::Names::user_id,
        modules::host::names::Names::group_id,
        modules::host::names::Names::user_name,
        modules::host::names::Names::group_name,
        modules::host::names::Names::home,
        modules::host::names::Names::primary_group,
        modules::host::names::Names::owner,
        modules::host::names::Names::owning_group,
    );
    let _ =
        (modules::host::overlay::Overlay::parse, modules::host::overlay::Overlay::may_have_user);
    let _ = (modules::host::packages::Program::new,);
    let _ = (
        modules::host::packages::Packages::lists_fetched,
        modules::host::packages::Packages::fetch_lists,
        modules::host::packages::Packages::converge_apt,
        modules::host::packages::Packages::upgrade_apt,
        modules::host::packages::Packages::autoremove_apt,
        modules::host::packages::Packages::build_dependencies,
        modules::host::packages::Packages::fix_apt,
        modules::host::packages::Packages::clean_apt,
        modules::host::packages::Packages::converge_deb_from,
        modules::host::packages::Packages::converge_deb,
        modules::host::packages::Packages::converge_dnf,
        modules::host::packages::Packages::upgrade_dnf,
        modules::host::packages::Packages::autoremove_dnf,
        modules::host::packages::Packages::list_dnf,
        modules::host::packages::Packages::converge_with,
        modules::host::packages::Packages::upgrade_with,
        modules::host::packages::Packages::follow_repositories,
        modules::host::packages::Packages::fetch_lists_with,
        modules::host::packages::Packages::missing,
    );
    let _ = (modules::host::packages::Manager::name, modules::host::packages::Manager::detect);
    let _ = (modules::host::processes::Moment::at, modules::host::processes::Moment::stamp);
    let _ = (
        modules::host::units::Unit::parse,
        modules::host::units::Unit::property,
        modules::host::units::Unit::exists,
        modules::host::units::Unit::masked,
        modules::host::units::Unit::running,
        modules::host::units::Unit::stoppable,
        modules::host::units::Unit::failed,
        modules::host::units::Unit::enabled,
        modules::host::units::Unit::programs,
        modules::host::units::Unit::started_at,
        modules::host::units::Unit::to_value,
    );
    let _ = (
        modules::host::units::Units::reload_manager,
        modules::host::units::Units::reload_manager_for,
        modules::host::units::Units::ask_manager,
        modules::host::units::Units::offline,
        modules::host::units::Units::observe,
        modules::host::units::Units::converge,
        modules::host::units::Units::reexecute_manager,
        modules::host::units::Units::forget,
        modules::host::units::Units::newer_than_start,
    );
    let _ = (modules::host::web::Request::get,);
    let _ = (modules::host::web::Response::header,);
    let _ = (modules::host::zookeeper::Session::read, modules::host::zookeeper::Session::children);
    let _ = (modules::host::Command::line,);
    let _ = (
        modules::host::Output::success,
        modules::host::Output::text,
        modules::host::Output::errors,
        modules::host::Output::require,
    );
    let _ = (
        modules::host::Files::look_up_accounts,
        modules::host::Files::backup,
        modules::host::Files::validate,
        modules::host::Files::converge,
        modules::host::Files::letters,
        modules::host::Files::generation,
        modules::host::Files::nature,
        modules::host::Files::stat,
        modules::host::Files::stat_followed,
        modules::host::Files::followed,
        modules::host::Files::read,
        modules::host::Files::bulk,
        modules::host::Files::digest,
        modules::host::Files::digests,
        modules::host::Files::list,
    );
    let _ = (
        modules::host::Names::user_id,
        modules::host::Names::group_id,
        modules::host::Names::user_name,
        modules::host::Names::group_name,
        modules::host::Names::home,
        modules::host::Names::primary_group,
        modules::host::Names::owner,
        modules::host::Names::owning_group,
    );
    let _ = (modules::host::Moment::at, modules::host::Moment::stamp);
    let _ = (
        modules::host::Host::accounts,
        modules::host::Host::user_name,
        modules::host::Host::group_name,
        modules::host::Host::describe,
        modules::host::Host::build_context,
        modules::host::Host::crontab,
        modules::host::Host::converge_crontab,
        modules::host::Host::converse,
        modules::host::Host::ask_engine,
        modules::host::Host::question_engine,
        modules::host::Host::resolve,
        modules::host::Host::edit,
        modules::host::Host::with_attributes,
        modules::host::Host::facts,
        modules::host::Host::firewall,
        modules::host::Host::converge_service,
        modules::host::Host::job,
        modules::host::Host::forget_job,
        modules::host::Host::adopt,
        modules::host::Host::converge_hostname,
        modules::host::Host::mounts,
        modules::host::Host::packages,
        modules::host::Host::variable,
        modules::host::Host::may_read,
        modules::host::Host::expand_home,
        modules::host::Host::execute_script,
        modules::host::Host::time_zone,
        modules::host::Host::converge_together,
        modules::host::Host::missing_program,
        modules::host::Host::has_program,
        modules::host::Host::temporary,
        modules::host::Host::units,
        modules::host::Host::runs_systemd,
        modules::host::Host::rest,
        modules::host::Host::accepts,
        modules::host::Host::fetch,
        modules::host::Host::download,
        modules::host::Host::download_from,
        modules::host::Host::premature,
        modules::host::Host::new,
        modules::host::Host::begin,
        modules::host::Host::forget,
        modules::host::Host::only_look,
        modules::host::Host::remember,
        modules::host::Host::take_warnings,
        modules::host::Host::limit,
        modules::host::Host::time_left,
        modules::host::Host::pause,
        modules::host::Host::children,
        modules::host::Host::finish,
        modules::host::Host::take_declared,
        modules::host::Host::changes,
        modules::host::Host::changed,
        modules::host::Host::names,
        modules::host::Host::files,
        modules::host::Host::content,
        modules::host::Host::query,
        modules::host::Host::execute,
        modules::host::Host::take_overlay,
        modules::host::Host::put_overlay,
    );
    let _ = (
        modules::ledger::Ledger::close,
        modules::ledger::Ledger::undeclared,
        modules::ledger::Ledger::forget,
    );
    let _ = (
        modules::ledger::Resource::of,
        modules::ledger::Resource::gets_a_part,
        modules::ledger::Resource::is,
    );
    let _ = (modules::ledger::Seen::trimmed,);
    let _ = (modules::module::Outcome::new, modules::module::Outcome::with_unknown);
    let _ = (modules::mysql::account::Account::parse,);
    let _ = (
        modules::pattern::Pattern::new,
        modules::pattern::Pattern::found,
        modules::pattern::Pattern::search,
        modules::pattern::Pattern::replace_all,
        modules::pattern::Pattern::names,
    );
    let _ = (
        modules::value::Value::python_type,
        modules::value::Value::as_str,
        modules::value::Value::as_bool,
        modules::value::Value::as_int,
        modules::value::Value::as_list,
        modules::value::Value::as_map,
        modules::value::Value::get,
        modules::value::Value::reveal,
        modules::value::Value::into_secret,
        modules::value::Value::into_sealed,
        modules::value::Value::first_unknown,
        modules::value::Value::has_secret,
        modules::value::Value::redacted,
        modules::value::Value::revealed,
        modules::value::Value::truthy,
        modules::value::Value::type_name,
        modules::value::Value::parse_json,
        modules::value::Value::from_json,
        modules::value::Value::to_json,
        modules::value::Value::is_identical,
    );
    let _ = (modules::value::Hidden::sealed,);
    let _ = (modules::wire::Claim::to_word, modules::wire::Claim::of_word);
}
