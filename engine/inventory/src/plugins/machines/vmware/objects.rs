//! Fetches vSphere objects with their properties, tags and ancestors.

use super::{CUSTOM_ATTRIBUTES_PROPERTY, PluginProfile, RUNTIME_HOST_PROPERTY};
use crate::options::Options;
use language::diagnostic::Result;
use protocol::value::{Map, Value};
use services::vsphere::{self, ManagedObject, Session};
use services::{Api, Failure};
use std::collections::{HashMap, HashSet};

/// The property for an object's container.
const PARENT: &str = "parent";
/// The property that a virtual machine in a vApp has instead of `parent`.
const PARENT_VAPP: &str = "parentVApp";
/// The property for a vApp's folder. A vApp's `parent` is its resource pool.
const PARENT_FOLDER: &str = "parentFolder";

/// Returns the ID of the object that precedes this one in its inventory path.
fn container_id(object: &vsphere::RetrievedObject) -> &str {
    [PARENT_FOLDER, PARENT, PARENT_VAPP]
        .into_iter()
        .map(|path| referenced_id(object, path))
        .find(|id| !id.is_empty())
        .unwrap_or_default()
}

/// Returns the ID of the object that a property refers to. The property may be nested in one that
/// was fetched as a whole.
fn referenced_id<'a>(object: &'a vsphere::RetrievedObject, path: &str) -> &'a str {
    let (mut property_path, mut rest) = (path, "");
    loop {
        if let Some(value) = object.properties.get(property_path) {
            let part = rest
                .split('.')
                .filter(|name| !name.is_empty())
                .try_fold(value, |current, name| current.get(name));
            return part
                .and_then(Value::as_str)
                .and_then(|text| text.rsplit(':').next())
                .unwrap_or_default();
        }
        let Some((parent_path, _)) = property_path.rsplit_once('.') else { return "" };
        (property_path, rest) = (parent_path, &path[parent_path.len() + 1..]);
    }
}

/// The vSphere login credentials.
struct Account {
    user: String,
    password: String,
}

fn api<'a>(options: &'a Options<'_>) -> Result<Api<'a>> {
    let host =
        options.required_string("vSphere", &["hostname"], &["VMWARE_HOST", "VMWARE_SERVER"])?;
    let port = options.string_or_env(&["port"], &["VMWARE_PORT"])?.unwrap_or_else(|| "443".into());
    // A full URL allows endpoints without TLS, such as a simulator.
    let root = if host.contains("://") { host } else { format!("https://{host}:{port}") };
    let api = Api::new("vSphere", root, &options.environment);
    Ok(Api {
        validate_certs: options.flag_or_env(&["validate_certs"], "VMWARE_VALIDATE_CERTS", true)?,
        ..api
    })
}

/// Logs in to vSphere with the settings from the file and the environment, and fetches the virtual
/// machines or ESXi hosts.
pub(super) fn query_service(options: &Options<'_>, profile: &PluginProfile) -> Result<Value> {
    let account = Account {
        user: options.required_string(
            "vSphere",
            &["username", "user", "admin"],
            &["VMWARE_USER", "VMWARE_USERNAME"],
        )?,
        password: options.required_string(
            "vSphere",
            &["password", "pass", "pwd"],
            &["VMWARE_PASSWORD"],
        )?,
    };
    let (api, paths, search_paths) =
        (api(options)?, profile.properties(options)?, options.strings("search_paths")?);
    let extras = Extras {
        inventory_paths: !profile.is_legacy && options.flag("gather_path", true)?,
        compute_objects: !profile.is_esxi_host()
            && options.flag("gather_compute_objects", false)?,
        tags: options.flag(if profile.is_legacy { "with_tags" } else { "gather_tags" }, false)?,
    };
    fetch_objects(api, &account, profile, &paths, &search_paths, &extras)
        .map(Value::list)
        .map_err(|failure| options.service_error(*failure))
}

/// What to fetch in addition to properties.
struct Extras {
    inventory_paths: bool,
    compute_objects: bool,
    tags: bool,
}

