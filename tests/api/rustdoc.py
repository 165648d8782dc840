"""Reads rustdoc JSON: finds the public paths of each item, and prints types as Rust source."""

from __future__ import annotations

import sys
from dataclasses import dataclass, replace
from typing import Any, Iterator

Json = Any
FORMAT_VERSION = 57
# The crates and modules that engine/docs/versioning.md covers and excludes.
PUBLIC_CRATES = ("protocol", "host", "modules", "services", "language", "engine")
EXCLUDED_MODULES = (("protocol", "model"), ("protocol", "wire"))
EXCLUDED_MODULE_NAME = "unstable"
HIDDEN = {"other": "#[doc(hidden)]"}
# Keywords that are likely names of fields or functions. rustdoc drops their `r#`.
KEYWORDS = {"async", "become", "in", "loop", "match", "override", "priv", "ref", "static", "type", "use"}
NAMESPACES = {"function": "value", "constant": "value", "static": "value", "macro": "macro"}
# rustdoc gives the module that defines a third-party item, which is often private. Most items are also exported from a top-level module
# of `std`, or from the root of their crate. These are the exceptions.
PUBLIC_MODULES = {
    "clap_builder::derive": "clap",
    "equivalent": "indexmap",
    "foldhash::fast": "foldhash::fast",
    "futures_core::future": "futures::future",
    "petgraph::graph_impl": "petgraph::graph",
    "petgraph::graph_impl::stable_graph": "petgraph::stable_graph",
    "serde_core::de": "serde::de",
    "serde_core::ser": "serde::ser",
    "std::sync::mpsc": "std::sync::mpsc",
    "tokio::io::async_read": "tokio::io",
    "tokio::io::async_write": "tokio::io",
}


class Unnameable(Exception):
    """Code outside the libraries cannot refer to this type or trait."""


@dataclass(frozen=True)
class Item:
    """An item in one library's JSON. IDs are only meaningful within that file."""

    crate: str
    id: int


class Api:
    """The items that the public crates export, including those that they re-export from the other `crates`."""

    def __init__(self, crates: dict[str, Json], dependencies: set[str]) -> None:
        self.crates = crates
        self.dependencies = dependencies
        self.used_dependencies: set[str] = set()
        self.definitions: dict[tuple[str, ...], Item] = {}
        for name, crate in crates.items():
            if crate["format_version"] != FORMAT_VERSION:
                print(f"warning: {name}.json has format {crate['format_version']}, not {FORMAT_VERSION}", file=sys.stderr)
            for id, summary in crate["paths"].items():
                if summary["crate_id"] == 0 and id in crate["index"]:
                    self.definitions[(summary["kind"], *summary["path"])] = Item(name, int(id))
        self.excluded = {self.definitions.get(("module", *path)) for path in EXCLUDED_MODULES} - {None}
        self.roots = {name: Item(name, crates[name]["root"]) for name in PUBLIC_CRATES if name in crates}
        self.all_paths: list[str] = []
        self.paths: dict[Item, list[str]] = {root: [name] for name, root in self.roots.items()}
        for name, root in self.roots.items():
            self.walk(root, name, ())

    def get(self, item: Item) -> tuple[str, Json, Json]:
        """Returns an item's kind, the details specific to that kind, and its whole entry."""
        entry = self.crates[item.crate]["index"][str(item.id)]
        return (*variant(entry["inner"]), entry)

    def resolve(self, crate: str, id: int) -> Item | None:
        """Finds the definition of an ID in any of the libraries. Returns None for third-party and private items."""
        if self.crates[crate]["index"].get(str(id), {}).get("crate_id") == 0:
            return Item(crate, id)
        summary = self.crates[crate]["paths"].get(str(id))
        return self.definitions.get((summary["kind"], *summary["path"])) if summary else None

    def exports(self, parent: Item, globbing: tuple[Item, ...] = ()) -> dict[tuple[str, str], Item | None]:
        """Returns what a module or enum exports, by name and namespace. Explicit names shadow globs."""
        kind, inner, _ = self.get(parent)
        globbed: dict[tuple[str, str], Item | None] = {}
        explicit: dict[tuple[str, str], Item | None] = {}
        for id in inner["variants" if kind == "enum" else "items"]:
            child = Item(parent.crate, id)
            kind, details, entry = self.get(child)
            if kind == "impl" or (kind == "module" and details["is_stripped"]):
                continue
            if kind != "use":
                explicit[entry["name"], NAMESPACES.get(kind, "type")] = child
                continue
            target = self.resolve(parent.crate, details["id"])
            if not details["is_glob"]:
                explicit[details["name"], NAMESPACES.get(self.get(target)[0], "type") if target else "foreign"] = target
            elif target is None:
                raise LookupError(f"cannot expand `pub use {details['source']}::*`")
            elif target not in globbing:
                globbed.update(self.exports(target, (*globbing, parent)))
        return {**globbed, **explicit}

    def public_exports(self, module: Item) -> Iterator[tuple[str, Item | None]]:
        """Yields the names that a module exports and their items, except the excluded modules."""
        for (name, _), item in self.exports(module).items():
            is_module = item is not None and self.get(item)[0] == "module"
            if name != "_" and item not in self.excluded and not (is_module and name == EXCLUDED_MODULE_NAME):
                yield identifier(name), item

    def walk(self, module: Item, prefix: str, ancestors: tuple[Item, ...]) -> None:
        for name, item in self.public_exports(module):
            path = f"{prefix}::{name}"
            self.all_paths.append(path)
            if item:
                self.paths.setdefault(item, []).append(path)
                if self.get(item)[0] == "module" and item not in ancestors:
                    self.walk(item, path, (*ancestors, module))

    def public_path(self, crate: str, id: int) -> str:
        item = self.resolve(crate, id)
        if item in self.paths:
            return self.paths[item][0]
        summary = self.crates[crate]["paths"].get(str(id))
        if summary is None:
            raise Unnameable("a private item")
        *modules, name = summary["path"]
        module = PUBLIC_MODULES.get("::".join(modules))
        if modules[0] in ("alloc", "core", "std"):
            return f"{module}::{name}" if module else f"std::{modules[1]}::{name}"
        module = module or modules[0]
        dependency = module.split("::")[0]
        if dependency not in self.dependencies:
            raise Unnameable("::".join([*modules, name]))
        self.used_dependencies.add(dependency)
        return f"{module}::{name}"


