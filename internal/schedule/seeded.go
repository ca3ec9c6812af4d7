//go:build seeded

package schedule

import (
	"runtime"
	_ "unsafe" // for go:linkname

	_ "google.golang.org/protobuf/encoding/protojson" // It links the package of disableProtobufNoise.
)

const supported = true

func runtimeHash() uint64 { return runtime.ScheduleHash() }

// Protobuf varies the spaces in its text and JSON with the bytes of the program. Messages would
// then have other lengths, and a run another course, in a program that was built with other flags.
func init() { disableProtobufNoise() }

//go:linkname disableProtobufNoise google.golang.org/protobuf/internal/detrand.Disable
func disableProtobufNoise()
