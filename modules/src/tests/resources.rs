//! Checks each module's declaration of its resources against its examples.

use crate::registry::{MODULES, traits};
use contract::module::{Effects, Foresight, Module};
use contract::test_support::ModuleHarness;
use protocol::change::Action;
use protocol::kind::Kind;
use protocol::model::resource::naming::{Effect, NamedResource, Recreation, TaskArguments};
use protocol::value::Map;
use std::collections::BTreeSet;

fn named_resources(module: &Module, example: &Map) -> Vec<NamedResource> {
    let task = TaskArguments::from_example((module.arguments)(), example);
    traits(module.name).resources.resources_of(&task)
}

#[test]
fn only_these_modules_name_no_resource() {
    let harness = ModuleHarness::new();
    let mut unnamed = BTreeSet::new();
    for module in MODULES.iter().filter(|module| module.foresight != Foresight::Reads) {
        let traits = traits(module.name);
        let is_named_by_trait = traits.manages_paths
            || traits.installs_packages
            || traits.manages_service
            || traits.takes_command_line;
        let examples = module.examples.iter().map(|text| serde_json::from_str(text).unwrap());
        let resources: Vec<NamedResource> = examples
            .flat_map(|example| named_resources(module, &harness.arguments(&example)))
            .collect();
        if resources.is_empty() && !is_named_by_trait {
            unnamed.insert(module.name);
        }
        for resource in resources {
            let Recreation::ToSet(names) = resource.recreation else { continue };
            for name in names {
                let is_declared = (module.arguments)().iter().any(|found| found.name == *name);
                assert!(is_declared, "`{}` has no argument `{name}`", module.name);
            }
        }
    }
    assert_eq!(
        Vec::from_iter(unnamed).join(" "),
        "docker_prune foreign mysql_replication openssl_csr_pipe openssl_privatekey_pipe tempfile \
         x509_certificate_pipe"
    );
}

#[test]
#[ignore = "needs openssl and ssh-keygen"]
fn plans_report_the_named_resources_with_declared_fields() {
    let mut compared_count = 0;
    for module in MODULES.iter().filter(|module| module.effects == Effects::Local) {
        for text in module.examples.iter().filter(|text| text.contains("\"/scratch")) {
            let example: serde_json::Value = serde_json::from_str(text).unwrap();
            let mut harness = ModuleHarness::new();
            let named = named_resources(module, &harness.arguments(&example));
            let changes = harness.run(false, module, example).changes;
            for change in &changes {
                let kind = change.kind.get();
                assert_ne!(kind, Kind::Other, "`{}`: {change:?}", module.name);
                let has_fields = change.fields.iter().all(|field| kind.has_field(&field.name));
                assert!(has_fields, "`{}`: {change:?}", module.name);
            }
            if named.is_empty() || changes.is_empty() {
                continue;
            }
            let is_planned = |resource: &NamedResource| {
                changes.iter().any(|change| {
                    (change.kind.name(), &change.name)
                        == (resource.id.kind_name(), &resource.id.name)
                        && (change.action == Action::Delete) == (resource.effect == Effect::Remove)
                })
            };
            assert!(named.iter().any(is_planned), "`{}`: {named:?}, {changes:?}", module.name);
            compared_count += 1;
        }
    }
    assert!(compared_count > 15, "only {compared_count} examples were compared");
}
