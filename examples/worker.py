"""A worker for the queue `words`, on the JSON gateway and with nothing but Python's standard library.

It runs one job at a time, so start it several times for more. docs/quorate.proto describes the messages.
"""

import base64, http.client, itertools, json, os, secrets, sys, threading, time, traceback, urllib.request

ENDPOINTS = os.environ.get("QUORATE_ENDPOINTS", "127.0.0.1:2379").split(",")
LEASE = secrets.randbits(62) + 1  # The lease names this worker. When it expires, others get the worker's jobs.


def handle(data):
    return {"words": len(data["text"].split())}


def call(endpoint, path, request):
    """Yields the responses of a call. A node that is silent for ten seconds may hang, so that is an error."""
    url = f"http://{endpoint.removeprefix('http://')}/v3/{path}"
    with urllib.request.urlopen(url, json.dumps(request).encode(), timeout=10) as lines:
        for response in map(json.loads, lines):
            if "error" in response:
                raise OSError(response["error"]["message"])
            yield response.get("result", response)


def renew(endpoint):
    if "TTL" not in next(call(endpoint, "lease/keepalive", {"ID": LEASE})):
        next(call(endpoint, "lease/grant", {"ID": LEASE, "TTL": 30}))


def keep_alive(endpoint):
    while True:
        time.sleep(2)
        renew(endpoint)


def outcome_of(job):
    try:
        result = handle(json.loads(base64.b64decode(job.get("data", ""))))
        return {"finish": {"run": job["run"], "result": json.dumps(result, allow_nan=False)}}
    except Exception as error:
        return {"fail": {"run": job["run"], "error": repr(error), "stack": traceback.format_exc()}}


def work(endpoint):
    """A new stream brings each job again whose outcome has not arrived."""
    renew(endpoint)
    for response in call(endpoint, "quorate/jobs/work", {"queue": "words", "worker": LEASE, "slots": 1}):
        operations = [{"release": run} for run in response.get("cancelled", [])]
        for operation in operations + [outcome_of(job) for job in response.get("runs", [])]:
            [result] = next(call(endpoint, "quorate/jobs/write", {"operations": [operation]}))["results"]
            if "error" in result and result["error"]["code"] != "job-lock-lost":
                failure = {"run": operation["finish"]["run"], "error": result["error"]["message"], "is_permanent": True}
                next(call(endpoint, "quorate/jobs/write", {"operations": [{"fail": failure}]}))


def at_each_node_in_turn(task):
    for endpoint in itertools.cycle(ENDPOINTS):
        try:
            task(endpoint)
        except TimeoutError:
            pass  # An idle queue is silent too.
        except (OSError, http.client.HTTPException, json.JSONDecodeError, StopIteration) as error:
            # The last two come from a node that has died within a response.
            print(f"{endpoint}: {error!r}", file=sys.stderr)
            time.sleep(0.5)


threading.Thread(target=at_each_node_in_turn, args=[keep_alive], daemon=True).start()
at_each_node_in_turn(work)
