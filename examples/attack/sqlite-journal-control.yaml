# The control for sqlite-journal.yaml: at synchronous=EXTRA, SQLite syncs the directory after it has
# removed the journal.
start: attack-embedded -listen {client} -store sqlite-extra # See cmd/attack-embedded.
client:
  driver: http
  insert: {method: POST, path: "/{key}/{value}"}
  members: {path: "/{key}"}
workload: {name: set, settle: 2s}
expect: durable
faults: [power-loss]
for: 15s
