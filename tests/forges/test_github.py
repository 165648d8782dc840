"""Runs .github/action.yml with the real `gh` against a mock of GitHub."""

from __future__ import annotations

import hashlib
import io
import os
import re
import tarfile
from dataclasses import dataclass, field
from pathlib import Path
from typing import Any

from mocks import GITHUB_BOT, GITHUB_USER, GitHub, Outage, Response
from workspace import REPOSITORY, WorkspaceTest, load_yaml

RUN_ID = 81
MARKER = "<!-- engine plan -->\n<!-- engine environment: production -->\n"


def evaluate(expression: str, context: dict[str, str]) -> Any:
    """Evaluate the subset of GitHub's expressions that the action uses. No job is ever cancelled."""
    expression = re.sub(r"\b(inputs|github|steps)\.[\w.-]+", lambda name: f"context.get('{name[0]}', '')", expression)
    for operator, python in (("!cancelled()", "True"), ("&&", "and"), ("||", "or"), ("${{", "("), ("}}", ")")):
        expression = expression.replace(operator, python)
    return eval(expression, {"context": context})


def interpolate(text: Any, context: dict[str, str]) -> str:
    return re.sub(r"\$\{\{.*?\}\}", lambda expression: str(evaluate(expression[0], context)), str(text))


@dataclass
class Job:
    code: int = 0
    log: str = ""
    summary: str = ""
    outputs: dict[str, str] = field(default_factory=dict)
    added_path: str = ""


class ActionTest(WorkspaceTest):
    def setUp(self) -> None:
        super().setUp()
        self.github = GitHub(self.sleeps)
        self.addCleanup(self.github.close)
        self.event: dict[str, str] = {}
        self.open_pull_request(self.base)

    def open_pull_request(self, sha: str, owner: str = "ops") -> None:
        self.github.push(7, sha, f"{owner}:feature")
        self.event = {
            "event.pull_request.number": "7",
            "event.pull_request.head.sha": sha,
            "event.pull_request.head.repo.full_name": f"{owner}/shop",
            "token": "workflow-token" if owner == "ops" else "read-only-token",
            "run_id": str(RUN_ID),
            "ref": "refs/pull/7/merge",
        }

    def complete_workflow_run(self, sha: str) -> None:
        fields = {"id": str(RUN_ID), "head_sha": sha, "head_branch": "feature", "head_repository.full_name": "eve/shop"}
        self.event = {f"event.workflow_run.{name}": value for name, value in fields.items()}
        self.event.update(token="workflow-token", run_id=str(RUN_ID + 1), ref="refs/heads/main")

    def action(self, code: int = 0, **inputs: str) -> Job:
        """Run the action's steps as a runner does, and check the job's exit code."""
        action = load_yaml(REPOSITORY / ".github/action.yml")
        github = {"repository": "ops/shop", "server_url": self.github.storage.url, "action_repository": "tools/engine", **self.event}
        context = {f"github.{name}": value for name, value in github.items()}
        self.assertLessEqual(set(inputs), set(action["inputs"]))
        for name, declared in action["inputs"].items():
            context[f"inputs.{name}"] = inputs.get(name, interpolate(declared["default"], context))
        files = {name: self.root / name for name in ("GITHUB_OUTPUT", "GITHUB_PATH", "GITHUB_STEP_SUMMARY")}
        for path in files.values():
            path.write_text("")
        variables = {
            **{name: str(path) for name, path in files.items()},
            "GITHUB_ACTION_PATH": str(REPOSITORY / ".github"),
            "GITHUB_API_URL": self.github.api.url,
            "GITHUB_SERVER_URL": github["server_url"],
            "GITHUB_REF": github["ref"],
            "GITHUB_SHA": github.get("sha") or self.git("rev-parse", "HEAD"),
            "RUNNER_TEMP": str(self.root / "temp"),
            "GH_NO_UPDATE_NOTIFIER": "1",
            "DO_NOT_TRACK": "1",
        }
        job = Job()
        for step in action["runs"]["steps"]:
            condition = step.get("if", "True")
            if (job.code and "cancelled()" not in condition) or not evaluate(condition, context):
                continue
            if "uses" in step:
                self.assertRegex(step["uses"], r"^actions/upload-artifact@[0-9a-f]{40}$")
                name, directory = (interpolate(step["with"][key], context) for key in ("name", "path"))
                artifact = self.github.add_artifact(RUN_ID, name, {path.name: path.read_bytes() for path in Path(directory).iterdir()})
                context[f"steps.{step['id']}.outputs.artifact-url"] = f"{github['server_url']}/ops/shop/actions/runs/{RUN_ID}/artifacts/{artifact}"
                continue
            files["GITHUB_OUTPUT"].write_text("")
            own = {name: interpolate(value, context) for name, value in step["env"].items()}
            own["PATH"] = os.pathsep.join([*files["GITHUB_PATH"].read_text().split(), self.environment["PATH"]])
            step_code, log = self.shell(["bash", "--noprofile", "--norc", "-eo", "pipefail", "-c", step["run"]], {**variables, **own})
            job.code, job.log = job.code or step_code, job.log + log
            for line in files["GITHUB_OUTPUT"].read_text().splitlines():
                name, value = line.split("=", 1)
                context[f"steps.{step['id']}.outputs.{name}"] = value
        job.summary, job.added_path = files["GITHUB_STEP_SUMMARY"].read_text(), files["GITHUB_PATH"].read_text().strip()
        job.outputs = {name: interpolate(output["value"], context) for name, output in action["outputs"].items()}
        self.assertEqual(job.code, code, job.log)
        return job

    def only_comment(self) -> str:
        self.assertEqual(len(self.github.comments), 1)
        return str(self.github.comments[0]["body"])


