//! The collections that filters, tests and lookups belong to. `kind` is `filter`, `test` or
//! `lookup`.

use super::installed;
use std::path::Path;

/// A kind of plugin, a collection, and the short names of plugins of that kind in the collection.
type Plugins = (&'static str, &'static str, &'static [&'static str]);

/// The address filters, which moved from `ansible.netcommon` to `ansible.utils`.
const ADDRESS_FILTERS: &[&str] = &[
    "cidr_merge",
    "hwaddr",
    "ip4_hex",
    "ipaddr",
    "ipmath",
    "ipsubnet",
    "ipv4",
    "ipv6",
    "ipwrap",
    "macaddr",
    "network_in_network",
    "network_in_usable",
    "next_nth_usable",
    "nthhost",
    "previous_nth_usable",
    "reduce_on_network",
    "slaac",
];

/// The plugins of collections that are built in under their short names.
const BUILT_IN: &[Plugins] = &[
    ("filter", "ansible.netcommon", ADDRESS_FILTERS),
    ("filter", "ansible.utils", ADDRESS_FILTERS),
    (
        "filter",
        "ansible.utils",
        &[
            "get_path",
            "ipcut",
            "ipv6form",
            "keep_keys",
            "remove_keys",
            "replace_keys",
            "to_paths",
            "usable_range",
        ],
    ),
    (
        "filter",
        "community.crypto",
        &[
            "openssl_csr_info",
            "openssl_privatekey_info",
            "openssl_publickey_info",
            "parse_serial",
            "split_pem",
            "to_serial",
            "x509_certificate_info",
            "x509_crl_info",
        ],
    ),
    (
        "filter",
        "community.general",
        &[
            "counter",
            "dict",
            "dict_kv",
            "groupby_as_dict",
            "json_query",
            "lists_difference",
            "lists_intersect",
            "lists_symmetric_difference",
            "lists_union",
            "path_join",
            "to_days",
            "to_hours",
            "to_milliseconds",
            "to_minutes",
            "to_months",
            "to_seconds",
            "to_time_unit",
            "to_weeks",
            "to_years",
            "version_sort",
        ],
    ),
    ("test", "ansible._protomatter", &["tagged_with"]),
    (
        "test",
        "ansible.utils",
        &[
            "in_any_network",
            "in_network",
            "in_one_network",
            "ip",
            "ip_address",
            "ipv4",
            "ipv4_address",
            "ipv4_hostmask",
            "ipv4_netmask",
            "ipv6",
            "ipv6_address",
            "ipv6_ipv4_mapped",
            "ipv6_sixtofour",
            "ipv6_teredo",
            "loopback",
            "mac",
            "multicast",
            "private",
            "public",
            "reserved",
            "subnet_of",
            "supernet_of",
            "unspecified",
        ],
    ),
    ("lookup", "amazon.aws", &["aws_secret", "aws_ssm", "secretsmanager_secret", "ssm_parameter"]),
    ("lookup", "azure.azcollection", &["azure_keyvault_secret"]),
    (
        "lookup",
        "community.general",
        &[
            "bitwarden",
            "cartesian",
            "filetree",
            "flattened",
            "hashi_vault",
            "onepassword",
            "passwordstore",
        ],
    ),
    (
        "lookup",
        "community.hashi_vault",
        &["hashi_vault", "vault_kv1_get", "vault_kv2_get", "vault_list", "vault_read"],
    ),
    ("lookup", "community.sops", &["sops"]),
    ("lookup", "google.cloud", &["gcp_secret_manager"]),
];

