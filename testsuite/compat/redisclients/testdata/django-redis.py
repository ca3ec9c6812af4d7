"""Uses Django's cache with django-redis. The arguments are the ports of the nodes."""

import sys
from concurrent.futures import ThreadPoolExecutor

from django.conf import settings
from django.core.cache import caches

DAY = 86400
nodes = sys.argv[1:]
settings.configure(
    CACHES={
        port: {
            "BACKEND": "django_redis.cache.RedisCache",
            "LOCATION": f"redis://127.0.0.1:{port}/0",
            "TIMEOUT": DAY,
            # The machine may be busy, so nothing times out.
            "OPTIONS": {"SOCKET_TIMEOUT": DAY, "SOCKET_CONNECT_TIMEOUT": DAY},
        }
        for port in nodes
    }
)
cache = caches[nodes[0]]


def increment(i: int) -> int:
    return int(caches[nodes[i % len(nodes)]].incr("visits"))


# If its script fails, django-redis silently falls back to GET and SET, and loses increments.
cache.set("visits", 0)
with ThreadPoolExecutor(20) as pool:
    assert sorted(pool.map(increment, range(400))) == list(range(1, 401))
assert cache.get("visits") == 400
assert abs(cache.ttl("visits") - DAY) < 3600

pages = {f"page{i}": {"number": i} for i in range(1500)}
# set_many is a transaction, which may change at most 128 keys.
for first in range(0, len(pages), 100):
    cache.set_many(dict(list(pages.items())[first : first + 100]))
assert cache.get_many(list(pages)) == pages
assert sorted(cache.keys("page*")) == sorted(pages)
assert cache.delete_pattern("page14*", itersize=1000) == 111
assert cache.get("page14") is None
assert cache.get("page2") == pages["page2"]
cache.clear()
assert cache.keys("*") == []