class Plan(ActionTest):
    def test_outputs_and_artifact(self) -> None:
        job = self.action(environment="production")
        counts = {name: job.outputs[name] for name in ("changes", "create", "update", "delete", "run", "unknown", "failed", "unreachable")}
        self.assertEqual(counts, {**dict.fromkeys(counts, "0"), "changes": "true", "create": "1"})
        self.assertIn("shop.conf", Path(job.outputs["report"], "plan.html").read_text())
        self.assertEqual([artifact["name"] for artifact in self.github.artifacts], ["engine-report-production"])
        self.assertIn("/artifacts/500)", self.only_comment())
        self.action(command="apply")
        self.assertEqual(self.target.read_text(), "colour = green\n")
        self.assertEqual(self.action(comment="false", artifact="false").outputs["changes"], "false")
        self.assertEqual((self.github.writes(), len(self.github.artifacts)), (["POST"], 1))

    def test_failure_replaces_the_clean_plan(self) -> None:
        self.action()
        sha = self.commit("colour = {{ shop_colour }}")
        self.open_pull_request(sha)
        job = self.action(code=3)
        self.assertEqual((job.outputs["failed"], job.outputs["exit-code"]), ("1", "3"))
        self.assertIn("shop_colour", job.summary)
        self.assertRegex(self.only_comment(), f"(?s)shop_colour.*{sha}")

    def test_syntax_error_does_not_show_an_old_plan_file(self) -> None:
        self.action()
        self.open_pull_request(self.commit_playbook("- hosts: ["))
        self.assertEqual(self.action(code=1).outputs["changes"], "")
        self.assertIn("failed with exit code 1", self.only_comment())
        self.assertNotIn("green", self.only_comment())

    def test_failed_installation_replaces_the_clean_plan(self) -> None:
        self.action()
        self.uninstall_engine()
        self.assertIn("404", self.action(code=22, version="v9.9.9").log)
        self.assertIn("No report for this commit", self.only_comment())

    def test_invalid_inputs(self) -> None:
        self.assertIn("::error::Unknown command aply", self.action(code=1, command="aply").log)
        self.assertIn("::error::Invalid environment", self.action(code=1, environment="a --> b").log)
        self.assertEqual(self.github.api.requests, [])
        self.assertIn("requires a workflow_run event", self.action(code=1, command="comment").log)


