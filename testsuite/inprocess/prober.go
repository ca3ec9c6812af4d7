package inprocess

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"strconv"
	"strings"
	"time"
)

// Prober is an HTTP client on the operator's machine, for the probes and metrics of nodes.
type Prober struct{ client *http.Client }

// NewProber returns a prober, which needs no closing.
func NewProber(r *Run) Prober {
	transport := &http.Transport{
		DisableKeepAlives: true, DisableCompression: true,
		DialContext: func(ctx context.Context, _, address string) (net.Conn, error) {
			return r.Operator.Net.Dial(ctx, address)
		},
	}
	return Prober{&http.Client{Transport: transport, Timeout: 3 * time.Second}}
}

// Get returns the response to an HTTP request, and the process that has sent it.
func (h Prober) Get(ctx context.Context, n *Node, path string) (p *Process, status int, body string, err error) {
	p = n.Process()
	req, err := http.NewRequestWithContext(ctx, http.MethodGet, "http://"+n.HTTPAddress()+path, nil)
	if err != nil {
		return nil, 0, "", err
	}
	resp, err := h.client.Do(req)
	if err != nil {
		return nil, 0, "", err
	}
	defer resp.Body.Close()
	data, err := io.ReadAll(resp.Body)
	if err == nil && (p == nil || p != n.Process()) {
		err = errors.New("the node has restarted")
	}
	return p, resp.StatusCode, string(data), err
}

// ParseMetrics returns the series of Holdfast in Prometheus's text format. The series of a
// histogram are counters.
func ParseMetrics(text string) (counters, gauges map[string]float64, err error) {
	counters, gauges = map[string]float64{}, map[string]float64{}
	into := gauges
	for line := range strings.Lines(text) {
		line = strings.TrimSuffix(line, "\n")
		switch {
		case strings.HasPrefix(line, "# TYPE "):
			into = counters
			if strings.HasSuffix(line, " gauge") {
				into = gauges
			}
		case strings.HasPrefix(line, "holdfast_"):
			at := strings.LastIndexByte(line, ' ')
			value, err := strconv.ParseFloat(line[at+1:], 64)
			if at < 0 || err != nil || !(value >= 0) {
				return nil, nil, fmt.Errorf("the line %q has no valid value", line)
			}
			into[line[:at]] = value
		}
	}
	return counters, gauges, nil
}
