package main

import (
	"context"
	"database/sql"
	"encoding/json"
	"errors"
	"flag"
	"fmt"
	"log"
	"os"
	"strings"
	"time"

	"github.com/holdfastdb/holdfast/examples/attack/internal/protocol"
)

func main() {
	var c client
	flag.DurationVar(&c.think, "think", 0, "pause after each step of a transaction")
	flag.Parse()
	var known bool
	if c.dialect, known = dialects[flag.Arg(0)]; !known {
		log.Fatal("usage: attack-sql [-think DURATION] postgres|mariadb")
	}
	if err := protocol.Serve(os.Stdin, os.Stdout, c.handle); err != nil {
		log.Fatal(err)
	}
}

type client struct {
	dialect
	db    *sql.DB
	think time.Duration
}

func (c *client) handle(r protocol.Request) (reply protocol.Reply, err error) {
	if r.Type == "init" {
		c.db, err = sql.Open(c.driver, fmt.Sprintf(c.source, r.Address))
		return nil, err
	}
	// A transaction that fails before COMMIT has no effect, whatever the error is.
	tx, err := c.db.BeginTx(context.Background(), &sql.TxOptions{ReadOnly: r.Type == "read"})
	if err != nil {
		return nil, protocol.Aborted(err)
	}
	if reply, err = c.perform(tx, r); err != nil {
		return nil, protocol.Aborted(errors.Join(err, tx.Rollback()))
	}
	if err = tx.Commit(); c.conflict(err) {
		return nil, protocol.Aborted(err)
	}
	return reply, err
}

func (c *client) perform(tx *sql.Tx, r protocol.Request) (protocol.Reply, error) {
	switch r.Type {
	case "add":
		_, err := tx.Exec(c.insert, r.Key, r.Element)
		return nil, err
	case "read":
		elements, err := list(tx, c.members, r.Key)
		return protocol.Reply{"value": elements}, err
	case "txn":
		for i := range r.Txn {
			if err := c.step(tx, &r.Txn[i]); err != nil {
				return nil, err
			}
			time.Sleep(c.think)
		}
		return protocol.Reply{"txn": r.Txn}, nil
	}
	return nil, fmt.Errorf("the request %q is not part of the workloads set and list-append", r.Type)
}

// step performs one step of a transaction, and fills in the result of a read.
func (c *client) step(tx *sql.Tx, s *[3]any) (err error) {
	switch s[0] {
	case "r":
		s[2], err = list(tx, c.read, s[1])
	case "append":
		_, err = tx.Exec(c.append, s[1], s[2])
	default:
		err = fmt.Errorf("the step %v is not part of the workload list-append", s[0])
	}
	return err
}

// list returns the numbers in all rows that a query selects.
func list(tx *sql.Tx, query string, key any) ([]json.Number, error) {
	rows, err := tx.Query(query, key)
	if err != nil {
		return nil, err
	}
	defer rows.Close()
	elements := []json.Number{}
	for rows.Next() {
		var text string
		if err := rows.Scan(&text); err != nil {
			return nil, err
		}
		for element := range strings.FieldsSeq(text) {
			elements = append(elements, json.Number(element))
		}
	}
	return elements, rows.Err()
}
