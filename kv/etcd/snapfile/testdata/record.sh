#!/bin/bash
# record.sh ETCD PORT saves a snapshot of the given etcd program, and what etcd serves from it.
# It needs etcdctl, and PORT and PORT+1 on the loopback address.
set -eu
cd "$(dirname "$0")"
name=etcd-$("$1" --version | sed -n 's/^etcd Version: //p')
dir=$(mktemp -d)
peer=http://127.0.0.1:$(($2 + 1))
export ETCDCTL_ENDPOINTS=http://127.0.0.1:$2
"$1" --data-dir "$dir/data" --listen-client-urls "$ETCDCTL_ENDPOINTS" --advertise-client-urls "$ETCDCTL_ENDPOINTS" \
	--listen-peer-urls "$peer" --initial-advertise-peer-urls "$peer" --initial-cluster "default=$peer" 2>"$dir/log" &
trap 'kill $!; wait; rm -r "$dir"' EXIT

etcdctl --command-timeout 30s put changed 1
etcdctl put compacted 1
etcdctl del compacted
etcdctl put changed 2
etcdctl compact --physical 5
for i in 1 2 3 4 5 6; do printf '%03000d' "$i" | etcdctl put large; done
etcdctl put large 7
etcdctl put recreated 1
etcdctl del recreated
printf '\377\0' | etcdctl put recreated
etcdctl put deleted 1
etcdctl del deleted
etcdctl put leased '' --lease "$(etcdctl lease grant 3600 | cut -d' ' -f2)"
etcdctl put last 1
printf '\nput z 1\ndel last\nput a 1\n\n\n' | etcdctl txn

etcdctl snapshot save "$dir/db"
gzip -9n <"$dir/db" >"$name.db.gz"
etcdctl get --prefix '' -w json >"$name.json"
