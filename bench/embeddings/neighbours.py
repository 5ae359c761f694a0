"""neighbours.py (exact | hnswlib) FILE QUERIES COUNT: finds ten neighbours for the first QUERIES vectors among the next COUNT.

`exact` prints them as JSON. `hnswlib` builds a graph, and then answers each value of ef from standard input with a line of JSON.
"""

import json
import sys
import time

import hnswlib
import numpy as np

mode, path, query_count, count = sys.argv[1:]
queries, vectors = np.split(np.fromfile(path, "<f4").reshape(-1, 384), [int(query_count)])
vectors = vectors[: int(count)]

if mode == "exact":
    blocks = np.array_split(queries, 10)
    print(json.dumps([ids for block in blocks for ids in np.argpartition(block @ vectors.T, -10)[:, -10:].tolist()]))
else:
    index = hnswlib.Index("cosine", 384)
    index.init_index(len(vectors), M=16, ef_construction=200)
    index.add_items(vectors, num_threads=1)
    for line in sys.stdin:
        index.set_ef(int(line))
        start = time.perf_counter()
        ids, _ = index.knn_query(queries, 10, num_threads=1)
        seconds = time.perf_counter() - start
        print(json.dumps({"ids": ids.tolist(), "seconds": seconds}), flush=True)
