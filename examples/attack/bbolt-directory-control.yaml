# The control for bbolt-directory.yaml: the file's name is durable before bbolt opens it.
init: touch bolt.db && sync .
start: attack-embedded -listen {client} -store bbolt # See cmd/attack-embedded.
client:
  driver: http
  insert: {method: POST, path: "/{key}/{value}"}
  members: {path: "/{key}"}
workload: {name: set, settle: 2s}
expect: durable
filesystem: posix
faults: [power-loss]
crash-first-start: false # A power loss can ruin a file that bbolt has just created.
for: 15s
