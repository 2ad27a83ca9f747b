"""
Runs typical redis-py workloads concurrently until a line arrives on stdin: a job queue, a stream with consumer groups,
Pub/Sub, and a client-side cache with server-assisted invalidation.

Prints a line each time every client has made progress, and finally a result that lists any violations. The library's
retries are disabled, because a failed command may still have taken effect.
"""

import itertools
import json
import os
import sys
import threading
import time
import traceback
from bisect import bisect_right
from collections import Counter, defaultdict

from redis import Redis
from redis.backoff import NoBackoff
from redis.cluster import RedisCluster
from redis.exceptions import RedisClusterException, RedisError
from redis.retry import Retry

SETTINGS = {
    "username": os.environ["REDIS_USER"],
    "password": os.environ["PASSWORD"],
    "decode_responses": True,
    "socket_timeout": 5,
    "socket_connect_timeout": 2,
    "retry": Retry(NoBackoff(), 0),
    "ssl": True,
    "ssl_cert_reqs": "required",
    "ssl_ca_certs": os.environ.get("CA", "/ca/ca.crt"),
}
FAILURES = (RedisError, RedisClusterException)
PACE = 0.05

cluster = RedisCluster(host=os.environ["HOST"], port=int(os.environ.get("PORT", "6379")), **SETTINGS)
# Producers stop first. Consumers stop once they have received nothing for a short time.
ending = threading.Event()
produced = threading.Event()


def connect(node, **more):
    return Redis(host=node.host, port=node.port, **SETTINGS, **more)


def tried(ask):
    """Returns the reply, or None if the request failed."""
    try:
        return ask()
    except FAILURES:
        time.sleep(PACE)
        return None


def until_the_end():
    for n in itertools.count():
        if ending.is_set():
            return
        yield n
        time.sleep(PACE)


def twice(things):
    return [thing for thing, count in Counter(things).items() if count > 1]


def print_line(line):
    print(json.dumps(line), flush=True)


class Rounds:
    """Prints a line after each round, in which every client has made progress."""

    def __init__(self):
        self.lock = threading.Lock()
        self.all_names = set()
        self.late = set()

    def expect(self, names):
        self.all_names.update(names)
        self.late.update(names)

    def got_on(self, name):
        with self.lock:
            self.late.discard(name)
            if not self.late:
                self.late = set(self.all_names)
                print_line({"primary": cluster.get_node_from_key(Queue.KEY).name})


rounds = Rounds()


class Queue:
    """Workers move jobs to lists of their own."""

    KEY = "{shop}jobs"
    WORKERS = ["{shop}worker 1", "{shop}worker 2", "{shop}worker 3"]

    def __init__(self):
        self.added = []
        self.taken = []
        self.producers = [lambda: self.add("a"), lambda: self.add("b")]
        self.consumers = [lambda own=own: self.work(own) for own in self.WORKERS]
        rounds.expect(self.WORKERS)

    def add(self, name):
        for n in until_the_end():
            job = f"{name}{n}"
            if tried(lambda: cluster.rpush(self.KEY, job)) is not None:
                self.added.append(job)

    def work(self, own):
        job = None
        while job is not None or not produced.is_set():
            job = tried(lambda: cluster.blmove(self.KEY, own, 1))
            if job is not None:
                self.taken.append(job)
                rounds.got_on(own)

    def outcome(self):
        kept = [job for key in [self.KEY, *self.WORKERS] for job in cluster.lrange(key, 0, -1)]
        return {
            "added": len(self.added),
            "lost": sorted({*self.added, *self.taken} - {*kept}),
            "twice": twice(kept) + twice(self.taken),
        }


class News:
    """Runs a publisher on each primary and a subscriber on each member."""

    CHANNEL = "news"

    def __init__(self):
        publishers, subscribers = cluster.get_primaries(), cluster.get_nodes()
        self.sent = defaultdict(list)
        self.delivered = defaultdict(list)
        # Publishers whose connection broke, and whose messages may therefore be lost.
        self.broken = set()
        # The messages of each publisher on each connection of a subscriber, by the number of its earlier breaks.
        self.breaks = defaultdict(int)
        self.runs = defaultdict(list)
        self.pairs = [(publisher.name, subscriber.name) for publisher in publishers for subscriber in subscribers]
        self.producers = [lambda node=node: self.publish(node) for node in publishers]
        self.consumers = [lambda node=node, news=self.subscribe(node): self.receive_messages(node, news) for node in subscribers]
        rounds.expect(self.pairs)

    def publish(self, node):
        # A connection pool would replace a closed connection without an error.
        client = connect(node, single_connection_client=True)
        for n in until_the_end():
            if tried(lambda: client.publish(self.CHANNEL, f"{node.name} {n}")) is None:
                self.broken.add(node.name)
            else:
                self.sent[node.name].append(n)

    def subscribe(self, node):
        news = connect(node).pubsub()
        news.subscribe(self.CHANNEL)
        assert news.get_message(timeout=5)["type"] == "subscribe"
        return news

    def receive_messages(self, node, news):
        message = None
        while message is not None or not produced.is_set():
            try:
                message = news.get_message(timeout=1)
            except FAILURES:
                # The library resubscribes as soon as it reconnects.
                self.breaks[node.name] += 1
                time.sleep(PACE)
                continue
            if message is not None and message["type"] == "message":
                publisher, n = message["data"].split(" ")
                self.delivered[publisher, node.name].append(int(n))
                self.runs[publisher, node.name, self.breaks[node.name]].append(int(n))
                rounds.got_on((publisher, node.name))

    def outcome(self):
        whole = {key: run for key, run in self.runs.items() if key[0] not in self.broken}
        missed = []
        for (publisher, subscriber, breaks), run in whole.items():
            # A connection gets every message from its first one until it breaks.
            first = min(run) if breaks > 0 else 0
            last = max(run) if breaks < self.breaks[subscriber] else float("inf")
            due = {n for n in self.sent[publisher] if first <= n <= last}
            missed.append((publisher, subscriber, sorted(due - {*run})))
        return {
            "sent": sum(map(len, self.sent.values())),
            "whole": len(whole),
            "missed": [one for one in missed if one[2]],
            "disordered": [pair for pair in self.pairs if self.delivered[pair] != sorted({*self.delivered[pair]})],
        }