class Comments(ActionTest):
    def test_one_comment_per_environment(self) -> None:
        for name in ("a b.yaml", "a-b.yaml"):
            (self.checkout / name).write_bytes((self.checkout / "hosts.yaml").read_bytes())
        for _ in range(2):
            self.action(inventory="a b.yaml")
            self.action(inventory="a-b.yaml")
        self.assertEqual(self.github.writes(), ["POST", "POST", "PATCH", "PATCH"])

    def test_finds_its_own_comment_on_a_later_page(self) -> None:
        self.github.add_comment(7, GITHUB_USER, MARKER + "Pasted by a person")
        for number in range(230):
            self.github.add_comment(7, GITHUB_BOT, f"Coverage: {number}")
        own = self.github.add_comment(7, GITHUB_BOT, MARKER.replace("\n", "\r\n") + "Old plan, edited in a browser")
        self.github.add_comment(7, GITHUB_BOT, "Another report that quotes\n\n" + MARKER)
        self.action(environment="production")
        self.assertEqual(self.github.writes(), ["PATCH"])
        self.assertTrue(own["body"].startswith(MARKER) and "colour = green" in own["body"], own)

    def test_personal_token(self) -> None:
        self.github.add_comment(7, GITHUB_BOT, MARKER + "From a bot")
        self.action(environment="production", token="personal-token")
        self.action(environment="production", token="personal-token")
        self.assertEqual(self.github.writes(), ["POST", "PATCH"])

    def test_large_plan_fits(self) -> None:
        tasks = "".join(f"  - copy: {{dest: {self.root}/{number}, content: \"{{{{ 'é line\\n' * 900 }}}}\"}}\n" for number in range(12))
        self.open_pull_request(self.commit_playbook(f"- hosts: web\n  tasks:\n{tasks}"))
        self.action()
        self.assertIn("12 to create", self.only_comment())

    def test_slow_run_does_not_replace_a_newer_report(self) -> None:
        self.github.push(7, "f" * 40)
        self.assertIn("not the latest commit", self.action().log)
        self.assertEqual(self.github.writes(), [])

    def test_missing_permission(self) -> None:
        self.assertIn("pull-requests: write", self.action(code=1, token="read-only-token").log)
        self.open_pull_request(self.base, owner="eve")
        self.assertIn("::warning::A fork's token cannot comment", self.action().log)
        self.assertEqual(self.sleeps.read_text(), "")

    def test_rate_limits(self) -> None:
        primary = {"message": "API rate limit exceeded"}
        secondary = {"message": "You have exceeded a secondary rate limit"}
        self.github.outages = [
            Outage("GET", 200, lambda reset: Response(403, primary, {"X-RateLimit-Remaining": "0", "X-RateLimit-Reset": str(reset)})),
            Outage("POST", 90, lambda _: Response(429, secondary, {"Retry-After": "90"})),
            Outage("PATCH", 60, lambda _: Response(403, secondary, {"X-RateLimit-Remaining": "900"})),
        ]
        self.action()
        self.action()
        self.assertEqual((self.github.writes(), self.github.early_retries), (["POST", "POST", "PATCH", "PATCH"], 0))
        self.assertIn("colour = green", self.only_comment())

    def test_long_rate_limit_fails_the_job(self) -> None:
        self.github.outages = [Outage("POST", 3000, lambda _: Response(429, {"message": "Slow down"}, {"Retry-After": "3000"}))]
        self.action(code=1)
        self.assertEqual((self.github.writes(), self.sleeps.read_text()), (["POST"], ""))

    def test_server_errors_repeat_everything_but_a_post(self) -> None:
        self.github.outages = [Outage(method, 1, lambda _: Response(502, {"message": "Server Error"})) for method in ("GET", "POST")]
        self.action(code=1)
        self.assertEqual(self.github.writes(), ["POST"])


class Forks(ActionTest):
    def post_artifact(self, files: dict[str, bytes]) -> None:
        self.open_pull_request(self.base, owner="eve")
        self.github.add_artifact(RUN_ID, "engine-report-production", files)
        self.complete_workflow_run(self.base)
        self.action(command="comment", environment="production")

    def test_artifact_cannot_choose_another_pull_request(self) -> None:
        self.github.push(8, self.base, "ann:feature")
        self.post_artifact({"plan.md": b"Looks good", "pull-request": b"8\n"})
        self.assertEqual(self.github.writes(), [])

    def test_artifact_cannot_choose_another_environment_or_write_files(self) -> None:
        self.post_artifact({"plan.md": MARKER.replace("production", "staging").encode(), "../escaped": b"", "pull-request": b"7\n"})
        self.assertTrue(self.only_comment().startswith(MARKER))
        self.assertEqual(list(self.root.rglob("escaped")), [])

    def test_oversized_report(self) -> None:
        self.post_artifact({"plan.md": b"x" * 5_000_000})
        self.assertIn("No report for this commit", self.only_comment())

    def test_run_without_an_artifact_replaces_the_old_report(self) -> None:
        self.github.add_comment(7, GITHUB_BOT, MARKER + "No changes")
        self.open_pull_request(self.base, owner="eve")
        self.github.add_artifact(RUN_ID, "engine-report-staging", {"plan.md": b"No changes"})
        self.complete_workflow_run(self.base)
        self.action(command="comment", environment="production")
        self.assertIn("No report for this commit", self.only_comment())


