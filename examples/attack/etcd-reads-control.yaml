# The control for etcd-reads.yaml: etcd's default reads are linearizable, so an isolated member does
# not answer them.
nodes: 3
ports: [client, peer]
start: >
  etcd --name n{id} --data-dir {dir}/data
  --listen-client-urls http://{client} --advertise-client-urls http://{client}
  --listen-peer-urls http://{peer} --initial-advertise-peer-urls http://{peer}
  --initial-cluster {each "n{id}=http://{peer}"}
client: {driver: etcd}
workload: {name: register, invalid-writes: false} # See etcd-txn.yaml.
faults: [{kind: partition, nodes: one, for: 5s}]
for: 15s
clients: 9
rate: 60
timeout: 500ms
