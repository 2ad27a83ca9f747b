"""Defines the Celery application and its task."""

import os

import shipping
from celery import Celery

# Celery requires an explicit certificate verification mode.
URL = os.environ["REDIS_URL"] + "?ssl_cert_reqs=required"
app = Celery("shop", broker=URL, backend=URL)
ship = app.task(shipping.ship)
