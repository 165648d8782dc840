#!/usr/bin/env python3
"""Renders generated templates with ansible-core and with engine, and lists the differences. Exits with 1 if a value differs."""

from __future__ import annotations

import argparse
import json
import os
import subprocess
import sys
import tempfile
from pathlib import Path

import generate
import reference
from ansible.release import __version__ as ansible_version
from grammar import FAMILIES

HERE = Path(__file__).resolve().parent
ENGINE_TEST = "template::golden_tests::generated::generated_templates_give_the_recorded_answers"
CARGO_TEST = ["cargo", "test", "--quiet", "--profile", "quick", "--package", "engine-language", "--lib", "--"]
STARTUP_SECONDS = 30
SECONDS_PER_TEMPLATE = 0.005

SAME = "same"
BOTH_FAIL = "both-fail"
ENGINE_FAILS = "only-engine-fails"
ANSIBLE_FAILS = "only-ansible-fails"
DIFFERENT = "different"
OUTCOMES = [SAME, BOTH_FAIL, ENGINE_FAILS, ANSIBLE_FAILS, DIFFERENT]
MAX_SHOWN_CHARACTERS = 300


def engine_answers(templates: list[str], test_binary: str | None) -> list[str]:
    with tempfile.TemporaryDirectory() as directory:
        Path(directory, "templates.json").write_text(json.dumps(templates))
        command = [test_binary] if test_binary else CARGO_TEST
        environment = {**os.environ, "ENGINE_TEST_EXPRESSIONS": directory, "ENGINE_ANSIBLE_CORE_VERSION": ansible_version}
        subprocess.run([*command, "--list"], cwd=HERE, check=True, stdout=subprocess.DEVNULL)
        # The test is built now, so that the timeout only catches a template that hangs.
        timeout = STARTUP_SECONDS + len(templates) * SECONDS_PER_TEMPLATE
        subprocess.run([*command, ENGINE_TEST], cwd=HERE, env=environment, check=True, stdout=subprocess.DEVNULL, timeout=timeout)
        return json.loads(Path(directory, "answers.json").read_text(encoding="utf-8"))


def classify(ansible: str, engine: str) -> str:
    if ansible.startswith("!"):
        return BOTH_FAIL if engine.startswith("!") else ANSIBLE_FAILS
    if engine.startswith("!"):
        return ENGINE_FAILS
    return SAME if ansible == engine else DIFFERENT


def record(path: Path, outcomes: dict[str, list[tuple[str, str, str]]]) -> None:
    """Writes the templates on which both agree, one per line, each with Ansible's value or with null for an error."""
    cases: list[tuple[str, str | None]] = [(template, value) for template, value, _ in outcomes[SAME] if len(value) <= MAX_SHOWN_CHARACTERS]
    cases += [(template, None) for template, _, _ in outcomes[BOTH_FAIL]]
    path.write_text("".join(json.dumps(case, ensure_ascii=False) + "\n" for case in cases), encoding="utf-8")


def parse_arguments() -> argparse.Namespace:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--seed", type=int, default=1)
    parser.add_argument("--count", type=int, default=10_000, help="number of templates")
    parser.add_argument("--only", nargs="+", choices=FAMILIES, default=list(FAMILIES), help="use only these families of rules")
    parser.add_argument("--without", nargs="+", choices=FAMILIES, default=[], help="leave out these families of rules")
    parser.add_argument("--show", nargs="*", choices=OUTCOMES, default=[DIFFERENT], help="list the templates with these outcomes")
    parser.add_argument("--record", type=Path, metavar="FILE", help="write Ansible's answers as a fixture")
    parser.add_argument("--test-binary", help="the unit test binary of engine-language (default: build it with cargo)")
    return parser.parse_args()


def main() -> int:
    arguments = parse_arguments()
    families = [family for family in arguments.only if family not in arguments.without]
    templates = generate.templates(arguments.seed, arguments.count, families)
    ours = engine_answers(templates, arguments.test_binary)
    theirs = reference.answers(templates, json.loads((HERE / "variables.json").read_text(encoding="utf-8")))
    outcomes: dict[str, list[tuple[str, str, str]]] = {outcome: [] for outcome in OUTCOMES}
    for template, ansible, engine in zip(templates, theirs, ours):
        outcomes[classify(ansible, engine)].append((template, ansible, engine))
    for outcome in arguments.show:
        for template, ansible, engine in sorted(outcomes[outcome], key=lambda case: len(case[0])):
            print(f"{outcome}: {template}\n  ansible: {ansible[:MAX_SHOWN_CHARACTERS]}\n  engine:  {engine[:MAX_SHOWN_CHARACTERS]}")
    print(", ".join(f"{outcome}: {len(cases)}" for outcome, cases in outcomes.items()))
    if arguments.record:
        record(arguments.record, outcomes)
    return 1 if outcomes[DIFFERENT] else 0


if __name__ == "__main__":
    sys.exit(main())