@dataclass(frozen=True)
class Printer:
    """Prints the types in one library's JSON, replacing `Self` and, if `elided` is set, elided lifetimes."""

    api: Api
    crate: str
    self_type: str = "Self"
    elided: str = ""

    def lifetime(self, name: str | None) -> str:
        return name if name and name != "'_" else self.elided or "'_"

    def type(self, node: Json) -> str:
        kind, inner = variant(node or {"tuple": []})
        if kind == "resolved_path":
            return self.path(inner)
        if kind in ("generic", "primitive"):
            return {"Self": self.self_type, "never": "!"}.get(inner) or inner
        if kind == "tuple":
            return "(" + "".join(f"{self.type(part)}, " for part in inner) + ")"
        if kind == "slice":
            return f"[{self.type(inner)}]"
        if kind == "array":
            return f"[{self.type(inner['type'])}; {inner['len']}]"
        if kind == "borrowed_ref":
            return f"&{self.lifetime(inner['lifetime'])} {'mut ' * inner['is_mutable']}{self.type(inner['type'])}"
        if kind == "raw_pointer":
            return f"*{'mut' if inner['is_mutable'] else 'const'} {self.type(inner['type'])}"
        if kind == "impl_trait":
            return f"(impl {self.bounds(inner)})"
        if kind == "dyn_trait":
            parts = [binder(part) + self.path(part["trait"]) for part in inner["traits"]]
            return f"(dyn {' + '.join(parts + ([self.lifetime(inner['lifetime'])] if inner['lifetime'] else []))})"
        if kind == "function_pointer":
            return f"{binder(inner)}fn{self.callable([type for _, type in inner['sig']['inputs']], inner['sig']['output'])}"
        if kind == "qualified_path":
            base = self.type(inner["self_type"])
            # rustdoc leaves the trait's name empty for the shorthand `T::Name`.
            if inner["trait"] and inner["trait"]["path"]:
                base = f"<{base} as {self.path(inner['trait'])}>"
            return f"{base}::{inner['name']}{self.arguments(inner['args'])}"
        raise NotImplementedError(f"type {node}")

    def callable(self, inputs: list[Json], output: Json) -> str:
        # A function type has its own scope for elided lifetimes.
        inner = replace(self, elided="")
        return f"({', '.join(map(inner.type, inputs))}) -> {inner.type(output)}"

    def path(self, node: Json, extra: tuple[str, ...] = ()) -> str:
        return self.api.public_path(self.crate, node["id"]) + self.arguments(node["args"], extra)

    def arguments(self, node: Json, extra: tuple[str, ...] = ()) -> str:
        kind, inner = variant(node or {"angle_bracketed": {"args": [], "constraints": []}})
        if kind == "parenthesized":
            return self.callable(inner["inputs"], inner["output"])
        parts = []
        for kind, value in map(variant, inner["args"]):
            parts.append(self.lifetime(value) if kind == "lifetime" else self.type(value) if kind == "type" else value["expr"])
        for constraint in inner["constraints"]:
            kind, value = variant(constraint["binding"])
            parts.append(constraint["name"] + (f" = {self.type(value['type'])}" if kind == "equality" else f": {self.bounds(value)}"))
        return angled([*parts, *extra])

    def bounds(self, nodes: list[Json]) -> str:
        parts = []
        for kind, inner in map(variant, nodes):
            if kind == "trait_bound":
                parts.append("?" * (inner["modifier"] == "maybe") + binder(inner) + self.path(inner["trait"]))
            elif kind == "outlives":
                parts.append(self.lifetime(inner))
            else:
                parts.append(f"use<{', '.join(variant(captured)[1] for captured in inner)}>")
        return " + ".join(parts)

    def generics(self, *nodes: Json, extra: tuple[str, ...] = ()) -> tuple[str, str]:
        """Merges generics into one parameter list and one `where` clause."""
        declared, predicates = list(extra), []
        for node in nodes:
            for name, kind, inner in parameters(node):
                if kind == "const":
                    declared.append(f"const {name}: {self.type(inner['type'])}")
                else:
                    bounds = self.bounds(inner["bounds"]) if kind == "type" else " + ".join(inner["outlives"])
                    declared.append(f"{name}: {bounds}" if bounds else name)
            for kind, inner in map(variant, node["where_predicates"]):
                if kind == "bound_predicate":
                    predicates.append(f"{binder(inner)}{self.type(inner['type'])}: {self.bounds(inner['bounds'])}")
                else:
                    predicates.append(f"{inner['lifetime']}: {' + '.join(inner['outlives'])}")
        declared.sort(key=lambda parameter: not parameter.startswith("'"))
        return angled(declared), "where " + "".join(f"{predicate}, " for predicate in predicates)


