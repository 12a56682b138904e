"""Runs kazoo's recipes on command. recipes_test.go describes the protocol."""
import json
import logging
import sys
import threading
import time

from kazoo.client import KazooClient
from kazoo.exceptions import LockTimeout

logging.disable(logging.WARNING)  # every failed attempt to connect
options = json.loads(sys.argv[2]) if len(sys.argv) > 2 else {"timeout": 30}
forever = {"max_tries": -1, "max_delay": 0.5}
client = KazooClient(sys.argv[1], connection_retry=forever, command_retry=forever, **options)
client.start(60)
recipes = {
    "mutex": client.Lock,
    "read": client.ReadLock,
    "write": client.WriteLock,
    "semaphore": lambda path, name: client.Semaphore(path, name, max_leases=2),
    "election": lambda path, name: client.Election(path, name).lock,
}


def acquire(kind, path, ms):
    """Returns the function that releases the recipe, or None if it was not acquired in time."""
    if kind == "group":
        party = client.Party(path, "them")
        party.join()
        while "us" not in party:
            time.sleep(0.01)
        return party.leave
    recipe = recipes[kind](path, "them")
    try:
        return recipe.release if recipe.acquire(timeout=int(ms) / 1000) else None
    except LockTimeout:
        return None


def watch(path):
    """Returns an event for the znode's first change. kazoo ends plain watches with the connection."""
    fired = threading.Event()
    client.sync(path)
    before = client.exists(path).mzxid
    client.DataWatch(path, lambda data, stat: fired.set() if stat is None or stat.mzxid != before else None)
    return fired


watches = {}
for line in sys.stdin:
    verb, *words = line.split()
    if verb == "acquire":
        release = acquire(*words)
        reply = str(release is not None).lower()
    elif verb == "release":
        release()
        reply = "true"
    elif verb == "session":
        client.retry(client.exists, "/")
        reply = client.client_id[0]
    elif verb == "watch":
        watches[words[0]] = watch(words[0])
        reply = "true"
    elif verb == "fired":
        reply = str(watches[words[0]].wait(int(words[1]) / 1000)).lower()
    else:
        reply = client.Election(words[0]).contenders()[0]
    print(reply, flush=True)
client.stop()