/// Plugins that were part of Ansible before collections, and can still be called by their short
/// names. Those that are built in are not listed.
const MOVED_OUT_OF_CORE: &[Plugins] = &[
    (
        "filter",
        "ansible.netcommon",
        &[
            "comp_type5",
            "hash_salt",
            "parse_cli",
            "parse_cli_textfsm",
            "parse_xml",
            "type5_pw",
            "vlan_parser",
        ],
    ),
    ("filter", "community.general", &["random_mac"]),
    ("filter", "google.cloud", &["gcp_kms_decrypt", "gcp_kms_encrypt"]),
    ("filter", "kubernetes.core", &["k8s_config_resource_name"]),
    ("lookup", "amazon.aws", &["aws_account_attribute", "aws_service_ip_ranges"]),
    (
        "lookup",
        "community.general",
        &[
            "chef_databag",
            "consul_kv",
            "credstash",
            "cyberarkpassword",
            "dig",
            "dnstxt",
            "etcd",
            "keyring",
            "lastpass",
            "lmdb_kv",
            "onepassword_raw",
            "redis",
            "shelvefile",
        ],
    ),
    ("lookup", "community.grafana", &["grafana_dashboard"]),
    ("lookup", "community.mongodb", &["mongodb"]),
    ("lookup", "community.rabbitmq", &["rabbitmq"]),
    ("lookup", "community.windows", &["laps_password"]),
    ("lookup", "cyberark.conjur", &["conjur_variable"]),
    ("lookup", "kubernetes.core", &["k8s"]),
];

/// Iterates over the collections in `table` that have this plugin.
fn collections_with<'a>(
    table: &'static [Plugins],
    kind: &'a str,
    short_name: &'a str,
) -> impl Iterator<Item = &'static str> + 'a {
    table
        .iter()
        .filter(move |(plugin_kind, _, names)| *plugin_kind == kind && names.contains(&short_name))
        .map(|(_, collection, _)| *collection)
}

/// Returns true if the built-in plugin named `short_name` implements `collection.short_name`.
pub(crate) fn is_built_in(kind: &str, collection: &str, short_name: &str) -> bool {
    is_core(collection)
        || collections_with(BUILT_IN, kind, short_name)
            .any(|built_in_collection| built_in_collection == collection)
}

/// Returns true if some plugins of this collection are built in.
pub(crate) fn is_partly_built_in(collection: &str) -> bool {
    BUILT_IN.iter().any(|(_, built_in_collection, _)| *built_in_collection == collection)
}

fn is_core(collection: &str) -> bool {
    matches!(collection, "ansible.builtin" | "ansible.legacy")
}

/// Returns the fully qualified name of a plugin that moved from Ansible into a collection.
pub(crate) fn moved_name(kind: &str, name: &str) -> Option<String> {
    let short_name = match name.rsplit_once('.') {
        Some((collection, short_name)) if is_core(collection) => short_name,
        _ => name,
    };
    let collection = collections_with(MOVED_OUT_OF_CORE, kind, short_name).next()?;
    Some(format!("{collection}.{short_name}"))
}

/// Returns instructions for installing the collection of a plugin that was not found; `None` if the
/// name has no collection, or the collection is installed near one of the directories in `bases`.
pub(crate) fn install_hint(kind: &str, name: &str, bases: &[impl AsRef<Path>]) -> Option<String> {
    let collection = missing_collection(kind, name, bases)?;
    Some(format!("`engine install {collection}` installs its collection"))
}

/// Returns the collection of a plugin, unless it has none or is installed near one of `bases`.
pub(crate) fn missing_collection(
    kind: &str,
    name: &str,
    bases: &[impl AsRef<Path>],
) -> Option<String> {
    let name = moved_name(kind, name).unwrap_or_else(|| name.to_owned());
    let (end, _) = name.match_indices('.').nth(1)?;
    let collection = &name[..end];
    let is_installed_near = |base: &Path| {
        let search_from = base.join("site.yml");
        let collection_path = Path::new("ansible_collections").join(collection.replace('.', "/"));
        installed::collection_directories(collection, &search_from)
            .iter()
            .any(|directory| directory.is_dir())
            || installed::all_collection_roots(&search_from)
                .iter()
                .any(|root| root.join(&collection_path).is_dir())
    };
    let is_installed =
        is_core(collection) || bases.iter().any(|base| is_installed_near(base.as_ref()));
    (!is_installed).then(|| collection.to_owned())
}
