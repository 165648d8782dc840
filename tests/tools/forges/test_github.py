"""Runs .github/action.yml and the example workflows with the real `gh` against a mock of GitHub."""

from __future__ import annotations

import hashlib
import json
import os
import re
import shutil
import signal
from dataclasses import dataclass, field
from operator import methodcaller
from pathlib import Path
from typing import Any

from mocks import GITHUB_BOT, GITHUB_USER, GitHub, Outage, Response, publish_release
from workspace import REPOSITORY, WorkspaceTest, load_yaml

RUN_ID = 81
MARKER = "<!-- engine plan -->\n<!-- engine environment: production -->\n"


def evaluate(expression: str, context: dict[str, str]) -> Any:
    """Evaluate the subset of GitHub's expressions that the action uses. Later steps run as if the job had not been cancelled."""
    expression = re.sub(r"\b(inputs|github|steps|runner|secrets)\.[\w.-]+", lambda name: f"context.get('{name[0]}', '')", expression)
    for operator, python in (("!cancelled()", "True"), ("&&", "and"), ("||", "or"), ("${{", "("), ("}}", ")")):
        expression = expression.replace(operator, python)

    def hash_files(*patterns: str) -> str:
        paths = sorted(path for pattern in patterns for path in Path(context["github.workspace"]).glob(pattern))
        return hashlib.sha256(b"".join(path.read_bytes() for path in paths)).hexdigest() if paths else ""

    return eval(expression, {"context": context, "hashFiles": hash_files})


def to_text(value: Any) -> str:
    return str(value).lower() if isinstance(value, bool) else str(value)


