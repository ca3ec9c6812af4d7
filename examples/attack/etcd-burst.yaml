# etcd must recover from a burst while its load continues. The load uses 60 % of the links between
# the nodes, and the burst adds three seconds of work.
nodes: 3
ports: [client, peer]
start: >
  etcd --name n{id} --data-dir {dir}/data
  --listen-client-urls http://{client} --advertise-client-urls http://{client}
  --listen-peer-urls http://{peer} --initial-advertise-peer-urls http://{peer}
  --initial-cluster {each "n{id}=http://{peer}"}
client: etcd
workload: {name: register, invalid-writes: false} # See etcd-txn.yaml.
rate: 20
bandwidth: 10Mbit
load: {rate: 25, size: 30000, timeout: 5s, recover-within: 40s}
faults: [{kind: burst, rate: 1200, for: 100ms}]
# The run has room for exactly one burst.
quiet: 2s
for: 3s
