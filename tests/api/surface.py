"""Lists the names in an API, and finds those that no release had."""

from __future__ import annotations

from program import UNSTABLE_TRAITS
from rustdoc import Api, Item, Json, Printer, Unnameable, variant


class Surface:
    """Each element has one spelling for each path to its module, type or trait."""

    def __init__(self, api: Api) -> None:
        self.api = api
        self.exports: list[list[str]] = []
        # Fields, variants, associated items and trait implementations.
        self.members: list[list[str]] = []
        for item, paths in api.paths.items():
            kind, inner, _ = api.get(item)
            if kind == "module":
                self.exports += [[f"{path}::{name}" for path in paths] for name, _ in api.public_exports(item)]
            else:
                self.add_members(item.crate, paths, member_ids(kind, inner))
        for name, crate in api.crates.items():
            for entry in crate["index"].values():
                if "impl" in entry["inner"] and entry["crate_id"] == 0:
                    self.add_impl(name, entry["inner"]["impl"])

    def add_members(self, crate: str, owners: list[str], ids: list[int | None]) -> None:
        for id in ids:
            if id is not None:
                kind, inner, entry = self.api.get(Item(crate, id))
                spellings = [f"{owner}::{entry['name']}" for owner in owners]
                self.members.append(spellings)
                self.add_members(crate, spellings, member_ids(kind, inner))

    def add_impl(self, crate: str, impl: Json) -> None:
        trait = impl["trait"]
        if impl["blanket_impl"] or impl["is_synthetic"] or (trait and trait["path"].split("::")[-1] in UNSTABLE_TRAITS):
            return
        printer = Printer(self.api, crate)
        try:
            kind, inner = variant(impl["for"])
            this = printer.type(impl["for"])
            if trait:
                printer.path(trait)
        except Unnameable:
            return  # Other programs cannot use it without an internal or excluded item.
        owners = self.spellings(crate, inner["id"]) if kind == "resolved_path" else [this]
        if trait:
            traits = self.spellings(crate, trait["id"])
            self.members.append([f"{owner}: {name}" for owner in owners for name in traits])
        else:
            self.add_members(crate, owners, impl["items"])

    def spellings(self, crate: str, id: int) -> list[str]:
        item = self.api.resolve(crate, id)
        return self.api.paths[item] if item in self.api.paths else [self.api.public_path(crate, id)]

    def names(self) -> list[str]:
        """Returns the list to record for a release. A type keeps all of its paths, so one spelling identifies a member."""
        return sorted({*(path for paths in self.exports for path in paths), *map(shortest, self.members)})

    def additions(self, released: set[str]) -> list[str]:
        """Returns the elements none of whose spellings was released."""
        return sorted({shortest(names) for names in self.exports + self.members if released.isdisjoint(names)})


def member_ids(kind: str, inner: Json) -> list[int | None]:
    """Returns the IDs of an item's fields, variants or associated items. A private field of a tuple is None."""
    if kind in ("enum", "trait"):
        return inner["variants" if kind == "enum" else "items"]
    if kind in ("struct", "variant"):
        shape, fields = variant(inner["kind"])
        return [] if fields is None else fields if shape == "tuple" else fields["fields"]
    return []


def shortest(spellings: list[str]) -> str:
    return min(spellings, key=lambda name: (name.count("::"), name))