def interpolate(text: Any, context: dict[str, str]) -> str:
    return re.sub(r"\$\{\{.*?\}\}", lambda expression: to_text(evaluate(expression[0], context)), to_text(text))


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
        self.caches: dict[tuple[str, str], Path] = {}
        self.open_pull_request(self.base)

    def open_pull_request(self, sha: str, owner: str = "ops") -> None:
        self.github.push(7, sha, f"{owner}:feature")
        self.github.add_run(RUN_ID, "pull_request", "feature", sha, is_fork=owner != "ops")
        self.event = {
            "event_name": "pull_request",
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
        self.event.update(event_name="workflow_run", token="workflow-token", run_id=str(RUN_ID + 1), ref="refs/heads/main")

    def trigger_on_main(self, event: str) -> None:
        run_id = max(self.github.runs) + 1
        self.github.add_run(run_id, event, "main", self.git("rev-parse", "HEAD"))
        self.event = {"event_name": event, "token": "workflow-token", "run_id": str(run_id), "ref": "refs/heads/main"}

    def merge(self, sha: str, owner: str = "eve") -> None:
        """Check out the merge commit that GitHub creates for a pull request, by default from a fork."""
        self.git("checkout", "-q", "--detach", self.base)
        self.git("merge", "-q", "--no-ff", "-m", "Merge", sha)
        self.open_pull_request(sha, owner)

    def action(self, code: int = 0, **inputs: str) -> Job:
        """Run the action's steps as a runner does, and check the job's exit code."""
        job = Job()
        job.code = self.run_action({name.replace("_", "-"): value for name, value in inputs.items()}, job)
        self.assertEqual(job.code, code, job.log)
        return job

    def workflow(self, name: str, code: int = 0, **inputs: str) -> Job:
        """Run the only job of an example workflow that the event starts, on a fresh runner."""
        context = {**self.context(), **{f"inputs.{key}": value for key, value in inputs.items()}, "secrets.SSH_KEY": "private key"}
        context["secrets.UNDO_KEY"] = "undo key"
        workflow = load_yaml(REPOSITORY / ".github/examples" / name)
        (declared,) = (job for job in workflow["jobs"].values() if evaluate(job.get("if", "True"), context))
        if declared.get("permissions", workflow["permissions"]).get("pull-requests") != "write":
            self.event["token"] = "contents-token"
        shutil.rmtree(self.root / "temp")
        (self.root / "temp").mkdir()
        job = Job()
        job.code = self.run_steps(declared["steps"], context, job)
        self.assertEqual(job.code, code, job.log)
        return job

    def context(self) -> dict[str, str]:
        github = {
            "repository": "ops/shop",
            "event.repository.default_branch": "main",
            "server_url": self.github.storage.url,
            "api_url": self.github.api.url,
            "action_repository": "tools/engine",
            "action_path": str(REPOSITORY / ".github"),
            "workspace": str(self.checkout),
            "sha": self.git("rev-parse", "HEAD"),
            **self.event,
        }
        return {"runner.temp": str(self.root / "temp"), **{f"github.{name}": value for name, value in github.items()}}

    def run_action(self, inputs: dict[str, str], job: Job) -> int:
        action, context = load_yaml(REPOSITORY / ".github/action.yml"), self.context()
        self.assertLessEqual(set(inputs), set(action["inputs"]))
        for name, declared in action["inputs"].items():
            context[f"inputs.{name}"] = inputs.get(name, interpolate(declared["default"], context))
        code = self.run_steps(action["runs"]["steps"], context, job)
        job.outputs = {name: interpolate(output["value"], context) for name, output in action["outputs"].items()}
        return code

    def run_steps(self, steps: list[dict[str, Any]], context: dict[str, str], job: Job) -> int:
        first_failure = 0
        for step in steps:
            condition = step.get("if", "True")
            if (first_failure and "cancelled()" not in condition) or not evaluate(condition, context):
                continue
            inputs = {name: interpolate(value, context) for name, value in step.get("with", {}).items()}
            if "run" in step:
                code, outputs = self.run_script(step, context, job)
            elif step["uses"] == "OWNER/engine/.github@COMMIT":
                code, outputs = self.run_action(inputs, job), job.outputs
            else:
                code, outputs = 0, self.run_standard_action(step["uses"].split("@")[0], inputs)
            first_failure = first_failure or code
            context[f"steps.{step.get('id')}.outcome"] = "failure" if code else "success"
            context.update({f"steps.{step.get('id')}.outputs.{name}": value for name, value in outputs.items()})
        return first_failure

    def run_script(self, step: dict[str, Any], context: dict[str, str], job: Job) -> tuple[int, dict[str, str]]:
        files = {name: self.root / name for name in ("GITHUB_OUTPUT", "GITHUB_PATH", "GITHUB_STEP_SUMMARY")}
        for path in files.values():
            path.write_text("")
        exported = ("action_path", "api_url", "event_name", "ref", "server_url", "sha")
        variables = {
            **{name: str(path) for name, path in files.items()},
            **{f"GITHUB_{name.upper()}": context[f"github.{name}"] for name in exported},
            **{name: interpolate(value, context) for name, value in step.get("env", {}).items()},
            "PATH": os.pathsep.join([*job.added_path.split(), self.environment["PATH"]]),
            "RUNNER_TEMP": context["runner.temp"],
            "GH_NO_UPDATE_NOTIFIER": "1",
            "DO_NOT_TRACK": "1",
        }
        flags = ["--noprofile", "--norc", "-eo", "pipefail"] if "shell" in step else ["-e"]
        code, log = self.shell(["bash", *flags, "-c", step["run"]], variables, interpolate(step.get("working-directory", "."), context))
        job.log += log
        job.summary += files["GITHUB_STEP_SUMMARY"].read_text()
        job.added_path += files["GITHUB_PATH"].read_text()
        return code, dict(line.split("=", 1) for line in files["GITHUB_OUTPUT"].read_text().splitlines())

    def run_standard_action(self, name: str, inputs: dict[str, str]) -> dict[str, str]:
        """Imitate one of GitHub's own actions, and return its outputs."""
        if name == "actions/checkout":
            self.assertEqual(inputs["submodules"], "recursive")
            if "ref" in inputs:
                # For a workflow_run event, the action refuses a fork's commit without this input.
                self.assertEqual(inputs["allow-unsafe-pr-checkout"], "true")
                self.git("checkout", "-q", "--detach", inputs["ref"])
            self.git("clean", "-qffdx")
            return {}
        path, ref, run_id = Path(inputs["path"]), self.event["ref"], int(self.event["run_id"])
        if name == "actions/cache/save":
            self.caches[ref, inputs["key"]] = shutil.copytree(path, self.root / f"cache-{len(self.caches)}")
            return {}
        if name == "actions/cache/restore":
            # A run can read only the caches of its own ref and of the default branch.
            cache = self.caches.get((ref, inputs["key"])) or self.caches.get(("refs/heads/main", inputs["key"]))
            if cache:
                shutil.copytree(cache, path, dirs_exist_ok=True)
            return {"cache-hit": "true" if cache else "", "cache-primary-key": inputs["key"]}
        self.assertEqual(name, "actions/upload-artifact")
        files = {file.name: file.read_bytes() for file in (path.iterdir() if path.is_dir() else [path])}
        artifact = self.github.add_artifact(run_id, inputs["name"], files)
        return {"artifact-id": str(artifact), "artifact-url": f"{self.github.storage.url}/ops/shop/actions/runs/{run_id}/artifacts/{artifact}"}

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
        self.assertIn("::warning::Cannot post the result", self.action(command="apply", token="contents-token").log)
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
        self.assertIn("404", self.action(code=1, version="v9.9.9").log)
        self.assertIn("No report for this commit", self.only_comment())

    def test_project_in_a_directory_with_two_playbooks(self) -> None:
        self.open_pull_request(self.commit_ansible_project("ansible", self.github.storage.url, self.github.files))
        job = self.action(working_directory="ansible", playbook="web shop.yml\nlogs.yml\n", requirements="requirements.yml")
        self.assertEqual(job.outputs["create"], "2")
        self.action(command="apply", working_directory="ansible")
        self.assertEqual(self.target.read_text(), "colour = green\n")

    def test_other_actions_are_pinned(self) -> None:
        for step in load_yaml(REPOSITORY / ".github/action.yml")["runs"]["steps"]:
            if "uses" in step:
                self.assertRegex(step["uses"], r"^actions/[a-z/-]+@[0-9a-f]{40}$")

    def test_invalid_inputs(self) -> None:
        self.assertIn("::error::Unknown command aply", self.action(code=1, command="aply").log)
        self.assertIn("::error::Invalid environment", self.action(code=1, environment="a --> b").log)
        self.assertEqual(self.github.api.requests, [])
        for command, event in (("comment", "workflow_run"), ("approval", "workflow_dispatch")):
            self.assertIn(f"requires a {event} event", self.action(code=1, command=command).log)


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
        self.assertIn(f"{self.root}/11", self.only_comment())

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

    def test_changed_setting_is_a_change(self) -> None:
        self.merge(self.commit_playbook((self.checkout / "site.yaml").read_text().replace('"tasks"', '"serial": 1, "tasks"')))
        self.assertEqual(self.action(command="diff", comment="false").outputs["changes"], "true")

    def test_base_is_required_for_other_checkouts(self) -> None:
        self.open_pull_request(self.commit("colour = green"))
        self.event["sha"] = "f" * 40
        self.assertIn("Set the base input", self.action(code=1, command="diff").log)
        self.assertEqual(self.action(command="diff", base=self.base).outputs["changes"], "false")


class ReviewWorkflow(ActionTest):
    def test_pull_request_reuses_the_build_and_downloads_of_main(self) -> None:
        self.commit_ansible_project(".", self.github.storage.url, self.github.files)
        self.assertEqual(self.shell(["engine", "install"], {})[0], 0)
        self.base = self.commit_files({"requirements.lock": (self.checkout / "requirements.lock").read_text()})
        self.replace_cargo()
        self.trigger_on_main("push")
        self.workflow("engine-diff.yml")
        self.github.files.clear()
        self.merge(self.commit_files({"group_vars/web.yml": "colour: red\n"}), owner="ops")
        self.workflow("engine-diff.yml")
        self.assertIn("+colour = red", self.only_comment())
        self.assertEqual((self.count_calls("cargo install --locked"), self.count_calls("engine ci diff")), (1, 1))

    def test_fork_with_an_unavailable_role_gets_a_report(self) -> None:
        self.base = self.commit_ansible_project(".", self.github.storage.url, {})
        self.merge(self.commit_files({"logs.yml": (self.checkout / "logs.yml").read_text().replace("/logs", "/journal")}))
        self.assertIn("/journal", self.workflow("engine-diff.yml").summary)
        self.assertEqual(self.github.comments, [])
        self.event["event_name"] = "pull_request_target"
        self.assertIn("use pull_request", self.workflow("engine-diff.yml", code=1).log)

    def test_requirements_in_a_subdirectory(self) -> None:
        self.base = self.commit_nested_project(self.github.storage.url, self.github.files)
        self.merge(self.commit_files({"ansible/group_vars/web.yml": "colour: red\n"}), owner="ops")
        self.assertNotIn("not installed", self.workflow("engine-diff.yml").log)
        self.assertIn("colour = red", self.only_comment())

    def test_snapshot_comes_from_the_default_branch(self) -> None:
        snapshot = self.root / "snapshot.json"
        self.assertEqual(self.shell(["engine", "plan", "-i", "hosts.yaml", "--record", str(snapshot)], {})[0], 0)
        uploads = [("main", False, b"Outdated"), ("main", False, snapshot.read_bytes()), ("main", True, b"Fork"), ("test", False, b"Branch")]
        for run_id, (branch, is_fork, content) in enumerate(uploads):
            self.github.add_run(run_id, "pull_request" if is_fork else "push", branch, self.base, is_fork)
            self.github.add_artifact(run_id, "snapshot-production", {"snapshot.json": content})
        self.merge(self.commit("colour = red on {{ ansible_facts.system }}"))
        self.assertIn("red on Linux", self.workflow("engine-diff.yml").summary)


class DeployWorkflow(ActionTest):
    """No environment has required reviewers."""

    def plan(self) -> str:
        self.trigger_on_main("push")
        return str(re.findall(r"-f plan=(\d+)", self.workflow("engine-deploy.yml").summary)[0])

    def approve(self, plan: str, code: int = 0) -> str:
        self.trigger_on_main("workflow_dispatch")
        return self.workflow("engine-deploy.yml", code, plan=plan).log

    def test_only_an_approved_plan_of_the_latest_commit_is_applied(self) -> None:
        outdated = self.plan()
        sha = self.commit("colour = red")
        latest = self.plan()
        self.github.add_run(1, "pull_request", "main", sha, is_fork=True)
        from_fork = self.github.add_artifact(1, "plan-production", {"plan.json": (self.root / "temp/plan.json").read_bytes()})
        for plan in (outdated, str(from_fork)):
            self.assertIn("is not a plan of the latest commit", self.approve(plan, code=1))
        self.assertIn("is a number", self.approve("latest", code=1))
        self.assertFalse(self.target.exists())
        self.approve(latest)
        self.assertEqual(self.target.read_text(), "colour = red\n")

    def test_requirements_are_installed_for_both_jobs(self) -> None:
        self.commit_ansible_project(".", self.github.storage.url, self.github.files)
        self.commit_files({"hosts.yaml": self.git("show", "HEAD^:hosts.yaml"), "site.yaml": "- {hosts: web, roles: [shop]}"})
        self.approve(self.plan())
        self.assertEqual(self.target.read_text(), "colour = green\n")

    def test_unreachable_host_does_not_block_the_others(self) -> None:
        self.commit_unreachable_host()
        self.action(code=4, comment="false")
        self.approve(self.plan(), code=4)
        self.assertEqual(self.target.read_text(), "colour = green\n")
        self.assertEqual(self.github.artifacts[-1]["name"], "snapshot-production")


class WholeFlow(ActionTest):
    def start_live_plan(self, sha: str, actor: str = "max", code: int = 0) -> str:
        self.git("checkout", "-q", "--detach", self.base)
        self.trigger_on_main("workflow_dispatch")
        self.event.update(triggering_actor=actor, sha=self.base)
        return self.workflow("engine-plan.yml", code, commit=sha).log

    def diff_fork(self, sha: str) -> None:
        self.merge(sha)
        self.action(command="diff", environment="production", comment="false")
        self.post_fork_report(sha)

    def post_fork_report(self, sha: str) -> None:
        self.complete_workflow_run(sha)
        self.event["event.workflow_run.event"] = "pull_request"
        self.workflow("engine-comment.yml")

    def test_approval_push_approval_merge_and_failed_apply(self) -> None:
        self.assertEqual(self.shell(["engine", "apply", "-i", "hosts.yaml"], {})[0], 0)
        first = self.commit("colour = blue")
        self.merge(first)
        self.action(command="diff", environment="production", comment="false")
        self.start_live_plan(first)
        # The diff's report arrives late.
        self.post_fork_report(first)
        self.assertRegex(self.only_comment(), f"(?s)^{MARKER}.*Live plan.*colour = blue.*{first}")

        second = self.commit_failing_deployment()
        self.diff_fork(second)
        self.assertIn("is not the full ID", self.start_live_plan(first, code=1))
        self.assertEqual((self.git("rev-parse", "HEAD"), (self.root / "temp/key").exists()), (self.base, False))
        self.assertNotIn("Live plan", self.only_comment())
        self.start_live_plan(second)
        self.assertEqual(self.target.read_text(), "colour = green\n")

        # A second pull request, which has no comment, is merged before the apply.
        self.merge(second)
        self.github.merge(7, self.git("rev-parse", "HEAD"))
        self.github.push(8, self.commit_files({"README.md": "Shop"}))
        self.github.merge(8, self.git("rev-parse", "HEAD"))
        self.trigger_on_main("push")
        (plan,) = re.findall(r"-f plan=(\d+)", self.workflow("engine-deploy.yml").summary)
        self.trigger_on_main("workflow_dispatch")
        self.assertIn("disk is full", self.workflow("engine-deploy.yml", code=3, plan=plan).summary)
        self.check_failed_deployment(self.only_comment())

    def test_a_maintainer_names_the_latest_commit(self) -> None:
        first, second = self.commit("colour = blue"), self.commit("colour = red")
        self.open_pull_request(second)
        self.assertIn("Maintain or Admin role", self.start_live_plan(second, "will", code=1))
        for sha in (first, second[:12], "feature"):
            self.assertIn("is not the full ID", self.start_live_plan(sha, code=1))
            self.assertFalse((self.root / "temp/key").exists())
        self.start_live_plan(second)
        self.assertRegex(self.only_comment(), "(?s)Live plan.*colour = red.*itself changes.*colour = red")

    def test_what_main_has_deleted_does_not_run(self) -> None:
        task = {"command": f"touch {self.root}/ran", "check_mode": False}
        old = self.commit_playbook(json.dumps([{"hosts": "web", "tasks": [task]}]))
        self.base = self.commit("colour = green")
        self.git("checkout", "-q", "--detach", old)
        sha = self.commit_files({"group_vars/web.yml": "owner: ann\n"})
        self.open_pull_request(sha)
        self.start_live_plan(sha)
        self.assertIn("Live plan", self.only_comment())
        self.assertFalse((self.root / "ran").exists())

    def test_one_setting_says_what_is_deployed(self) -> None:
        def playbooks(version: str) -> dict[str, str]:
            task = {"copy": {"dest": f"{self.root}/NAME", "content": f"{{{{ region }}}} {version}"}}
            return {f"{name}.yml": json.dumps([{"hosts": "web", "tasks": [task]}]).replace("NAME", name) for name in ("web", "db", "wipe")}

        self.git("rm", "-q", "hosts.yaml", "site.yaml")
        self.commit_files({".github/engine-deploy": "\ufeff# Production\r\n-i inventories/prod web.yml db.yml\r\n-e 'region=eu'\r\n"})
        self.base = self.commit_files({"inventories/prod/hosts": "[web]\nweb-1 ansible_connection=local\n", **playbooks("v1")})
        sha = self.commit_files(playbooks("v2"))
        left_out = "Not planned or deployed[^\n]*\n\n- `file [^`]*/wipe` on web-1: from `wipe.yml`\n\n.*eu v2"
        self.merge(sha)
        self.assertRegex(self.workflow("engine-diff.yml").summary, f"(?s){left_out}")
        self.start_live_plan(sha)
        self.assertRegex(self.only_comment(), f"(?s)Live plan.*{left_out}")
        self.github.merge(7, self.git("rev-parse", "HEAD"))
        self.trigger_on_main("push")
        (plan,) = re.findall(r"-f plan=(\d+)", self.workflow("engine-deploy.yml").summary)
        self.trigger_on_main("workflow_dispatch")
        self.assertIn("### Applied `web.yml` `db.yml` to `inventories/prod`", self.workflow("engine-deploy.yml", plan=plan).summary)
        self.assertEqual([(self.root / name).read_text() for name in ("web", "db")], ["eu v2"] * 2)
        self.assertFalse((self.root / "wipe").exists())

    def test_what_is_left_out_is_found_by_host_and_resource(self) -> None:
        self.commit_two_stages()
        self.base = self.commit_files({".github/engine-deploy": "-i inventories/prod site.yaml"})
        self.merge(self.commit_files({"inventories/staging/group_vars/web.yml": "workers: 8\n"}), owner="ops")
        self.workflow("engine-diff.yml")
        self.assertRegex(self.only_comment(), r"(?s)Not planned or deployed.*part-0` on web-1: in `inventories/staging.*\+8")

        self.git("checkout", "-q", "--detach", self.base)
        self.merge(self.commit_files({"part-1.yaml": (self.checkout / "part-1.yaml").read_text().replace("v1", "v2")}), owner="ops")
        self.workflow("engine-diff.yml")
        left_out = re.findall(r"^- `file .*", self.only_comment(), re.MULTILINE)
        self.assertEqual(len(left_out), 1, left_out)
        self.assertIn("part-1` on web-1: in `inventories/staging", left_out[0])

    def test_only_a_diff_runs_without_its_deploy_file(self) -> None:
        options = {"deploy-file": "deplyo", "comment": "false"}
        self.merge(self.commit("colour = red"), owner="ops")
        self.assertIn("`deplyo` does not exist", self.action(code=0, command="diff", **options).log)
        self.assertIn("`deplyo` does not exist", self.action(code=1, command="plan", **options).log)
        self.event["event_name"] = "pull_request_target"
        self.assertIn("use pull_request", self.action(code=1, command="diff", **options).log)

    def test_cancelling_the_job_stops_the_apply(self) -> None:
        self.commit_slow_deployment()
        # The runner sends SIGINT to the step's own process, and SIGTERM 7.5 seconds later.
        for number in (signal.SIGINT, signal.SIGTERM):
            for name in ("started", "cancelled"):
                (self.root / name).unlink(missing_ok=True)
            self.action(comment="false")
            self.cancel_with(methodcaller("send_signal", number))
            self.action(code=130, command="apply", comment="false")
            self.assertFalse(self.target.exists())

    def test_a_plan_that_reaches_no_host_fails(self) -> None:
        self.commit_unreachable_host()
        self.assertIn("no host is reachable", self.action(code=1, allow_unreachable="true", arguments="-l web-2").log)

    def test_approval_for_another_target_does_not_count(self) -> None:
        self.github.retarget(7, "experiment")
        self.assertIn("into the default branch", self.start_live_plan(self.base, code=1))

    def test_only_a_manual_run_approves(self) -> None:
        self.complete_workflow_run(self.base)
        self.assertIn("requires a workflow_dispatch event", self.action(code=1, command="approval", commit=self.base).log)

    def test_only_the_approved_commit_is_planned(self) -> None:
        self.trigger_on_main("workflow_dispatch")
        self.assertIn("a checkout of the approved commit", self.action(code=1, commit="f" * 40, pull_request="7", comment="false").log)

    def test_no_new_comment_without_a_finding(self) -> None:
        readme = self.commit_files({"README.md": "Shop"})
        self.diff_fork(readme)
        self.assertEqual(self.github.writes(), [])
        no_effects = self.commit_playbook((self.checkout / "site.yaml").read_text() + "\n# No effects\n")
        self.diff_fork(no_effects)
        self.assertEqual(self.github.writes(), [])
        self.diff_fork(self.commit("colour = blue"))
        self.assertIn("colour = blue", self.only_comment())
        self.diff_fork(no_effects)
        self.assertIn("no changes", self.only_comment())
        self.open_pull_request(readme)
        self.trigger_on_main("workflow_dispatch")
        self.git("checkout", "-q", readme)
        self.action(commit=readme, pull_request="7", environment="production")
        self.assertIn("No Ansible content changed", self.only_comment())


class Install(ActionTest):
    def setUp(self) -> None:
        super().setUp()
        self.uninstall_engine()
        self.digest = publish_release(self.github.files, b'#!/bin/sh\necho "release 1.2.3: $*"\n')

    def test_by_tag(self) -> None:
        self.event["action_ref"] = "v1.2.3"
        self.assertIn("release 1.2.3: ci apply", self.action(command="apply").log)

    def test_by_commit_with_a_release(self) -> None:
        self.event["action_ref"] = "a" * 40
        self.assertIn("release 1.2.3", self.action(command="apply", version="1.2.3", sha256=self.digest).log)
        job = self.action(code=1, command="apply", version="1.2.3", sha256="1" * 64)
        self.assertEqual(job.added_path, "")

    def test_by_commit_builds_that_commit(self) -> None:
        self.event["action_ref"] = "a" * 40
        self.add_program("cargo", 'echo "cargo in $PWD: $*"; mkdir -p "$6/bin"; ln -s /bin/true "$6/bin/engine"')
        self.assertIn(f"cargo in {REPOSITORY}: install --locked --path engine --root", self.action(command="apply").log)
