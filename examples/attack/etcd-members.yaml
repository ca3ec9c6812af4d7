# Members of etcd are stopped gracefully, and a wiped member is removed from the cluster and added
# again. The history must satisfy etcd's guarantees.
nodes: 3
ports: [client, peer]
files:
  run: |
    #!/bin/sh
    exec "$@" --name n{id} --data-dir data \
      --listen-client-urls http://{client} --advertise-client-urls http://{client} \
      --listen-peer-urls http://{peer} --initial-advertise-peer-urls http://{peer} \
      --initial-cluster {each "n{id}=http://{peer}"}
start: ./run etcd-3.7.4 {again "--initial-cluster-state existing"}
client: etcd
workload: etcd
faults:
  - stop
  - kind: wipe
    after: |
      ctl="etcdctl --endpoints {others "{client}"}"
      member=$($ctl member list | grep -F http://{peer}, | cut -d, -f1)
      test -z "$member" || $ctl member remove $member
      $ctl member add n{id} --peer-urls http://{peer}
for: 45s
