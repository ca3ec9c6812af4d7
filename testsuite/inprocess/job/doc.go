// Package job executes a subprocess.Job in this process: a plan with all activities, or the
// dialogs of a seed.
package job
