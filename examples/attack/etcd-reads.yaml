# A member of etcd answers a serializable read from its own state. If a partition isolates the
# member, it returns values that the majority has already overwritten.
nodes: 3
ports: [client, peer]
start: >
  etcd --name n{id} --data-dir {dir}/data
  --listen-client-urls http://{client} --advertise-client-urls http://{client}
  --listen-peer-urls http://{peer} --initial-advertise-peer-urls http://{peer}
  --initial-cluster {each "n{id}=http://{peer}"}
client: {driver: etcd, reads: serializable}
workload: {name: register, invalid-writes: false} # See etcd-txn.yaml.
faults: [{kind: partition, nodes: one, for: 5s}]
for: 15s
clients: 9
rate: 60
timeout: 500ms
