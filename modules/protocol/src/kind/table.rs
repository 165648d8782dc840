//! The table of every kind of resource that a built-in module reports.

use super::{Class, Mechanism, Properties, Replacement};
use crate::kind::DIRECTORY_CONTENTS_FIELD;

/// One path may change from one kind to another, so the three kinds share their fields.
const PATH_FIELDS: &[&str] = &[
    "state",
    "content",
    "target",
    "size",
    "mode",
    "owner",
    "group",
    "attributes",
    "accessed",
    "modified",
    "time",
    "acl",
    "seuser",
    "serole",
    "setype",
    "selevel",
    "secontext",
    "xattrs",
    DIRECTORY_CONTENTS_FIELD,
];

/// The properties of [`Kind::Other`] and [`Kind::External`].
const UNNAMED: Properties = Properties::new("", &[]).open().runs_code();

/// Declares [`Kind`] from rows of the form `Variant("name in plans", fields).property()…;`.
macro_rules! kinds {
    ($($variant:ident($name:literal, $fields:expr) $(.$property:ident($($value:expr)?))*;)*) => {
        /// The kind of a resource.
        #[derive(Debug, Clone, Copy, PartialEq, Eq, Hash)]
        pub enum Kind {
            $(#[doc = concat!("`", $name, "`")] $variant,)*
            /// A kind that is named at run time, such as a Kubernetes kind.
            Other,
            /// Whatever a module that is not built in manages. Plans show the module's name.
            External,
        }

        impl Kind {
            /// The built-in kinds.
            pub const ALL: &[Kind] = &[$(Kind::$variant),*];

            /// Returns the kind with this name in plans.
            pub fn of(name: &str) -> Kind {
                match name {
                    $($name => Kind::$variant,)*
                    _ => Kind::Other,
                }
            }

            pub(super) const fn properties(self) -> &'static Properties {
                const TABLE: &[Properties] = &[
                    $(Properties::new($name, $fields)$(.$property($($value)?))*,)*
                    UNNAMED,
                    UNNAMED,
                ];
                &TABLE[self as usize]
            }
        }
    };
}

