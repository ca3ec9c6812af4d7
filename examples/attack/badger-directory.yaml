# Badger records a flushed table in its MANIFEST without syncing the directory. If a power loss takes
# the table's name, Badger refuses to open. No setting avoids that.
start: attack-embedded -listen {client} -store badger # See cmd/attack-embedded.
client:
  driver: http
  insert: {method: POST, path: "/{key}/{value}"}
  members: {path: "/{key}"}
workload: {name: set, settle: 2s}
expect: durable
filesystem: posix
faults: [power-loss]
for: 15s
