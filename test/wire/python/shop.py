"""Reads the cluster's connection settings from environment variables."""

import os

from redis.backoff import ConstantBackoff
from redis.cluster import RedisCluster
from redis.exceptions import BusyLoadingError
from redis.retry import Retry

# The cluster client compares exact types, so it would not retry LOADING from a member that has just restarted.
RedisCluster.ERRORS_ALLOW_RETRY += (BusyLoadingError,)

HOST, PORT = os.environ["ADDRESS"].split(":")
USER = os.environ["USER_NAME"]
PASSWORD = os.environ["PASSWORD"]
#: redis-py options that keep retrying a request that a failover interrupted.
OPTIONS = {
    "ssl": True,
    "ssl_ca_certs": os.environ["CA_FILE"],
    "socket_timeout": 5,
    "retry": Retry(ConstantBackoff(0.05), 400),
}
