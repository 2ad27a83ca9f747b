"""A FastStream application that prints the key and the value of each event of the change capture `orders`."""

import asyncio
import os

from faststream import FastStream
from faststream.redis import RedisBroker, StreamSub

STREAM = "__changes__:orders:0"

broker = RedisBroker(f"redis://{os.environ['ADDRESS']}", logger=None)


@broker.subscriber(stream=StreamSub(STREAM, group="faststream", consumer="reader"))
# The first subscriber reads only new events. This one claims those whose delivery a failover or a crash interrupted.
@broker.subscriber(stream=StreamSub(STREAM, group="faststream", consumer="claimer", min_idle_time=5000))
async def on_change(op: str, key: str, value: str) -> None:
    print(op, key, value, flush=True)


asyncio.run(FastStream(broker, logger=None).run())
