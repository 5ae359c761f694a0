"""LangGraph's store. The other nodes find a memory by its key, and as the nearest to its text."""
from langgraph.store.redis import RedisStore
from redis import Redis

from search_load import COUNT_MAX, DIMENSIONS, run, vector_of


def embed(texts):
    return [vector_of(int(text.split()[-1])) for text in texts]


def namespace(number):
    return ("memories", f"user-{number % 4}")


class Node:
    def __init__(self, url):
        self.store = RedisStore(Redis.from_url(url), index={"dims": DIMENSIONS, "embed": embed, "fields": ["text"]})

    def create_indexes(self):
        self.store.setup()

    def write(self, number):
        self.store.put(namespace(number), f"memory-{number}", {"number": number, "text": f"fact {number}"})

    def finds(self, number):
        item = self.store.get(namespace(number), f"memory-{number}")
        nearest = self.store.search(namespace(number), query=f"about {number}", limit=1)
        return item is not None and [found.value["number"] for found in [item, *nearest]] == [number, number]

    def numbers(self):
        return [item.value["number"] for item in self.store.search(("memories",), limit=COUNT_MAX)]


run(Node)
