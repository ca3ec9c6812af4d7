# bbolt does not sync the directory after it has created its file. POSIX then allows a power loss to
# take the file, with all committed transactions.
start: attack-embedded -listen {client} -store bbolt # See cmd/attack-embedded.
client:
  driver: http
  insert: {method: POST, path: "/{key}/{value}"}
  members: {path: "/{key}"}
workload: {name: set, settle: 2s}
expect: durable
filesystem: posix
# The run ends with its first power loss. Another one could ruin the file that bbolt then creates.
faults: [{kind: power-loss, for: 1700ms}]
crash-first-start: false # A power loss can ruin a file that bbolt has just created.
for: 2s
quiet: 300ms
