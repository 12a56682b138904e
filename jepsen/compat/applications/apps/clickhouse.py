"""Debian's ClickHouse, which has its own C++ client: a ReplicatedMergeTree on two replicas."""
from support import SESSION_MS, WORK, Application, Process, expect, http, wait_for, write_file

VERSION = "18.16.1"


class App(Application):
    keeps_sessions = False

    def start(self):
        nodes = "".join(f"<node><host>127.0.0.1</host><port>{p}</port></node>" for p in self.ensemble.ports.values())
        self.replicas = {}
        for i in 1, 2:
            write_file(f"replica{i}/config.xml", f"""<yandex>
              <logger><level>information</level><console>1</console></logger>
              <listen_host>127.0.0.1</listen_host><http_port>812{i}</http_port><tcp_port>901{i}</tcp_port>
              <interserver_http_host>127.0.0.1</interserver_http_host>
              <interserver_http_port>902{i}</interserver_http_port>
              <path>{WORK}/replica{i}/</path><mark_cache_size>67108864</mark_cache_size>
              <zookeeper>{nodes}<session_timeout_ms>{SESSION_MS}</session_timeout_ms></zookeeper>
              <profiles><default/></profiles><quotas><default/></quotas>
              <users><default>
                <password/><networks><ip>127.0.0.1</ip></networks><profile>default</profile><quota>default</quota>
              </default></users>
            </yandex>""")
            self.replicas[i] = Process(f"replica{i}", "clickhouse-server",
                                       f"--config-file={WORK}/replica{i}/config.xml")
            self.replicas[i].await_log("Ready for connections")
            expect("ClickHouse's version", self.query(i, "SELECT version()"), [VERSION])
            self.query(i, f"CREATE TABLE t (n UInt64) ENGINE = ReplicatedMergeTree('/t', 'r{i}') ORDER BY n")

    def query(self, i, sql):
        return http(8120 + i, "", sql.encode()).split()

    def insert(self, i, number):
        """Retries, as a table is read-only from a disconnection until it has a new session."""
        wait_for("an insert succeeds", lambda: self.query(i, f"INSERT INTO t VALUES ({number})") == [])

    def operate(self, number):
        self.insert(list(self.replicas)[number % len(self.replicas)], number)
        self.last = number

    def stored(self):
        def agreed():
            rows = [self.query(i, "SELECT n FROM t ORDER BY n") for i in self.replicas]
            return rows[0] == rows[-1] and rows[0]
        return wait_for("the replicas have the same rows", agreed)

    def coordinate(self, step):
        """Repeats an insert, which ClickHouse must deduplicate by its hash in the ensemble."""
        for i in self.replicas:
            self.insert(i, self.last)

    def leaders(self):
        return [i for i in self.replicas if self.query(i, "SELECT is_leader FROM system.replicas") == ["1"]]

    def fail_over(self):
        [old] = wait_for("a replica leads", self.leaders)
        self.replicas.pop(old).crash()
        wait_for("the other replica leads", self.leaders)
