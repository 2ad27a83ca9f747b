"""Connects to the cluster in this folder with redis-py. Run it in a pod like the one in 4-app.yaml."""

import os

from redis.cluster import RedisCluster

client = RedisCluster(
    host=os.environ.get("HOST", "my-memorydb-cluster"),
    port=6379,
    username="app-user",
    password=os.environ["PASSWORD"],
    ssl=True,
    ssl_cert_reqs="required",
    ssl_ca_certs="/ca/ca.crt",
    decode_responses=True,
    # A frozen node does not close its connections. Without timeouts, clients wait for the TCP timeout.
    socket_connect_timeout=2,
    socket_timeout=2,
)

client.set("greeting", "hello")
print(client.get("greeting"))

client.hset("account:1", mapping={"name": "Ada", "plan": "free"})
print(client.hgetall("account:1"))
