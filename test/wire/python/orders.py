"""
A Dramatiq application that ships orders. `dramatiq orders` runs its workers. Run directly, it enqueues orders until
stdin ends and prints the number of each.
"""

import os
import sys
import time
from itertools import count
from threading import Event, Thread

import dramatiq
from dramatiq.brokers.redis import RedisBroker
from dramatiq.errors import Retry
from dramatiq.middleware import CurrentMessage
from redis.cluster import RedisCluster

from shop import HOST, OPTIONS, PASSWORD, PORT, USER

PRODUCERS = 4

client = RedisCluster(host=HOST, port=int(PORT), username=USER, password=PASSWORD, **OPTIONS)
broker = RedisBroker(
    client=client,
    # The hash tag puts all keys in one slot.
    namespace="{shop}",
    heartbeat_timeout=int(os.environ["HEARTBEAT_TIMEOUT_MS"]),
    # Requeue the messages of dead workers on every command, not on one in a thousand.
    maintenance_chance=1_000_000,
)
broker.add_middleware(CurrentMessage())
dramatiq.set_broker(broker)


@dramatiq.actor
def ship(order: int) -> None:
    if order % 5 == 0 and "retries" not in CurrentMessage.get_current_message().options:
        raise Retry("no lorry", delay=50)
    with open(os.environ["SHIPPED_FILE"], "a", encoding="utf-8") as shipped:
        shipped.write(f"{order}\n")


def take(orders: "count[int]", end: Event) -> None:
    while not end.is_set():
        order = next(orders)
        ship.send_with_options(args=(order,), delay=100 if order % 5 == 1 else None)
        sys.stdout.write(f"{order}\n")
        sys.stdout.flush()
        time.sleep(0.01)


if __name__ == "__main__":
    orders, end = count(), Event()
    producers = [Thread(target=take, args=(orders, end)) for _ in range(PRODUCERS)]
    for producer in producers:
        producer.start()
    sys.stdin.read()
    end.set()
