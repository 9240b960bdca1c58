package main

import (
	"context"
	"io"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/redoubtdb/redoubt/test/bubble"
)

func TestPacedKeepsItsRate(t *testing.T) {
	for _, latency := range []time.Duration{time.Millisecond, 20 * time.Millisecond} {
		bubble.Test(t, func(t *testing.T) {
			p := paced{interval: 32 * time.Millisecond, length: 5 * time.Second}
			for range 64 {
				p.clients = append(p.clients, func(context.Context) error { time.Sleep(latency); return nil })
			}
			s, err := p.run(t.Context())
			if err != nil || s.Ops < 1850 || s.Ops > 2150 || s.P50 != bucketEnd(bucketOf(latency)) {
				t.Errorf("with a latency of %v: %+v, %v", latency, s, err)
			}
		})
	}
}

// TestPathsOfRedoubt runs the measurements across zones, over TLS, through a primary port and with BullMQ, small.
func TestPathsOfRedoubt(t *testing.T) {
	c, err := parseFlags(strings.Fields("-ops zones,bullmq,get-tls,forwarded -rounds 1 -seconds 0.02 -requests 20 -keys 100 -clients 2 -pipelines 1 -repeat 0 "+
		"-node-flags=--follow-etcd-leader=no -node-flags=--lease-ttl=30s"), io.Discard)
	if err != nil {
		t.Fatal(err)
	}
	var out strings.Builder
	if err := run(testContext(t), c, &out, t.Output()); err != nil {
		t.Fatal(err)
	}
	for _, row := range []string{
		"put at etcd's leader (the floor) | 1", "lone SET | 1", "SET at 2,000/s | 64", "puts at the rate of those appends | 64",
		"GET over TLS | 2 | 1 | Valkey 9.1", "GET over TLS | 2 | 1 | " + redoubtOne, opBullMQ + " | 50 | 1 | " + redoubtOne,
		opGetForwarded + " | 2 | 1 | " + redoubtForwarded, opSetForwarded + " | 2 | 1 | " + redoubtDirect,
	} {
		if !regexp.MustCompile(regexp.QuoteMeta("\n| "+row+" | ") + "[1-9]").MatchString(out.String()) {
			t.Errorf("no throughput for %q in\n%s", row, &out)
		}
	}
}
