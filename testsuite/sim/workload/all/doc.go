// Package all lists the workloads. Importing it registers them with package plan, which needs them
// to draw, validate, encode and decode plans.
package all
