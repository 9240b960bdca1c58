package main

import (
	"bytes"
	"cmp"
	"context"
	"io"
	"net/http"
	"strconv"
	"strings"
)

// gcNumbers are of a Go program; all zero for redis-server.
type gcNumbers struct{ runs, cpu, longest float64 }

func gcStats(ctx context.Context, s *server) (g gcNumbers, err error) {
	if s.metrics == "" {
		return g, nil
	}
	err = s.scrape(ctx, map[string]*float64{
		"go_gc_duration_seconds_count": &g.runs, `go_gc_duration_seconds{quantile="1"}`: &g.longest,
		"go_cpu_classes_gc_total_cpu_seconds_total": &g.cpu,
	})
	return g, err
}

// scrape reads metrics of a node. A name without labels stands for a metric's only series.
func (s *server) scrape(ctx context.Context, into map[string]*float64) error {
	req, err := http.NewRequestWithContext(ctx, http.MethodGet, s.metrics, nil)
	if err != nil {
		return err
	}
	resp, err := http.DefaultClient.Do(req)
	if err != nil {
		return err
	}
	defer resp.Body.Close()
	text, err := io.ReadAll(resp.Body)
	if err != nil {
		return err
	}
	for _, line := range bytes.Split(text, []byte("\n")) {
		name, value, _ := strings.Cut(string(line), " ")
		family, _, _ := strings.Cut(name, "{")
		if to := cmp.Or(into[name], into[family]); to != nil {
			if *to, err = strconv.ParseFloat(value, 64); err != nil {
				return err
			}
		}
	}
	return nil
}
