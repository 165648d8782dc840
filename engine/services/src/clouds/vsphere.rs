//! A vSphere client for a vCenter or a standalone ESXi host.
//!
//! Sources: <https://developer.broadcom.com/xapis/vsphere-web-services-api/latest/> for objects and
//! their properties (SOAP), and
//! <https://developer.broadcom.com/xapis/vsphere-automation-api/latest/cis/> for tags.

mod types;

use crate::xml::XmlResponse;
use crate::{Api, Failure, Result};
use base64::Engine;
use base64::prelude::BASE64_STANDARD;
use formats::xml::tree::NodeId;
use protocol::value::Value;
use std::collections::{HashMap, HashSet};

/// The maximum number of objects per page.
const PAGE_SIZE: usize = 1000;
/// The maximum number of objects per tag query.
const TAG_QUERY_BATCH_SIZE: usize = 500;

/// A managed object reference: a type (`VirtualMachine`) and an ID (`vm-42`).
#[derive(Debug, Clone, PartialEq, Eq, Hash)]
pub struct ManagedObject {
    /// The object's type.
    pub kind: String,
    /// The object's ID.
    pub id: String,
}

/// An object and its retrieved properties.
#[derive(Debug, Clone)]
pub struct RetrievedObject {
    /// The object's reference.
    pub object: ManagedObject,
    /// Property values, keyed by property path.
    pub properties: HashMap<String, Value>,
}

/// A tag attached to an object.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Tag {
    /// The tag's ID.
    pub id: String,
    /// The tag's display name.
    pub name: String,
    /// The name of its category.
    pub category: String,
}

/// An authenticated session. Logs out when dropped.
pub struct Session<'a> {
    api: Api<'a>,
    /// The service content: `rootFolder`, `viewManager` and the other entry points.
    service_content: HashMap<String, ManagedObject>,
}

impl ManagedObject {
    /// Formats the reference as an XML element of this name.
    fn to_xml(&self, element: &str) -> String {
        format!(
            "<{element} type=\"{}\">{}</{element}>",
            escape_xml(&self.kind),
            escape_xml(&self.id)
        )
    }
}

fn escape_xml(text: &str) -> String {
    text.replace('&', "&amp;").replace('<', "&lt;").replace('>', "&gt;").replace('"', "&quot;")
}

/// Parses an XML element as a managed object reference.
fn parse_reference(response: &XmlResponse, element: NodeId) -> ManagedObject {
    ManagedObject {
        kind: response.attribute(element, "type").unwrap_or_default().to_owned(),
        id: response.content(element),
    }
}

/// Calls a SOAP method on a managed object, with `arguments` as XML. Returns the parsed response
/// and the cookie that it sets, if any.
fn soap_call(
    api: &Api<'_>,
    method: &str,
    object: &ManagedObject,
    arguments: &str,
) -> Result<(XmlResponse, Option<String>)> {
    let this_xml = object.to_xml("_this");
    let body = format!(
        "<?xml version=\"1.0\" encoding=\"UTF-8\"?><e:Envelope xmlns:e=\"http://schemas.xmlsoap.org/soap/envelope/\" \
         xmlns:xsi=\"http://www.w3.org/2001/XMLSchema-instance\"><e:Body><{method} xmlns=\"urn:vim25\">{this_xml}{arguments}</{method}></e:Body>\
         </e:Envelope>"
    );
    let response = api.send("POST", "/sdk", Some(("text/xml; charset=utf-8", body)))?;
    let cookie = response
        .header("set-cookie")
        .and_then(|cookie| cookie.split(';').next().map(str::to_owned));
    let parsed = XmlResponse::parse(&response.body);
    let xml = parsed.map_err(|why| {
        Box::new(Failure::new(format!("{} did not return XML for {method}", api.name)).note(why))
    })?;
    Ok((xml, cookie))
}

