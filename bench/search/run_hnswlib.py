"""Measures hnswlib on one thread and prints a Measurement (measurement.ts). Arguments: FOLDER PLAN_AS_JSON."""
import json
import statistics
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


def query_rate():
    start, count = time.process_time(), 0
    while count == 0 or time.process_time() - start < plan["seconds"]:
        count += len(search())
    return count / (time.process_time() - start)


def at_recall(target):
    for ef in plan["efs"]:
        index.set_ef(ef)
        recall = np.mean([np.isin(expected, found) for expected, found in zip(truth["neighbors"], search())])
        if recall >= target:
            break
    return {"ef": ef, "recall": recall, "rate": statistics.median(query_rate() for _ in range(plan["rounds"]))}


def insert_rate():
    start = time.process_time()
    index.add_items(vectors)
    return len(vectors) / (time.process_time() - start)


print(json.dumps({
    "insertRate": insert_rate(),
    "indexBytes": index.index_file_size(),
    "queries": [at_recall(target) for target in plan["recalls"]],
}))
