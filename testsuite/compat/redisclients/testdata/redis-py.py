"""Does what users of redis-py do first. The first argument is the server's port."""

import sys
import time

import redis


def check(r: redis.Redis) -> None:
    r.delete("visits", "gone", "none")
    assert r.set("user1", "john")
    assert r.get("user1") == "john"
    assert r.get("none") is None
    assert r.incr("visits") == 1

    assert r.set("gone", "soon", px=100)
    while r.get("gone") is not None:
        time.sleep(0.1)

    with r.pipeline(transaction=False) as p:
        for i in range(100):
            p.set(f"key{i}", i)
            p.incr(f"key{i}")
        assert p.execute()[-1] == 100

    with r.pipeline() as p:  # MULTI and EXEC
        assert p.incr("visits").get("user1").execute() == [2, "john"]

    with r.pipeline() as p:
        p.watch("visits")
        visits = p.get("visits")
        r.incr("visits")
        p.multi()
        p.set("visits", visits)
        try:
            p.execute()
            raise AssertionError("a transaction changed what another client had changed")
        except redis.WatchError:
            pass

    assert len(set(r.scan_iter("key*"))) == 100

    try:
        r.lpush("jobs", 1)
        raise AssertionError("LPUSH succeeded")
    except redis.ResponseError as e:
        assert "unknown command" in str(e), e


for protocol in ({}, {"protocol": 2}, {"protocol": 3}):
    # The machine may be busy, so nothing has a time limit.
    with redis.Redis(port=int(sys.argv[1]), decode_responses=True, socket_timeout=None, **protocol) as client:
        check(client)
