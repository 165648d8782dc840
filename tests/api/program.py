"""Generates a Rust library that uses every public item of an API. Each line is an independent check."""

from __future__ import annotations

from contextlib import contextmanager
from dataclasses import replace
from typing import Iterator

from rustdoc import (
    Api,
    Item,
    Json,
    Printer,
    Unnameable,
    angled,
    identifier,
    parameters,
    variant,
)

PRELUDE = """\
#![allow(warnings)]
use std::marker::PhantomData as Type;
// Unlike an assignment, this allows no coercion to a different type.
fn type_of<T: ?Sized>(_: &T) -> Type<T> { Type }
fn any<T>() -> T { loop {} }
"""
# rustdoc lists these compiler-internal traits, but stable Rust cannot name them.
UNSTABLE_TRAITS = {"Freeze", "StructuralPartialEq", "TrivialClone", "UnsafeUnpin"}


class Program:
    def __init__(self, api: Api) -> None:
        self.api = api
        self.checks = [f"use {path} as _;" for path in api.all_paths]
        self.skipped: list[str] = []
        for item, paths in api.paths.items():
            for path in paths:
                with self.skipping_unnameable(path):
                    self.check_item(item, path)
        for name, crate in api.crates.items():
            for entry in crate["index"].values():
                if "impl" in entry["inner"] and entry["crate_id"] == 0:
                    self.check_impl(Printer(api, name), entry["inner"]["impl"])

    @contextmanager
    def skipping_unnameable(self, subject: str) -> Iterator[None]:
        try:
            yield
        except Unnameable as error:
            self.skipped.append(f"{subject}: cannot name {error}")

    def children(self, printer: Printer, ids: list[int]) -> list[tuple[str, str, Json]]:
        """Returns the name, kind and details of fields or associated items."""
        items = (self.api.get(Item(printer.crate, id)) for id in ids if id is not None)
        return [(identifier(entry["name"]), kind, inner) for kind, inner, entry in items]

    def check_item(self, item: Item, path: str) -> None:
        kind, inner, entry = self.api.get(item)
        printer = Printer(self.api, item.crate)
        if kind == "function":
            self.check_function(printer, path, inner)
        elif kind in ("constant", "static"):
            self.check_value(printer, path, inner["type"], is_const=kind == "constant")
        elif kind in ("struct", "enum", "type_alias", "trait"):
            arguments = angled([name for name, _, _ in parameters(inner["generics"])])
            this, first = path + arguments, self.api.paths[item][0] + arguments
            printer = replace(printer, self_type=this)
            declared, where = printer.generics(inner["generics"])
            if kind == "trait" and this == first:
                self.check_trait(printer, this, inner)
            elif kind == "trait":
                self.checks.append(f"fn same{declared}(x: impl {this}) -> impl {first} {where} {{ x }}")
            elif kind == "type_alias" or this != first:
                other = printer.type(inner["type"]) if kind == "type_alias" else first
                self.checks.append(f"fn same{declared}(x: Type<{this}>) -> Type<{other}> {where} {{ x }}")
            else:
                check = self.struct_body if kind == "struct" else self.enum_body
                self.checks.append(f"fn shape{declared}(x: &{this}) {where} {{ {check(printer, path, inner, entry)} }}")

    def check_value(self, printer: Printer, path: str, type: Json, is_const: bool) -> None:
        expected = replace(printer, elided="'static").type(type)
        value = f"const {{ {path} }}" if is_const else path
        self.checks.append(f"fn value() {{ let _: Type<{expected}> = type_of(&{value}); }}")

    def check_function(self, printer: Printer, path: str, function: Json, *outer: Json, extra: tuple[str, ...] = ()) -> None:
        """Calls the function from a wrapper with the released signature and, if possible, coerces it to a pointer."""
        inputs, header = function["sig"]["inputs"], function["header"]
        types = [printer.type(type) for _, type in inputs]
        output = printer.type(function["sig"]["output"])
        # The wrapper has no `self`, so lifetimes that were elided to the receiver's need a name.
        if inputs and inputs[0][0] == "self" and types[0].startswith("&'_"):
            types[0] = types[0].replace("'_", "'this", 1)
            output = replace(printer, elided="'this").type(function["sig"]["output"])
            extra = (*extra, "'this")
        declared, where = printer.generics(*outer, function["generics"], extra=extra)
        explicit = [name for name, kind, _ in parameters(function["generics"]) if kind != "lifetime"]
        callee = f"{path}::{angled(explicit)}" if explicit else path
        qualifiers = "".join(f"{word} " for word in ("const", "async", "unsafe") if header[f"is_{word}"])
        pointer = f"{'unsafe ' * header['is_unsafe']}fn({', '.join(types)}) -> {output}"
        coercion = "" if header["is_async"] or "(impl " in pointer else f"let _: {pointer} = {callee};"
        arguments = ", ".join(f"a{index}: {type}" for index, type in enumerate(types))
        call = f"{callee}({', '.join(f'a{index}' for index in range(len(types)))}){'.await' * header['is_async']}"
        self.checks.append(f"{qualifiers}fn call{declared}({arguments}) -> {output} {where} {{ {coercion} {call} }}")

    def fields(self, printer: Printer, shape: Json) -> tuple[list[tuple[str, Json]], bool]:
        """Returns the public fields of a struct or variant, and whether it has no others."""
        kind, inner = variant(shape)
        ids = [] if inner is None else inner if kind == "tuple" else inner["fields"]
        complete = None not in ids and not (isinstance(inner, dict) and inner["has_stripped_fields"])
        return [(name, type) for name, _, type in self.children(printer, ids)], complete

    def field_type(self, printer: Printer, owner: str, reference: str, type: Json) -> str:
        expected = "_"
        with self.skipping_unnameable(f"a field of {owner}"):
            expected = printer.type(type)
        return f"let _: Type<{expected}> = type_of({reference}); "

    def struct_body(self, printer: Printer, path: str, struct: Json, entry: Json) -> str:
        fields, complete = self.fields(printer, struct["kind"])
        body = "".join(self.field_type(printer, path, f"&x.{name}", type) for name, type in fields)
        if complete and "non_exhaustive" not in entry["attrs"]:
            body += f"let _: {printer.self_type} = {construct(path, struct['kind'], {name: 'any()' for name, _ in fields})};"
        return body

    def enum_body(self, printer: Printer, path: str, enum: Json, entry: Json) -> str:
        arms = []
        for id in enum["variants"]:
            _, inner, case = self.api.get(Item(printer.crate, id))
            name = f"{path}::{case['name']}"
            fields, _ = self.fields(printer, inner["kind"])
            bindings = {field: f"f{index}" for index, (field, _) in enumerate(fields)}
            if "non_exhaustive" in case["attrs"]:
                pattern = f"{name} {{ {''.join(f'{field}: {binding}, ' for field, binding in bindings.items())}.. }}"
            else:
                pattern = construct(name, inner["kind"], bindings)
            arms.append(f"{pattern} => {{ {''.join(self.field_type(printer, name, bindings[field], type) for field, type in fields)} }}")
        if "non_exhaustive" in entry["attrs"] or not arms:
            arms.append("_ => {}")
        return f"match x {{ {' '.join(arms)} }}"

    def check_impl(self, printer: Printer, impl: Json) -> None:
        trait = impl["trait"]
        if impl["blanket_impl"] or impl["is_negative"] or (trait and trait["path"].split("::")[-1] in UNSTABLE_TRAITS):
            return
        named = replace(printer, elided="'any")
        try:
            this = named.type(impl["for"])
        except Unnameable:
            return  # Reported for each public signature that mentions the type.
        printer = replace(printer, self_type=this)
        items = self.children(printer, impl["items"])
        if trait:
            with self.skipping_unnameable(f"impl {trait['path']} for {this}"):
                named = replace(named, self_type=this)
                types = tuple(f"{name} = {named.type(inner['type'])}" for name, kind, inner in items if kind == "assoc_type")
                declared, where = printer.generics(impl["generics"], extra=("'any",))
                self.checks.append(f"fn implements{declared}(x: Box<{this}>) -> Box<impl ?Sized + {named.path(trait, types)}> {where} {{ x }}")
            return
        for name, kind, inner in items:
            path = f"<{this}>::{name}"
            with self.skipping_unnameable(path):
                if kind == "function":
                    self.check_function(printer, path, inner, impl["generics"], extra=("'any",) * ("'any" in this))
                else:
                    self.check_value(printer, path.replace("'any", "'static"), inner["type"], is_const=True)

    def check_trait(self, printer: Printer, path: str, trait: Json) -> None:
        """Uses each item of the trait, and implements the trait with only its required items."""
        user, implementer = replace(printer, self_type="This"), replace(printer, self_type="Self")
        bound = (f"This: {path}",)
        declared, where = user.generics(trait["generics"], extra=bound)
        items = self.children(printer, trait["items"])
        required = []
        for name, kind, inner in items:
            member = f"<This as {path}>::{name}"
            if kind == "function":
                self.check_function(user, member, inner, trait["generics"], extra=bound)
                if not inner["has_body"]:
                    own, own_where = implementer.generics(inner["generics"])
                    inputs = ", ".join(f"{'self' if name == 'self' else '_'}: {implementer.type(type)}" for name, type in inner["sig"]["inputs"])
                    output = implementer.type(inner["sig"]["output"])
                    required.append(f"{'async ' * inner['header']['is_async']}fn {name}{own}({inputs}) -> {output} {own_where} {{ any() }}")
            elif kind == "assoc_const":
                expected = replace(user, elided="'static").type(inner["type"])
                self.checks.append(f"fn value{declared}() {where} {{ let _: Type<{expected}> = type_of(&{member}); }}")
                if inner["value"] is None:
                    required.append(f"const {name}: {expected} = {member};")
            else:
                required.append(f"type {name} = {member};")
        supertraits = implementer.bounds(trait["bounds"])
        self.checks.append(f"struct Own<T>(T); impl{declared} {path} for Own<This> {where} Self: {supertraits} {{ {' '.join(required)} }}")
        if supertraits:
            self.checks.append(f"fn supertraits{declared}(x: This) -> impl {supertraits} {where} {{ x }}")
        if trait["is_dyn_compatible"] and all(kind != "assoc_type" for _, kind, _ in items):
            self.checks.append(f"fn object{declared}(x: &This) {where} {{ let _: &dyn {path} = x; }}")


def source(checks: dict[str, str]) -> str:
    """Returns the library, given each check and a comment for its line."""
    return PRELUDE + "".join(f"const _: () = {{ {check} }}; // {comment}\n" for check, comment in checks.items())


def construct(path: str, shape: Json, fields: dict[str, str]) -> str:
    """Returns a literal or pattern that lists every field of a struct or variant."""
    kind, inner = variant(shape)
    if inner is None:
        return path
    if kind == "tuple":
        return f"{path}({', '.join(fields.values())})"
    return f"{path} {{ {', '.join(f'{name}: {value}' for name, value in fields.items())} }}"
