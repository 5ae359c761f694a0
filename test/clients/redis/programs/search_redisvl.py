"""RedisVL, with hashes in an HNSW index. The other nodes find a product by its vector and filters, and by its text."""
from redis import Redis
from redisvl.index import SearchIndex
from redisvl.query import CountQuery, FilterQuery, VectorQuery, VectorRangeQuery
from redisvl.query.filter import Num, Tag, Text
from redisvl.redis.utils import array_to_buffer

from search_load import COUNT_MAX, DIMENSIONS, run, vector_of

colors = ["red", "green", "dark blue"]
vector_attributes = {"dims": DIMENSIONS, "algorithm": "hnsw", "distance_metric": "l2", "ef_runtime": 100}
schema = {
    "index": {"name": "products", "prefix": "product"},
    "fields": [
        {"name": "number", "type": "numeric"},
        {"name": "color", "type": "tag"},
        {"name": "title", "type": "text"},
        {"name": "embedding", "type": "vector", "attrs": vector_attributes},
    ],
}


class Node:
    def __init__(self, url):
        self.index = SearchIndex.from_dict(schema, redis_client=Redis.from_url(url))

    def create_indexes(self):
        self.index.create()

    def write(self, number):
        embedding = array_to_buffer(vector_of(number), "float32")
        product = {"number": number, "color": colors[number % 3], "title": f"running shoes m{number}", "embedding": embedding}
        self.index.load([product], id_field="number")

    def finds(self, number):
        filters = (Tag("color") == colors[number % 3]) & (Num("number") >= number // 2)
        queries = [
            VectorQuery(vector_of(number), "embedding", ["number"], filters, num_results=1),
            FilterQuery(Text("title") % f"run shoe m{number}", ["number"]),
        ]
        return all([int(found["number"]) for found in self.index.query(query)] == [number] for query in queries)

    def numbers(self):
        everything = VectorRangeQuery(vector_of(0), "embedding", ["number"], distance_threshold=DIMENSIONS, num_results=COUNT_MAX)
        numbers = [int(found["number"]) for found in self.index.query(everything)]
        assert self.index.query(CountQuery(Tag("color") == colors)) == len(numbers)
        return numbers


run(Node)
