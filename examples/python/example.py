"""A tour of Holdfast's gRPC service. Usage: python3 example.py [ADDRESS]"""

import os
import sys
import threading
from collections.abc import Iterator
from contextlib import contextmanager, suppress
from pathlib import Path

import grpc
import holdfast_pb2 as pb
from holdfast_pb2_grpc import StoreStub


def connect(address: str) -> StoreStub:
    """Connects with TLS and a token if CA_FILE and TOKEN are set."""
    if "CA_FILE" not in os.environ:
        return StoreStub(grpc.insecure_channel(address))
    tls = grpc.ssl_channel_credentials(Path(os.environ["CA_FILE"]).read_bytes())
    token = grpc.access_token_call_credentials(os.environ["TOKEN"])
    return StoreStub(grpc.secure_channel(address, grpc.composite_channel_credentials(tls, token)))


def not_applied(error: grpc.RpcError) -> bool:
    """Reports whether a failed call has certainly changed nothing."""
    return ("holdfast-outcome", "not-applied") in (error.trailing_metadata() or ())


def transfer(store: StoreStub, source: bytes, target: bytes, amount: int) -> None:
    """Moves an amount between two keys, and starts over if the source changes meanwhile."""
    while True:
        balance = store.Get(pb.GetRequest(key=source))
        if int(balance.value or 0) < amount:
            raise ValueError("insufficient funds")
        txn = pb.TxnRequest(
            conditions=[pb.Condition(key=source, version=balance.version)],
            operations=[
                pb.Operation(increment=pb.IncrementRequest(key=source, delta=-amount)),
                pb.Operation(increment=pb.IncrementRequest(key=target, delta=amount)),
            ],
        )
        if store.Txn(txn).succeeded:
            return


@contextmanager
def new_lease(store: StoreStub, seconds: int) -> Iterator[str]:
    """Keeps a lease alive during a with statement, and then revokes it."""
    lease = store.GrantLease(pb.GrantLeaseRequest(ttl_ms=seconds * 1000)).lease
    done = threading.Event()

    def keep_alive() -> None:
        while not done.wait(seconds / 3):
            with suppress(grpc.RpcError):  # If the lease is lost, the lock's guard fails.
                store.KeepAlive(pb.KeepAliveRequest(lease=lease), timeout=seconds / 3)

    threading.Thread(target=keep_alive, daemon=True).start()
    try:
        yield lease
    finally:
        done.set()
        store.RevokeLease(pb.RevokeLeaseRequest(lease=lease))


def main() -> None:
    store = connect(sys.argv[1] if len(sys.argv) > 1 else "127.0.0.1:7001")
    store.DeleteRange(pb.DeleteRangeRequest(prefix=b"demo/"))

    store.Put(pb.PutRequest(key=b"demo/account/ann", value=b"100"))
    transfer(store, b"demo/account/ann", b"demo/account/bob", 30)
    for entry in store.List(pb.ListRequest(prefix=b"demo/account/")).entries:
        print(entry.key.decode(), entry.value.decode())

    store.Put(pb.PutRequest(key=b"demo/code", value=b"secret", ttl_ms=3_600_000))
    print("expires:", store.GetTTL(pb.GetTTLRequest(key=b"demo/code")).ttl_ms > 0)
    try:
        store.Increment(pb.IncrementRequest(key=b"demo/code", delta=1))
    except grpc.RpcError as error:
        print(error.code().name, "not applied" if not_applied(error) else "outcome unknown")

    with new_lease(store, seconds=60) as lease:
        lock = store.Lock(pb.LockRequest(name="demo/report", lease=lease, wait_ms=120_000))
        if not lock.acquired:
            sys.exit("another client still holds the lock")
        write = pb.Operation(put=pb.PutRequest(key=b"demo/report", value=b"done"))
        guarded = store.Txn(pb.TxnRequest(conditions=[lock.guard], operations=[write]))
        print("written under the lock:", guarded.succeeded)

    for response in store.Watch(pb.WatchRequest(keys=[b"demo/report"], initial_state=True)):
        for event in response.events:
            if event.kind == pb.Event.PUT:
                print("watched:", event.key.decode(), event.value.decode())
        if response.synced:
            break  # Keep reading to receive later changes.


if __name__ == "__main__":
    main()