/// Fetches the objects below the search paths `search_paths` with the properties `paths` and the
/// `extras`, in the form that the cache stores.
fn fetch_objects(
    api: Api<'_>,
    account: &Account,
    profile: &PluginProfile,
    paths: &[String],
    search_paths: &[String],
    extras: &Extras,
) -> services::Result<Vec<Value>> {
    let session = Session::begin(api, &account.user, &account.password)?;
    let mut containers = Vec::new();
    for search_path in search_paths {
        let found = session.find_by_path(search_path)?;
        let hint = "a path begins with a datacenter: `/DC1/vm/production`";
        containers.push(found.ok_or_else(|| {
            Box::new(Failure::new(format!("vSphere has nothing at `{search_path}`")).hint(hint))
        })?);
    }
    if search_paths.is_empty() {
        containers.push(session.root()?);
    }
    let mut requested_properties = paths.to_vec();
    // These are fetched only to compute the inventory path, and do not become variables.
    let mut hidden_properties =
        if profile.is_esxi_host() { vec![PARENT] } else { vec![PARENT, PARENT_VAPP] };
    hidden_properties.retain(|name| !paths.is_empty() && !paths.iter().any(|path| path == name));
    if extras.inventory_paths {
        requested_properties.extend(hidden_properties.iter().copied().map(str::to_owned));
    }
    let (mut found, mut seen) = (Vec::new(), HashSet::new());
    for container in &containers {
        found.extend(
            session
                .objects_under(container, profile.object_type, &requested_properties)?
                .into_iter()
                .filter(|entry| seen.insert(entry.object.clone())),
        );
    }
    let names = if requested_properties.is_empty()
        || requested_properties.iter().any(|path| path == CUSTOM_ATTRIBUTES_PROPERTY)
    {
        Some(session.custom_attribute_names()?)
    } else {
        None
    };
    if let Some(names) = names {
        for entry in &mut found {
            let values = entry
                .properties
                .get(CUSTOM_ATTRIBUTES_PROPERTY)
                .and_then(Value::as_list)
                .unwrap_or_default();
            let pair = |entry: &Value| {
                Some((
                    names.get(&entry.get("key")?.to_string())?.clone(),
                    entry.get("value")?.clone(),
                ))
            };
            let values = Value::map(values.iter().filter_map(pair));
            entry.properties.insert(CUSTOM_ATTRIBUTES_PROPERTY.to_owned(), values);
        }
    }
    let mut records: Vec<Map> = found
        .iter()
        .map(|entry| {
            let properties = entry
                .properties
                .iter()
                .filter(|(path, _)| !hidden_properties.contains(&path.as_str()));
            let properties = properties.map(|(path, value)| (path.clone(), value.clone()));
            Map::from_iter([
                (Value::str("moid"), Value::str(&entry.object.id)),
                (Value::str("properties"), Value::map(properties)),
            ])
        })
        .collect();
    if extras.inventory_paths || extras.compute_objects {
        let mut tree = AncestorTree::fetch(&session, extras, profile)?;
        if found.iter().any(|entry| !referenced_id(entry, PARENT_VAPP).is_empty()) {
            tree.fetch_object_type(&session, "VirtualApp", &["name", PARENT, PARENT_FOLDER])?;
        }
        for (record, entry) in records.iter_mut().zip(&found) {
            if extras.inventory_paths {
                record.insert(Value::str("path"), Value::from(tree.path(container_id(entry))));
            }
            if extras.compute_objects {
                let host = referenced_id(entry, RUNTIME_HOST_PROPERTY);
                let cluster = tree.parent(host).unwrap_or_default();
                record.insert(Value::str("esxi_host"), tree.name_and_moid(host));
                record.insert(Value::str("cluster"), tree.name_and_moid(cluster));
            }
        }
    }
    if extras.tags {
        let objects: Vec<ManagedObject> = found.iter().map(|entry| entry.object.clone()).collect();
        for (record, tags) in
            records.iter_mut().zip(session.tags(&objects, &account.user, &account.password)?)
        {
            let text = |text: &str| Value::str(text);
            let tag = |tag: &vsphere::Tag| {
                Value::list([text(&tag.id), text(&tag.name), text(&tag.category)])
            };
            record.insert(Value::str("tags"), Value::list(tags.iter().map(tag)));
        }
    }
    Ok(records.into_iter().map(Value::from).collect())
}

/// The ancestors of virtual machines and hosts: each object's name and parent, by ID.
struct AncestorTree {
    nodes: HashMap<String, (String, String)>,
}

impl AncestorTree {
    /// Fetches the names and parents of the folders and datacenters and, if needed, of the compute
    /// resources and hosts.
    fn fetch(
        session: &Session<'_>,
        extras: &Extras,
        profile: &PluginProfile,
    ) -> services::Result<AncestorTree> {
        let kinds: &[&str] = match (extras.compute_objects, profile.is_esxi_host()) {
            (true, _) => &["Folder", "Datacenter", "ComputeResource", "HostSystem"],
            (_, true) => &["Folder", "Datacenter", "ComputeResource"],
            _ => &["Folder", "Datacenter"],
        };
        let mut tree = AncestorTree { nodes: HashMap::new() };
        for kind in kinds {
            tree.fetch_object_type(session, kind, &["name", PARENT])?;
        }
        Ok(tree)
    }

    /// Adds all objects of one type.
    fn fetch_object_type(
        &mut self,
        session: &Session<'_>,
        kind: &str,
        properties: &[&str],
    ) -> services::Result<()> {
        let paths: Vec<String> = properties.iter().copied().map(str::to_owned).collect();
        for entry in session.objects_under(&session.root()?, kind, &paths)? {
            let name = entry.properties.get("name").and_then(Value::as_str).unwrap_or_default();
            self.nodes.insert(
                entry.object.id.clone(),
                (name.to_owned(), container_id(&entry).to_owned()),
            );
        }
        Ok(())
    }

    fn parent(&self, id: &str) -> Option<&str> {
        self.nodes.get(id).map(|(_, parent)| parent.as_str())
    }

    /// Returns the inventory path from the datacenter to this object, such as `/DC1/vm/production`.
    fn path(&self, id: &str) -> String {
        let (mut names, mut current) = (Vec::new(), id);
        // Limit the depth to the number of objects, in case of a cycle.
        while let Some((name, parent)) =
            self.nodes.get(current).filter(|_| names.len() <= self.nodes.len())
        {
            names.push(name.as_str());
            current = parent;
        }
        names.iter().rev().map(|name| format!("/{name}")).collect()
    }

    /// Returns a dictionary with the `name` and `moid` of the object with this ID.
    fn name_and_moid(&self, id: &str) -> Value {
        let name = self.nodes.get(id).map(|(name, _)| name.as_str()).unwrap_or_default();
        Value::map([("name", Value::str(name)), ("moid", Value::str(id))])
    }
}
