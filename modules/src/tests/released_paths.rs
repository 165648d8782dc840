//! Checks that every public path of release 0.1.0 still resolves.
#![expect(unused_imports, reason = "that they are there is the test")]

use crate::acl::{Args as _, Etype as _, MODULE as _, Mask as _, State as _};
use crate::agent::{job as _, main as _, pin_name_service as _, serve as _, work_off as _};
use crate::alternatives::{Args as _, MODULE as _, State as _};
use crate::apache2_module::{Args as _, MODULE as _, State as _};
use crate::apk::{Args as _, MODULE as _};
use crate::apt::{Args as _, MODULE as _, State as _, UpgradeOf as _};
use crate::apt_key::{Args as _, MODULE as _, State as _};
use crate::apt_repository::{Args as _, MODULE as _, State as _};
use crate::archive::create::{Args as _, Format as _, MODULE as _};
use crate::archive::{
    Archive as _, Kind as _, Member as _, Owner as _, Unpacked as _, matches as _, unpack as _,
};
use crate::args::{
    Argument as _, ArgumentError as _, Arguments as _, FromValue as _, Kind as _, Nullable as _,
    Reading as _, chosen as _, find as _, is_slip as _, nearest as _, page as _, read as _,
    refuse_missing as _, refuse_unknown as _, shown as _,
};
use crate::assemble::{Args as _, MODULE as _};
use crate::async_status::{Args as _, MODULE as _, Mode as _};
use crate::authorized_key::{Args as _, MODULE as _, State as _};
use crate::binary::{Args as _, MODULE as _};
use crate::blockinfile::{Args as _, MODULE as _, State as _};
use crate::bulk::{Bulk as _, Gathering as _, HELD as _};
use crate::capabilities::{Args as _, MODULE as _, State as _};
use crate::change::{
    Action as _, Change as _, Field as _, Named as _, OR_NEWER as _, PACKAGE_LISTS as _,
    Partial as _,
};
use crate::cloudflare_dns::{Args as _, MODULE as _, State as _, Type as _};
use crate::command::{Args as _, MODULE as _};
use crate::commands::{Left as _, left_by as _, left_by_task as _};
use crate::composer::{Args as _, MODULE as _};
use crate::copy::{Args as _, CopyMode as _, MODULE as _};
use crate::cron::{Args as _, MODULE as _, Special as _, State as _};
use crate::crypttab::{Args as _, MODULE as _, State as _};
use crate::deb822_repository::{Args as _, MODULE as _, State as _, Type as _};
use crate::debconf::{Args as _, Kind as _, MODULE as _};
use crate::deploy_helper::{Args as _, MODULE as _, State as _};
use crate::dnf::{Args as _, MODULE as _};
use crate::docker::Connection as _;
use crate::docker::build::{Args as _, MODULE as _, Rebuild as _};
use crate::docker::compare::{Shape as _, Strictness as _, same as _, satisfies as _};
use crate::docker::container::{
    Args as _, CgroupnsMode as _, CommandHandling as _, DefaultBehavior as _, ImageComparison as _,
    LabelMismatch as _, MODULE as _, NameMismatch as _, Pull as _, PullForesight as _,
    RestartPolicy as _, State as _,
};
use crate::docker::exec::{Args as _, MODULE as _};
use crate::docker::image::{Args as _, MODULE as _, Source as _, State as _};
use crate::docker::info::container::{Args as _, MODULE as _};
use crate::docker::info::host::{Args as _, MODULE as _};
use crate::docker::info::image::{Args as _, MODULE as _};
use crate::docker::info::network::{Args as _, MODULE as _};
use crate::docker::info::volume::{Args as _, MODULE as _};
use crate::docker::login::{Args as _, MODULE as _, State as _};
use crate::docker::network::{Args as _, MODULE as _, Scope as _, State as _};
use crate::docker::prune::{Args as _, MODULE as _};
use crate::docker::pull::{Args as _, MODULE as _, When as _};
use crate::docker::remove::{Args as _, MODULE as _};
use crate::docker::swarm::cluster::{Args as _, MODULE as _, State as _};
use crate::docker::swarm::config::{Args as _, MODULE as _, State as _, Template as _};
use crate::docker::swarm::info::{Args as _, MODULE as _};
use crate::docker::swarm::node::{
    Args as _, Availability as _, Labels as _, MODULE as _, Role as _,
};
use crate::docker::swarm::secret::{Args as _, MODULE as _, State as _};
use crate::docker::swarm::service::{
    Args as _, EndpointMode as _, MODULE as _, Mode as _, State as _,
};
use crate::docker::swarm::stack::{Args as _, MODULE as _, Resolve as _, State as _};
use crate::docker::tag::{Args as _, Existing as _, MODULE as _};
use crate::docker::volume::{Args as _, MODULE as _, Recreate as _, State as _};
use crate::dpkg_divert::debops::{Args as _, MODULE as _};
use crate::dpkg_divert::{Args as _, MODULE as _, State as _};
use crate::dpkg_selections::{Args as _, MODULE as _, Selection as _};
use crate::ec2_metadata_facts::{Args as _, MODULE as _};
use crate::encoding::{
    Trouble as _, among as _, decode as _, encode as _, is_utf8 as _, legible as _, lossless as _,
    misread as _, readable as _, restored as _,
};
use crate::expect::{Args as _, MODULE as _};
use crate::fast::{HashMap as _, IndexMap as _};
use crate::file::{Args as _, MODULE as _, State as _};
use crate::filesize::{Args as _, MODULE as _};
use crate::filesystem::{Args as _, MODULE as _, State as _};
use crate::find::{Args as _, FileType as _, MODULE as _, Stamp as _};
use crate::firewall::{Args as _, MODULE as _, State as _, Use as _};
use crate::firewalld::{Args as _, MODULE as _, State as _, Target as _};
use crate::flatpak::remote::{Args as _, MODULE as _, State as _};
use crate::flatpak::{Args as _, MODULE as _, Method as _, State as _};
use crate::foreign::{Args as _, Kind as _, MODULE as _};
use crate::gem::{Args as _, MODULE as _, State as _};
use crate::genesis::{Args as _, MODULE as _, State as _};
use crate::get_url::{Args as _, MODULE as _};
use crate::getent::{Args as _, MODULE as _};
use crate::git::{Args as _, MODULE as _};
use crate::git_config::{AddMode as _, Args as _, MODULE as _, Scope as _, State as _};
use crate::gluster::peer::{Args as _, MODULE as _, State as _};
use crate::gluster::volume::{Args as _, MODULE as _, State as _, Transport as _};
use crate::group::{Args as _, MODULE as _, State as _};
use crate::haproxy::{Args as _, MODULE as _, State as _};
use crate::helm::release::{Args as _, MODULE as _, State as _};
use crate::helm::repository::{Args as _, MODULE as _, State as _};
use crate::host::accounts::{
    Accounts as _, Ageing as _, DesiredGroup as _, DesiredUser as _, Group as _, GroupEntry as _,
    KeyFound as _, KeyPair as _, PasswdEntry as _, ShadowEntry as _, User as _, home_of as _,
    parse_group as _, parse_passwd as _,
};
use crate::host::attributes::mode_text as _;
use crate::host::command::{
    Children as _, Command as _, KEPT as _, Output as _, quoted as _, words as _,
};
use crate::host::crontabs::Crontab as _;
use crate::host::dialogue::{Dialogue as _, Ended as _, Question as _};
use crate::host::digest::{
    CONTENT as _, Naming as _, content as _, hex as _, hmac_sha1 as _, of as _, side_by_side as _,
};
use crate::host::docker::{Answer as _, Call as _, Engine as _, escaped as _, streams as _};
use crate::host::edit::normal as _;
use crate::host::facts::{Choice as _, DISCOVERED as _, Subset as _};
use crate::host::files::{
    Content as _, Desired as _, Entry as _, FileKind as _, Files as _, Flags as _, Mode as _,
    Stamp as _, Stat as _,
};
use crate::host::firewall::{Backend as _, Firewall as _, Opening as _, State as _};
use crate::host::init::{Init as _, Service as _};
use crate::host::jobs::{
    Content as _, FOLDER as _, Job as _, Progress as _, STARTER as _, is_name as _,
};
use crate::host::mounts::{Line as _, Mounted as _, Mounts as _, parse_mountinfo as _};
use crate::host::names::Names as _;
use crate::host::overlay::{Node as _, NodeKind as _, Overlay as _, Supposed as _};
use crate::host::packages::{
    AptOptions as _, DnfOptions as _, Manager as _, Packages as _, Program as _, Retries as _,
    Step as _, Upgrade as _, Wanted as _,
};
use crate::host::processes::{Moment as _, civil as _};
use crate::host::settings::{Setting as _, Settled as _};
use crate::host::units::{
    Converged as _, DesiredUnit as _, Properties as _, Run as _, Scope as _, Unit as _, Units as _,
    full_name as _,
};
use crate::host::wait::Patience as _;
use crate::host::web::{
    Pem as _, Redirects as _, Request as _, Response as _, Trouble as _, ask as _,
    without_password as _,
};
use crate::host::words::split as _;
use crate::host::zookeeper::{Node as _, Session as _};
use crate::host::{
    Blobs as _, Command as _, Files as _, Guarded as _, Host as _, Moment as _, Names as _,
    ONLY_ITS_PLAYBOOK as _, Output as _, own_key as _, take_notices as _, tree as _,
};
use crate::hostname::{Args as _, MODULE as _, Strategy as _};
use crate::htpasswd::{Args as _, MODULE as _, Scheme as _, State as _};
use crate::ini_file::{Args as _, MODULE as _, State as _};
use crate::iptables::{
    Args as _, Family as _, MODULE as _, Policy as _, State as _, Syn as _, Table as _, Where as _,
};
use crate::keyvalue::consul::{Args as _, MODULE as _, State as _};
use crate::keyvalue::etcd::{Args as _, MODULE as _, State as _};
use crate::keyvalue::znode::{Args as _, MODULE as _, Operation as _, Scheme as _, State as _};
use crate::known_hosts::{Args as _, MODULE as _, State as _};
use crate::kubernetes::cluster::{Args as _, MODULE as _};
use crate::kubernetes::info::{Args as _, MODULE as _};
use crate::kubernetes::object::{Args as _, MODULE as _, Merge as _, State as _};
use crate::kubernetes::secrets::marked as _;
use crate::ledger::{
    HostRun as _, Known as _, Ledger as _, Name as _, Record as _, Resource as _, Run as _,
    Seen as _, Task as _, Undone as _, VERSION as _,
};
use crate::libvirt::domain::{
    Args as _, Flag as _, MODULE as _, Mutation as _, State as _, Verb as _,
};
use crate::libvirt::network::{Args as _, MODULE as _, State as _, Verb as _};
use crate::libvirt::pool::{Args as _, MODULE as _, Mode as _, State as _, Verb as _};
use crate::lineinfile::{Args as _, MODULE as _, State as _};
use crate::locale_gen::{Args as _, MODULE as _, State as _};
use crate::lvm::group::{Args as _, MODULE as _, State as _};
use crate::lvm::volume::{Args as _, MODULE as _, State as _};
use crate::make::{Args as _, MODULE as _};
use crate::modprobe::{Args as _, MODULE as _, Persistent as _, State as _};
use crate::module::{
    Effects as _, Failure as _, Foresight as _, Halt as _, Module as _, Outcome as _, Refused as _,
    converge_with as _, read as _,
};
use crate::mongodb_user::{
    Args as _, Certificates as _, MODULE as _, Mechanism as _, State as _, UpdatePassword as _,
};
use crate::mount::{Args as _, MODULE as _, State as _};
use crate::mount_facts::{Args as _, Late as _, MODULE as _};
use crate::mysql::Login as _;
use crate::mysql::account::{
    Account as _, Grants as _, asked as _, plain_object as _, privileges_of as _,
    quoted_object as _,
};
use crate::mysql::db::{Args as _, MODULE as _, State as _};
use crate::mysql::query::{Args as _, MODULE as _};
use crate::mysql::replication::{Args as _, Gtid as _, MODULE as _, Mode as _};
use crate::mysql::user::{Args as _, Expire as _, MODULE as _, State as _, UpdatePassword as _};
use crate::mysql::variables::{Args as _, MODULE as _, Mode as _};
use crate::nmcli::{Args as _, Kind as _, MODULE as _, Own as _, Slave as _, State as _};
use crate::npm::{Args as _, MODULE as _, State as _};
use crate::openssh_keypair::{
    Args as _, Backend as _, Format as _, Kind as _, MODULE as _, Regenerate as _, State as _,
};
use crate::openssl::certificate::{
    Args as _, KeyName as _, MODULE as _, Provider as _, State as _,
};
use crate::openssl::convert::{Args as _, Format as _, MODULE as _};
use crate::openssl::crl::{
    Args as _, CrlMode as _, Format as _, MODULE as _, Reason as _, Revoked as _, Serials as _,
    State as _,
};
use crate::openssl::csr::{Args as _, MODULE as _, State as _};
use crate::openssl::dhparam::{Args as _, MODULE as _, State as _};
use crate::openssl::key::{
    Args as _, Cipher as _, Curve as _, MODULE as _, Mismatch as _, Regenerate as _, State as _,
};
use crate::openssl::pipe::certificate::{MODULE as _, Own as _, Provider as _};
use crate::openssl::pipe::csr::{MODULE as _, Own as _};
use crate::openssl::pipe::key::{MODULE as _, Own as _};
use crate::openssl::pkcs12::{Action as _, Args as _, Level as _, MODULE as _, State as _};
use crate::openssl::publickey::{Args as _, Format as _, MODULE as _, State as _};
use crate::openssl::signature::{Args as _, MODULE as _};
use crate::openssl::signature_info::{Args as _, MODULE as _};
use crate::openvswitch::bridge::{Args as _, MODULE as _, State as _};
use crate::openvswitch::db::{Args as _, MODULE as _, State as _};
use crate::package::{Common as _, MODULE as _, State as _};
use crate::package_facts::{Args as _, MODULE as _, Manager as _, Strategy as _};
use crate::pacman::{Args as _, MODULE as _, Reason as _, ReasonFor as _};
use crate::pam_limits::{Args as _, Item as _, Kind as _, MODULE as _};
use crate::pamd::{Args as _, MODULE as _, State as _, Type as _};
use crate::parted::{
    Align as _, Args as _, Label as _, MODULE as _, Part as _, State as _, Unit as _,
};
use crate::pattern::{Captures as _, Flags as _, Pattern as _, expand as _};
use crate::ping::{Args as _, MODULE as _};
use crate::pip::{Args as _, MODULE as _, State as _};
use crate::podman::container::{Args as _, MODULE as _, Own as _, State as _};
use crate::podman::image::{Args as _, MODULE as _, State as _};
use crate::podman::info::container::{Args as _, MODULE as _};
use crate::podman::info::image::{Args as _, MODULE as _};
use crate::podman::pod::{Args as _, MODULE as _, Own as _, State as _};
use crate::postgresql::db::{Args as _, MODULE as _, State as _};
use crate::postgresql::ext::{Args as _, MODULE as _, State as _};
use crate::postgresql::membership::{Args as _, MODULE as _, State as _};
use crate::postgresql::ping::{Args as _, MODULE as _};
use crate::postgresql::privs::{Args as _, Kind as _, MODULE as _, State as _};
use crate::postgresql::query::{Args as _, MODULE as _};
use crate::postgresql::schema::{Args as _, MODULE as _, State as _};
use crate::postgresql::user::{Args as _, MODULE as _, State as _};
use crate::postgresql::{Login as _, SslMode as _};
use crate::prune::Kept as _;
use crate::rabbitmq::plugin::{Args as _, BrokerState as _, MODULE as _, State as _};
use crate::rabbitmq::policy::{Apply as _, MODULE as _};
use crate::rabbitmq::user::{MODULE as _, UpdatePassword as _};
use crate::rabbitmq::vhost::MODULE as _;
use crate::rabbitmq::{Protocol as _, State as _};
use crate::registry::{MODULES as _, find as _, only_reads as _};
use crate::replace::{Args as _, MODULE as _};
use crate::rhsm_repository::{Args as _, MODULE as _, State as _};
use crate::rpm_key::{Args as _, MODULE as _, State as _};
use crate::script::{Args as _, MODULE as _, NO_SCRIPT as _};
use crate::seboolean::{Args as _, MODULE as _};
use crate::sefcontext::{Args as _, Kind as _, MODULE as _, State as _};
use crate::selinux::{Args as _, MODULE as _, State as _};
use crate::selinux_permissive::{Args as _, MODULE as _};
use crate::seport::{Args as _, MODULE as _, Proto as _, State as _};
use crate::service::{Args as _, MODULE as _};
use crate::service_facts::{Args as _, MODULE as _};
use crate::setup::{Args as _, MODULE as _};
use crate::shell::{Args as _, MODULE as _};
use crate::slurp::{Args as _, MODULE as _};
use crate::snap::{Args as _, MODULE as _, State as _};
use crate::stat::{Algorithm as _, Args as _, MODULE as _};
use crate::subversion::{Args as _, MODULE as _};
use crate::sudoers::{Args as _, MODULE as _, State as _, Validation as _};
use crate::supervisorctl::{Args as _, MODULE as _, State as _};
use crate::synchronize::{Args as _, MODULE as _, Mode as _};
use crate::sysctl::{Args as _, MODULE as _, State as _};
use crate::systemd::{Args as _, MODULE as _, ManagerOf as _, State as _};
use crate::systemd_unit::{Args as _, MODULE as _, State as _};
use crate::sysvinit::{Args as _, MODULE as _};
use crate::tempfile::{Args as _, MODULE as _, State as _};
use crate::timezone::{Args as _, Clock as _, MODULE as _};
use crate::ufw::{
    Args as _, Direction as _, Logging as _, MODULE as _, Policy as _, Relative as _, Rule as _,
    State as _,
};
use crate::unarchive::{Args as _, MODULE as _};
use crate::uri::{Args as _, BodyFormat as _, Follow as _, MODULE as _};
use crate::user::{Args as _, MODULE as _, State as _, UpdatePassword as _};
use crate::value::{
    GAP as _, Hidden as _, Map as _, Value as _, json as _, python_float as _, python_lines as _,
    python_quoted as _,
};
use crate::wait_for::{Args as _, MODULE as _, State as _};
use crate::wire::{
    BEAT as _, Claim as _, Claimed as _, Earlier as _, FRAME_LIMIT as _, FromAgent as _,
    Guard as _, Owed as _, PIECE as _, Request as _, Response as _, Status as _, Step as _,
    ToAgent as _, Turn as _, Undeclared as _, Undo as _, VERSION as _, compressed as _,
    decode as _, encode as _, read_frame as _, write_frame as _,
};
use crate::x509::certificate::{Args as _, MODULE as _, describe as _};
use crate::x509::convert::{Args as _, Format as _, MODULE as _};
use crate::x509::crl::{Args as _, MODULE as _, describe as _};
use crate::x509::csr::{Args as _, MODULE as _, describe as _};
use crate::x509::private_key::{Args as _, MODULE as _};
use crate::x509::public_key::{Args as _, MODULE as _, describe as _};
use crate::x509::serials::{parts as _, read as _, written as _};
use crate::x509::{Said as _, Unreadable as _};
use crate::xml::{Args as _, Input as _, MODULE as _, Shown as _, State as _};
use crate::yum_repository::{Args as _, MODULE as _, State as _};
use crate::yum_versionlock::{Args as _, MODULE as _, State as _};
use crate::zfs::{Args as _, MODULE as _, State as _};
use crate::zypper::{Args as _, MODULE as _, State as _, Type as _};
use crate::zypper_repository::{Args as _, MODULE as _, State as _};
