# The control for bbolt-reads.yaml: bbolt loses no write that it has acknowledged.
start: attack-embedded -listen {client} -store bbolt # See cmd/attack-embedded.
client:
  driver: http
  insert: {method: POST, path: "/{key}/{value}"}
  members: {path: "/{key}"}
workload: {name: set, settle: 2s}
expect: durable
faults: [power-loss]
crash-first-start: false # A power loss can ruin a file that bbolt has just created.
for: 15s
