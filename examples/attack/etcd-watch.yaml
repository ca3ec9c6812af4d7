# When a member of etcd 3.4.23 falls so far behind that it gets a snapshot, its watches go back in
# time, and deliver old events again.
nodes: 3
ports: [client, peer]
start: >
  etcd --name n{id} --data-dir {dir}/data --snapshot-count 1000
  --listen-client-urls http://{client} --advertise-client-urls http://{client}
  --listen-peer-urls http://{peer} --initial-advertise-peer-urls http://{peer}
  --initial-cluster {each "n{id}=http://{peer}"}
client: etcd
workload: {name: etcd, invalid-writes: false} # See etcd-txn.yaml.
faults: [partition]
clients: 24
rate: 1000
for: 3m
