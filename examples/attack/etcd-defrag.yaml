# A member of etcd 3.5.2 that is killed during a defragmentation applies some entries twice. From
# then on, its revisions differ from those of the other members.
nodes: 3
ports: [client, peer]
start: >
  etcd-3.5.2 --name n{id} --data-dir {dir}/data
  --listen-client-urls http://{client} --advertise-client-urls http://{client}
  --listen-peer-urls http://{peer} --initial-advertise-peer-urls http://{peer}
  --initial-cluster {each "n{id}=http://{peer}"}
client: etcd
workload: {name: register, invalid-writes: false} # See etcd-txn.yaml.
faults:
  - kill
  - {kind: command, nodes: all, run: "etcdctl --endpoints {client} defrag"}
for: 3m
