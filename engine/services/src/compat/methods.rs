//! Methods under the names that released versions had. Do not use them here.

use crate::Environment;
use crate::clouds::aws::{
    Client, CredentialChain, CredentialOptions, Credentials, Profiles, Query,
};
use crate::clouds::azure::Account;
use crate::clouds::vsphere::{ManagedObject, RetrievedObject, Session};
use crate::rest::Api;
use crate::xml::XmlResponse;
use formats::xml::tree::NodeId;
use host::clients::http::Response;
use std::collections::HashMap;
use std::path::PathBuf;

#[doc(hidden)]
impl<'a> Api<'a> {
    /// Alias for `collect_pages`.
    pub fn pages(
        &self,
        path: &str,
        key: &str,
        next: impl Fn(&serde_json::Value) -> Option<String>,
    ) -> crate::Result<Vec<serde_json::Value>> {
        self.collect_pages(path, key, next)
    }

    /// Alias for `send`.
    pub fn ask(
        &self,
        method: &str,
        path: &str,
        body: Option<(&str, String)>,
    ) -> crate::Result<Response> {
        self.send(method, path, body)
    }

    /// Alias for `for_each_page`.
    pub fn walk(
        &self,
        path: &str,
        handle_page: impl FnMut(serde_json::Value) -> crate::Result<Option<String>>,
    ) -> crate::Result<()> {
        self.for_each_page(path, handle_page)
    }

    /// Alias for `with_bearer_token`.
    #[must_use]
    pub fn bearing(self, token: &str) -> Api<'a> {
        self.with_bearer_token(token)
    }
}

#[doc(hidden)]
impl<'a> CredentialChain<'a> {
    /// Alias for `resolve`.
    pub fn find(&self, options: &CredentialOptions) -> crate::Result<Credentials> {
        self.resolve(options)
    }
}

#[doc(hidden)]
impl Client<'_> {
    /// Alias for `call_json`.
    pub fn json(&self, action: &str, body: &serde_json::Value) -> crate::Result<serde_json::Value> {
        self.call_json(action, body)
    }

    /// Alias for `send_query`.
    pub fn ask(&self, query: &Query) -> crate::Result<XmlResponse> {
        self.send_query(query)
    }

    /// Alias for `for_each_page`.
    pub fn pages(
        &self,
        query: &Query,
        token_parameter: &str,
        read_page: impl FnMut(&XmlResponse) -> Option<String>,
    ) -> crate::Result<()> {
        self.for_each_page(query, token_parameter, read_page)
    }

    /// Alias for `get_object`.
    pub fn object(
        &self,
        bucket: &str,
        key: &str,
        path_style: bool,
    ) -> crate::Result<Option<Vec<u8>>> {
        self.get_object(bucket, key, path_style)
    }
}

#[doc(hidden)]
impl Profiles {
    /// Alias for `get_in_section`.
    pub fn of(&self, kind: &str, name: &str, key: &str) -> Option<&str> {
        self.get_in_section(kind, name, key)
    }
}

#[doc(hidden)]
impl<'a> Account<'a> {
    /// Alias for `resource_manager_client`.
    pub fn manager(&self) -> crate::Result<Api<'a>> {
        self.resource_manager_client()
    }

    /// Alias for `key_vault_client`.
    pub fn vault(&self, url: &str) -> crate::Result<Api<'a>> {
        self.key_vault_client(url)
    }
}

#[doc(hidden)]
impl<'a> Session<'a> {
    /// Alias for `find_by_path`.
    pub fn at(&self, path: &str) -> crate::Result<Option<ManagedObject>> {
        self.find_by_path(path)
    }

    /// Alias for `objects_under`.
    pub fn below(
        &self,
        container: &ManagedObject,
        kind: &str,
        paths: &[String],
    ) -> crate::Result<Vec<RetrievedObject>> {
        self.objects_under(container, kind, paths)
    }

    /// Alias for `custom_attribute_names`.
    pub fn attributes(&self) -> crate::Result<HashMap<String, String>> {
        self.custom_attribute_names()
    }
}

#[doc(hidden)]
impl Environment {
    /// Alias for `first_set`.
    pub fn first(&self, names: &[&str]) -> Option<&str> {
        self.first_set(names)
    }

    /// Alias for `expand_path`.
    pub fn path(&self, raw_path: &str) -> PathBuf {
        self.expand_path(raw_path)
    }
}

#[doc(hidden)]
impl XmlResponse {
    /// Alias for `element_at`.
    pub fn at(&self, path: &[&str]) -> Option<NodeId> {
        self.element_at(path)
    }

    /// Alias for `text_at`.
    pub fn text(&self, path: &[&str]) -> Option<String> {
        self.text_at(path)
    }
}
