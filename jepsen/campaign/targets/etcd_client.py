"""Translates the harness's requests for the etcd server at HOST PORT, through its JSON gateway."""
import base64
import http.client
import json
import sys

UNAVAILABLE, UNKNOWN, NO_SUCH_KEY, MISMATCH = 11, 13, 20, 22
TIMEOUT = 2.5  # seconds; the harness replaces a client that is silent for three
server = None


class Failure(Exception):
    """An error code and its text."""


def encode(value):
    return base64.b64encode(str(value).encode()).decode()


def call(method, request):
    global server
    code = UNAVAILABLE  # definite, until something is sent
    try:
        if server is None:
            server = http.client.HTTPConnection(sys.argv[1], int(sys.argv[2]), timeout=TIMEOUT)
            server.connect()
        code = UNKNOWN
        server.request("POST", "/v3/kv/" + method, json.dumps(request).encode())
        response = server.getresponse()
        text = response.read().decode(errors="replace")
        if response.status != 200:
            raise Failure(UNKNOWN, f"status {response.status}: {text[:200]}")
        return json.loads(text)
    except (OSError, ValueError, http.client.HTTPException) as e:
        server.close()
        server = None
        raise Failure(code, str(e))


def perform(request):
    """Returns the fields of the reply."""
    key = {"key": encode(request.get("key"))}
    if request["type"] == "read":
        found = call("range", key).get("kvs")
        if not found:
            raise Failure(NO_SUCH_KEY, "no such key")
        return {"value": base64.b64decode(found[0]["value"]).decode()}
    if request["type"] == "write":
        call("put", dict(key, value=encode(request["value"])))
    elif request["type"] == "cas":
        result = call("txn", {
            "compare": [dict(key, target="VALUE", value=encode(request["from"]))],
            "success": [{"request_put": dict(key, value=encode(request["to"]))}],
            "failure": [{"request_range": key}],
        })
        if not result.get("succeeded"):
            exists = result["responses"][0]["response_range"].get("kvs")
            raise Failure(MISMATCH if exists else NO_SUCH_KEY, "refused")
    return {}


for line in sys.stdin:
    message = json.loads(line)
    body = message["body"]
    try:
        reply = dict(perform(body), type=body["type"] + "_ok")
    except Failure as failure:
        reply = {"type": "error", "code": failure.args[0], "text": failure.args[1]}
    reply["in_reply_to"] = body["msg_id"]
    print(json.dumps({"src": message["dest"], "dest": message["src"], "body": reply}), flush=True)
