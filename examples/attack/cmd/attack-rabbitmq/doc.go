// Command attack-rabbitmq is a client program for the exec driver. It runs the workload queue on
// RabbitMQ's quorum queues, with publisher confirms and manual acknowledgments.
package main
