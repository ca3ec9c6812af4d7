// Package permissions is the activity in which visitors call a secure cluster while an
// administrator changes what they may do. Package access predicts which calls are allowed.
package permissions
