"""Moves an ensemble between ZooKeeper and Quoll, with the steps of docs/operate/MIGRATING.md."""
import json
import subprocess
from concurrent.futures import ThreadPoolExecutor

from support import JVM_FLAGS, TIMEOUT, WORK, Process, expect, write_file


class Migration:
    """ZooKeeper has its own zoo.cfg and dataDir. Quoll's start empty, even without myid."""

    def __init__(self, ensemble, jars):
        self.ensemble = ensemble
        self.jars = jars
        [jar] = jars.glob("zookeeper-[0-9]*.jar")
        self.version = jar.stem.removeprefix("zookeeper-")

    def start_zookeeper(self):
        for i in self.ensemble.IDS:
            self.ensemble.configure("zookeeper", i)
            write_file(f"zookeeper{i}/myid", str(i))
            self.ensemble.running[i] = self.launch_zookeeper(i)
        self.ensemble.leader()

    def moves(self):
        """Yields the name of each step, once the system that has the quorum serves."""
        self.check()
        yield from self.move_in_one_by_one()

        for i in self.ensemble.IDS:
            self.migrate_out(i, "--dry-run")
        self.move_all_at_once(self.move_out)
        yield "move back, all hosts at once"

        self.move_all_at_once(self.move_in)
        self.check_status()
        for i in self.ensemble.IDS:
            self.quoll("migrate", "finish", f"quoll{i}.cfg")
        yield "move in, all hosts at once, and finish"

    def check(self):
        self.check_replicas()
        for i in self.ensemble.IDS:
            report = self.quoll("migrate", "check", *self.ensemble.properties, f"zookeeper{i}.cfg", f"quoll{i}.cfg")
            expect(f"the voters of host {i}", report.logged(r"ok +voters: (.*)"), ["server.1 server.2 server.3"])

    def check_status(self):
        self.quoll("status", "--server", self.ensemble.hosts, *self.ensemble.command_flags)

    def check_replicas(self):
        """Runs doctor, but ignores its other findings, which a busy machine can cause."""
        command = [self.ensemble.quoll, "doctor", self.ensemble.hosts, "--json", *self.ensemble.command_flags]
        with (WORK / "doctor.log").open("a") as log:
            output = subprocess.run(command, stdout=subprocess.PIPE, stderr=log, text=True).stdout
            log.write(output)

        report = json.loads(output)
        expect("diverged replicas", [found for found in report["findings"] if found["code"] == "Diverged"], [])
        expect("quarantined data", [note for note in report["notes"] if "quarantine/" in note], [])

    def move_in_one_by_one(self):
        """While both systems run, ensemble.running holds only the servers that have a quorum."""
        leader = self.ensemble.leader()
        zookeepers = self.ensemble.running
        first, last = (i for i in zookeepers if i != leader)

        quolls = {first: self.move_in(first, zookeepers.pop(first))}
        self.ensemble.leader()
        yield f"move in, a follower of ZooKeeper {self.version}"

        quolls[leader] = self.move_in(leader, zookeepers.pop(leader))
        self.ensemble.running = quolls
        self.ensemble.leader()
        yield "move in, the leader"

        quolls[last] = self.move_in(last, zookeepers.pop(last))
        self.ensemble.leader()
        self.check_status()
        self.check_replicas()
        yield "move in, the last host"

    def move_all_at_once(self, move):
        old = self.ensemble.running
        with ThreadPoolExecutor(len(old)) as hosts:
            self.ensemble.running = dict(zip(old, hosts.map(move, old, old.values())))
        self.ensemble.leader()

    def move_in(self, i, zookeeper):
        """Replaces a ZooKeeper, and returns the Quoll server."""
        zookeeper.terminate()
        zookeeper.wait(TIMEOUT)
        self.quoll("migrate", "in", f"zookeeper{i}.cfg", f"quoll{i}.cfg")
        return self.ensemble.launch(i)

    def move_out(self, i, quoll):
        """Replaces a Quoll server, and returns the ZooKeeper."""
        quoll.terminate()
        quoll.await_success()
        self.migrate_out(i)
        return self.launch_zookeeper(i)

    def migrate_out(self, i, *flags):
        self.quoll("migrate", "out", f"quoll{i}.cfg", f"zookeeper{i}.cfg", "--zookeeper-version", self.version, *flags)

    def launch_zookeeper(self, i):
        return Process(f"zookeeper{i}", "java", "-Xmx200m", *JVM_FLAGS, "-Dzookeeper.admin.enableServer=false",
                       *self.ensemble.properties, "-cp", f"{self.jars}/*",
                       "org.apache.zookeeper.server.quorum.QuorumPeerMain", WORK / f"zookeeper{i}.cfg")

    def quoll(self, command, *args):
        """Runs a command that must succeed."""
        process = Process(command, self.ensemble.quoll, command, *args)
        process.await_success()
        return process
