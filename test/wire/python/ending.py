"""Shared code for test applications that run until stdin delivers a line or ends, and then print their result."""

import json
import sys
from threading import Event, Thread

ending = Event()


def listen() -> None:
    sys.stdin.readline()
    ending.set()


Thread(target=listen, daemon=True).start()


def print_result(lost: list, twice: list) -> None:
    """Prints the result, which must be the last line of output."""
    print(json.dumps({"lost": lost, "twice": twice}), flush=True)
