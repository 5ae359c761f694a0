"""The load and the checks that the search programs share. Their arguments are the URLs of the nodes."""
import itertools
import signal
import sys
import threading

from redis.exceptions import ConnectionError as RedisConnectionError


def run(connect):
    """Writes numbered documents through the nodes in turn until SIGTERM, and looks for each at the other nodes at once.

    At the end, all nodes must list the same documents, which include every acknowledged one. `connect` takes a URL and returns
    an object with the methods `create_indexes()`, `write(number)`, `finds(number)` and `numbers()`.
    """
    stop = threading.Event()
    signal.signal(signal.SIGTERM, lambda *_: stop.set())
    nodes = [connect(url) for url in sys.argv[1:]]
    for node in nodes:
        node.create_indexes()

    acknowledged, uncertain = set(), set()
    for number, writer in enumerate(itertools.cycle(nodes)):
        if stop.is_set():
            break
        if unless_down(writer.write, number) is DOWN:
            assert number - 1 not in uncertain, "two nodes are down"
            uncertain.add(number)
            continue
        acknowledged.add(number)
        answers = [unless_down(node.finds, number) for node in nodes if node is not writer]
        assert True in answers and False not in answers, f"the other nodes answer {answers} for the acknowledged {number}"
        print("acknowledged", number, flush=True)

    assert uncertain, "the kill disturbed no write"
    first, *others = (sorted(node.numbers()) for node in nodes)
    assert all(listed == first for listed in others), f"the nodes differ: {[first, *others]}"
    assert [number for number in first if number not in uncertain] == sorted(acknowledged), f"{first} for {acknowledged}"
    print(f"each node has all {len(acknowledged)} acknowledged writes, and {len(first) - len(acknowledged)} "
          f"of the {len(uncertain)} that got no reply")


DOWN = object()


def unless_down(call, number):
    """Returns the result of the call, or DOWN if it has no connection. Any other error ends the program."""
    try:
        return call(number)
    except Exception as error:
        cause = error
        while cause is not None and not isinstance(cause, RedisConnectionError):
            cause = cause.__cause__ or cause.__context__
        if cause is None:
            raise
        return DOWN


def vector_of(number):
    """Returns a vector whose direction differs clearly from that of each other number below 2**16."""
    return [1.0, *(float(number >> bit & 1) for bit in range(16))]


DIMENSIONS = len(vector_of(0))
COUNT_MAX = 10_000