class Orders:
    """Two groups read a stream. Workers periodically die with unacknowledged entries, which others claim."""

    KEY = "{shop}orders"
    GROUPS = ["billing", "mail"]
    IDLE_MS = 500

    def __init__(self):
        self.added = []
        self.taken_over = 0
        # For each group, the time at which each entry's XACK reply arrived.
        self.done = {group: {} for group in self.GROUPS}
        self.again = []
        for group in self.GROUPS:
            cluster.xgroup_create(self.KEY, group, "0", mkstream=True)
        workers = [(group, name) for group in self.GROUPS for name in ("x", "y")]
        self.producers = [self.add]
        self.consumers = [lambda worker=worker: self.work(*worker) for worker in workers]
        rounds.expect(workers)

    def add(self):
        for n in until_the_end():
            entry = tried(lambda: cluster.xadd(self.KEY, {"order": n}))
            if entry is not None:
                self.added.append(entry)

    def work(self, group, name):
        entries = []
        for turn in itertools.count():
            if produced.is_set() and not entries:
                return
            consumer = f"{name}{turn // 5}"
            entries = self.take(group, consumer) + self.take_over(group, consumer)
            if turn % 5 == 4:
                continue  # The worker dies. Its successor has another name.
            for entry in entries:
                while tried(lambda: cluster.xack(self.KEY, group, entry)) is None:
                    pass
                self.done[group].setdefault(entry, time.monotonic())
                rounds.got_on((group, name))

    def take(self, group, consumer):
        asked = time.monotonic()
        streams = tried(lambda: cluster.xreadgroup(group, consumer, {self.KEY: ">"}, count=5, block=1000))
        return self.given(group, asked, streams[0][1] if streams else [])

    def take_over(self, group, consumer):
        asked = time.monotonic()
        claimed = tried(lambda: cluster.xautoclaim(self.KEY, group, consumer, self.IDLE_MS))
        entries = self.given(group, asked, claimed[1] if claimed else [])
        self.taken_over += len(entries)
        return entries

    def given(self, group, asked, entries):
        ids = [entry for entry, _ in entries]
        self.again += [entry for entry in ids if self.done[group].get(entry, asked) < asked]
        return ids

    def outcome(self):
        return {
            "added": len(self.added),
            "takenOver": self.taken_over,
            "undone": [(group, entry) for group, done in self.done.items() for entry in {*self.added} - {*done}],
            "pending": [group for group in self.GROUPS if cluster.xpending(self.KEY, group)["pending"] > 0],
            "again": self.again,
        }


class Prices:
    """A reader caches a value until the member invalidates it."""

    KEY = "{shop}price"

    def __init__(self):
        # The numbers that were written, and the time at which each write was acknowledged.
        self.written = []
        self.times = []
        self.remembered = 0
        # The longest time for which an older number was returned after an acknowledgment.
        self.behind = 0
        self.client = None
        self.values = {}
        self.producers = [self.write, self.read]
        self.consumers = []
        rounds.expect(["reader"])

    def write(self):
        for n in until_the_end():
            if tried(lambda: cluster.set(self.KEY, n)) is not None:
                self.times.append(time.monotonic())
                self.written.append(n)

    def read(self):
        while not ending.is_set():
            now = time.monotonic()
            value = tried(self.get)
            if value is not None:
                newer = bisect_right(self.written, int(value))
                if newer < len(self.written):
                    self.behind = max(self.behind, now - self.times[newer])
                rounds.got_on("reader")
            time.sleep(0.002)

    def get(self):
        try:
            if self.client is None:
                self.track()
            while self.news.get_message() is not None:
                self.values.clear()
            if self.KEY in self.values:
                self.remembered += 1
            else:
                self.values[self.KEY] = self.client.get(self.KEY)
            return self.values[self.KEY]
        except FAILURES:
            # Invalidation messages can no longer arrive.
            self.client = None
            self.values.clear()
            raise

    def track(self):
        """One connection receives the invalidations for the keys that the other one reads."""
        node = cluster.get_node_from_key(self.KEY)
        self.news = connect(node, protocol=2).pubsub()
        self.news.execute_command("CLIENT", "ID")
        listener_id = self.news.parse_response()
        self.news.subscribe("__redis__:invalidate")
        client = connect(node, single_connection_client=True)
        client.client_tracking_on(clientid=listener_id)
        self.client = client

    def outcome(self):
        return {"written": len(self.written), "remembered": self.remembered, "behindMs": round(self.behind * 1000)}


def run(work):
    try:
        work()
    except BaseException:
        traceback.print_exc()
        os._exit(1)


def start(works):
    threads = [threading.Thread(target=run, args=(work,)) for work in works]
    for thread in threads:
        thread.start()
    return threads


def main():
    parts = {"queue": Queue(), "news": News(), "stream": Orders(), "cache": Prices()}
    consumers = start(work for part in parts.values() for work in part.consumers)
    producers = start(work for part in parts.values() for work in part.producers)
    sys.stdin.readline()
    late = [str(name) for name in rounds.late]
    ending.set()
    for thread in producers:
        thread.join()
    produced.set()
    for thread in consumers:
        thread.join()
    print_line({"late": late, **{name: part.outcome() for name, part in parts.items()}})


main()
