// Package holdfast simulates Holdfast's own server like anybody else's, without the settings that
// its in-process runs use.
package holdfast
