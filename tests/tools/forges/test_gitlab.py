"""Runs the jobs of .gitlab/engine.yml against a mock of GitLab."""

from __future__ import annotations

import copy
import json
import os
import shutil
import signal
import subprocess

from mocks import GitLab, Outage, Response, publish_release
from workspace import ENGINE, REPOSITORY, WorkspaceTest, load_yaml

MARKER = "<!-- engine plan -->\n<!-- engine environment: production -->\n"
SHA = "a" * 40
NEXT_SHA = "b" * 40


class TemplateTest(WorkspaceTest):
    # Runners use bash if the image has it, and sh otherwise.
    SHELL = "bash -eo pipefail"

    def setUp(self) -> None:
        super().setUp()
        self.gitlab = GitLab(self.sleeps)
        self.addCleanup(self.gitlab.close)
        # The parsed file is cached, and a test may change its settings.
        self.template = copy.deepcopy(load_yaml(REPOSITORY / ".gitlab/engine.yml"))

    def job_variables(self, name: str) -> dict[str, str]:
        job = self.template[name]
        return {**(self.job_variables(job["extends"]) if "extends" in job else {}), **job.get("variables", {})}

    def job(self, name: str, code: int = 0, **variables: str) -> str:
        """Run a job's script, check its exit code and return its log."""
        job = self.template[name]
        predefined = {"CI_API_V4_URL": f"{self.gitlab.api.url}/api/v4", "CI_PROJECT_ID": "5", "CI_JOB_TOKEN": "job-token"}
        predefined.update(CI_DEFAULT_BRANCH="main", CI_JOB_ID="9000", CI_JOB_URL=f"{self.gitlab.api.url}/-/jobs/9000")
        variables = {**predefined, **self.job_variables(name), **variables}
        actual, log = self.shell([*self.SHELL.split(), "-c", "\n".join(job["script"])], variables)
        self.assertEqual(actual, code, log)
        return log

    def post_notes(self, code: int = 0, **variables: str) -> str:
        return self.job(".engine-notes", code, **{"ENGINE_NOTES_TOKEN": "notes-token", **variables})

    def only_note(self) -> str:
        self.assertEqual(len(self.gitlab.notes), 1)
        return str(self.gitlab.notes[0]["body"])


