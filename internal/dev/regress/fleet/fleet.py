"""Sessions of kazoo, which has only one-shot watches. main.go describes the arguments and the output."""
import itertools
import logging
import os
import sys
import threading
import time

from kazoo.client import KazooClient, KazooState
from kazoo.exceptions import KazooException, SessionExpiredError

servers, sessions, timeout, watches, _, large, _ = sys.argv[1:]
logging.disable(logging.CRITICAL)


def report(*words, at=None):
    os.write(1, " ".join(map(str, [int((at or time.time()) * 1000), *words])).encode() + b"\n")


def repeat(pause, step, *args):
    def loop():
        for n in itertools.count():
            time.sleep(pause)
            try:
                step(n, *args)
            except SessionExpiredError:
                pass  # reported once, not for each request until there is a new session
            except KazooException as e:
                report("failed", repr(e))

    threading.Thread(target=loop, daemon=True).start()


def connect(i):
    while True:
        zk = KazooClient(servers, timeout=30 if i % 2 else int(timeout) / 1000,
                         connection_retry=dict(max_tries=-1, max_delay=1))
        try:
            zk.start(10)
        except zk.handler.timeout_exception:
            report("refused")
            continue
        zk.add_listener(lambda state: report("expired", f"kazoo{i}") if state == KazooState.LOST else None)
        return zk


def write(n, zk, name):
    zk.create(f"/acks/{name}-{n}")
    report("wrote", name, n)


def read(_, zk, name):
    began = time.time()
    report("read", name, zk.exists("/clock").version, at=began)


def write_large(_, zk, name):
    zk.set("/large", bytes(int(large)))
    zk.get("/large")
    report("large", name)


clients = [connect(i) for i in range(min(int(sessions), 6))]  # each costs three threads
for result in [clients[0].exists_async(f"/watched/kazoo0-{w}", watch=id) for w in range(int(watches))]:
    result.wait()
for i in 0, 1:
    repeat(0.1, write, clients[i], f"kazoo{i}")
    repeat(0.1, read, clients[i], f"kazoo{i}")
repeat(1, write_large, clients[2], "kazoo2")
report("ready")
sys.stdin.read()
os._exit(0)
