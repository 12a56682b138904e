"""HBase on a local directory: two masters and two region servers."""
from support import SESSION_MS, WORK, Application, Driver, Java, expect, wait_for, write_site

HBASE = "org.apache.hadoop.hbase"
ACTIVE = "Master has completed initialization"


class App(Application):
    protected = "/hbase/master"

    def secure(self, security):
        """HBase sets ACLs only if its own RPCs use Kerberos too."""
        Java.flags = [*security.kerberos_properties(), "--add-exports=java.security.jgss/sun.security.krb5=ALL-UNNAMED"]
        write_site("core", {"hadoop.security.authentication": "kerberos"})
        self.settings = {
            **security.client_settings("hbase.zookeeper.property."),
            "hbase.security.authentication": "kerberos",
            "hbase.master.kerberos.principal": security.principal,
            "hbase.regionserver.kerberos.principal": security.principal,
            "hbase.client.keytab.principal": security.principal,
            **{f"hbase.{role}.keytab.file": security.keytab for role in ("master", "regionserver", "client")},
        }

    def start(self):
        write_site("hbase", {
            "hbase.zookeeper.quorum": self.ensemble.hosts,
            "zookeeper.session.timeout": SESSION_MS,
            "hbase.cluster.distributed": "true",
            "hbase.rootdir": (WORK / "root").as_uri(),
            "hbase.tmp.dir": WORK / "tmp${id}",
            "hbase.master.port": "1600${id}",
            "hbase.master.info.port": -1,
            "hbase.master.wait.on.regionservers.mintostart": 1,
            "hbase.regionserver.port": "1602${id}",
            "hbase.regionserver.info.port": -1,
            # These three make the write-ahead log work without HDFS.
            "hbase.unsafe.stream.capability.enforce": "false",
            "hbase.wal.provider": "filesystem",
            "fs.file.impl": "org.apache.hadoop.fs.RawLocalFileSystem",
            **self.settings,
        })
        self.masters = [Java(f"master{i}", f"-Did={i}", f"{HBASE}.master.HMaster", "start") for i in (1, 2)]
        self.servers = [Java(f"region{i}", f"-Did={i}", f"{HBASE}.regionserver.HRegionServer", "start") for i in (3, 4)]
        for server in self.servers:
            server.await_log("Serving as")
        wait_for("a master is active", self.active)
        wait_for("a master stands by", lambda: self.ensemble.children("/hbase/backup-masters"))

        self.driver = Driver("HbaseDriver")
        self.driver.call("create", "numbers")

    def active(self):
        return [master for master in self.masters if master.logged(ACTIVE)]

    def operate(self, number):
        self.driver.call("write", number)

    def stored(self):
        return self.driver.call("read").split()

    def coordinate(self, step):
        expect("the regions of a new table", self.driver.call("create", f"table{step}"), "2")

    def fail_over(self):
        [old] = self.active()
        self.masters.remove(old)
        old.crash()
        self.servers[0].crash()
        self.masters[0].await_log(ACTIVE)
        wait_for("the killed region server has left", lambda: len(self.ensemble.children("/hbase/rs")) == 1)