class Notes(TemplateTest):
    def push(self, iid: int, sha: str, report: bytes, project: int = 5, status: str = "success") -> None:
        self.gitlab.push(iid, sha)
        artifacts = {"engine-report/commit": f"{sha}\n".encode(), "engine-report/plan.md": b"<!-- engine plan -->\n" + report}
        self.gitlab.add_pipeline(iid, project, {"diff": status, "lint": "success"}, artifacts)

    def test_one_note_per_environment_is_kept_current(self) -> None:
        self.push(1, SHA, b'First "report" & more')
        self.post_notes()
        self.post_notes()
        self.assertRegex(self.only_note(), f'(?s)^{MARKER}.*First "report" & more.*{SHA}')
        self.push(1, NEXT_SHA, b"A task failed", status="failed")
        self.post_notes()
        self.assertRegex(self.only_note(), f"(?s)A task failed.*{NEXT_SHA}")
        self.post_notes(ENGINE_ENVIRONMENT="staging")
        self.assertEqual(self.gitlab.writes(), ["POST", "PUT", "POST"])

    def test_report_of_an_earlier_commit_is_withdrawn(self) -> None:
        self.push(1, SHA, b"No changes")
        self.post_notes()
        # A push with `[skip ci]` starts no jobs.
        self.gitlab.push(1, NEXT_SHA)
        self.post_notes()
        self.assertIn("No report for this commit", self.only_note())
        self.push(1, NEXT_SHA, b"Unfinished", status="running")
        self.post_notes()
        self.assertIn("No report for this commit", self.only_note())

    def test_paging(self) -> None:
        self.push(1, SHA, b"")
        artifacts = {"engine-report/commit": SHA.encode(), "engine-report/plan.md": b"New report"}
        self.gitlab.add_pipeline(1, 5, {"diff": "success", **{f"test {number}": "success" for number in range(120)}}, artifacts)
        self.gitlab.add_note(1, 2, MARKER + "Pasted by a person")
        for number in range(230):
            self.gitlab.add_note(1, GitLab.BOT_ID, f"Coverage: {number}")
        own = self.gitlab.add_note(1, GitLab.BOT_ID, MARKER + "Old report")
        self.post_notes()
        self.assertEqual(self.gitlab.writes(), ["PUT"])
        self.assertIn("New report", own["body"])

    def test_forks_and_a_locked_merge_request(self) -> None:
        self.push(1, SHA, b"From a fork", project=6)
        self.push(2, SHA, b"Unreadable", project=GitLab.PRIVATE_FORK)
        self.push(3, SHA, b"Locked")
        self.gitlab.merge_requests[3]["discussion_locked"] = True
        self.assertIn("cannot update the notes of !3\n", self.post_notes(code=1))
        self.assertIn("From a fork", self.only_note())
        self.assertNotIn("notes-token", str(self.gitlab.storage.requests))

    def test_report_cannot_run_quick_actions(self) -> None:
        self.push(1, SHA, b"/merge\n\r/approve\n\0/close\n  +/etc/motd\n")
        self.post_notes()
        self.assertEqual(self.gitlab.quick_actions, [])
        self.assertIn("\n  +/etc/motd\n", self.only_note())

    def test_rate_limits(self) -> None:
        self.gitlab.outages = [
            Outage("GET", 90, lambda reset: Response(429, b"Retry later\n", {"Retry-After": "90", "RateLimit-Reset": str(reset)})),
            Outage("POST", 60, lambda _: Response(429, {"message": {"error": "This endpoint has been requested too many times."}})),
        ]
        self.push(1, SHA, b"Report")
        self.post_notes()
        self.assertEqual((self.gitlab.writes(), self.gitlab.early_retries), (["POST", "POST"], 0))
        self.assertIn("Report", self.only_note())

    def test_wrong_token(self) -> None:
        self.assertIn("HTTP 401", self.post_notes(code=1, ENGINE_NOTES_TOKEN="job-token"))


class NotesInSh(TemplateTest):
    """WholeFlow runs the rest of the notes job in sh."""

    SHELL = "sh -e"
    push = Notes.push
    test_rate_limits = Notes.test_rate_limits


class FlowTest(TemplateTest):
    def diff(self, sha: str, code: int = 0) -> str:
        """Run the diff job in a fork, then the notes job, and return the diff job's log."""
        variables = {"CI_PROJECT_ID": "6", "CI_MERGE_REQUEST_PROJECT_ID": "5", "CI_MERGE_REQUEST_DIFF_BASE_SHA": self.base}
        log = self.job(".engine-diff", code, CI_COMMIT_SHA=sha, **variables)
        artifacts = {f"engine-report/{path.name}": path.read_bytes() for path in (self.checkout / "engine-report").iterdir()}
        self.gitlab.push(1, sha)
        self.gitlab.add_pipeline(1, 6, {"diff": "failed" if code else "success"}, artifacts)
        self.post_notes()
        return log


