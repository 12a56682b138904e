"""Translates the harness's requests for the servers in ratis and raftwal: ratis_client.py HOST PORT."""
import json
import socket
import sys

UNAVAILABLE, UNKNOWN = 11, 13
ARGUMENTS = {"read": ["key"], "write": ["key", "value"], "cas": ["key", "from", "to"]}


def error(code, text):
    return {"type": "error", "code": code, "text": str(text)}


def perform(address, body):
    if body["type"] == "init":
        return {"type": "init_ok"}
    try:
        connection = socket.create_connection(address, timeout=2.5)
    except OSError as e:
        return error(UNAVAILABLE, e)
    try:
        with connection, connection.makefile("rw") as stream:
            print(body["type"], *(body[name] for name in ARGUMENTS[body["type"]]), file=stream, flush=True)
            status, _, rest = stream.readline().strip().partition(" ")
    except OSError as e:
        return error(UNKNOWN, e)
    if status != "ok":
        return error(int(status or UNKNOWN), rest or "no response")
    if body["type"] == "read":
        return {"type": "read_ok", "value": int(rest)}
    return {"type": body["type"] + "_ok"}


for line in sys.stdin:
    request = json.loads(line)
    response = perform((sys.argv[1], int(sys.argv[2])), request["body"])
    response["in_reply_to"] = request["body"]["msg_id"]
    print(json.dumps({"src": request["dest"], "dest": request["src"], "body": response}), flush=True)
