// Package nodestatus queries nodes for their status, finds the replicas that lag, and formats the
// result as the table and the JSON of `holdfast status`.
package nodestatus