class Flow(FlowTest):
    def test_deploy_then_review_then_deploy(self) -> None:
        self.job(".engine-plan")
        self.assertFalse(self.target.exists())
        (self.checkout / "engine-report/plan.json").chmod(0o666)
        self.job(".engine-apply")
        self.assertEqual(self.target.read_text(), "colour = green\n")

        self.diff(self.commit("colour = red on {{ ansible_facts.system }}"))
        self.assertIn("red on Linux", self.only_note())
        self.commit_files({"README": "The previous commit was not deployed"})
        self.job(".engine-plan")
        plan = json.loads((self.checkout / "engine-report/plan.json").read_text())
        self.assertEqual((plan["base"]["commit"], plan.get("drift", [])), (self.base, []))
        self.job(".engine-apply")
        self.assertEqual(self.target.read_text(), "colour = red on Linux\n")

    def test_failures_replace_the_report(self) -> None:
        self.assertIn("no snapshot is available", self.diff(self.commit("colour = {{ shop_colour }}"), code=3))
        self.assertIn("shop_colour", self.only_note())
        self.diff(self.commit_playbook("- hosts: ["), code=1)
        self.assertIn("site.yaml", self.only_note())
        self.assertNotIn("shop_colour", self.only_note())
        self.base = SHA
        self.diff(self.commit("colour = red"), code=1)
        self.assertIn("No report for this commit", self.only_note())

    def test_world_writable_project_in_a_directory(self) -> None:
        self.commit_ansible_project("ansible", self.gitlab.storage.url, self.gitlab.files)
        self.shell(["chmod", "-R", "a+w", "."], {})
        for name in (".engine-plan", ".engine-apply"):
            self.job(name, ENGINE_DIRECTORY="ansible", ENGINE_PLAYBOOK="web shop.yml\nlogs.yml\n", ENGINE_REQUIREMENTS="auto")
        self.assertEqual(self.target.read_text(), "colour = green\n")
        self.assertTrue((self.root / "logs").is_dir())

    def test_cancelling_the_job_stops_the_apply(self) -> None:
        self.commit_slow_deployment()
        self.job(".engine-plan")
        # The runner signals all processes of the job's script.
        self.cancel_with(lambda process: os.killpg(process.pid, signal.SIGTERM))
        self.assertEqual(self.job(".engine-apply", -signal.SIGTERM).count("Terminated by SIGTERM"), 1)
        self.assertFalse(self.target.exists())

    def test_unreachable_host_does_not_block_the_others(self) -> None:
        self.commit_unreachable_host()
        (allowed_code,) = self.template[".engine-plan"]["allow_failure"]["exit_codes"]
        self.job(".engine-plan", allowed_code)
        self.job(".engine-apply", code=4)
        self.assertEqual((self.target.read_text(), len(self.gitlab.packages)), ("colour = green\n", 1))