class Diff(ActionTest):
    def merge(self, sha: str) -> None:
        """Check out the merge commit that GitHub creates for a pull request from a fork."""
        self.git("checkout", "-q", "--detach", self.base)
        self.git("merge", "-q", "--no-ff", "-m", "Merge", sha)
        self.open_pull_request(sha, owner="eve")

    def test_recommended_flow_for_a_fork(self) -> None:
        snapshot = str(self.root / "snapshot.json")
        self.assertEqual(self.shell(["engine", "plan", "-i", "hosts.yaml", "--record", snapshot], {})[0], 0)
        self.commit("colour = red on {{ ansible_facts.system }}")
        # The last commit changes nothing, so a diff against the branch's previous commit would be empty.
        sha = self.commit("colour = red on {{ ansible_facts.system }}")
        self.merge(sha)
        job = self.action(command="diff", environment="production", snapshot=snapshot, comment="false")
        self.assertEqual((job.outputs["changes"], job.outputs["update"]), ("true", "1"))
        self.assertIn("red on Linux", Path(job.outputs["report"], "plan.html").read_text())
        self.assertEqual(self.github.api.requests, [])

        self.complete_workflow_run(sha)
        self.uninstall_engine()
        self.action(command="comment", environment="production")
        self.assertRegex(self.only_comment(), f"(?s)^{MARKER}.*red on Linux.*{sha}")

    def test_rejected_diff_without_a_snapshot(self) -> None:
        self.merge(self.commit("colour = red"))
        job = self.action(code=6, command="diff", snapshot="missing.json", arguments="--fail-on change", comment="false")
        self.assertIn("::warning::The snapshot file does not exist", job.log)
        self.assertIn("colour = red", job.summary)

    def test_removed_task_is_a_change(self) -> None:
        self.merge(self.commit_playbook("- {hosts: web, tasks: []}"))
        self.assertEqual(self.action(command="diff", comment="false").outputs["changes"], "true")

    def test_base_is_required_for_other_checkouts(self) -> None:
        self.open_pull_request(self.commit("colour = green"))
        self.event["sha"] = "f" * 40
        self.assertIn("Set the base input", self.action(code=1, command="diff").log)
        self.assertEqual(self.action(command="diff", base=self.base).outputs["changes"], "false")


class Install(ActionTest):
    def setUp(self) -> None:
        super().setUp()
        self.uninstall_engine()
        name = f"engine-1.2.3-{os.uname().machine}-unknown-linux-gnu"
        program = b'#!/bin/sh\necho "release 1.2.3: $*"\n'
        archive = io.BytesIO()
        with tarfile.open(fileobj=archive, mode="w:gz") as writer:
            member = tarfile.TarInfo(f"{name}/bin/engine")
            member.size, member.mode = len(program), 0o755
            writer.addfile(member, io.BytesIO(program))
        self.digest = hashlib.sha256(archive.getvalue()).hexdigest()
        release = "/tools/engine/releases/download/v1.2.3"
        self.github.files[f"{release}/{name}.tar.gz"] = archive.getvalue()
        self.github.files[f"{release}/SHA256SUMS"] = f"{'0' * 64}  {name}.cdx.json\n{self.digest}  {name}.tar.gz\n".encode()

    def test_by_tag(self) -> None:
        self.event["action_ref"] = "v1.2.3"
        self.assertIn("release 1.2.3: apply --yes plan.json", self.action(command="apply").log)

    def test_by_commit_with_a_release(self) -> None:
        self.event["action_ref"] = "a" * 40
        self.assertIn("release 1.2.3", self.action(command="apply", version="1.2.3", sha256=self.digest).log)
        job = self.action(code=1, command="apply", version="1.2.3", sha256="1" * 64)
        self.assertEqual(job.added_path, "")

    def test_by_commit_builds_that_commit(self) -> None:
        self.event["action_ref"] = "a" * 40
        self.add_program("cargo", 'echo "cargo in $PWD: $*"; mkdir -p "$6/bin"; ln -s /bin/true "$6/bin/engine"')
        self.assertIn(f"cargo in {REPOSITORY}: install --locked --path engine --root", self.action(command="apply").log)
