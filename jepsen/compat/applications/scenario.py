"""The scenario that every application must pass. `run` starts it in namespaces of its own."""
import importlib
import itertools
import socket
import subprocess
import sys
import threading
import time
from pathlib import Path

from enforcement import check_enforcement
from ensemble import Ensemble
from migration import Migration
from security import Security
from support import SESSION_MS, expect, wait_for, write_file

BATCH = 5  # the operations that show progress

# A client that overlooks a response finds it at its next ping, a third of a session timeout later.
STALL_SECONDS = SESSION_MS / 1000 / 4


class Workload(threading.Thread):
    """Runs numbered operations in the background. One failed operation fails the scenario."""

    def __init__(self, app, first):
        super().__init__(daemon=True)
        self.app = app
        self.completed = first
        self.durations = []
        self.stopping = threading.Event()
        self.error = None
        self.start()

    def run(self):
        try:
            while not self.stopping.wait(0.2):
                began = time.monotonic()
                self.app.operate(self.completed)
                self.durations.append(time.monotonic() - began)
                self.completed += 1
        except Exception as error:
            self.error = error

    def await_progress(self):
        goal = self.completed + BATCH
        wait_for("the workload progresses", lambda: self.completed >= goal or self.error)
        expect("the workload's error", self.error, None)

    def check_stalls(self):
        """Times a batch of operations. The application must be warm, and all servers running."""
        self.await_progress()
        if (slowest := max(self.durations[-BATCH:])) > STALL_SECONDS:
            raise AssertionError(f"an operation stalled for {slowest:.1f} s without a fault, and the limit is "
                                 f"{STALL_SECONDS:.1f} s; if the machine is busy, raise SESSION")

    def finish(self):
        """Stops, and checks that the application has every acknowledged write."""
        self.await_progress()
        self.stopping.set()
        self.join()
        expect("the workload's error", self.error, None)
        if self.app.stored:
            expect("the stored numbers", sorted(map(int, self.app.stored())), list(range(self.completed)))


def scenario(ensemble, app, moves):
    """Yields the name of each step that has passed. moves are the steps of a migration, if any."""
    steps = itertools.count(1)
    app.start()
    workload = Workload(app, 0)
    workload.await_progress()
    workload.check_stalls()
    sessions = wait_for("the application has ephemeral znodes", ensemble.owners)
    yield "start"

    def await_recovery():
        if app.keeps_sessions:
            wait_for("every session is connected again, and has ephemeral znodes",
                     lambda: sessions <= ensemble.connected() & ensemble.owners())
        workload.await_progress()

    for move in moves:
        await_recovery()
        app.coordinate(next(steps))
        yield move

    leader = ensemble.leader()
    ensemble.kill(leader)
    await_recovery()
    app.coordinate(next(steps))
    ensemble.start(leader)
    yield "leader kill"

    for server in ensemble.IDS:
        ensemble.stop(server)
        await_recovery()
        ensemble.start(server)
    app.coordinate(next(steps))
    await_recovery()
    workload.check_stalls()
    workload.finish()
    yield f"rolling restart; the slowest warm operation took {max(workload.durations[BATCH:]):.1f} s"

    app.fail_over()
    app.coordinate(next(steps))
    workload = Workload(app, workload.completed)
    workload.finish()
    yield f"application failover, {workload.completed} operations in all"

    if ensemble.security:
        check_enforcement(ensemble, app)
        yield "the servers require mutual TLS" + (" and SASL" if app.sasl_user else "")


def main(name, quoll, mode, zookeeper_jars=None):
    began = time.monotonic()
    subprocess.check_call(["ip", "link", "set", "lo", "up", "mtu", "1500"])  # Ethernet's packet size
    write_file("hosts", f"127.0.0.1 localhost {socket.gethostname()}\n")

    App = importlib.import_module(f"apps.{name}").App
    security = Security(quoll, App.sasl_user) if mode == "secure" else None
    ensemble = Ensemble(quoll, security)
    app = App(ensemble)
    if security:
        app.secure(security)

    if zookeeper_jars:
        migration = Migration(ensemble, Path(zookeeper_jars))
        migration.start_zookeeper()
        moves = migration.moves()
    else:
        ensemble.bootstrap()
        moves = []

    for step in scenario(ensemble, app, moves):
        print(f"{name}: {time.monotonic() - began:3.0f} s: passed: {step}", flush=True)


if __name__ == "__main__":
    main(*sys.argv[1:])
