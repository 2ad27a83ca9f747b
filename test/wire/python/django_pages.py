"""
Serves pages with Django's cache and sessions until stdin ends. Prints the number of each served page, and finally the
pages that are missing from the cache or from their session.
"""

import os
import time

import django
from django.conf import settings
from ending import ending, print_result

settings.configure(
    CACHES={
        "default": {
            "BACKEND": "django_redis.cache.RedisCache",
            "LOCATION": os.environ["REDIS_URL"],
        }
    },
    SESSION_ENGINE="django.contrib.sessions.backends.cache",
)
django.setup()

from django.contrib.sessions.backends.cache import SessionStore  # noqa: E402
from django.core.cache import cache  # noqa: E402
from redis.exceptions import ConnectionError, TimeoutError  # noqa: E402


def serve(page: int) -> str:
    """Caches the page, counts a visit, creates a session and returns the session key."""
    cache.set(f"page-{page}", {"number": page}, timeout=600)
    cache.get_or_set("visits", 0, timeout=None)
    cache.incr("visits")
    session = SessionStore()
    session["basket"] = [page]
    session.save()
    return session.session_key


sessions = []
while not ending.is_set():
    try:
        sessions.append(serve(len(sessions)))
    except (ConnectionError, TimeoutError):
        # The user sees an error and retries.
        time.sleep(0.05)
    else:
        print(len(sessions), flush=True)
        time.sleep(0.05)
pages = cache.get_many([f"page-{page}" for page in range(len(sessions))])
lost = [
    page
    for page, session in enumerate(sessions)
    if pages.get(f"page-{page}") != {"number": page} or SessionStore(session).get("basket") != [page]
]
assert cache.get("visits") >= len(sessions)
assert cache.delete_pattern("page-*") >= len(sessions)
print_result(lost, [])