class WholeFlow(FlowTest):
    SHELL = "sh -e"

    def setUp(self) -> None:
        super().setUp()
        self.git("remote", "add", "origin", str(self.checkout))

    def approve(self, sha: str, code: int = 0) -> str:
        """Run a pipeline for the default branch that approves a commit."""
        self.git("update-ref", "refs/merge-requests/1/head", self.gitlab.merge_requests[1]["sha"])
        self.git("checkout", "-q", "--detach", self.base)
        return self.job(".engine-live-plan", code, CI_COMMIT_SHA=self.base, ENGINE_APPROVED_COMMIT=sha, ENGINE_NOTES_TOKEN="notes-token")

    def test_approval_push_approval_merge_and_failed_apply(self) -> None:
        self.assertEqual(self.shell(["engine", "apply", "-i", "hosts.yaml"], {})[0], 0)
        first = self.commit("colour = blue")
        self.gitlab.push(1, first)
        self.approve(first)
        # The diff's report arrives late.
        self.diff(first)
        self.assertRegex(self.only_note(), f"(?s)^{MARKER}.*Live plan.*colour = blue.*{first}")

        second = self.commit_failing_deployment()
        self.diff(second)
        for sha in (first, second[:12]):
            self.assertIn("is not the full ID of the latest commit", self.approve(sha, code=1))
            self.assertEqual(self.git("rev-parse", "HEAD"), self.base)
        self.assertNotIn("Live plan", self.only_note())
        self.approve(second)
        self.assertEqual(self.target.read_text(), "colour = green\n")

        # A second merge request, which has no note, is merged before the apply.
        self.gitlab.merge(1, self.git("rev-parse", "HEAD"))
        latest = self.commit_files({"README.md": "Shop"})
        self.gitlab.push(2, latest)
        self.gitlab.merge(2, latest)
        self.job(".engine-plan")
        self.job(".engine-apply", code=3, CI_COMMIT_SHA=latest, ENGINE_NOTES_TOKEN="notes-token")
        self.check_failed_deployment(self.only_note())
        self.assertEqual(self.gitlab.quick_actions, [])

    def test_the_merge_is_planned_and_other_playbooks_are_named(self) -> None:
        task = {"command": f"touch {self.root}/ran", "check_mode": False}
        old = self.commit_playbook(json.dumps([{"hosts": "web", "tasks": [task]}]))
        self.base = self.commit("colour = green")
        self.git("checkout", "-q", "--detach", old)
        sha = self.commit_files({"queue.yaml": "- {hosts: web, tasks: [command: 'true']}\n"})
        self.gitlab.push(1, sha)
        self.approve(sha)
        self.assertRegex(self.only_note(), "(?s)Live plan.*Not planned or deployed.*: from `queue.yaml`\n.*itself changes")
        self.assertFalse((self.root / "ran").exists())

    def test_no_new_note_without_a_finding(self) -> None:
        readme = self.commit_files({"README.md": "Shop"})
        self.diff(readme)
        self.assertEqual(self.gitlab.writes(), [])
        no_effects = self.commit_playbook((self.checkout / "site.yaml").read_text() + "\n# No effects\n")
        self.diff(no_effects)
        self.assertEqual(self.gitlab.writes(), [])
        self.diff(self.commit("colour = blue"))
        self.assertIn("colour = blue", self.only_note())
        self.git("checkout", "-q", "--detach", no_effects)
        self.diff(no_effects)
        self.assertIn("no changes", self.only_note())
        self.gitlab.push(1, readme)
        self.approve(readme)
        self.assertIn("No Ansible content changed", self.only_note())

    def test_one_setting_says_what_is_deployed(self) -> None:
        def play(name: str, text: str) -> str:
            arguments = {"dest": f"{self.root}/{name}", "content": text + " in {{ region }}"}
            return json.dumps([{"hosts": "web", "tasks": [{"copy": arguments}]}])

        def files(text: str) -> dict[str, str]:
            return {f"{name}.yml": play(name, text) for name in ("web", "db", "reset")}

        (self.checkout / "inventories/prod").mkdir(parents=True)
        self.git("mv", "hosts.yaml", "inventories/prod/hosts.yaml")
        self.base = self.commit_files(files("old"))
        self.template[".engine"]["variables"]["ENGINE_DEPLOY"] = "-i inventories/prod web.yml db.yml -e 'region=eu'"
        sha = self.commit_files(files("new"))
        self.diff(sha)
        self.assertIn("Diff: 2 to change", self.only_note())
        self.approve(sha)
        self.assertRegex(self.only_note(), "(?s)Live plan.*2 to create.*Not planned or deployed.*: from `reset.yml`\n")
        self.job(".engine-plan")
        self.job(".engine-apply")
        self.assertEqual([(self.root / name).read_text() for name in ("web", "db")], ["new in eu"] * 2)
        self.assertFalse((self.root / "reset").exists())

    def test_requirements_in_a_subdirectory(self) -> None:
        self.base = self.commit_nested_project(self.gitlab.storage.url, self.gitlab.files)
        sha = self.commit_files({"ansible/group_vars/web.yml": "colour: red\n"})
        self.shell(["chmod", "-R", "a+w", "ansible"], {})
        log = self.job(".engine-diff", CI_COMMIT_SHA=sha, CI_MERGE_REQUEST_DIFF_BASE_SHA=self.base, ENGINE_REQUIREMENTS="auto")
        self.assertNotIn("not installed", log)
        self.assertIn("colour = red", (self.checkout / "engine-report/plan.md").read_text())
        self.git("clean", "-qffdx")
        self.job(".engine-plan", ENGINE_REQUIREMENTS="auto", ENGINE_DIRECTORY="ansible", ENGINE_PLAYBOOK="web shop.yml")


