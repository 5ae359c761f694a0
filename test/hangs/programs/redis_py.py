"""redis-py with a timeout of one second: through Sentinel, and at each node in turn, as behind a load balancer."""
import itertools
import time

import redis
from lanes import hosts, now_ms, report, start

PACE_S = 0.25
TIMEOUT_S = 1
TTL_MS = 2000


def raise_if_fatal(error):
    is_passing = isinstance(error, (redis.ConnectionError, redis.TimeoutError, redis.exceptions.ClusterDownError))
    if not is_passing and not isinstance(error, redis.exceptions.TryAgainError) and "OUTCOMEUNKNOWN" not in str(error):
        raise error


def write(lane, number, send):
    """`send` returns the position, or an empty string."""
    report("called", lane, number)
    try:
        report("acknowledged", lane, number, send())
        return True
    except redis.RedisError as error:
        raise_if_fatal(error)
        report("failed", lane, number, repr(error))
        return False


def read(client, key):
    """Returns None after an error."""
    try:
        return int(client.get(key) or 0)
    except redis.RedisError as error:
        raise_if_fatal(error)
        return None


def push(client, lane, number):
    write(lane, number, lambda: client.rpush(lane, number) - 1)


def overwrite(client, lane, number):
    found = read(client, lane)
    if found is not None:
        report("read", lane, found)
    write(lane, number, lambda: client.set(lane, number) and "")


def await_expiry(client, lane, number):
    key = f"{lane}:{number}"
    if not write(lane, number, lambda: client.set(key, number, px=TTL_MS) and ""):
        return
    while True:
        time.sleep(PACE_S)
        read_ms = now_ms()
        found = read(client, key)
        if found == 0:
            return report("expired", lane, number)
        if found is not None:
            report("present", lane, number, read_ms)


def repeat(lane, step, clients):
    for number, client in enumerate(itertools.cycle(clients), 1):
        step(client, lane, number)
        time.sleep(PACE_S)


def at_master():
    return [redis.Sentinel([(host, 26379) for host in hosts], socket_timeout=TIMEOUT_S).master_for("mymaster")]


def at_each_node(**options):
    return [redis.Redis(host, socket_timeout=TIMEOUT_S, socket_connect_timeout=TIMEOUT_S, **options) for host in hosts]


for lane, step, clients in [
    ("redis-py-list", push, at_master()),
    ("redis-py-value", overwrite, at_master()),
    ("redis-py-ttl", await_expiry, at_master()),
    ("redis-py-balanced", push, at_each_node(retry=redis.retry.Retry(redis.backoff.NoBackoff(), 0))),
    ("redis-py-balanced-retries", push, at_each_node()),
]:
    start(lane, repeat, lane, step, clients)
