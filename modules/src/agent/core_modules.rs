//! The modules of the core agent: those that most playbooks start with. Each module added here
//! slows down the first connection to every host.

use contract::module::Module;
use host::services::systemd::Readiness;
use protocol::wire::{Inspection, Operation, Request};

const CORE: &[Module] = &[
    system::accounts::authorized_key::MODULE,
    system::accounts::group::MODULE,
    system::accounts::user::MODULE,
    system::commands::command::MODULE,
    system::commands::ping::MODULE,
    system::commands::shell::MODULE,
    system::facts::setup::MODULE,
    system::files::copy::MODULE,
    system::files::edit::blockinfile::MODULE,
    system::files::edit::lineinfile::MODULE,
    system::files::edit::replace::MODULE,
    system::files::file::MODULE,
    system::files::slurp::MODULE,
    system::files::stat::MODULE,
    // Tasks for one package manager may be batched, and a handover must not split a batch. So
    // include either all of these or none.
    system::packages::apk::MODULE,
    system::packages::apt::MODULE,
    system::packages::dnf::MODULE,
    system::packages::package::MODULE,
    system::packages::pacman::MODULE,
    system::packages::zypper::MODULE,
    system::services::service::MODULE,
    system::services::systemd::MODULE,
];

const SERVICES: [&str; 2] =
    [system::services::service::MODULE.name, system::services::systemd::MODULE.name];

/// Returns the core module with this short name.
pub(super) fn find(name: &str) -> Option<&'static Module> {
    CORE.iter().find(|module| module.name == name || module.aliases.contains(&name))
}

/// Returns true if the core agent can handle a request. It cannot download anything, so an argument
/// with a URL needs the full agent, and so does a service that may have a `ready_url`.
pub(super) fn can_handle(request: &Request) -> bool {
    let has_url = request
        .args
        .values()
        .filter_map(|value| value.reveal().as_str())
        .any(|text| text.contains("://"));
    match &request.operation {
        Operation::RunModule | Operation::Inspect(Inspection::PresentChanges) => {
            let is_service = |module: &Module| SERVICES.contains(&module.name);
            let waits_for_url = |module| is_service(module) && Readiness::any_has_url();
            find(&request.module).is_some_and(|module| !has_url && !waits_for_url(module))
        }
        Operation::QueryLedger(query) => !query.needs_full_agent,
        Operation::JournalOnly => true,
        Operation::StartJob(_) | Operation::InjectDrift { .. } | Operation::Inspect(_) => false,
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::registry;
    use protocol::wire::{Mode, Permission};

    #[test]
    fn other_modules_and_downloads_need_the_full_agent() {
        for (module, argument, expected) in [
            ("apt", "/srv/a.deb", true),
            ("systemd_service", "a", true),
            ("apt", "https://example.org/a.deb", false),
            ("docker_container", "a", false),
        ] {
            let args = [("deb".into(), argument.into())].into_iter().collect();
            assert_eq!(
                can_handle(&Request::for_module(0, module, args, Mode::Apply, Permission::Any)),
                expected,
                "{module} {argument}"
            );
        }
    }

    #[test]
    fn a_name_means_the_same_module_to_both_agents() {
        for name in CORE.iter().flat_map(|module| module.aliases.iter().chain([&module.name])) {
            let full_name = |module: &Module| (module.collection, module.name);
            assert_eq!(find(name).map(full_name), registry::find(name).map(full_name), "{name}");
        }
    }
}
