"""Translates the harness's requests for a key-value bucket of the NATS server at HOST PORT.

With the further arguments `create REPLICAS`, it creates the bucket instead.

NATS does not promise linearizable reads. So a read counts only once a write to another key has
succeeded on the condition that the revision which was read is still the last. A write that was sent
is never reported as a definite failure.
"""
import base64
import json
import os
import random
import socket
import sys
import time

UNAVAILABLE, UNKNOWN, NO_SUCH_KEY, MISMATCH = 11, 13, 20, 22  # the harness's error codes
NO_MESSAGE, WRONG_REVISION = 10037, (10071, 10164)  # JetStream's
TIMEOUT = 2.5  # seconds; the harness replaces a client that is silent for three
STREAM, KEYS = "KV_test", "$KV.test."
NAME = os.urandom(8).hex()


class Failure(Exception):
    """An error code and its text."""


class Connection:
    """Sends one request at a time, and connects again after an error."""

    def __init__(self, host, port):
        self.address = host, int(port)
        self.socket = self.lines = None
        self.requests = 0

    def request(self, subject, payload, deadline, headers=None):
        try:
            if self.socket is None:
                self.connect()
            self.requests += 1
            inbox = f"_INBOX.{NAME}.{self.requests}"
            self.publish(subject, inbox, payload, headers)
            return json.loads(self.receive(inbox, deadline))
        except (OSError, ValueError) as error:
            self.close()
            raise Failure(UNKNOWN, str(error)) from error

    def connect(self):
        self.socket = socket.create_connection(self.address, timeout=1)
        self.lines = self.socket.makefile("rb")
        self.socket.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
        self.lines.readline()  # INFO
        options = json.dumps({"verbose": False, "headers": True, "no_responders": True, "protocol": 1})
        self.socket.sendall(f"CONNECT {options}\r\nSUB _INBOX.{NAME}.* 1\r\n".encode())

    def close(self):
        if self.socket is not None:
            self.lines.close()
            self.socket.close()
        self.socket = self.lines = None

    def publish(self, subject, inbox, payload, headers):
        if headers:
            head = "NATS/1.0\r\n" + "".join(f"{name}: {value}\r\n" for name, value in headers.items()) + "\r\n"
            message = f"HPUB {subject} {inbox} {len(head)} {len(head) + len(payload)}\r\n{head}{payload}\r\n"
        else:
            message = f"PUB {subject} {inbox} {len(payload)}\r\n{payload}\r\n"
        self.socket.sendall(message.encode())

    def receive(self, inbox, deadline):
        while True:
            self.socket.settimeout(max(0.01, deadline - time.monotonic()))
            words = self.lines.readline().decode().split()
            if not words:
                raise OSError("the server closed the connection")
            if words[0] == "PING":
                self.socket.sendall(b"PONG\r\n")
            if words[0] not in ("MSG", "HMSG"):
                continue

            head_size = int(words[-2]) if words[0] == "HMSG" else 0
            body = self.lines.read(int(words[-1]) + 2)[head_size:-2]
            if words[1] != inbox:
                continue  # a second response to an earlier request
            if not body:
                raise Failure(UNKNOWN, "no responders")
            return body


server = Connection(*sys.argv[1:3])


def get(key, deadline):
    """Returns the value of a key, or None, and its revision. Both may be stale."""
    reply = server.request("$JS.API.STREAM.MSG.GET." + STREAM, json.dumps({"last_by_subj": key}), deadline)
    if "error" not in reply:
        return base64.b64decode(reply["message"]["data"]).decode(), reply["message"]["seq"]
    if reply["error"].get("err_code") == NO_MESSAGE:
        return None, 0
    raise Failure(UNKNOWN, reply["error"]["description"])


def put(key, value, deadline, unchanged=None):
    """Returns False if `unchanged`, a key and a revision, is no longer current."""
    headers = {}
    if unchanged:
        other, headers["Nats-Expected-Last-Subject-Sequence"] = unchanged
        if other != key:
            headers["Nats-Expected-Last-Subject-Sequence-Subject"] = other
    reply = server.request(key, str(value), deadline, headers)
    if "error" not in reply:
        return True
    if reply["error"].get("err_code") in WRONG_REVISION:
        return False
    raise Failure(UNKNOWN, reply["error"]["description"])


def observe(key, deadline, expected=None):
    """Returns a key's current value and revision. The expected value is returned unconfirmed."""
    try:
        while time.monotonic() < deadline - 0.5:
            value, revision = get(key, deadline)
            if value is not None and value == expected:
                return value, revision  # the swap that follows has the same condition
            if put(KEYS + NAME, "barrier", deadline, (key, revision)):
                return value, revision
            time.sleep(random.uniform(0, 0.05))
    except Failure as failure:
        raise Failure(UNAVAILABLE, failure.args[1]) from failure  # the key itself was not written
    raise Failure(UNAVAILABLE, "the key keeps changing")


def perform(body):
    key, deadline = KEYS + str(body.get("key")), time.monotonic() + TIMEOUT
    if body["type"] == "write":
        put(key, body["value"], deadline)
    if body["type"] not in ("read", "cas"):
        return {}

    expected = str(body["from"]) if body["type"] == "cas" else None
    value, revision = observe(key, deadline, expected)
    if value is None:
        raise Failure(NO_SUCH_KEY, "no such key")
    if body["type"] == "read":
        return {"value": value}
    if value != expected:
        raise Failure(MISMATCH, f"holds {value} at revision {revision}")
    if not put(key, body["to"], deadline, (key, revision)):
        raise Failure(UNKNOWN, f"revision {revision} is not the last")
    return {}


def create(replicas):
    """Retries until the servers have elected a leader. The harness limits the time."""
    bucket = json.dumps({
        "name": STREAM, "subjects": [KEYS + ">"], "storage": "file", "num_replicas": replicas,
        "max_msgs_per_subject": 1, "discard": "new", "allow_rollup_hdrs": True, "deny_delete": True,
        "allow_direct": True,
    })
    while True:
        try:
            reply = server.request("$JS.API.STREAM.CREATE." + STREAM, bucket, time.monotonic() + 5)
            if "error" not in reply:
                return
            print(reply["error"], flush=True)
        except Failure as failure:
            print(failure.args[1], flush=True)
        time.sleep(0.5)


def serve():
    for line in sys.stdin:
        message = json.loads(line)
        body = message["body"]
        try:
            reply = dict(perform(body), type=body["type"] + "_ok")
        except Failure as failure:
            reply = {"type": "error", "code": failure.args[0], "text": failure.args[1]}
        reply["in_reply_to"] = body["msg_id"]
        print(json.dumps({"src": message["dest"], "dest": message["src"], "body": reply}), flush=True)


if sys.argv[3:4] == ["create"]:
    create(int(sys.argv[4]))
else:
    serve()
