"""Pulsar: two brokers and a bookie, all with their metadata in the ensemble."""
import json

from support import SESSION_MS, WORK, Application, Driver, Java, http, wait_for, write_properties

SERVICE_URL = "pulsar://127.0.0.1:6651,127.0.0.1:6652"

# Pulsar's start script would set these.
METADATA_DRIVERS = [
    "-Dbookkeeper.metadata.bookie.drivers=org.apache.pulsar.metadata.bookkeeper.PulsarMetadataBookieDriver",
    "-Dbookkeeper.metadata.client.drivers=org.apache.pulsar.metadata.bookkeeper.PulsarMetadataClientDriver",
]


class App(Application):
    def start(self):
        store = f"zk:{self.ensemble.hosts}"
        Java("setup", *METADATA_DRIVERS, "org.apache.pulsar.PulsarClusterMetadataSetup", "--cluster", "c",
             "--metadata-store", store, "--configuration-metadata-store", store, "--broker-service-url", SERVICE_URL,
             "--web-service-url", "http://127.0.0.1:8081,127.0.0.1:8082").await_success()

        self.start_bookie(store)
        self.brokers = {i: self.start_broker(i, store) for i in (1, 2)}
        for broker in self.brokers.values():
            broker.await_log("messaging service is ready")
        wait_for("the bookie has registered", lambda: "127.0.0.1:3181" in self.ensemble.children("/ledgers/available"))
        self.driver = Driver("PulsarDriver", SERVICE_URL)

    def start_bookie(self, store):
        write_properties("bookie.conf", {
            "metadataServiceUri": f"metadata-store:{store.replace(',', ';')}",
            "zkTimeout": SESSION_MS,
            "allowLoopback": "true",
            "advertisedAddress": "127.0.0.1",
            "journalDirectories": WORK / "journal",
            "journalSyncData": "false",
            "journalPreAllocSizeMB": 1,
            "ledgerDirectories": WORK / "ledgers",
            "diskUsageThreshold": 0.999,
            "diskUsageWarnThreshold": 0.998,
        })
        Java("bookie", *METADATA_DRIVERS, "org.apache.bookkeeper.server.Main", "-c", "bookie.conf")

    def start_broker(self, i, store):
        write_properties(f"broker{i}.conf", {
            "clusterName": "c",
            "metadataStoreUrl": store,
            "configurationMetadataStoreUrl": store,
            "metadataStoreSessionTimeoutMillis": SESSION_MS,
            "bindAddress": "127.0.0.1",
            "advertisedAddress": "127.0.0.1",
            "brokerServicePort": 6650 + i,
            "webServicePort": 8080 + i,
            "brokerDeduplicationEnabled": "true",
            "loadBalancerOverrideBrokerNicSpeedGbps": 1,
            "loadBalancerSheddingEnabled": "false",
            **{f"managedLedgerDefault{key}": 1 for key in ("EnsembleSize", "WriteQuorum", "AckQuorum")},
            # A new ledger for every second message puts the ensemble on the write path.
            "managedLedgerMaxEntriesPerLedger": 2,
            "managedLedgerMinLedgerRolloverTimeMinutes": 0,
        })
        return Java(f"broker{i}", *METADATA_DRIVERS, "org.apache.pulsar.PulsarBrokerStarter", "-c", f"broker{i}.conf")

    def operate(self, number):
        self.driver.call("write", number)

    def stored(self):
        return self.driver.call("read").split()

    def coordinate(self, step):
        """Changes a policy that every broker has cached, and so learns of only through its watch."""
        path, limit = "admin/v2/namespaces/public/default/maxProducersPerTopic", str(100 + step)
        ports = [8080 + i for i in self.brokers]
        for port in ports:
            http(port, path)
        http(ports[0], path, limit.encode())
        wait_for("every broker has the policy", lambda: all(http(port, path) == limit for port in ports))
        self.driver.call("create", f"topic{step}")

    def fail_over(self):
        url = json.loads(http(8081, "lookup/v2/topic/persistent/public/default/numbers"))["brokerUrl"]
        [owner] = [i for i in self.brokers if url.endswith(f":{6650 + i}")]
        self.brokers.pop(owner).crash()
        wait_for("the killed broker has left", lambda: len(self.ensemble.children("/loadbalance/brokers")) == 1)
