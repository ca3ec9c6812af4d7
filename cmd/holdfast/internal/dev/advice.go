package dev

import (
	"regexp"
	"strings"

	"github.com/holdfastdb/holdfast/cmd/holdfast/internal/cluster"
)

// aboutNode finds the node that a problem is about.
var aboutNode = regexp.MustCompile(`^node (\d+)`)

// adviseShell makes the console advise the commands of this shell. The nodes all run in this
// process, so `holdfast server` cannot start one.
func adviseShell(o *cluster.Overview) {
	for i := range o.Problems {
		p := &o.Problems[i]
		node := "N"
		if match := aboutNode.FindStringSubmatch(p.Text); match != nil {
			node = match[1]
		}
		inShell := strings.NewReplacer(
			"`holdfast server`", "`START "+node+"` in the shell",
			"`holdfast server --join`", "`JOIN` in the shell",
		)
		p.Text, p.Fix = inShell.Replace(p.Text), inShell.Replace(p.Fix)
	}
	o.Health = strings.ReplaceAll(o.Health, "`holdfast server --join`", "`JOIN` in the shell")
}
