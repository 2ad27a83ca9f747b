"""Measures hnswlib on one thread, with one line of JSON for each call and result. Arguments: FOLDER PLAN_AS_JSON."""
import json
import sys
import time
from pathlib import Path

import hnswlib
import numpy as np

folder, plan = Path(sys.argv[1]), json.loads(sys.argv[2])
truth = json.loads((folder / "truth.json").read_text())
vectors, queries = (
    np.fromfile(folder / f"{name}.f32", dtype=np.float32).reshape(-1, truth["dimensions"])
    for name in ("vectors", "queries")
)
index = hnswlib.Index("cosine", truth["dimensions"])
index.init_index(len(vectors), M=plan["m"], ef_construction=plan["efConstruction"])
index.set_num_threads(1)


def search():
    return index.knn_query(queries, len(truth["neighbors"][0]))[0]


def query_rate(ef):
    index.set_ef(ef)
    start, count = time.process_time(), 0
    end = time.monotonic() + plan["seconds"]
    while count == 0 or time.monotonic() < end:
        count += len(search())
    return count / (time.process_time() - start)


def recall(ef):
    index.set_ef(ef)
    return np.mean([np.isin(expected, found) for expected, found in zip(truth["neighbors"], search())])


def build():
    start = time.process_time()
    index.add_items(vectors)
    return {"insertRate": len(vectors) / (time.process_time() - start), "indexBytes": index.index_file_size()}


METHODS = {"build": build, "recall": recall, "queryRate": query_rate}
for line in sys.stdin:
    method, *arguments = json.loads(line)
    print(json.dumps(METHODS[method](*arguments)), flush=True)
