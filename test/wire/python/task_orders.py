"""
Enqueues orders for Celery or RQ workers until stdin ends: `python task_orders.py celery|rq`. Prints the number of each
shipped order, and finally the orders that were lost or shipped twice.
"""

import os
import sys
import time
from collections import Counter
from itertools import count

from ending import ending, print_result
from kombu.exceptions import OperationalError
from redis import Redis
from redis.exceptions import ConnectionError, TimeoutError
from rq import Queue
from shipping import SHIPPED_FILE
from shop_tasks import ship

MAX_OPEN = 10
#: The remaining orders count as lost if no order is shipped for this many seconds.
PATIENCE_S = 20

_, program = sys.argv
queue = Queue(connection=Redis.from_url(os.environ["REDIS_URL"]))
numbers = count()
open_orders = {}


def take(order: int):
    """Enqueues the order and returns a function that checks whether it was shipped."""
    if program == "celery":
        return ship.delay(order).successful
    job = queue.enqueue("shipping.ship", order)
    return lambda: job.get_status() == "finished"


def take_next() -> None:
    order = next(numbers)
    try:
        open_orders[order] = take(order)
    except (ConnectionError, TimeoutError, OperationalError):
        # The customer sees an error and orders again.
        time.sleep(0.05)


def poll() -> bool:
    """Prints the newly shipped orders and returns whether there were any."""
    try:
        shipped = [order for order, is_shipped in open_orders.items() if is_shipped()]
    except (ConnectionError, TimeoutError):
        return False
    for order in shipped:
        del open_orders[order]
        print(order, flush=True)
    return shipped != []


shipped_at = time.monotonic()
while not ending.is_set() or (open_orders and time.monotonic() - shipped_at < PATIENCE_S):
    if not ending.is_set() and len(open_orders) < MAX_OPEN:
        take_next()
    if poll() or not ending.is_set():
        shipped_at = time.monotonic()
    time.sleep(0.05)
with open(SHIPPED_FILE, encoding="utf-8") as shipped:
    times = Counter(shipped.read().split())
lost = [f"{order} was shipped, its result is lost" if str(order) in times else order for order in open_orders]
print_result(lost, [order for order, number in times.items() if number > 1])
