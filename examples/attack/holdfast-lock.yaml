# Holdfast's implementation of etcd's Lock service. Faults let leases expire, so the resource checks
# fencing tokens, as in etcd-mutex-control.yaml.
nodes: 3
ports: [etcd, peer]
start: >
  holdfast server --id {id} --peers {each "{id}={peer}"} --data {dir}/data
  --new --partitions 2 --etcd-listen test={etcd}
client: {driver: etcd, ttl: 2s}
workload: lock
expect: fenced
faults:
  - {kind: kill, for: 1s}
  - {kind: pause, for: 2s}
  - {kind: partition, for: 3s}
  - {kind: power-loss, for: 1s}
  - {kind: pause-client, for: 5s}
for: 40s
clients: 6
rate: 40
