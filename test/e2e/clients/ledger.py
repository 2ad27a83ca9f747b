"""Writes keys and reads them back with redis-py, as ledger.mjs does. Each worker has its own client and thread.

PLAIN=1 selects a client without cluster support, which uses its own database."""

import json
import os
import sys
import threading
import time

from redis import Redis
from redis.backoff import NoBackoff
from redis.cluster import RedisCluster
from redis.retry import Retry

PREFIX = os.environ.get("PREFIX", "py")
WORKERS = int(os.environ.get("WORKERS", "3"))
PACE = int(os.environ.get("PACE_MS", "10")) / 1000
CA = os.environ.get("CA", "/ca/ca.crt")
PLAIN = os.environ.get("PLAIN") == "1"

stopping = threading.Event()
output = threading.Lock()
acknowledged = {}


def now():
    return time.monotonic() * 1000


def print_line(line):
    with output:
        sys.stdout.write(json.dumps(line) + "\n")


def connect():
    tls = {"ssl": True, "ssl_cert_reqs": "required", "ssl_ca_certs": CA} if CA else {}
    Client, form = (Redis, {"db": 3}) if PLAIN else (RedisCluster, {"cluster_error_retry_attempts": 0})
    while True:
        try:
            return Client(
                host=os.environ["HOST"],
                port=int(os.environ.get("PORT", "6379")),
                username=os.environ.get("REDIS_USER"),
                password=os.environ.get("PASSWORD"),
                decode_responses=True,
                socket_timeout=2,
                socket_connect_timeout=2,
                retry=Retry(NoBackoff(), 0),
                **form,
                **tls,
            )
        except Exception:
            if stopping.is_set():
                raise
            time.sleep(0.1)


def write(client, key, value):
    start = now()
    try:
        client.set(key, str(value))
    except Exception as error:
        print_line({"op": "write", "key": key, "value": value, "startMs": start, "ackMs": None, "error": str(error)[:200]})
        return False
    print_line({"op": "write", "key": key, "value": value, "startMs": start, "ackMs": now()})
    acknowledged[key] = value
    return True


def read(client, key, final=False):
    start = now()
    try:
        value = client.get(key)
    except Exception:
        return not final
    print_line({"op": "read", "key": key, "value": int(value or 0), "startMs": start, "endMs": now(), "final": final})
    return True


def work(worker):
    client = connect()
    tag = f"{PREFIX}{{{worker}}}"
    register, value, turn = 0, 0, 0
    while not stopping.is_set():
        is_register = turn % 4 == 0
        if is_register:
            value += 1
            key = f"{tag}:r{register}"
            done = write(client, key, value)
            if done:
                read(client, key)
            else:
                register, value = register + 1, 0
        else:
            done = write(client, f"{tag}:{turn}", 1)
        turn += 1
        time.sleep(PACE if done else 0.05)


def main():
    threads = [threading.Thread(target=work, args=(worker,)) for worker in range(WORKERS)]
    for thread in threads:
        thread.start()
    sys.stdin.readline()
    stopping.set()
    for thread in threads:
        thread.join()
    client = connect_again()
    missing = set(acknowledged)
    for _ in range(300):
        missing = {key for key in missing if not read(client, key, True)}
        if not missing:
            break
        time.sleep(0.2)
    print_line({"op": "end", "unread": len(missing)})


def connect_again():
    for _ in range(300):
        try:
            return connect()
        except Exception:
            time.sleep(0.2)
    raise SystemExit("cannot connect")


main()
