"""Generates templates from the grammar. The same seed gives the same templates."""

from __future__ import annotations

import random
import re

from grammar import ATOMS, FAMILIES, UNIONS

# How often an operand is of any type instead of the type that its rule asks for.
WRONG_TYPE_RATE = 0.04
# How often an operand is computed, as long as the depth allows it.
COMPUTED_RATE = 0.35
MAX_DEPTH = 2
# These kinds are template text, not expressions.
STATEMENTS = ("body", "template")
# These kinds are parts of a literal.
FRAGMENTS = ("piece", "digits")

OPERAND = re.compile("<({})>".format("|".join([*ATOMS, *UNIONS, *STATEMENTS])))
# Operands are matched as a whole, so that their closing bracket does not end the choice.
CHOICE = re.compile(f"<<((?:{OPERAND.pattern}|.)*?)>>(?!>)")


def split_rules(text: str) -> list[str]:
    return [rule.strip() for line in text.strip().splitlines() for rule in line.split(" ; ")]


class Generator:
    def __init__(self, seed: int, families: list[str]) -> None:
        self.random = random.Random(seed)
        self.atoms = {kind: split_rules(text) for kind, text in ATOMS.items()}
        self.rules: dict[str, list[str]] = {}
        for family in families:
            for kind, text in FAMILIES[family].items():
                self.rules.setdefault(kind, []).extend(split_rules(text))
        self.roots = [(kind, rule) for kind, rules in self.rules.items() for rule in rules]

    def template(self) -> str:
        kind, rule = self.random.choice(self.roots)
        source = self.expand(rule, MAX_DEPTH)
        return source if kind in STATEMENTS else "{{ " + source + " }}"

    def expand(self, rule: str, depth: int) -> str:
        rule = CHOICE.sub(lambda choice: self.random.choice(choice[1].split("¦")), rule)
        return OPERAND.sub(lambda operand: self.operand(operand[1], depth), rule)

    def operand(self, kind: str, depth: int) -> str:
        if kind in STATEMENTS:
            return self.expand(self.random.choice(self.rules[kind]), 0)
        if kind in FRAGMENTS:
            return self.random.choice(self.atoms[kind])
        # Ansible ignores a seed that is false or of another type, and then has no one answer.
        if kind != "seed" and self.random.random() < WRONG_TYPE_RATE:
            kind = "any"
        while True:
            if depth > 0 and kind in self.rules and self.random.random() < COMPUTED_RATE:
                return "(" + self.expand(self.random.choice(self.rules[kind]), depth - 1) + ")"
            if kind not in UNIONS:
                atom = self.expand(self.random.choice(self.atoms[kind]), 0)
                # A method cannot follow a bare number.
                return f"({atom})" if atom[0].isdigit() else atom
            kind = self.random.choice(UNIONS[kind])


def templates(seed: int, count: int, families: list[str]) -> list[str]:
    """Returns `count` different templates, or fewer if the families do not have that many."""
    generator = Generator(seed, families)
    found: dict[str, None] = {}
    for _ in range(count * 20):
        if len(found) == count:
            break
        found[generator.template()] = None
    return list(found)