def remove_hidden_members(crate: Json) -> None:
    """Removes the `#[doc(hidden)]` implementations, methods, associated constants, variants and named fields, as if they were private."""
    index = crate["index"]
    hidden = {entry["id"] for entry in index.values() if HIDDEN in entry["attrs"]}
    for id, entry in list(index.items()):
        kind, inner = variant(entry["inner"])
        if kind == "impl" and entry["id"] in hidden:
            del index[id]
        elif kind == "trait" or (kind == "impl" and not inner["trait"]):
            inner["items"] = [item for item in inner["items"] if item not in hidden]
        elif kind == "enum" and "non_exhaustive" in entry["attrs"]:
            inner["variants"] = [case for case in inner["variants"] if case not in hidden]
        elif kind == "struct":
            shape, fields = variant(inner["kind"])
            if shape == "plain" and not hidden.isdisjoint(fields["fields"]):
                fields.update(fields=[field for field in fields["fields"] if field not in hidden], has_stripped_fields=True)


def variant(node: Json) -> tuple[str, Json]:
    """Splits a serialised Rust enum into its variant's name and contents."""
    return (node, None) if isinstance(node, str) else next(iter(node.items()))


def parameters(generics: Json) -> Iterator[tuple[str, str, Json]]:
    """Yields the name, kind and details of each generic parameter, except those that represent `impl Trait` arguments."""
    for parameter in generics["params"]:
        kind, inner = variant(parameter["kind"])
        if not inner.get("is_synthetic") and parameter["name"] != "'_":
            yield parameter["name"], kind, inner


def binder(node: Json) -> str:
    names = [parameter["name"] for parameter in node["generic_params"]]
    return f"for{angled(names)} " if names else ""


def angled(parts: list[str]) -> str:
    return f"<{', '.join(parts)}>" if parts else ""


def identifier(name: str) -> str:
    return f"r#{name}" if name in KEYWORDS else name
