"""Reads a key through redis-py's client-side cache until another client's write invalidates it."""

import os

from redis import Redis
from redis.cache import CacheConfig

url = f"redis://{os.environ['ADDRESS']}"
writer = Redis.from_url(url)
reader = Redis.from_url(url, protocol=3, cache_config=CacheConfig())

writer.set("price", 1)
assert {reader.get("price") for _ in range(100)} == {b"1"}
print("reads on the server:", writer.info("commandstats")["cmdstat_get"]["calls"], flush=True)
writer.set("price", 2)
while reader.get("price") != b"2":
    pass
print("invalidated", flush=True)
