"""RQ. Run as a program, it is the client of the workers that import it."""
import os
import time
from datetime import timedelta

from redis import Redis
from rq import Queue, Retry, Worker, get_current_job


def double(number):
    get_current_job().connection.rpush("rq runs", number)
    return 2 * number


def stubborn():
    attempts = get_current_job().connection.incr("rq attempts")
    if attempts < 3:
        raise RuntimeError(f"attempt {attempts}")
    return attempts


def result_of(job):
    """The caller ends the program if this takes too long."""
    while job.get_status() != "finished":
        assert job.get_status() != "failed", job.latest_result().exc_string
        time.sleep(0.05)
    return job.return_value()


if __name__ == "__main__":
    redis = Redis.from_url(os.environ["REDIS_URL"])
    queue = Queue(connection=redis)
    numbers = list(range(20))
    jobs = [queue.enqueue("rq_app.double", n) for n in numbers]
    assert [result_of(job) for job in jobs] == [2 * n for n in numbers]
    runs = redis.lrange("rq runs", 0, -1)
    assert sorted(map(int, runs)) == numbers, runs
    later = queue.enqueue_in(timedelta(seconds=1), "rq_app.double", 50)
    dependent = queue.enqueue("rq_app.double", 60, depends_on=later)
    assert result_of(dependent) == 120
    assert redis.lrange("rq runs", -2, -1) == [b"50", b"60"]
    assert result_of(queue.enqueue("rq_app.stubborn", retry=Retry(max=3))) == 3
    assert Worker.count(connection=redis) == 2
