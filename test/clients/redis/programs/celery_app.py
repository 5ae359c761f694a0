"""Celery with Redis as its broker and for results. Run as a program, it is the client of the workers that import it."""
import os

from celery import Celery, chord, group
from redis import Redis

url = os.environ["REDIS_URL"]
app = Celery("celery_app", broker=url, backend=url)


@app.task
def double(number):
    Redis.from_url(url).rpush("celery runs", number)
    return 2 * number


@app.task
def total(numbers):
    return sum(numbers)


@app.task(bind=True, acks_late=True)
def stubborn(self):
    if self.request.retries < 2:
        raise self.retry(countdown=0.1)
    return self.request.retries


if __name__ == "__main__":
    numbers = list(range(40))
    assert group(double.s(n) for n in numbers)().get(timeout=120) == [2 * n for n in numbers]
    runs = Redis.from_url(url).lrange("celery runs", 0, -1)
    assert sorted(map(int, runs)) == numbers, runs
    assert chord(double.s(n) for n in (1, 2, 4))(total.s()).get(timeout=60) == 14
    assert stubborn.delay().get(timeout=60) == 2
    # Remote control goes through pub/sub.
    assert len(app.control.ping(timeout=60, limit=2)) == 2
