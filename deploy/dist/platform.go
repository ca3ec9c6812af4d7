package main

import (
	"cmp"
	"fmt"
	"runtime"
	"slices"
	"strings"
)

// platform is a GOOS and a GOARCH.
type platform struct{ os, arch string }

var host = platform{runtime.GOOS, runtime.GOARCH}

func (p platform) String() string { return p.os + "/" + p.arch }

// parsePlatforms parses a list that is separated by spaces or commas. An empty list means all.
func parsePlatforms(list string) ([]platform, error) {
	var platforms []platform
	list = strings.TrimSpace(strings.ReplaceAll(list, ",", " "))
	for name := range strings.FieldsSeq(cmp.Or(list, allPlatforms)) {
		if !slices.Contains(strings.Fields(allPlatforms), name) {
			return nil, fmt.Errorf("unknown platform %q: use any of %s", name, allPlatforms)
		}
		os, arch, _ := strings.Cut(name, "/")
		platforms = append(platforms, platform{os, arch})
	}
	return platforms, nil
}
