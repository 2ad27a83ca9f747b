"""Defines the Celery application and its task."""

import os

import shipping
from celery import Celery

# Celery requires an explicit certificate verification mode.
URL = os.environ["REDIS_URL"] + "?ssl_cert_reqs=required"
app = Celery("shop", broker=URL, backend=URL)
# A producer only writes to its result subscription, so it notices a deleted pod by this timeout. The default is 120 s.
app.conf.redis_socket_timeout = 10
# The broker's connections have no timeout by default, so a worker could wait forever for a reply from a deleted pod.
app.conf.broker_transport_options = {"socket_timeout": 10, "socket_connect_timeout": 5, "health_check_interval": 5}
# A worker reads a task's state before it stores the result, and by default gives up if that read fails.
app.conf.result_backend_always_retry = True
ship = app.task(shipping.ship)
