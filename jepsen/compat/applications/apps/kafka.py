"""Kafka in ZooKeeper mode, under a chroot: two brokers and a replicated topic."""
import json

from security import NETTY_CLIENT
from support import SESSION_MS, WORK, Application, Driver, Java, wait_for, write_properties


class App(Application):
    protected = "/kafka/controller"

    def secure(self, security):
        Java.flags = security.kerberos_properties()
        self.settings = {
            "zookeeper.set.acl": "true",
            "zookeeper.clientCnxnSocket": NETTY_CLIENT,
            "zookeeper.ssl.client.enable": "true",
            "zookeeper.ssl.keystore.location": security.keystore,
            "zookeeper.ssl.keystore.password": security.password,
            "zookeeper.ssl.truststore.location": security.truststore,
            "zookeeper.ssl.truststore.password": security.password,
        }

    def start(self):
        self.brokers = {}
        for i in 1, 2:
            write_properties(f"broker{i}.properties", {
                "broker.id": i,
                "listeners": f"PLAINTEXT://127.0.0.1:909{i}",
                "log.dirs": WORK / f"broker{i}",
                "auto.create.topics.enable": "false",
                "zookeeper.connect": f"{self.ensemble.hosts}/kafka",
                "zookeeper.session.timeout.ms": SESSION_MS,
                **self.settings,
            })
            self.brokers[i] = Java(f"broker{i}", "kafka.Kafka", f"broker{i}.properties")
        for broker in self.brokers.values():
            broker.await_log(r"KafkaServer id=\d\] started")

        self.driver = Driver("KafkaDriver", "127.0.0.1:9091,127.0.0.1:9092")
        self.create("numbers")

    def create(self, topic):
        wait_for("the metadata lists the live brokers", lambda: int(self.driver.call("brokers")) == len(self.brokers))
        self.driver.call("create", f"{topic} {len(self.brokers)}")

    def controller(self):
        return json.loads(self.ensemble.get("/kafka/controller"))["brokerid"]

    def operate(self, number):
        self.driver.call("write", number)

    def stored(self):
        return self.driver.call("read").split()

    def coordinate(self, step):
        self.create(f"topic{step}")

    def fail_over(self):
        self.brokers.pop(self.controller()).crash()
        wait_for("the other broker is the controller", lambda: self.controller() in self.brokers)
