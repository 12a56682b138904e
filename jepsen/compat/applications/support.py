"""What the applications share: their interface, processes, conditions and configuration files."""
import abc
import itertools
import os
import re
import subprocess
import threading
import time
import urllib.error
import urllib.request
from pathlib import Path

TIMEOUT = int(os.environ.get("TIMEOUT", 300))
SESSION_MS = 1000 * int(os.environ.get("SESSION", 30))  # long enough for a JVM on a busy machine
WORK = Path.cwd()
JVM_FLAGS = [
    "-XX:+UseSerialGC", "-XX:TieredStopAtLevel=1", "-XX:-UsePerfData", "-Djava.net.preferIPv4Stack=true",
    f"-Djdk.net.hosts.file={WORK}/hosts", f"-Duser.home={WORK}", f"-Djava.io.tmpdir={WORK}",
    "-Dslf4j.provider=org.slf4j.simple.SimpleServiceProvider", "-Dorg.slf4j.simpleLogger.showDateTime=true",
    "-Dorg.slf4j.simpleLogger.dateTimeFormat=HH:mm:ss.SSS",
    *(f"--add-opens=java.base/{package}=ALL-UNNAMED" for package in """
        java.io java.lang java.lang.invoke java.lang.reflect java.math java.net java.nio java.text java.time
        java.util java.util.concurrent java.util.concurrent.atomic java.util.concurrent.locks
        jdk.internal.access jdk.internal.misc sun.net.dns sun.net.util sun.nio.ch sun.util.calendar""".split()),
]


class Application(abc.ABC):
    """Each module in apps has a subclass named App. A method raises an exception to fail."""

    # False if the application abandons its session whenever it is disconnected.
    keeps_sessions = True

    # In a data store, a method that returns the numbers that operate has written.
    stored = None

    # In a secure run, the name in its Kerberos principal, or None if it does not support SASL.
    sasl_user = "app"

    # In a secure run, a znode whose ACL it restricts to sasl_user, if it sets such ACLs.
    protected = None

    def __init__(self, ensemble):
        self.ensemble = ensemble
        self.settings = {}  # what secure adds to the application's configuration

    def secure(self, security):
        """Precedes start in a secure run. By default, it configures ZooKeeper's client directly."""
        Java.flags = security.tls_properties() + security.kerberos_properties()

    @abc.abstractmethod
    def start(self):
        """Starts the application, and waits until all its members have joined."""

    @abc.abstractmethod
    def operate(self, number):
        """Runs one operation of the workload."""

    @abc.abstractmethod
    def coordinate(self, step):
        """Does something that depends on the ensemble, which the workload alone may not."""

    @abc.abstractmethod
    def fail_over(self):
        """Kills the leading member, and waits until another has taken over."""


def expect(what, got, want):
    if got != want:
        raise AssertionError(f"{what}: got {got!r}, want {want!r}")


def wait_for(what, condition):
    """Returns the first true result of condition. It retries failed requests and commands."""
    deadline = time.monotonic() + TIMEOUT
    while True:
        try:
            if last := condition():
                return last
        except (OSError, subprocess.CalledProcessError) as error:
            last = error
        if time.monotonic() > deadline:
            raise AssertionError(f"timed out after {TIMEOUT} s waiting until {what}; last result: {last}")
        time.sleep(0.5)


class Process(subprocess.Popen):
    """A process with a log file of its own."""
    sequence = itertools.count(1)

    def __init__(self, name, *command):
        self.path = WORK / f"{next(self.sequence):02}-{name}.log"
        with self.path.open("w") as log:
            super().__init__(command, stdin=subprocess.PIPE, stdout=log, stderr=log, text=True)

    def crash(self):
        self.kill()
        self.wait()

    def logged(self, pattern):
        return re.findall(pattern, self.path.read_text(errors="replace"))

    def await_log(self, pattern):
        wait_for(f"{self.path.name} has {pattern!r}", lambda: self.logged(pattern) or self.poll() is not None)
        if not (matches := self.logged(pattern)):
            raise AssertionError(f"a process exited with status {self.returncode}: see {self.path.name}")
        return matches[0]

    def await_success(self):
        expect(f"the exit status for {self.path.name}", self.wait(TIMEOUT), 0)


class Java(Process):
    flags = []  # added to every JVM of the application

    def __init__(self, name, *args):
        super().__init__(name, "java", "-Xmx600m", *JVM_FLAGS, *self.flags,
                         "-cp", f"{WORK}/classes:{WORK.parent}/jars/*", *args)


class Driver(Java):
    """A client that takes commands through Driver.java."""

    def __init__(self, *args):
        super().__init__("driver", *args)
        self.requests = itertools.count()
        self.lock = threading.Lock()

    def call(self, command, argument=""):
        with self.lock:
            request = next(self.requests)
            print(request, command, argument, file=self.stdin, flush=True)
        return self.await_log(f"driver response {request}: (.*)\n")


def http(port, path, body=None, content_type="application/json"):
    request = urllib.request.Request(f"http://127.0.0.1:{port}/{path}", body, {"Content-Type": content_type})
    try:
        with urllib.request.build_opener(urllib.request.ProxyHandler({})).open(request, timeout=TIMEOUT) as response:
            return response.read().decode()
    except urllib.error.HTTPError as error:
        raise OSError(f"{request.full_url}: {error}: {error.read(1000)}") from None


def write_file(name, text):
    (WORK / name).parent.mkdir(parents=True, exist_ok=True)
    (WORK / name).write_text(text)


def write_properties(name, settings, separator="="):
    write_file(name, "".join(f"{key}{separator}{value}\n" for key, value in settings.items()))


def write_site(name, settings):
    """Puts a configuration in Hadoop's format on the class path. ${id} is a system property."""
    rows = "".join(f"<property><name>{k}</name><value>{v}</value></property>\n" for k, v in settings.items())
    write_file(f"classes/{name}-site.xml", f"<configuration>\n{rows}</configuration>\n")
