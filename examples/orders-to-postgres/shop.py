"""
Places, pays and cancels random orders until you stop it. Each order is a hash. An unpaid order expires.

    python shop.py redis://127.0.0.1:6379
"""

import random
import sys
import time
import uuid

from redis import RedisCluster, RedisError
from redis.exceptions import RedisClusterException

PAYMENT_SECONDS = 5


def serve_customer(client: RedisCluster) -> str:
    key = f"order:{uuid.uuid4().hex[:12]}"
    order = {"customer": random.choice(["Ada", "Grace", "Linus"]), "cents": random.randrange(100, 10_000)}
    with client.pipeline(transaction=True) as place:
        place.hset(key, mapping={**order, "status": "unpaid"}).expire(key, PAYMENT_SECONDS).execute()

    outcome = random.choice(["paid", "paid", "canceled", "unpaid"])
    if outcome == "paid":
        with client.pipeline(transaction=True) as pay:
            pay.hset(key, mapping={**order, "status": "paid"}).persist(key).execute()
    elif outcome == "canceled":
        client.delete(key)
    return f"{key} {outcome}"


def main(url: str) -> None:
    while True:
        try:
            with RedisCluster.from_url(url, socket_connect_timeout=2, socket_timeout=5) as client:
                while True:
                    print(serve_customer(client), flush=True)
                    time.sleep(0.05)
        except (RedisError, RedisClusterException) as error:
            print(f"retrying after an error: {error}", file=sys.stderr)
            time.sleep(1)


if __name__ == "__main__":
    main(*sys.argv[1:])
