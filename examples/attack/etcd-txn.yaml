# Only the member of etcd 3.4 that answers a transaction executes its reads. If one of them
# fails, that member drops the transaction, while the others apply its writes. It takes no fault.
nodes: 3
ports: {client: 2379, peer: 2380}
start: >
  etcd --name n{id} --data-dir {dir}/data
  --listen-client-urls http://{client} --advertise-client-urls http://{client}
  --listen-peer-urls http://{peer} --initial-advertise-peer-urls http://{peer}
  --initial-cluster {each "n{id}=http://{peer}"}
client: etcd
workload: register
for: 10s
