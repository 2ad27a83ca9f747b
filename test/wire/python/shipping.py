"""The task that RQ and Celery workers run: it records an order as shipped."""

import os

#: Has a line for each order that was shipped.
SHIPPED_FILE = os.environ["SHIPPED_FILE"]


def ship(order: int) -> int:
    with open(SHIPPED_FILE, "a", encoding="utf-8") as shipped:
        shipped.write(f"{order}\n")
    return order
