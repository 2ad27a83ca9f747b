"""Runs pipelines, blocking commands and subscribers with redis-py. See jobs.mjs for the workload and output."""

import itertools
import json
import os
import sys
import threading
import time

from redis import Redis
from redis.backoff import NoBackoff
from redis.cluster import RedisCluster
from redis.exceptions import MovedError
from redis.retry import Retry

SETTINGS = {
    "username": os.environ.get("REDIS_USER"),
    "password": os.environ.get("PASSWORD"),
    "decode_responses": True,
    "socket_timeout": 4,
    "socket_connect_timeout": 2,
    "ssl": True,
    "ssl_cert_reqs": "required",
    "ssl_ca_certs": os.environ.get("CA", "/ca/ca.crt"),
}
TAGS = "abcd"
PACE = 0.1
SILENT = 3

client = RedisCluster(host=os.environ["HOST"], port=int(os.environ.get("PORT", "6379")), **SETTINGS)
ending = threading.Event()


class Lane:
    def __init__(self, tag):
        self.key = f"{os.environ['PREFIX']}{{{tag}}}"
        self.seen = {"added": [], "taken": [], "published": [], "subscriptions": [], "errors": []}
        steps = [self.add, self.take, self.publish, self.listen]
        self.threads = [threading.Thread(target=self.repeat, args=(step,), daemon=True) for step in steps]
        for thread in self.threads:
            thread.start()

    def repeat(self, step):
        for n in itertools.takewhile(lambda _: not ending.is_set(), itertools.count()):
            try:
                step(n)
            except Exception as error:
                self.seen["errors"].append(f"{type(error).__name__}: {error}")
                time.sleep(PACE)

    def add(self, n):
        jobs = [f"{n}a", f"{n}b", f"{n}c"]
        pipeline = client.pipeline()
        for job in jobs:
            pipeline.rpush(self.key, job)
        pipeline.execute()
        self.seen["added"] += jobs
        time.sleep(3 * PACE)

    def take(self, _):
        job = client.blmove(self.key, f"{self.key}done", 1)
        if job is not None:
            self.seen["taken"].append(job)

    def publish(self, n):
        client.spublish(self.key, n)
        self.seen["published"].append(n)
        time.sleep(PACE)

    def listen(self, _):
        """Subscribes on the slot's primary until it ends the subscription or messages stop arriving."""
        node = client.get_node_from_key(self.key)
        delivered = []
        self.seen["subscriptions"].append(delivered)
        member = Redis(host=node.host, port=node.port, retry=Retry(NoBackoff(), 0), **SETTINGS)
        with member, member.pubsub() as news:
            try:
                news.ssubscribe(self.key)
                while not ending.is_set():
                    message = news.get_message(timeout=SILENT)
                    if message is None or message["type"] == "sunsubscribe":
                        return
                    if message["type"] == "smessage":
                        delivered.append(int(message["data"]))
            except MovedError:
                time.sleep(PACE)

    def counts(self):
        return len(self.seen["added"]), len(self.seen["taken"]), sum(map(len, self.seen["subscriptions"]))

    def get_on(self):
        before, deadline = self.counts(), time.monotonic() + 60
        while not all(now > then for now, then in zip(self.counts(), before)):
            if time.monotonic() > deadline:
                raise SystemExit(f"{self.key} is stuck: {self.seen['errors'][-1:]}")
            time.sleep(PACE)

    def report(self):
        for thread in self.threads:
            thread.join()
        waiting, done = (client.lrange(key, 0, -1) for key in (self.key, f"{self.key}done"))
        return json.dumps({**self.seen, "waiting": waiting, "done": done})


def main():
    lanes = [Lane(tag) for tag in TAGS]
    for lane in lanes:
        lane.get_on()
    print("going", flush=True)
    sys.stdin.readline()
    for lane in lanes:
        lane.get_on()
    ending.set()
    for lane in lanes:
        print(lane.report())


main()