class Review(TemplateTest):
    def review(self, sha: str, code: int = 0, token: str = "notes-token") -> str:
        self.git("clean", "-qffdx", *(f"--exclude={path}" for path in self.template[".engine-review"]["cache"]["paths"]))
        self.shell(["chmod", "-R", "a+w", "."], {})
        variables = {
            "CI_COMMIT_SHA": sha,
            "CI_MERGE_REQUEST_DIFF_BASE_SHA": self.base,
            "CI_MERGE_REQUEST_IID": "1",
            "ENGINE_REPOSITORY": str(REPOSITORY),
            "ENGINE_COMMIT": SHA,
            "ENGINE_REVIEW_TOKEN": token,
        }
        return self.job(".engine-review", code, **variables)

    def test_builds_once_and_evaluates_once_per_push(self) -> None:
        self.base = self.commit_ansible_project(".", self.gitlab.storage.url, self.gitlab.files)
        self.replace_cargo()
        for colour in ("red", "blue"):
            sha = self.commit_files({"group_vars/web.yml": f"colour: {colour}\n"})
            self.gitlab.push(1, sha)
            self.review(sha)
            self.assertIn(f"+colour = {colour}", self.only_note())
        self.assertEqual((self.count_calls("cargo install --locked"), self.count_calls("engine ci diff")), (1, 2))

    def test_mistake_is_posted_only_with_a_token_and_for_the_latest_commit(self) -> None:
        sha = self.commit("colour = {{ shop_colour }}")
        self.gitlab.push(1, NEXT_SHA)
        self.review(sha, code=3)
        self.gitlab.push(1, sha)
        self.assertIn("No note is posted", self.review(sha, code=3, token=""))
        self.assertIn("HTTP 401", self.review(sha, code=1, token="expired"))
        self.assertEqual(self.gitlab.writes(), [])
        self.review(sha, code=3)
        self.assertIn("shop_colour", self.only_note())


class ReviewInSh(Review):
    SHELL = "sh -e"


class Install(TemplateTest):
    SHELL = "sh -e"

    def setUp(self) -> None:
        super().setUp()
        self.uninstall_engine()
        self.digest = publish_release(self.gitlab.files, f'#!/bin/sh\nexec "{ENGINE}" "$@"\n'.encode())
        # The checkout also serves as engine's repository.
        self.source = self.commit_files({".github/install.sh": (REPOSITORY / ".github/install.sh").read_text()})
        url = f"{self.gitlab.storage.url}/tools/engine.git"
        self.git("config", "--global", f"url.file://{self.checkout}.insteadOf", url)
        self.environment.update(ENGINE_REPOSITORY=url, ENGINE_VERSION="1.2.3")

    def test_deployment_downloads_a_tagged_release(self) -> None:
        self.git("tag", "v1.2.3")
        self.job(".engine-plan")
        self.job(".engine-apply")
        self.assertEqual(self.target.read_text(), "colour = green\n")

    def test_review_downloads_a_pinned_release_instead_of_building(self) -> None:
        self.add_program("cargo", "exit 99")
        self.environment.update(ENGINE_COMMIT=self.source, CI_MERGE_REQUEST_DIFF_BASE_SHA=self.base, CI_COMMIT_SHA=self.commit("colour = red"))
        self.assertIn("has the SHA-256 digest", self.job(".engine-review", 1, ENGINE_SHA256="1" * 64))
        self.assertIn("+colour = red", self.job(".engine-review", ENGINE_SHA256=self.digest))


class Lint(TemplateTest):
    def test_scripts_are_posix_shell(self) -> None:
        self.assertTrue(shutil.which("shellcheck"), "install shellcheck")
        for name in (".engine-diff", ".engine-review", ".engine-notes", ".engine-live-plan", ".engine-plan", ".engine-apply"):
            script = "\n".join(self.template[name]["script"])
            # The plan job does not use the shared variable `snapshot_url`.
            process = subprocess.run(["shellcheck", "-s", "sh", "-e", "SC2034", "-"], input=script, capture_output=True, text=True, check=False)
            self.assertEqual(process.returncode, 0, process.stdout)
