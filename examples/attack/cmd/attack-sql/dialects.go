package main

import (
	"errors"

	"github.com/go-sql-driver/mysql"
	"github.com/lib/pq"
)

// dialect is what differs between the servers. Its queries return numbers, separated by spaces.
type dialect struct {
	// source is the format of the data source name, for the address of a node.
	driver, source                string
	insert, members, append, read string
	// conflict reports whether the error of a commit means that the transaction was rolled back.
	conflict func(error) bool
}

var dialects = map[string]dialect{
	"postgres": {
		driver: "postgres", source: "postgres://postgres@%s/postgres?sslmode=disable",
		insert:  `INSERT INTO sets VALUES ($1, $2)`,
		members: `SELECT element FROM sets WHERE key = $1`,
		append: `INSERT INTO lists VALUES ($1, ARRAY[$2::bigint])
			ON CONFLICT (key) DO UPDATE SET elements = lists.elements || excluded.elements`,
		read: `SELECT array_to_string(elements, ' ') FROM lists WHERE key = $1`,
		conflict: func(err error) bool {
			e, ok := errors.AsType[*pq.Error](err)
			return ok && e.Code.Name() == "serialization_failure"
		},
	},
	"mariadb": {
		driver: "mysql", source: "root@tcp(%s)/test?interpolateParams=true",
		insert:  `INSERT INTO sets VALUES (?, ?)`,
		members: `SELECT element FROM sets WHERE name = ?`,
		append:  `INSERT INTO lists VALUES (?, ?) ON DUPLICATE KEY UPDATE elements = CONCAT(elements, ' ', VALUES(elements))`,
		read:    `SELECT elements FROM lists WHERE name = ?`,
		conflict: func(err error) bool {
			const deadlock = 1213 // Galera also reports a failed certification with it.
			e, ok := errors.AsType[*mysql.MySQLError](err)
			return ok && e.Number == deadlock
		},
	},
}
