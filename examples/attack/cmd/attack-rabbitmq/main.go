package main

import (
	"errors"
	"log"
	"net"
	"os"
	"strconv"
	"time"

	amqp "github.com/rabbitmq/amqp091-go"

	"github.com/holdfastdb/holdfast/examples/attack/internal/protocol"
)

// timeout is below that of the test, which would otherwise kill the program.
const timeout = 1500 * time.Millisecond

type client struct {
	address string
	// channel is nil until the first request, and after an error.
	socket   net.Conn
	channel  *amqp.Channel
	declared map[string]bool
}

func main() {
	c := &client{declared: map[string]bool{}}
	if err := protocol.Serve(os.Stdin, os.Stdout, c.handle); err != nil {
		log.Fatal(err)
	}
}

func (c *client) handle(r protocol.Request) (reply protocol.Reply, err error) {
	if r.Type == "init" {
		c.address = r.Address
		return protocol.Reply{"invalid": true}, nil
	}
	if c.channel == nil || c.channel.IsClosed() {
		if c.socket, err = net.DialTimeout("tcp", c.address, timeout); err != nil {
			return nil, protocol.Aborted(err)
		}
		c.channel = nil
	}
	// Most calls of the library have no timeout, but they fail when their socket is closed.
	socket := c.socket
	defer time.AfterFunc(timeout, func() { socket.Close() }).Stop()
	if reply, err = c.perform(r); err != nil {
		socket.Close()
		c.channel = nil
	}
	return reply, err
}

func (c *client) perform(r protocol.Request) (protocol.Reply, error) {
	if err := c.prepare(r.Key); err != nil {
		return nil, protocol.Aborted(err)
	}
	if r.Type == "enqueue" {
		return nil, c.publish(r)
	}
	// A message that is not acknowledged returns to its queue, so a failure takes nothing.
	message, found, err := c.channel.Get(r.Key, false)
	if err != nil {
		return nil, protocol.Aborted(err)
	}
	if !found {
		return protocol.Reply{"value": nil}, nil
	}
	_ = message.Ack(false) // If that fails, the message is delivered again.
	return protocol.Reply{"value": string(message.Body)}, nil
}

// prepare opens the channel, and declares a queue.
func (c *client) prepare(queue string) error {
	if c.channel == nil {
		login := &amqp.PlainAuth{Username: "guest", Password: "guest"}
		conn, err := amqp.Open(c.socket, amqp.Config{SASL: []amqp.Authentication{login}, Vhost: "/"})
		if err != nil {
			return err
		}
		if c.channel, err = conn.Channel(); err != nil {
			return err
		}
		if err := c.channel.Confirm(false); err != nil {
			return err
		}
	}
	if c.declared[queue] {
		return nil
	}
	_, err := c.channel.QueueDeclare(queue, true, false, false, false, amqp.Table{amqp.QueueTypeArg: amqp.QueueTypeQuorum})
	c.declared[queue] = err == nil
	return err
}

func (c *client) publish(r protocol.Request) error {
	message := amqp.Publishing{DeliveryMode: amqp.Persistent, Body: strconv.AppendInt(nil, r.Value, 10)}
	if r.Invalid {
		message.UserId = "somebody-else" // The broker closes the channel of a publisher with a false name.
	}
	confirmation, err := c.channel.PublishWithDeferredConfirm("", r.Key, false, false, message)
	switch {
	case err != nil:
		return err
	case confirmation.Wait():
		return nil
	case r.Invalid:
		return protocol.Aborted(errors.New("the message was not confirmed"))
	}
	return errors.New("the message was not confirmed")
}
