"""Flink: two JobManagers, a TaskManager and a streaming job that takes checkpoints."""
import os
import subprocess

from security import NETTY_CLIENT
from support import SESSION_MS, TIMEOUT, WORK, Application, Java, expect, wait_for, write_properties

JOB_MANAGER = "org.apache.flink.runtime.entrypoint.StandaloneSessionClusterEntrypoint"
TASK_MANAGER = "org.apache.flink.runtime.taskexecutor.TaskManagerRunner"
CHECKPOINT = "Completed checkpoint"
OUTPUT = WORK / "numbers"


class App(Application):
    protected = "/flink/default/leader/dispatcher/connection_info"

    def secure(self, security):
        """Flink logs in without a JAAS file. It relocates ZooKeeper's classes."""
        Java.flags = [flag.replace(NETTY_CLIENT, f"org.apache.flink.shaded.zookeeper3.{NETTY_CLIENT}")
                           for flag in security.tls_properties()]
        Java.flags.append(f"-Djava.security.krb5.conf={os.environ['KRB5_CONFIG']}")
        self.settings = {
            "high-availability.zookeeper.client.acl": "creator",
            "security.kerberos.login.contexts": "Client",
            "security.kerberos.login.keytab": security.keytab,
            "security.kerberos.login.principal": security.principal,
            "security.kerberos.login.use-ticket-cache": "false",
        }

    def start(self):
        write_properties("config.yaml", {
            "high-availability.type": "zookeeper",
            "high-availability.storageDir": (WORK / "ha").as_uri(),
            "high-availability.zookeeper.quorum": self.ensemble.hosts,
            "high-availability.zookeeper.client.session-timeout": SESSION_MS,
            # By default, Flink gives up leadership and restarts its jobs at any disconnection.
            "high-availability.zookeeper.client.tolerate-suspended-connections": "true",
            "execution.checkpointing.dir": (WORK / "checkpoints").as_uri(),
            "pekko.ask.timeout": f"{TIMEOUT} s",
            "jobmanager.rpc.address": "127.0.0.1",
            "rest.address": "127.0.0.1",
            "rest.bind-port": "8081-8082",
            "taskmanager.host": "127.0.0.1",
            "taskmanager.cpu.cores": 1,
            "taskmanager.numberOfTaskSlots": 1,
            # Flink's start script would compute these.
            **{f"taskmanager.memory.{key}": "64m" for key in """
                task.heap.size task.off-heap.size framework.heap.size framework.off-heap.size managed.size
                jvm-metaspace.size jvm-overhead.min jvm-overhead.max network.min network.max""".split()},
            **self.settings,
        }, separator=": ")
        self.managers = [Java(f"jobmanager{i}", JOB_MANAGER, "--configDir", WORK) for i in (1, 2)]
        Java("taskmanager", TASK_MANAGER, "--configDir", WORK).await_log("Successful registration")
        wait_for("both JobManagers contend", lambda: len(self.ensemble.children("/flink/default/leader/latch")) == 2)

        os.environ["FLINK_CONF_DIR"] = str(WORK)
        subprocess.check_call(["jar", "cfe", "job.jar", "FlinkJob", "-C", "classes", "."])
        Java("submit", "org.apache.flink.client.cli.CliFrontend", "run", "-d", "job.jar", OUTPUT).await_success()
        [self.leader] = wait_for("a checkpoint completes", lambda: [m for m in self.managers if m.logged(CHECKPOINT)])

    def output(self):
        return [int(line) for line in OUTPUT.read_text().split("\n")[:-1]]

    def operate(self, number):
        """The job generates its own input, so this checks that its output grows without gaps."""
        seen = set(self.output())
        expect("the job's output", seen, set(range(len(seen))))
        wait_for("the job emits a new number", lambda: len(seen) in self.output())

    def coordinate(self, step):
        before = len(self.leader.logged(CHECKPOINT))
        wait_for("two more checkpoints complete", lambda: len(self.leader.logged(CHECKPOINT)) >= before + 2)

    def fail_over(self):
        expect("the job's restarts", self.leader.logged("Restoring job"), [])
        self.leader.crash()
        self.managers.remove(self.leader)
        [self.leader] = self.managers
        self.leader.await_log(r"Restoring job \w+ from Checkpoint")
