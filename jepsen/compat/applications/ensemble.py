"""Three servers on loopback, with the timeouts of ZooKeeper's sample configuration."""
import re
import socket
import subprocess

from support import SESSION_MS, TIMEOUT, WORK, Process, expect, wait_for, write_file, write_properties


class Ensemble:
    IDS = (1, 2, 3)
    ports = {i: 2180 + i for i in IDS}
    election_ports = {i: 2380 + i for i in IDS}

    def __init__(self, quoll, security):
        """security is None for an ensemble without TLS and authentication."""
        self.quoll = quoll
        self.security = security
        self.properties = security.kerberos_properties() if security else []
        self.command_flags = security.command_flags() if security else []
        host = "localhost" if security else "127.0.0.1"  # as in the servers' Kerberos principal
        self.hosts = ",".join(f"{host}:{port}" for port in self.ports.values())
        self.running = {}
        for i in self.IDS:
            self.configure("quoll", i)

    def configure(self, system, i):
        """Creates a server's zoo.cfg and its empty dataDir, both named after the system."""
        (WORK / f"{system}{i}").mkdir()
        write_properties(f"{system}{i}.cfg", {
            "tickTime": 2000,
            "initLimit": 10,
            "syncLimit": 5,
            "maxSessionTimeout": max(SESSION_MS, 40000),  # the default, unless SESSION needs more
            "dataDir": WORK / f"{system}{i}",
            **(self.security.server_settings(self.ports[i]) if self.security else {"clientPort": self.ports[i]}),
            "4lw.commands.whitelist": "*",
            **{f"server.{j}": f"127.0.0.1:{2280 + j}:{self.election_ports[j]}" for j in self.IDS},
        })

    def bootstrap(self):
        for i in self.IDS:
            write_file(f"quoll{i}/myid", str(i))
        self.start(*self.IDS)

    def launch(self, i):
        return Process(f"quoll{i}", self.quoll, "serve", *self.properties, f"quoll{i}.cfg")

    def start(self, *ids):
        for i in ids:
            self.running[i] = self.launch(i)
        self.leader()

    def kill(self, i):
        self.running.pop(i).crash()
        self.leader()

    def stop(self, i):
        server = self.running.pop(i)
        server.terminate()
        expect(f"the exit status of server {i}", server.wait(TIMEOUT), 0)
        self.leader()

    def leader(self):
        """Waits until all running servers serve, and returns the leader's ID."""
        def find():
            leaders, followers = self.search("srvr", "Mode: leader"), self.search("srvr", "Mode: follower")
            return len(leaders) == 1 and len(followers) == len(self.running) - 1 and leaders[0][0]
        return wait_for("the ensemble serves", find)

    def owners(self):
        """Returns the sessions that own ephemeral znodes."""
        return {int(session, 16) for _, session in self.search("dump", r"(?m)^(0x\w+):$")}

    def connected(self):
        """Returns the sessions that have a connection."""
        return {int(session, 16) for _, session in self.search("cons", r"sid=(0x\w+)")}

    def search(self, word, pattern):
        """Sends a four-letter word to all running servers, and returns (ID, match) pairs."""
        found = []
        for i in self.running:
            with self.connect(i) as conn:
                conn.sendall(word.encode())
                found += [(i, match) for match in re.findall(pattern, conn.makefile().read())]
        return found

    def connect(self, i):
        conn = socket.create_connection(("127.0.0.1", self.ports[i]), TIMEOUT)
        return self.security.wrap(conn, self.security.certificate) if self.security else conn

    def get(self, path):
        return self.command("get", path)

    def children(self, path):
        return self.command("ls", path).split()

    def command(self, *args):
        return subprocess.check_output([self.quoll, *args, "--server", self.hosts, *self.command_flags],
                                       stderr=subprocess.DEVNULL, errors="replace")