impl<'a> Session<'a> {
    /// Logs in to a vCenter or ESXi host and returns the session.
    ///
    /// # Errors
    /// The service is unreachable or rejects the login.
    pub fn begin(mut api: Api<'a>, user: &str, password: &str) -> Result<Session<'a>> {
        // SOAP reports every invalid request as a 500, so retrying does not help.
        api.settled = &[500];
        // The oldest API version that all supported servers still accept.
        api.headers.push(("SOAPAction".into(), "urn:vim25/6.7".into()));
        let service_instance =
            ManagedObject { kind: "ServiceInstance".into(), id: "ServiceInstance".into() };
        let (response, _) = soap_call(&api, "RetrieveServiceContent", &service_instance, "")?;
        let service_content =
            response.element_at(&["Body", "RetrieveServiceContentResponse", "returnval"]);
        let service_content = service_content.ok_or_else(|| {
            Box::new(Failure::new(format!("{} is neither a vCenter nor an ESXi host", api.root)))
        })?;
        let content = response
            .children(service_content)
            .map(|(name, id)| (name.to_owned(), parse_reference(&response, id)))
            .collect();
        let mut session = Session { api, service_content: content };
        let credentials_xml = format!(
            "<userName>{}</userName><password>{}</password>",
            escape_xml(user),
            escape_xml(password)
        );
        let (_, cookie) = soap_call(
            &session.api,
            "Login",
            session.service_entry("sessionManager")?,
            &credentials_xml,
        )
        .map_err(|failure| match failure.status {
            Some(500) => {
                let hint =
                    "check `username`, with its domain as in `me@vsphere.local`, and `password`";
                let login_failure = Failure {
                    notes: failure.notes,
                    ..Failure::new(format!("{} rejected the login of `{user}`", session.api.name))
                };
                Box::new(login_failure.hint(hint))
            }
            _ => failure,
        })?;
        session.api.headers.extend(cookie.map(|cookie| ("Cookie".to_owned(), cookie)));
        Ok(session)
    }

    /// Returns an entry of the service content, such as `sessionManager`; fails if there is none.
    fn service_entry(&self, name: &str) -> Result<&ManagedObject> {
        self.service_content
            .get(name)
            .ok_or_else(|| Box::new(Failure::new(format!("{} has no `{name}`", self.api.name))))
    }

    /// Returns the root folder of the inventory.
    ///
    /// # Errors
    /// The service content has no root folder.
    pub fn root(&self) -> Result<ManagedObject> {
        self.service_entry("rootFolder").cloned()
    }

    /// Finds the object at an inventory path such as `/DC1/vm/production`; `None` if there is none.
    ///
    /// # Errors
    /// The request fails.
    pub fn find_by_path(&self, path: &str) -> Result<Option<ManagedObject>> {
        let path = format!("<inventoryPath>{}</inventoryPath>", escape_xml(path.trim_matches('/')));
        let (response, _) =
            soap_call(&self.api, "FindByInventoryPath", self.service_entry("searchIndex")?, &path)?;
        Ok(response
            .element_at(&["Body", "FindByInventoryPathResponse", "returnval"])
            .map(|id| parse_reference(&response, id)))
    }

    /// Returns all objects of type `kind` under `container`, with the properties `paths`, or with
    /// all properties if `paths` is empty.
    ///
    /// # Errors
    /// The request fails, for example because a property does not exist.
    pub fn objects_under(
        &self,
        container: &ManagedObject,
        kind: &str,
        paths: &[String],
    ) -> Result<Vec<RetrievedObject>> {
        let view = format!(
            "{}<type>{kind}</type><recursive>true</recursive>",
            container.to_xml("container")
        );
        let (response, _) =
            soap_call(&self.api, "CreateContainerView", self.service_entry("viewManager")?, &view)?;
        let view = response
            .element_at(&["Body", "CreateContainerViewResponse", "returnval"])
            .map(|id| parse_reference(&response, id));
        let view = view.ok_or_else(|| {
            Box::new(Failure::new(format!(
                "{} returned no properties for `{}`",
                self.api.name, container.id
            )))
        })?;
        let traversal_spec = "<skip>true</skip><selectSet xsi:type=\"TraversalSpec\"><name>view</name><type>ContainerView</type><path>view</path>\
                   <skip>false</skip></selectSet>";
        let found = self.retrieve_properties(
            &format!("{}{traversal_spec}", view.to_xml("obj")),
            kind,
            paths,
        );
        // If this fails, the view is destroyed when the session ends.
        let _ = soap_call(&self.api, "DestroyView", &view, "");
        found
    }

    /// Returns the names of custom attributes by key. A standalone ESXi host has none.
    ///
    /// # Errors
    /// The request fails.
    pub fn custom_attribute_names(&self) -> Result<HashMap<String, String>> {
        let Some(manager) = self.service_content.get("customFieldsManager") else {
            return Ok(HashMap::new());
        };
        let found =
            self.retrieve_properties(&manager.to_xml("obj"), &manager.kind, &["field".to_owned()])?;
        let fields = found
            .first()
            .and_then(|object| object.properties.get("field")?.as_list())
            .unwrap_or_default();
        let pair =
            |field: &Value| Some((field.get("key")?.to_string(), field.get("name")?.to_string()));
        Ok(fields.iter().filter_map(pair).collect())
    }

    /// Retrieves the properties `paths` (all if empty) of objects of a kind, over all pages.
    /// `objects` is the XML that selects them.
    fn retrieve_properties(
        &self,
        objects: &str,
        kind: &str,
        paths: &[String],
    ) -> Result<Vec<RetrievedObject>> {
        let collector = self.service_entry("propertyCollector")?;
        let property_spec: String = match paths {
            [] => "<all>true</all>".into(),
            paths => paths
                .iter()
                .map(|path| format!("<pathSet>{}</pathSet>", escape_xml(path)))
                .collect(),
        };
        let query_spec = format!(
            "<specSet><propSet><type>{}</type>{property_spec}</propSet><objectSet>{objects}</objectSet></specSet>\
             <options><maxObjects>{PAGE_SIZE}</maxObjects></options>",
            escape_xml(kind)
        );
        let (mut method, mut arguments) = ("RetrievePropertiesEx", query_spec);
        let mut retrieved = Vec::new();
        loop {
            let (response, _) = soap_call(&self.api, method, collector, &arguments)?;
            let Some(page) =
                response.element_at(&["Body", &format!("{method}Response"), "returnval"])
            else {
                return Ok(retrieved);
            };
            let mut token = None;
            for (name, id) in response.children(page) {
                match name {
                    "token" => token = Some(response.content(id)),
                    "objects" => retrieved.extend(parse_object(&response, id)),
                    _ => {}
                }
            }
            let Some(token) = token else { return Ok(retrieved) };
            (method, arguments) =
                ("ContinueRetrievePropertiesEx", format!("<token>{}</token>", escape_xml(&token)));
        }
    }

    /// Returns the tags of each object, in the order of `objects`. A standalone ESXi host has none.
    ///
    /// # Errors
    /// A request fails.
    pub fn tags(
        &self,
        objects: &[ManagedObject],
        user: &str,
        password: &str,
    ) -> Result<Vec<Vec<Tag>>> {
        let root = format!("{}/rest/com/vmware/cis", self.api.root);
        let mut api = Api {
            validate_certs: self.api.validate_certs,
            timeout: self.api.timeout,
            ..Api::new(self.api.name, root, self.api.around)
        };
        api.headers.push((
            "Authorization".into(),
            format!("Basic {}", BASE64_STANDARD.encode(format!("{user}:{password}"))),
        ));
        let session = crate::parse_json_body(&api.send("POST", "/session", None)?)?;
        let session = session.get("value").and_then(serde_json::Value::as_str).unwrap_or_default();
        api.headers = vec![("vmware-api-session-id".into(), session.to_owned())];
        let mut tags_by_object: HashMap<String, Vec<String>> = HashMap::new();
        for batch in objects.chunks(TAG_QUERY_BATCH_SIZE) {
            let ids: Vec<_> = batch
                .iter()
                .map(|object| serde_json::json!({"id": object.id, "type": object.kind}))
                .collect();
            let request_body = serde_json::json!({"object_ids": ids}).to_string();
            let path = "/tagging/tag-association?~action=list-attached-tags-on-objects";
            let response = crate::parse_json_body(&api.send(
                "POST",
                path,
                Some(("application/json", request_body)),
            )?)?;
            for association in
                response.get("value").and_then(|value| value.as_array()).into_iter().flatten()
            {
                let tag_ids =
                    association.get("tag_ids").and_then(|ids| ids.as_array()).into_iter().flatten();
                let tag_ids = tag_ids.filter_map(|id| id.as_str()).map(str::to_owned).collect();
                tags_by_object.extend(
                    association
                        .pointer("/object_id/id")
                        .and_then(|id| id.as_str())
                        .map(|id| (id.to_owned(), tag_ids)),
                );
            }
        }
        let fetch_details =
            |kind: &str, ids: HashSet<&String>| -> Result<HashMap<String, serde_json::Value>> {
                let ids: Vec<&String> = ids.into_iter().collect();
                let responses = crate::map_parallel(&ids, |id| {
                    api.get(&format!("/tagging/{kind}/id:{}", crate::percent_encode(id)))
                })?;
                Ok(ids
                    .into_iter()
                    .cloned()
                    .zip(responses.into_iter().map(|mut response| response["value"].take()))
                    .collect())
            };
        let tags = fetch_details("tag", tags_by_object.values().flatten().collect())?;
        let text = |details: &serde_json::Value, name: &str| {
            details.get(name).and_then(|value| value.as_str()).unwrap_or_default().to_owned()
        };
        let category_ids: HashMap<&String, String> =
            tags.iter().map(|(id, tag)| (id, text(tag, "category_id"))).collect();
        let categories = fetch_details("category", category_ids.values().collect())?;
        let tag = |id: &String| {
            let category = categories.get(category_ids.get(id)?)?;
            Some(Tag {
                id: id.clone(),
                name: text(tags.get(id)?, "name"),
                category: text(category, "name"),
            })
        };
        Ok(objects
            .iter()
            .map(|object| {
                tags_by_object.get(&object.id).into_iter().flatten().filter_map(tag).collect()
            })
            .collect())
    }
}

impl Drop for Session<'_> {
    fn drop(&mut self) {
        if let Some(manager) = self.service_content.get("sessionManager") {
            // If logging out fails, the session expires eventually.
            let _ = soap_call(&self.api, "Logout", manager, "");
        }
    }
}

/// Parses an `objects` element of a property response to the object and its properties.
fn parse_object(response: &XmlResponse, element: NodeId) -> Option<RetrievedObject> {
    let object = parse_reference(response, response.child(element, "obj")?);
    let properties =
        response.children(element).filter(|(name, _)| *name == "propSet").filter_map(|(_, id)| {
            Some((
                response.content(response.child(id, "name")?),
                types::parse_property(response, response.child(id, "val")?),
            ))
        });
    Some(RetrievedObject { object, properties: properties.collect() })
}
