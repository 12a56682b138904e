"""Zuul: two schedulers and a merger, with all state in the ensemble, which build each commit."""
import os
import subprocess

from support import SESSION_MS, WORK, Application, Process, wait_for, write_file

CONFIG = """
- pipeline: {name: post, manager: independent, trigger: {local: [{event: ref-updated, ref: ^refs/heads/.*$}]}}
- project: {name: ^(numbers|steps)$, post: {jobs: [noop]}}
"""
TENANT = """
- tenant: {name: t, source: {local: {config-projects: [config], untrusted-projects: [numbers, steps]}}}
"""
BUILDS = """
SELECT buildset.id FROM zuul_ref ref
JOIN zuul_buildset_ref link ON link.ref_id = ref.id
JOIN zuul_buildset buildset ON buildset.id = link.buildset_id
WHERE buildset.result = 'SUCCESS' AND ref.newrev = '{}'
"""
POLL = "Walk through projects refs"


class App(Application):
    sasl_user = None  # Zuul has no setting for SASL

    def secure(self, security):
        self.settings = {"tls_ca": security.ca, "tls_cert": security.certificate, "tls_key": security.certificate}
        # kazoo also loads the system's CAs for each connection. On a busy machine, that takes
        # longer than the second that Zuul allows for its first one.
        os.environ["SSL_CERT_FILE"] = str(security.ca)

    def start(self):
        start_database()
        write_file("tenant.yaml", TENANT)
        write_file("git/config/zuul.yaml", CONFIG)
        for project in "config", "numbers", "steps":
            write_file(f"git/{project}/README", project)
            git(project, "init", "--initial-branch=master")
            git(project, "add", ".")
            git(project, "commit", "--message=start")

        self.merger = self.launch("merger", "merger")
        self.schedulers = [self.launch("scheduler", f"scheduler{i}") for i in (1, 2)]
        for scheduler in self.schedulers:
            scheduler.await_log("Config priming complete")
        self.poller()

    def launch(self, component, name):
        (WORK / name).mkdir(mode=0o700)
        sections = {
            "zookeeper": {"hosts": self.ensemble.hosts, "session_timeout": SESSION_MS // 1000, **self.settings},
            "keystore": {"password": self.ensemble.security.password},
            "database": {"dburi": "postgresql+psycopg2://zuul@127.0.0.1/postgres"},
            "connection local": {"driver": "git", "baseurl": WORK / "git", "poll_delay": 1},
            component: {
                "tenant_config": WORK / "tenant.yaml",
                "state_dir": WORK / name,
                "git_dir": WORK / name / "git",
                "command_socket": f"{name}/socket",
            },
        }
        write_file(f"{name}.conf", "".join(
            f"[{section}]\n" + "".join(f"{key}={value}\n" for key, value in settings.items())
            for section, settings in sections.items()))
        return Process(name, WORK.parent / f"venv/bin/zuul-{component}", "-f", "-d", "-c", f"{name}.conf")

    def poller(self):
        """Returns the elected scheduler after a whole poll. Its first poll triggers no build."""
        before = {scheduler: len(scheduler.logged(POLL)) for scheduler in self.schedulers}
        [poller] = wait_for("a scheduler polls", lambda: [
            scheduler for scheduler in self.schedulers if len(scheduler.logged(POLL)) >= before[scheduler] + 2])
        return poller

    def build(self, project, message):
        """Commits again after an interrupted request, as Zuul then drops the event in progress."""
        while True:
            before = self.interruptions()
            git(project, "commit", "--allow-empty", f"--message={message}")
            commit = git(project, "rev-parse", "HEAD")
            wait_for(f"commit {message} of {project} is built",
                     lambda: is_built(commit) or self.interruptions() > before)
            if is_built(commit):
                return
            self.poller()

    def interruptions(self):
        return sum(len(process.logged("exceptions.ConnectionLoss")) for process in [self.merger, *self.schedulers])

    def operate(self, number):
        self.build("numbers", number)

    def coordinate(self, step):
        self.build("steps", step)

    def fail_over(self):
        old = self.poller()
        self.schedulers.remove(old)
        old.crash()
        self.poller()


def start_database():
    """PostgreSQL refuses to run as root, so a user namespace gives it another ID."""
    programs = subprocess.check_output(["pg_config", "--bindir"], text=True).strip()
    unprivileged = ["unshare", "--map-user=1", "--map-group=1"]
    Process("initdb", *unprivileged, f"{programs}/initdb", "--no-sync", "--username=zuul", "database").await_success()
    Process("postgres", *unprivileged, f"{programs}/postgres", "-D", "database", "--fsync=off",
            "--listen_addresses=127.0.0.1", "--unix_socket_directories=",
            "--dynamic_shared_memory_type=mmap").await_log("ready to accept connections")


def is_built(commit):
    psql = ["psql", "--no-psqlrc", "--no-align", "--tuples-only", "postgresql://zuul@127.0.0.1/postgres"]
    return bool(subprocess.check_output([*psql, "--command", BUILDS.format(commit)]).strip())


def git(project, *args):
    author = ["-c", "user.name=Test", "-c", "user.email=test@example.org"]
    return subprocess.check_output(["git", "-C", WORK / "git" / project, *author, *args], text=True).strip()
