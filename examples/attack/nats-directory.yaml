# JetStream does not sync the parents of the directories that it creates. POSIX then allows a power
# loss to take the whole stream, even with a sync before each acknowledgement.
nodes: 3
ports: [client, route]
files:
  nats.conf: |
    server_name: n{id}
    listen: "{client}"
    jetstream {
      store_dir: "{dir}"
      sync_interval: always
    }
    cluster {
      name: gallery
      listen: "{route}"
      routes: [{others "nats://{route}"}]
    }
start: nats-server --config nats.conf
setup: attack-nats -create {on 1 "{client}"}
client: {driver: exec, command: attack-nats} # See cmd/attack-nats.
workload: set
expect: durable
filesystem: posix
faults: [{kind: power-loss, nodes: all, for: 1s}]
for: 7s
quiet: 4s
clients: 3
rate: 50
ready: 30s # Without the stream, no final write can succeed.
