"""A client of ../sentinel.ts, and the app of its worker."""
import itertools
import os
import ssl
import time

from celery import Celery
from redis import RedisError, Sentinel

ports = [int(port) for port in os.environ["SENTINEL_PORTS"].split(",")]
tls = {"ssl_ca_certs": os.environ["CA_FILE"], "ssl_cert_reqs": ssl.CERT_REQUIRED}
at_sentinel = {"username": "finder", "password": "paper", "ssl": True, **tls}
sentinel = Sentinel([("127.0.0.1", port) for port in ports], sentinel_kwargs=at_sentinel, min_other_sentinels=1)
master = sentinel.master_for("orders", username="shop", password="pencil", ssl=True, **tls)

app = Celery("sentinel_celery", broker=";".join(f"sentinel://shop:pencil@127.0.0.1:{port}" for port in ports))
app.conf.broker_transport_options = {"master_name": "orders", "sentinel_kwargs": at_sentinel}
app.conf.broker_use_ssl = tls


@app.task(name="note")
def note(number):
    while True:
        try:
            return master.sadd(os.environ["DONE_KEY"], number)
        except RedisError:
            time.sleep(0.05)


if __name__ == "__main__":
    for number in itertools.count(1):
        try:
            note.delay(number)
            print(f"acknowledged {number}", flush=True)
        except Exception as error:
            print(repr(error), flush=True)
        time.sleep(0.05)
