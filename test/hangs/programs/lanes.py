"""What the Python clients share. ../events.ts explains what they report."""
import os
import sys
import threading
import time
import traceback

events = os.open(sys.argv[1], os.O_WRONLY | os.O_APPEND)
hosts = sys.argv[2:]


def now_ms():
    return time.time_ns() // 1_000_000


def report(*words):
    line = " ".join(" ".join(map(str, words)).split())
    os.write(events, f"{now_ms()} {line}\n".encode())


def start(lane, work, *args):
    """Runs the work in a thread. An exception is a fatal error of the lane."""

    def run():
        try:
            work(*args)
        except Exception as error:
            traceback.print_exc()
            report("fatal", lane, 0, repr(error))

    threading.Thread(target=run).start()
