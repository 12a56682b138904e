"""HDFS HA: two NameNodes, their failover controllers (ZKFCs) under digest ACLs, and a DataNode."""
import base64
import hashlib
import shutil

from support import SESSION_MS, WORK, Application, Driver, Java, expect, wait_for, write_site

HDFS = "org.apache.hadoop.hdfs"
NAMENODE = f"{HDFS}.server.namenode.NameNode"
ZKFC = f"{HDFS}.tools.DFSZKFailoverController"


class App(Application):
    def secure(self, security):
        Java.flags = security.kerberos_properties()
        self.settings = {
            "dfs.ha.zkfc.client.ssl.enabled": "true",
            "hadoop.zk.ssl.keystore.location": security.keystore,
            "hadoop.zk.ssl.keystore.password": security.password,
            "hadoop.zk.ssl.truststore.location": security.truststore,
            "hadoop.zk.ssl.truststore.password": security.password,
        }

    def start(self):
        digest = base64.b64encode(hashlib.sha1(b"hdfs:test").digest()).decode()
        write_site("core", {"fs.defaultFS": "hdfs://c", "hadoop.tmp.dir": WORK / "node${id}"})
        write_site("hdfs", {
            "ha.zookeeper.quorum": self.ensemble.hosts,
            "ha.zookeeper.session-timeout.ms": SESSION_MS,
            "ha.zookeeper.auth": "digest:hdfs:test",
            "ha.zookeeper.acl": f"digest:hdfs:{digest}:rwcda",
            "dfs.nameservices": "c",
            "dfs.replication": 1,
            "dfs.ha.namenodes.c": "n1,n2",
            "dfs.ha.namenode.id": "n${id}",
            "dfs.ha.automatic-failover.enabled": "true",
            "dfs.ha.fencing.methods": "shell(true)",
            "dfs.namenode.shared.edits.dir": (WORK / "edits").as_uri(),
            "dfs.client.failover.proxy.provider.c": f"{HDFS}.server.namenode.ha.ConfiguredFailoverProxyProvider",
            **{f"dfs.namenode.rpc-address.c.n{i}": f"127.0.0.1:802{i}" for i in (1, 2)},
            **{f"dfs.namenode.http-address.c.n{i}": f"127.0.0.1:987{i}" for i in (1, 2)},
            **{f"dfs.ha.zkfc.port.c.n{i}": f"801{i}" for i in (1, 2)},
            **self.settings,
        })
        for directory in "edits", "classes/webapps/hdfs", "classes/webapps/datanode", "classes/webapps/static":
            (WORK / directory).mkdir(parents=True)
        Java("format", "-Did=1", NAMENODE, "-format", "-force").await_success()
        Java("format", "-Did=1", ZKFC, "-formatZK", "-force").await_success()
        shutil.copytree("node1", "node2")

        self.namenodes = {i: Java(f"namenode{i}", f"-Did={i}", NAMENODE) for i in (1, 2)}
        self.zkfcs = {i: Java(f"zkfc{i}", f"-Did={i}", ZKFC) for i in (1, 2)}
        Java("datanode", "-Did=3", f"{HDFS}.server.datanode.DataNode")
        for i in 1, 2:
            self.namenodes[i].await_log("Processing first storage report")
            self.zkfcs[i].await_log("Successfully transitioned")
        self.active = self.activations()
        self.driver = Driver("-Did=1", "HdfsDriver")

    def activations(self):
        return [i for i, node in self.namenodes.items() for _ in node.logged("Starting services required for active")]

    def operate(self, number):
        self.driver.call("write", number)

    def stored(self):
        return self.driver.call("read").split()

    def coordinate(self, step):
        """HDFS uses the ensemble only for its election, whose result must stand."""
        expect("the NameNodes that have become active", self.activations(), self.active)

    def fail_over(self):
        [old] = self.active
        self.zkfcs.pop(old).crash()
        self.namenodes.pop(old).crash()
        self.active = wait_for("the standby NameNode is active", self.activations)
