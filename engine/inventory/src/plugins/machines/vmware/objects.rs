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

/// Returns the ID of the object that a property refers to. The property may be nested in one that
/// was fetched as a whole.
fn identifier<'a>(of: &'a vsphere::Found, path: &str) -> &'a str {
    let (mut whole, mut rest) = (path, "");
    loop {
        if let Some(value) = of.properties.get(whole) {
            let part = rest
                .split('.')
                .filter(|name| !name.is_empty())
                .try_fold(value, |at, name| at.get(name));
            return part
                .and_then(Value::as_str)
                .and_then(|text| text.rsplit(':').next())
                .unwrap_or_default();
        }
        let Some((above, _)) = whole.rsplit_once('.') else { return "" };
        (whole, rest) = (above, &path[above.len() + 1..]);
    }
}

/// The vSphere login credentials.
struct Account {
    user: String,
    password: String,
}

fn api<'a>(options: &'a Options<'_>) -> Result<Api<'a>> {
    let host =
        options.required_text("vSphere", &["hostname"], &["VMWARE_HOST", "VMWARE_SERVER"])?;
    let port = options.text_or_env(&["port"], &["VMWARE_PORT"])?.unwrap_or_else(|| "443".into());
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
pub(super) fn query_service(options: &Options<'_>, wanted: &PluginProfile) -> Result<Value> {
    let account = Account {
        user: options.required_text(
            "vSphere",
            &["username", "user", "admin"],
            &["VMWARE_USER", "VMWARE_USERNAME"],
        )?,
        password: options.required_text(
            "vSphere",
            &["password", "pass", "pwd"],
            &["VMWARE_PASSWORD"],
        )?,
    };
    let (api, paths, places) =
        (api(options)?, wanted.properties(options)?, options.texts("search_paths")?);
    let extras = Extras {
        paths: !wanted.is_earlier && options.flag("gather_path", true)?,
        compute: !wanted.is_host() && options.flag("gather_compute_objects", false)?,
        tags: options.flag(if wanted.is_earlier { "with_tags" } else { "gather_tags" }, false)?,
    };
    fetch_objects(api, &account, wanted, &paths, &places, &extras)
        .map(Value::list)
        .map_err(|failure| options.service_error(*failure))
}

/// What to fetch in addition to properties.
struct Extras {
    paths: bool,
    compute: bool,
    tags: bool,
}

/// Fetches the objects below the search paths `places` with the properties `paths` and the
/// `extras`, in the form that the cache stores.
fn fetch_objects(
    api: Api<'_>,
    account: &Account,
    wanted: &PluginProfile,
    paths: &[String],
    places: &[String],
    extras: &Extras,
) -> services::Result<Vec<Value>> {
    let session = Session::begin(api, &account.user, &account.password)?;
    let mut containers = Vec::new();
    for place in places {
        let found = session.at(place)?;
        let hint = "a path begins with a datacenter: `/DC1/vm/production`";
        containers.push(found.ok_or_else(|| {
            Box::new(Failure::new(format!("vSphere has nothing at `{place}`")).hint(hint))
        })?);
    }
    if places.is_empty() {
        containers.push(session.root()?);
    }
    let mut asked = paths.to_vec();
    let shows_parent = paths.is_empty() || paths.iter().any(|path| path == PARENT);
    asked.extend((extras.paths && !shows_parent).then(|| PARENT.to_owned()));
    let (mut found, mut seen) = (Vec::new(), HashSet::new());
    for container in &containers {
        found.extend(
            session
                .below(container, wanted.kind, &asked)?
                .into_iter()
                .filter(|one| seen.insert(one.object.clone())),
        );
    }
    let names = if asked.is_empty() || asked.iter().any(|path| path == CUSTOM_ATTRIBUTES_PROPERTY) {
        Some(session.attributes()?)
    } else {
        None
    };
    if let Some(names) = names {
        for one in &mut found {
            let values = one
                .properties
                .get(CUSTOM_ATTRIBUTES_PROPERTY)
                .and_then(Value::as_list)
                .unwrap_or_default();
            let pair = |one: &Value| {
                Some((names.get(&one.get("key")?.to_string())?.clone(), one.get("value")?.clone()))
            };
            let values = Value::map(values.iter().filter_map(pair));
            one.properties.insert(CUSTOM_ATTRIBUTES_PROPERTY.to_owned(), values);
        }
    }
    let mut known: Vec<Map> = found
        .iter()
        .map(|one| {
            let properties =
                one.properties.iter().filter(|(path, _)| shows_parent || *path != PARENT);
            let properties = properties.map(|(path, value)| (path.clone(), value.clone()));
            Map::from_iter([
                (Value::str("moid"), Value::str(&one.object.id)),
                (Value::str("properties"), Value::map(properties)),
            ])
        })
        .collect();
    if extras.paths || extras.compute {
        let tree = Tree::of(&session, extras, wanted)?;
        for (known, one) in known.iter_mut().zip(&found) {
            if extras.paths {
                known.insert(Value::str("path"), Value::from(tree.path(identifier(one, PARENT))));
            }
            if extras.compute {
                let host = identifier(one, RUNTIME_HOST_PROPERTY);
                let cluster = tree.parent(host).unwrap_or_default();
                known.insert(Value::str("esxi_host"), tree.named(host));
                known.insert(Value::str("cluster"), tree.named(cluster));
            }
        }
    }
    if extras.tags {
        let objects: Vec<ManagedObject> = found.iter().map(|one| one.object.clone()).collect();
        for (known, tags) in
            known.iter_mut().zip(session.tags(&objects, &account.user, &account.password)?)
        {
            let text = |text: &str| Value::str(text);
            let tag = |tag: &vsphere::Tag| {
                Value::list([text(&tag.id), text(&tag.name), text(&tag.category)])
            };
            known.insert(Value::str("tags"), Value::list(tags.iter().map(tag)));
        }
    }
    Ok(known.into_iter().map(Value::from).collect())
}

/// The ancestors of virtual machines and hosts: each object's name and parent, by ID.
struct Tree {
    above: HashMap<String, (String, String)>,
}

impl Tree {
    /// Fetches the names and parents of the folders and datacenters and, if needed, of the compute
    /// resources and hosts.
    fn of(
        session: &Session<'_>,
        extras: &Extras,
        wanted: &PluginProfile,
    ) -> services::Result<Tree> {
        let root = session.root()?;
        let kinds: &[&str] = match (extras.compute, wanted.is_host()) {
            (true, _) => &["Folder", "Datacenter", "ComputeResource", "HostSystem"],
            (_, true) => &["Folder", "Datacenter", "ComputeResource"],
            _ => &["Folder", "Datacenter"],
        };
        let paths = ["name".to_owned(), "parent".to_owned()];
        let mut tree = Tree { above: HashMap::new() };
        for kind in kinds {
            for one in session.below(&root, kind, &paths)? {
                let name = one.properties.get("name").and_then(Value::as_str).unwrap_or_default();
                tree.above.insert(
                    one.object.id.clone(),
                    (name.to_owned(), identifier(&one, PARENT).to_owned()),
                );
            }
        }
        Ok(tree)
    }

    fn parent(&self, id: &str) -> Option<&str> {
        self.above.get(id).map(|(_, parent)| parent.as_str())
    }

    /// Returns the inventory path from the datacenter to this object, such as `/DC1/vm/production`.
    fn path(&self, id: &str) -> String {
        let (mut names, mut at) = (Vec::new(), id);
        // Limit the depth to the number of objects, in case of a cycle.
        while let Some((name, parent)) =
            self.above.get(at).filter(|_| names.len() <= self.above.len())
        {
            names.push(name.as_str());
            at = parent;
        }
        names.iter().rev().map(|name| format!("/{name}")).collect()
    }

    /// Returns a dictionary with the `name` and `moid` of the object with this ID.
    fn named(&self, id: &str) -> Value {
        let name = self.above.get(id).map(|(name, _)| name.as_str()).unwrap_or_default();
        Value::map([("name", Value::str(name)), ("moid", Value::str(id))])
    }
}
