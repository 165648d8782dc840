#!/usr/bin/env python3
"""Runs generated projects with `engine`, and compares the results with Ansible's or with those of `--lockstep`. See README.md."""

from __future__ import annotations

import argparse
import hashlib
import json
import sys
from collections import Counter
from pathlib import Path

from ansible_bugs import without_ansible_bugs
from generate import Project, generate, without_shared_files, write
from runners import (
    HERE,
    PLAN_PREDICTS_FAILURE,
    STOPPED_AFTER_SURPRISE,
    Ansible,
    Outcome,
    differences,
    run_engine,
)
from shrink import shrink

MODES = ["apply", "saved-plan", "ansible-playbook", "lockstep"]
DELAYS_SECONDS = [0, 0.002, 0.01, 0.03]


def parse_arguments() -> argparse.Namespace:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--engine", type=Path, required=True, help="the program to test")
    parser.add_argument("--seeds", help="a seed or a range, such as 100-199 (default: all recorded seeds)")
    parser.add_argument("--modes", default="apply,saved-plan,ansible-playbook", help=f"comma-separated, out of {', '.join(MODES)}")
    parser.add_argument("--against", choices=["ansible", "lockstep"], default="ansible")
    parser.add_argument("--answers", type=Path, default=HERE / "answers.jsonl", help="the file with Ansible's recorded results")
    parser.add_argument("--ansible-python", help="a Python that has ansible-core; missing answers are added to the file")
    parser.add_argument("--real-modules", action="store_true", help="let Ansible run its own modules (slow)")
    parser.add_argument("--shrink", type=Path, metavar="DIRECTORY", help="shrink each differing project, and save it here")
    return parser.parse_args()


class Reference:
    """Provides the expected outcome of a project."""

    def __init__(self, options: argparse.Namespace) -> None:
        self.options = options
        self.ansible = Ansible(options.ansible_python, options.real_modules) if options.ansible_python else None
        lines = options.answers.read_text().splitlines() if options.answers.exists() else []
        self.answers = {answer["project"]: answer for answer in map(json.loads, lines)}

    def recorded_seeds(self) -> list[int]:
        return sorted({answer["seed"] for answer in self.answers.values()})

    def run(self, project: Project) -> Outcome:
        if self.options.against == "lockstep":
            return run_engine(self.options.engine, "lockstep", project, 0)
        if self.ansible is None:
            sys.exit("Ansible's answer for this project is not recorded; pass --ansible-python")
        return self.ansible.run(project)

    def expected(self, seed: int, project: Project) -> Outcome:
        if self.options.against == "lockstep":
            return self.run(project)
        digest = hashlib.sha256(json.dumps(project).encode()).hexdigest()[:16]
        if digest not in self.answers:
            self.answers[digest] = {"seed": seed, "project": digest, "outcome": self.run(project)}
            with self.options.answers.open("a") as file:
                print(json.dumps(self.answers[digest], separators=(",", ":")), file=file)
        return self.answers[digest]["outcome"]


def save_shrunk(reference: Reference, project: Project, mode: str, delay: float, directory: Path) -> None:
    def found(candidate: Project) -> list[str]:
        return differences(reference.run(candidate), run_engine(reference.options.engine, mode, candidate, delay))

    smallest = shrink(project, lambda candidate: bool(found(candidate)))
    write(smallest, directory)
    print(f"  shrunk to {directory}: {json.dumps(smallest)}", *found(smallest), sep="\n    ")


def main() -> int:
    options = parse_arguments()
    options.engine = options.engine.resolve()
    reference = Reference(options)
    first, _, last = (options.seeds or "").partition("-")
    seeds = list(range(int(first), int(last or first) + 1)) if first else reference.recorded_seeds()
    counts: Counter[str] = Counter()
    for seed in seeds:
        generated, delay = generate(seed), DELAYS_SECONDS[seed % len(DELAYS_SECONDS)]
        if options.against == "ansible":
            generated = without_ansible_bugs(generated)
        for mode in options.modes.split(","):
            # A plan cannot know that hosts share storage, so its apply would rightly be refused.
            project = without_shared_files(generated) if mode == "saved-plan" else generated
            expected = reference.expected(seed, project)
            actual = run_engine(options.engine, mode, project, delay)
            counts.update(actual.keys() & {PLAN_PREDICTS_FAILURE, STOPPED_AFTER_SURPRISE})
            if STOPPED_AFTER_SURPRISE in actual:
                print(f"seed {seed}: {STOPPED_AFTER_SURPRISE}", flush=True)
            if found := differences(expected, actual):
                counts["different"] += 1
                print(f"seed {seed}, {mode}:", *found, sep="\n  ", flush=True)
                if options.shrink:
                    save_shrunk(reference, project, mode, delay, options.shrink.resolve() / str(seed))
                break
        else:
            counts["same"] += 1
    print(f"{len(seeds)} projects:", ", ".join(f"{name}: {count}" for name, count in sorted(counts.items())))
    return int(counts["different"] > 0 or not seeds)


if __name__ == "__main__":
    sys.exit(main())
