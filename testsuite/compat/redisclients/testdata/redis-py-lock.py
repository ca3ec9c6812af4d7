"""Acquires, extends and releases redis-py's Lock. The arguments are the ports of the nodes."""

import sys
from concurrent.futures import ThreadPoolExecutor

import redis

# Longer than the test, so that no lock expires because the machine is busy.
DAY = 86400
TIMES = 5

clients = [
    redis.Redis("127.0.0.1", int(port), socket_timeout=None, socket_connect_timeout=None)
    for port in sys.argv[1:] * 2
]

lock = clients[0].lock("lock", timeout=DAY)
assert lock.acquire(blocking=False)
assert not clients[1].lock("lock", timeout=DAY).acquire(blocking=False)
assert lock.extend(DAY)
assert abs(clients[2].ttl("lock") - 2 * DAY) < 3600
assert lock.reacquire()
assert abs(clients[2].ttl("lock") - DAY) < 3600
lock.release()
assert not clients[1].lock("lock").locked()


def increment(client: redis.Redis) -> None:
    for _ in range(TIMES):
        with client.lock("lock", timeout=DAY, sleep=0.02):
            assert client.incr("holders") == 1
            client.set("counter", int(client.get("counter") or 0) + 1)
            client.decr("holders")


with ThreadPoolExecutor(len(clients)) as pool:
    list(pool.map(increment, clients))
assert int(clients[0].get("counter")) == len(clients) * TIMES