kinds! {
    // Files
    File("file", PATH_FIELDS).path().shows_version();
    Directory("directory", PATH_FIELDS).path().counts_files();
    Link("link", PATH_FIELDS).path().replaced_by(Replacement::OverContent);
    Acl("acl", &["entry"]);
    Capability("capability", &["flags"]);
    FetchedFile("fetched file", &["content"]);
    Text("text", &["content"]).class(Class::Event);
    Checkout("checkout", &["state", "version", "remote", "login", "local changes", "repository", "revision"])
        .open();
    Submodules("submodules", &["state", "version", "versions"]);
    Archive("archive", &["state", "version"]);
    Repository("repository", &["settings"]).open();
    GitSetting("git setting", &["value"]);

    // Accounts
    User("user", &["uid", "group", "groups", "comment", "home", "shell", "password"])
        .through(Mechanism::User)
        .open()
        .counts_files()
        .prone_to_side_effects();
    Group("group", &["gid"]).through(Mechanism::Group).prone_to_side_effects();
    SshKey("ssh_key", &["type"]);
    Crontab("crontab", &["content"]).through(Mechanism::Crontab);

    // Packages
    Package("package", &["version", "installed", "reason", "constraint"])
        .through(Mechanism::Package)
        .runs_code()
        .prone_to_side_effects();
    PackageLists("package lists", &["fetched"]).class(Class::Event).times(&["fetched"]).runs_code();
    PackageFile("package file", &[]).runs_code();
    Selection("selection", &["selection"]);
    DebconfAnswer("answer", &["value", "seen"]);
    Diversion("diversion", &[]).open();
    VersionLock("version lock", &["state"]);
    ModuleStream("module stream", &["stream"]);
    RpmKey("rpm key", &["state"]);
    SubscriptionRepository("subscription repository", &["state"]);
    Snap("snap", &[]).open().runs_code();
    SnapSettings("snap settings", &[]).open();
    Flatpak("flatpak", &["state"]).runs_code();
    UserFlatpak("user's flatpak", &["state"]).runs_code();
    FlatpakRemote("flatpak remote", &["state"]);
    UserFlatpakRemote("user's flatpak remote", &["state"]);
    Formula("formula", &["version"]).runs_code();
    FormulaLink("link of the formula", &["linked"]);
    Cask("cask", &["version"]).runs_code();
    Tap("tap", &["state"]);
    PythonPackage("python package", &["version", "packages"]).runs_code();
    VirtualEnvironment("virtual environment", &["state"]);
    Gem("gem", &["version"]).runs_code();
    Npm("npm", &["version"]).runs_code();
    ComposerProject("composer project", &["libraries"]).runs_code();

    // Services
    Unit("unit", &["state", "enabled", "masked"])
        .class(Class::Service)
        .through(Mechanism::Systemd)
        .passes_through(&["activating", "deactivating", "reloading", "refreshing", "failed"])
        .open()
        .prone_to_side_effects();
    Service("service", &["state", "enabled"])
        .class(Class::Service)
        .through(Mechanism::InitScript)
        .prone_to_side_effects();
    Program("program", &["state"]);
    ApacheModule("apache module", &["state"]);
    HaproxyServer("haproxy server", &["state", "weight"]).open();

    // System settings
    Parameter("parameter", &["value"]).through(Mechanism::Sysctl).prone_to_side_effects();
    Hostname("hostname", &["name"]).prone_to_side_effects();
    KernelModule("kernel module", &["state"]);
    Locale("locale", &["state"]);
    Alternative("alternative", &["state", "path", "mode", "priority", "subcommands"]);
    MacosDefault("default", &["value"]);
    Selinux("SELinux", &["mode", "at boot"]);
    SelinuxBoolean("SELinux boolean", &["state"]);
    SelinuxFileContext("SELinux file context", &["context", "equal to"]);
    SelinuxPort("SELinux port", &["type"]);
    SelinuxDomain("selinux domain", &["permissive"]);

    // Storage
    Mount("mount", &["state", "source"])
        .through(Mechanism::Mount)
        .removed_in_state("unmounted")
        .always_declared()
        .prone_to_side_effects();
    Device("device", &["holds"]);
    PartitionTable("partition table", &["label"]);
    Partition("partition", &["state", "end", "name", "flags"]);
    FileSystem("file system", &["type", "size", "uuid"]).replaced_by(Replacement::Field("type"));
    PhysicalVolume("physical volume", &["size"]);
    VolumeGroup("volume group", &["devices", "identity", "active", "active at boot"]);
    LogicalVolume("logical volume", &["state", "size", "active"]);
    ZfsDataset("zfs dataset", &["state", "below"]).open();
    GlusterPeer("gluster peer", &["state"]);
    GlusterVolume("gluster volume", &["state", "bricks"]).open();

    // Network
    Port("port", &["state"])
        .through(Mechanism::AnyFirewall)
        .open()
        .always_declared()
        .prone_to_side_effects();
    PortFilter("port filter", &["state"]).open().always_declared().prone_to_side_effects();
    IptablesRule("rule", &["state"]).through(Mechanism::Iptables);
    IptablesChain("chain", &["state", "policy", "rules"]).through(Mechanism::Iptables);
    Ufw("firewall", &["state", "logging", "default"]).through(Mechanism::Ufw);
    UfwRule("firewall rule", &["state"]).through(Mechanism::Ufw);
    Firewalld("firewalld", &["permanent", "runtime"]).through(Mechanism::Firewalld);
    FirewalldZone("firewalld zone", &["state", "target"]).through(Mechanism::Firewalld);
    Connection("connection", &["state"]).open();
    OpenvswitchBridge("openvswitch bridge", &["state", "set"]).open();
    OpenvswitchRecord("openvswitch record", &[]).open();
    DnsRecord("dns record", &["content"]).open();

    // Containers and virtual machines
    Container("container", &["state", "image", "recreated", "restarted"])
        .class(Class::Workload)
        .passes_through(&["restarting"])
        .open()
        .prone_to_side_effects();
    Image("image", &["state", "id", "image", "size"]);
    Volume("volume", &["state", "driver", "recreated"]).open();
    Network("network", &["state", "driver", "recreated"]).open();
    Login("login", &["user"]);
    ComposeProject("compose project", &[]);
    Swarm("swarm", &["state", "managers"]).open();
    SwarmNode("swarm node", &["state", "labels"]).open();
    SwarmService("swarm service", &["state", "mode", "recreated"]).class(Class::Workload).open();
    SwarmSecret("swarm secret", &["state", "content", "sha224"]);
    SwarmConfig("swarm config", &["state", "content", "sha224"]);
    Stack("stack", &["state"]).class(Class::Workload).open();
    PodmanContainer("podman container", &["state", "image"])
        .open()
        .replaced_by(Replacement::AnyOption);
    PodmanPod("podman pod", &["state"]).open().replaced_by(Replacement::AnyOption);
    PodmanImage("podman image", &["state", "built of", "pushed"]);
    HelmRelease("helm release", &["chart"]).open();
    HelmRepository("helm repository", &["url"]);
    VirtualMachine("virtual machine", &["state", "definition", "autostart"]);
    LibvirtNetwork("libvirt network", &["state", "definition", "autostart", "host"]).open();
    LibvirtPool("libvirt pool", &["state", "definition", "autostart"]).open();
    Machine("machine", &[]);

    // Databases
    Database("database", &["state", "name", "owner"]).open();
    DatabaseUser("database user", &["state"]).open();
    DatabaseRole("database role", &["state"]).open();
    DatabaseMembership("database membership", &[]);
    DatabasePrivileges("database privileges", &["privileges"]);
    DatabaseSchema("database schema", &["state", "owner", "comment"]);
    DatabaseExtension("database extension", &["version", "schema", "comment"]);
    DatabaseVariable("database variable", &["value"]);
    DatabaseReplica("database replica", &["reset"]).open();
    MongodbUser("mongodb user", &["state", "password", "roles"]);
    RabbitmqUser("rabbitmq user", &["state", "password"]).open();
    RabbitmqVhost("rabbitmq vhost", &["state", "tracing"]);
    RabbitmqPolicy("rabbitmq policy", &["policy"]);
    RabbitmqPlugin("rabbitmq plugin", &["state"]);
    ConsulKey("consul key", &["value", "keys", "flags", "session"]);
    EtcdKey("etcd key", &["value"]);
    Znode("znode", &["value"]);

    // Keys and certificates that are returned instead of written
    Certificate("certificate", &[]).class(Class::Event);
    CertificateRequest("request for a certificate", &[]).class(Class::Event);
    PrivateKey("private key", &[]).class(Class::Event);

    // Events
    Command("command", &["size", "module arguments"])
        .class(Class::Event)
        .through(Mechanism::Command);
    Query("query", &["module arguments"]).class(Class::Event);
    Module("module", &["module arguments"]).open().class(Class::Event);
    Action("action", &["module arguments"]).class(Class::Event);
    Task("task", &[]).class(Class::Event);
    Handler("handler", &[]).class(Class::Event);
    Host("host", &[]).class(Class::Event);
}
