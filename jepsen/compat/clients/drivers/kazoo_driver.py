"""The driver for kazoo. ../doc.go describes its input and output."""
import json
import logging
import sys
import threading

from kazoo.client import KazooClient
from kazoo.protocol.states import EventType

PATTERN = bytes(range(251)) * 4200
output = threading.Lock()


def report(*words):
    with output:
        print(*words, flush=True)


def report_event(event):
    if event.type == EventType.CHANGED:
        report("changed", event.path)


def report_result(call, verb, path, describe):
    def done(result):
        if result.successful():
            report(verb, path, describe(result.value))
        else:
            report("error", verb, path, repr(result.exception))

    call.rawlink(done)


def describe_data(response):
    data, _ = response
    return len(data) if PATTERN.startswith(data) else "corrupt"


def connect(hosts, session_ms, keys=None, sasl=None):
    options = {}
    if keys:
        options.update(use_ssl=True, ca=f"{keys}/ca.pem", certfile=f"{keys}/client.pem", keyfile=f"{keys}/client.pem")
    if sasl:
        options.update(sasl_options=json.loads(sasl))
    timeout = int(session_ms) / 1000
    # By default the pause between attempts keeps doubling, which would look like a stall.
    client = KazooClient(hosts, timeout=timeout, connection_retry=dict(max_tries=-1, max_delay=1), **options)
    client.start(timeout)
    return client


def main():
    logging.basicConfig(level=logging.INFO, format="%(asctime)s %(message)s")
    client = connect(*sys.argv[1:])
    for line in sys.stdin:
        match line.split():
            case ["get", path]:
                report_result(client.get_async(path), "get", path, describe_data)
            case ["watch", path]:
                report_result(client.get_async(path, watch=report_event), "get", path, describe_data)
            case ["set", path, size]:
                report_result(client.set_async(path, PATTERN[:int(size)]), "set", path, lambda stat: "ok")
            case ["session"]:
                report("session", client.client_id[0])
            case _:
                sys.exit(f"unknown call {line!r}")
    client.stop()
    report("closed")


main()
