"""Django's cache, with one backend for each URL in the arguments."""
import sys
from concurrent.futures import ThreadPoolExecutor

from django.conf import settings
from django.core.cache import caches

backend = "django.core.cache.backends.redis.RedisCache"
urls = sys.argv[1:]
names = ["default", "second", "third"]
settings.configure(CACHES={name: {"BACKEND": backend, "LOCATION": url} for name, url in zip(names, urls)})
first, second, third = (caches[name] for name in names)

first.set_many({"a": [1, 2], "b": {"c": b"\xff"}}, timeout=600)
assert second.add("lock", "mine") and not third.add("lock", "yours")
assert third.get_many(["a", "b", "lock", "none"]) == {"a": [1, 2], "b": {"c": b"\xff"}, "lock": "mine"}
assert second.touch("a", None) and not second.touch("none")
first.delete_many(["b", "lock"])
assert second.get_many(["a", "b", "lock"]) == {"a": [1, 2]}

with ThreadPoolExecutor(3) as pool:
    for number in range(20):
        assert sum(pool.map(lambda name: caches[name].add(f"race {number}", name), names)) == 1
    first.set("count", 0)
    counts = pool.map(lambda name: caches[name].incr("count"), names * 20)
    assert sorted(counts) == list(range(1, 61))

third.clear()
assert first.get("a") is None
