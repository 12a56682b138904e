"""Spark standalone: two masters, a worker and an application that runs jobs."""
import os
import threading

from support import JVM_FLAGS, WORK, Application, Driver, Java, expect, wait_for

MASTERS = "spark://localhost:7071,localhost:7072"


class App(Application):
    keeps_sessions = False

    def start(self):
        os.symlink("../jars", "jars")
        os.environ.update(SPARK_HOME=str(WORK), SPARK_LOCAL_IP="127.0.0.1", SPARK_SCALA_VERSION="2.13")
        self.masters = {}
        for i in 1, 2:
            threading.Thread(target=self.supervise, args=[i], daemon=True).start()
        self.leader()

        Java("worker", "org.apache.spark.deploy.worker.Worker", "--host", "localhost", "--cores", "1",
             "--memory", "1g", "--webui-port", "8090", MASTERS)
        self.driver = Driver("-Dspark.ui.enabled=false", f"-Dspark.executor.extraJavaOptions={' '.join(JVM_FLAGS)}",
                             "SparkDriver", MASTERS)

    def supervise(self, i):
        """A leading master exits with status 0 whenever it is disconnected, and needs a restart."""
        while i not in self.masters or self.masters[i].wait() == 0:
            self.masters[i] = Java(
                f"master{i}", "-Dspark.deploy.recoveryMode=ZOOKEEPER", "-Dspark.master.rest.enabled=false",
                f"-Dspark.deploy.zookeeper.url={self.ensemble.hosts}", "org.apache.spark.deploy.master.Master",
                "--host", "localhost", "--port", f"707{i}", "--webui-port", f"808{i}")

    def leader(self):
        [leader] = wait_for("a master leads", lambda: [
            master for master in list(self.masters.values())
            if master.poll() is None and master.logged("New state: ALIVE|Recovery complete")
            and not master.logged("Leadership has been revoked")])
        return leader

    def operate(self, number):
        expect("the result of a job", int(self.driver.call("sum", number)), 1000 * number)

    def coordinate(self, step):
        self.leader()
        application = self.driver.call("resubmit")
        wait_for("the master has stored the new application",
                 lambda: f"app_{application}" in self.ensemble.children("/spark/master_status"))

    def fail_over(self):
        self.leader().crash()
        self.leader().await_log("Application has been re-registered")
