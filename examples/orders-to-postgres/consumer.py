"""
Keeps the PostgreSQL table `orders` equal to the hashes `order:*` in Holdfast. Run one instance.

    python consumer.py redis://127.0.0.1:6379 postgresql:///shop

Events are acknowledged only after their SQL transaction has committed, so a crash can repeat events but cannot lose
them. The same transaction stores the ID of its last event, and repeated events are skipped.
"""

import json
import sys
import time

import psycopg
from psycopg.types.json import Jsonb
from redis import RedisCluster, RedisError, ResponseError
from redis.exceptions import RedisClusterException

STREAM = "__changes__:orders:0"
GROUP = "postgres"
# Pending events belong to a consumer name, so the name must stay the same after a restart.
CONSUMER = "consumer-1"
BATCH_EVENTS = 200

SCHEMA = """
CREATE TABLE IF NOT EXISTS orders (key text PRIMARY KEY, fields jsonb NOT NULL, epoch bigint NOT NULL);
CREATE TABLE IF NOT EXISTS orders_feed (epoch bigint NOT NULL, sequence bigint NOT NULL, state text NOT NULL);
INSERT INTO orders_feed SELECT 0, 0, 'new' WHERE NOT EXISTS (SELECT FROM orders_feed);
"""
UPSERT = """
INSERT INTO orders VALUES (%s, %s, %s) ON CONFLICT (key) DO UPDATE SET fields = excluded.fields, epoch = excluded.epoch
"""
NOTICES = {
    "start": "the table may be incomplete; run `holdfast capture backfill URL orders`",
    "gap": "changes are missing; a new epoch begins when the capture resumes",
    "synced": "the table is complete",
}

Event = dict[str, str]
Batch = list[tuple[str, Event]]


def read_batch(client: RedisCluster) -> Batch:
    """Returns the oldest unacknowledged events. The batch never ends within a Holdfast transaction."""
    batch: Batch = []
    while not batch or batch[-1][1]["last"] != "1":
        after = batch[-1][0] if batch else "0"
        [(_, pending)] = client.xreadgroup(GROUP, CONSUMER, {STREAM: after}, count=BATCH_EVENTS)
        batch += pending
        if not pending:
            # This makes new events pending, and the next iteration reads them. Using this reply instead could skip
            # events, because redis-py silently repeats a command whose reply was lost.
            client.xreadgroup(GROUP, CONSUMER, {STREAM: ">"}, count=BATCH_EVENTS, block=2000)
    return batch


def order_of(client: RedisCluster, event: Event) -> dict[str, str]:
    """Returns the fields of the order after the event, or no fields if the key is not an order anymore."""
    if event["op"] not in ("set", "read") or event["type"] != "hash":
        return {}
    if "omitted" not in event and "encoding" not in event:
        return json.loads(event["value"])
    # The value is too large for an event, or is not UTF-8. If it has changed since, a later event follows.
    try:
        return client.hgetall(event["key"])
    except ResponseError as error:
        if "WRONGTYPE" not in str(error):
            raise
        return {}


def storable(text: str) -> str:
    """Replaces the one character that PostgreSQL rejects."""
    return text.replace("\0", "\ufffd")


def apply(client: RedisCluster, database: psycopg.Connection, epoch: int, event: Event) -> None:
    op, key = event["op"], storable(event["key"])
    if event["db"] != "0":
        return
    if op in NOTICES:
        if op == "synced":
            # Every existing order has had an event in this epoch, so the other rows are stale.
            database.execute("DELETE FROM orders WHERE epoch <> %s", [epoch])
        database.execute("UPDATE orders_feed SET state = %s", [op])
        print(f"{op} ({event['reason']}): {NOTICES[op]}", flush=True)
    elif order := order_of(client, event):
        fields = {storable(name): storable(value) for name, value in order.items()}
        database.execute(UPSERT, [key, Jsonb(fields), epoch])
    else:
        database.execute("DELETE FROM orders WHERE key = %s", [key])


def consume(client: RedisCluster, database: psycopg.Connection) -> None:
    database.execute(SCHEMA)
    while True:
        batch = read_batch(client)
        with database.transaction():
            applied = database.execute("SELECT epoch, sequence FROM orders_feed FOR UPDATE").fetchone()
            for event_id, event in batch:
                epoch, sequence = map(int, event_id.split("-"))
                if (epoch, sequence) > applied:
                    apply(client, database, epoch, event)
                    applied = (epoch, sequence)
            database.execute("UPDATE orders_feed SET epoch = %s, sequence = %s", applied)
        client.xack(STREAM, GROUP, *(event_id for event_id, _ in batch))


def main(holdfast_url: str, postgres_url: str) -> None:
    options = {"protocol": 2, "decode_responses": True, "encoding_errors": "replace"}
    while True:
        try:
            with (
                RedisCluster.from_url(holdfast_url, socket_connect_timeout=2, socket_timeout=5, **options) as client,
                psycopg.connect(postgres_url, autocommit=True, connect_timeout=5) as database,
            ):
                consume(client, database)
        except (RedisError, RedisClusterException, psycopg.OperationalError) as error:
            print(f"retrying after an error: {error}", file=sys.stderr)
            time.sleep(1)


if __name__ == "__main__":
    main(*sys.argv[1:])
