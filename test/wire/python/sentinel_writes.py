"""
Finds the primary through Sentinel and adds numbers to a set until stdin ends: `python sentinel_writes.py PORT…`.
Prints each acknowledged number, and finally how many of them were lost.
"""

import os
import sys
import time
from itertools import count
from threading import Event, Thread

from redis.exceptions import ConnectionError
from redis.sentinel import Sentinel


def listen(end: Event) -> None:
    sys.stdin.read()
    end.set()


end = Event()
Thread(target=listen, args=[end]).start()
client = Sentinel([("127.0.0.1", int(port)) for port in sys.argv[1:]]).master_for("shop")
key = f"redis-py:{os.getpid()}"
added = []
for number in count():
    if end.is_set():
        break
    try:
        client.sadd(key, number)
    except ConnectionError:
        time.sleep(0.01)
    else:
        added.append(number)
        print(number, flush=True)
there = {int(number) for number in client.smembers(key)}
print("lost:", len(set(added) - there), flush=True)
