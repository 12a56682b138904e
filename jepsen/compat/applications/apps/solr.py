"""SolrCloud: two nodes, and a collection of two shards with a replica on each node."""
import json
import zipfile

from support import SESSION_MS, WORK, Application, Java, expect, http, wait_for, write_file

CONFIG = """<config>
  <luceneMatchVersion>LATEST</luceneMatchVersion>
  <schemaFactory class="ClassicIndexSchemaFactory"/>
  <updateHandler class="solr.DirectUpdateHandler2"><updateLog/></updateHandler>
  <requestHandler name="/select" class="solr.SearchHandler"/>
</config>"""
SCHEMA = """<schema name="numbers" version="1.6">
  <fieldType name="string" class="solr.StrField"/>
  <fieldType name="long" class="solr.LongPointField" docValues="true"/>
  <field name="id" type="string" required="true"/>
  <field name="_version_" type="long"/>
  <uniqueKey>id</uniqueKey>
</schema>"""


class App(Application):
    sasl_user = "solr"  # the user that SaslZkACLProvider names by default
    protected = "/overseer_elect/leader"

    def secure(self, security):
        super().secure(security)
        self.settings = {"zkACLProvider": "org.apache.solr.common.cloud.SaslZkACLProvider"}

    def start(self):
        settings = "".join(f'<str name="{key}">{value}</str>' for key, value in self.settings.items())
        self.nodes = {}
        for port in 8981, 8982:
            write_file(f"solr{port}/solr.xml", f"""<solr><solrcloud>
              <str name="host">127.0.0.1</str><int name="hostPort">{port}</int><str name="hostContext">solr</str>
              <int name="zkClientTimeout">{SESSION_MS}</int>{settings}
            </solrcloud></solr>""")
            self.nodes[port] = Java(f"solr{port}", "-Djetty.testMode=true", f"-DzkHost={self.ensemble.hosts}",
                                    "SolrNode", WORK / f"solr{port}", str(port))
        for node in self.nodes.values():
            node.await_log("node is up")

        with zipfile.ZipFile("config.zip", "w") as archive:
            archive.writestr("solrconfig.xml", CONFIG)
            archive.writestr("schema.xml", SCHEMA)
        self.api("admin/configs?action=UPLOAD&name=c", (WORK / "config.zip").read_bytes(), "application/octet-stream")
        self.create("numbers")

    def api(self, path, *body):
        return json.loads(http(min(self.nodes), f"solr/{path}", *body))

    def create(self, name):
        response = self.api(f"admin/collections?action=CREATE&name={name}&collection.configName=c"
                            f"&numShards=2&replicationFactor={len(self.nodes)}&waitForFinalState=true")
        expect("the failures of a new collection", response.get("failure"), None)
        self.await_leaders(name)

    def await_leaders(self, name):
        def leaders():
            cluster = self.api("admin/collections?action=CLUSTERSTATUS")["cluster"]
            return sum("leader" in replica and replica["node_name"] in cluster["live_nodes"]
                       for shard in cluster["collections"][name]["shards"].values()
                       for replica in shard["replicas"].values())
        wait_for(f"both shards of {name} have a live leader", lambda: leaders() == 2)

    def operate(self, number):
        self.api("numbers/update", json.dumps([{"id": str(number)}]).encode())

    def stored(self):
        self.api("numbers/update?commit=true", b"[]")
        return [document["id"] for document in self.api("numbers/select?q=*:*&rows=100000")["response"]["docs"]]

    def coordinate(self, step):
        self.create(f"collection{step}")

    def fail_over(self):
        [overseer] = [port for port in self.nodes if f":{port}_" in self.ensemble.get("/overseer_elect/leader")]
        self.nodes.pop(overseer).crash()
        wait_for("the overseer moves", lambda: f":{min(self.nodes)}_" in self.ensemble.get("/overseer_elect/leader"))
        self.await_leaders("numbers")
