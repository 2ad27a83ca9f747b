"""
Calls a rate limiter of the `limits` package until stdin ends: `python limited.py STRATEGY LIMIT`. Prints "allowed" or
"refused" for each call.
"""

import sys
import time
from threading import Thread

from limits import parse
from limits.storage import storage_from_string
from limits.strategies import STRATEGIES

from shop import HOST, OPTIONS, PASSWORD, PORT, USER

THREADS = 10

_, strategy, limit = sys.argv
storage = storage_from_string(f"redis+cluster://{USER}:{PASSWORD}@{HOST}:{PORT}", **OPTIONS)
limiter = STRATEGIES[strategy](storage)


def ask() -> None:
    while True:
        answer = "allowed" if limiter.hit(parse(limit), strategy) else "refused"
        sys.stdout.write(f"{answer}\n")
        sys.stdout.flush()
        time.sleep(0.005)


for _ in range(THREADS):
    Thread(target=ask, daemon=True).start()
sys.stdin.read()
