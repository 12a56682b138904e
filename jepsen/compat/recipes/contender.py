"""Runs kazoo's recipes on command. recipes_test.go describes the protocol."""
import sys
import time

from kazoo.client import KazooClient
from kazoo.exceptions import LockTimeout

client = KazooClient(sys.argv[1], timeout=30)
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


for line in sys.stdin:
    verb, *words = line.split()
    if verb == "acquire":
        release = acquire(*words)
        reply = str(release is not None).lower()
    elif verb == "release":
        release()
        reply = "true"
    else:
        reply = client.Election(words[0]).contenders()[0]
    print(reply, flush=True)
client.stop()
