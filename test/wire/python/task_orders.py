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

MAX_BACKLOG = 10
#: The remaining orders count as lost if no order is shipped for this many seconds.
PATIENCE_S = 20
#: After stdin has ended, RQ's interrupted jobs are enqueued again if no order is shipped for this many seconds.
RETRY_S = 2

_, program = sys.argv
queue = Queue(connection=Redis.from_url(os.environ["REDIS_URL"]))
numbers = count()
open_orders = {}
rq_jobs = {}


def publish(order: int):
    """
    Sends the Celery task. If the connection breaks while kombu 5.7 declares the queue, kombu reconnects but publishes
    on the closed channel. That raises AttributeError, with any Redis, and the task is not sent.
    """
    try:
        return ship.delay(order)
    except AttributeError as error:
        if error.obj is None and error.name == "client":
            raise OperationalError("the channel is closed") from error
        raise


def take(order: int):
    """Enqueues the order and returns a function that checks whether it was shipped."""
    if program == "celery":
        return publish(order).successful
    job = rq_jobs[order] = queue.enqueue("shipping.ship", order)
    return lambda: job.get_status() == "finished"


def take_next() -> None:
    try:
        # RQ's interrupted jobs stay open until the end, so they must not count toward the backlog.
        if (queue.count if program == "rq" else len(open_orders)) < MAX_BACKLOG:
            order = next(numbers)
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


def retry_interrupted() -> None:
    """
    Enqueues the RQ jobs again that a worker took and did not finish. A worker opens a new connection for each job, so
    one fault can interrupt several. RQ keeps a record of each; a job without that record remains lost.
    """
    taken = queue.intermediate_queue.get_job_ids()
    for job in [job for order, job in rq_jobs.items() if order in open_orders]:
        if job.id in taken or job.get_status() in ("started", "failed"):
            queue.intermediate_queue.remove(job.id)
            queue.enqueue_job(job)


has_retried = program != "rq"
shipped_at = time.monotonic()
while not ending.is_set() or (open_orders and time.monotonic() - shipped_at < PATIENCE_S):
    if not ending.is_set():
        take_next()
    if poll() or not ending.is_set():
        shipped_at = time.monotonic()
    if not has_retried and time.monotonic() - shipped_at > RETRY_S and queue.is_empty():
        retry_interrupted()
        has_retried = True
    time.sleep(0.05)
with open(SHIPPED_FILE, encoding="utf-8") as shipped:
    times = Counter(shipped.read().split())
lost = [f"{order} was shipped, its result is lost" if str(order) in times else order for order in open_orders]
print_result(lost, [order for order, number in times.items() if number > 1])
