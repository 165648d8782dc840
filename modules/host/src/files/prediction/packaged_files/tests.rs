//! Tests for planning with the files of packages that have been read.

use crate::Host;
use crate::files::private_text::TextSource;
use crate::files::{Content, DesiredPath, Entry};
use crate::overlay::creators::Package;
use crate::overlay::footprint::Footprint;
use crate::overlay::package_contents::{PackageContents, PackagedFile, PackagedKind};
use crate::packages::PACKAGE_KIND;
use crate::test_support::TestHost;
use protocol::change::{Action, PartialContent};
use protocol::outcome::ModuleError;
use protocol::value::{Map, Value};
use std::path::Path;

const DIRECTORY: &str = "/etc/zucchini";
const CONFIG: &str = "/etc/zucchini/main.conf";
const LINK: &str = "/etc/zucchini/link";
const LARGE: &str = "/etc/zucchini/large";
const UNLISTED: &str = "/etc/zucchini/other.conf";

fn install(host: &mut Host, has_scripts: bool) {
    install_below(host, "", (0, 0), has_scripts);
}

fn install_below(host: &mut Host, root: &str, (uid, gid): (u32, u32), has_scripts: bool) {
    host.run.observes = true;
    let package = Package::new(false).observed_as("zucchini");
    host.overlay.add_step("the package zucchini", Footprint::Package(package));
    host.overlay.set_state(PACKAGE_KIND, "zucchini", Value::str("1"));
    let files = [
        (DIRECTORY, PackagedKind::Directory, 0o755),
        (CONFIG, PackagedKind::File(Some("a\nb\n".into())), 0o644),
        (LINK, PackagedKind::Link("main.conf".into()), 0o777),
        (LARGE, PackagedKind::File(None), 0o640),
    ];
    let files = files.map(|(path, kind, mode)| {
        (
            format!("{root}{path}").into(),
            PackagedFile { kind, mode, uid: Some(uid), gid: Some(gid) },
        )
    });
    let parent =
        PackagedFile { kind: PackagedKind::Directory, mode: 0o755, uid: Some(uid), gid: Some(gid) };
    let parents = [root.into(), format!("{root}/etc").into()].map(|path| (path, parent.clone()));
    let parents = parents.into_iter().filter(|_| !root.is_empty());
    let contents =
        PackageContents { files: parents.chain(files).collect(), has_scripts, archive_bytes: 0 };
    host.overlay.observed_packages().last().unwrap().set_contents(Some(contents));
}

fn put(host: &mut Host, path: &str, entry: Entry) {
    let desired = DesiredPath { entry: Some(entry), ..DesiredPath::default() };
    host.files().converge(Path::new(path), &desired).unwrap();
}

fn exists(host: &mut Host, path: &str) -> Option<bool> {
    match host.files().stat(Path::new(path)) {
        Err(ModuleError::Unknown(_)) => None,
        found => Some(found.unwrap().is_some()),
    }
}

#[test]
fn packaged_files_are_known_to_every_agent() {
    let (mut first, mut second) = (TestHost::new(), TestHost::new());
    install(&mut first.host, true);
    let host = &mut second.host;
    host.import_overlay(&first.host.export_overlay()).unwrap();
    assert_eq!(host.files().read(Path::new(LINK)).unwrap().unwrap(), b"a\nb\n");
    assert_eq!(host.files().stat(Path::new(LARGE)).unwrap().unwrap().mode, 0o640);
    assert!(matches!(host.files().read(Path::new(LARGE)), Err(ModuleError::Unknown(_))));
    let names = host.files().list(Path::new(DIRECTORY)).unwrap().unwrap();
    assert_eq!(names, ["large", "link", "main.conf"]);
    assert_eq!(host.files().stat_unless_packaged(Path::new(CONFIG)).unwrap(), None);
}

#[test]
fn only_a_package_with_scripts_may_create_other_paths() {
    for (has_scripts, expected) in [(true, None), (false, Some(false))] {
        let mut harness = TestHost::new();
        install(&mut harness.host, has_scripts);
        assert_eq!(exists(&mut harness.host, UNLISTED), expected);
    }
}

#[test]
fn removals_hide_only_the_files_of_earlier_packages() {
    let mut harness = TestHost::new();
    // A plan predicts missing permissions too, so the parents must belong to the test's user.
    let root = "/usr/lib/zucchini";
    let owner = (rustix::process::geteuid().as_raw(), rustix::process::getegid().as_raw());
    let [directory, config, link, large] =
        [DIRECTORY, CONFIG, LINK, LARGE].map(|path| format!("{root}{path}"));
    let host = &mut harness.host;
    install_below(host, root, owner, false);
    put(host, &link, Entry::Absent);
    assert_eq!(host.files().list(Path::new(&directory)).unwrap().unwrap(), ["large", "main.conf"]);
    put(host, &directory, Entry::Absent);
    assert_eq!(exists(host, &config), Some(false));
    install_below(host, root, owner, false);
    assert_eq!(exists(host, &config), Some(true));
    host.overlay.set_state(PACKAGE_KIND, "zucchini", Value::Null);
    assert_eq!(exists(host, &large), None, "the package is removed again");
}

#[test]
fn an_edit_shows_the_packaged_text_but_promises_only_its_lines() {
    let edit = TextSource::Arguments(Map::default());
    for (source, partial) in [(edit, Some(PartialContent::Lines)), (TextSource::Task, None)] {
        let mut harness = TestHost::new();
        let host = &mut harness.host;
        install(host, true);
        host.set_text_source(source, false);
        put(host, CONFIG, Entry::File(Content::of("a\nc\n")));
        let change = host.finish_module_run().remove(0);
        assert_eq!(change.action, Action::Update);
        assert_eq!(change.brought_by.as_deref(), Some("the package zucchini"));
        let content = &change.fields[0];
        assert_eq!((&content.before, content.partial), (&Value::str("a\nb\n"), partial));
    }
}
