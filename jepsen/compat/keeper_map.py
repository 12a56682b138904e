"""keeper_map.py true|false: ClickHouse's client against the first of ZK_HOSTS, whose quoll.keeperExtensions has that value."""
import os
import socket
import subprocess
import sys
import tempfile
import time

from chdb.session import Session

extended = sys.argv[1] == "true"
host, port = os.environ["ZK_HOSTS"].split(",")[0].split(":")


def requests():
    """Returns the number of requests that the server has received, without pings."""
    with socket.create_connection((host, port)) as link:
        link.sendall(b"mntr")
        values = dict(line.split("\t") for line in link.makefile())
    return int(values["zk_op_count_total"]) - int(values["zk_op_count_ping"])


def sql(text):
    return str(session.query(text, "CSV")).strip()


def quoll(command):
    return subprocess.getstatusoutput(f'"$QUOLL" {command} --server {host}:{port}')


def check(name, got, ok):
    print(f"--- {'PASS' if ok(got) else 'FAIL'}: {name} (extensions: {extended}): {got}")


def await_flags():
    """A follower learns with its next lease that the last member has joined."""
    for _ in range(100):
        if quoll("get /keeper/feature_flags >/dev/null")[0] == 0:
            return
        time.sleep(0.1)


with tempfile.TemporaryDirectory() as home:
    with open(home + "/c.xml", "w") as f:
        f.write(f"<clickhouse><zookeeper><node><host>{host}</host><port>{port}</port></node></zookeeper>"
                "<keeper_map_path_prefix>/maps</keeper_map_path_prefix></clickhouse>")
    if extended:
        await_flags()
    session = Session(f"{home}/db?config-file={home}/c.xml")
    sql("CREATE DATABASE d")
    for table, rows in ("big", 5000), ("small", 50):  # above and below ClickHouse's limit for a recursive removal
        sql(f"CREATE TABLE d.{table} (k UInt64, v UInt64) ENGINE = KeeperMap('/{table}') PRIMARY KEY k")
        sql(f"INSERT INTO d.{table} SELECT number, 2 * number FROM numbers({rows})")
    before = requests()
    check("scan", sql("SELECT count(), sum(v) FROM d.big"), "5000,24995000".__eq__)
    check("requests of the scan", requests() - before, lambda n: n < 10 if extended else n > 5000)
    sql("CREATE TABLE d.wide (k UInt64, v String) ENGINE = KeeperMap('/wide') PRIMARY KEY k")
    for k in range(80):  # one at a time, because of jute.maxbuffer
        sql(f"INSERT INTO d.wide SELECT {k}, repeat('x', 1000000)")
    check("80 MB in one block", sql("SELECT sum(length(v)) FROM d.wide SETTINGS max_threads = 1"), "80000000".__eq__)
    sql("INSERT INTO d.big VALUES (1, 7), (6000, 8)")
    sql("ALTER TABLE d.big UPDATE v = 9 WHERE k = 2")
    sql("ALTER TABLE d.big DELETE WHERE k = 3")
    check("changes", sql("SELECT v FROM d.big WHERE k IN (1, 2, 3, 6000) ORDER BY k").split(), ["7", "9", "8"].__eq__)
    sql("TRUNCATE TABLE d.big")
    check("truncate", sql("SELECT count() FROM d.big"), "0".__eq__)
    sql("DROP DATABASE d SYNC")
    check("drop", quoll("ls /maps"), (0, "").__eq__)
    check("nothing stored", quoll("ls /")[1].split(), lambda names: "maps" in names and "keeper" not in names)
    session.close()
