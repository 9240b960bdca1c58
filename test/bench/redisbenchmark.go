package main

import (
	"cmp"
	"context"
	"encoding/csv"
	"errors"
	"fmt"
	"io"
	"net"
	"os/exec"
	"slices"
	"strconv"
	"strings"
	"time"
)

// redisBenchmark runs Debian's redis-benchmark with one of its own tests. It
// exits by itself when the server answers an error.
func redisBenchmark(ctx context.Context, bin string, t test, addr string, l load) (sample, error) {
	connect, err := connectFlags(addr, l.login)
	if err != nil {
		return sample{}, err
	}
	if t.before != nil {
		if out, err := exec.CommandContext(ctx, bin, slices.Concat(connect, []string{"-n", "1", "-c", "1"}, t.before)...).CombinedOutput(); err != nil {
			return sample{}, fmt.Errorf("%s on %s: %w\n%s", t.before[0], addr, err, out)
		}
	}
	// It sends whole pipelines. When they come to more than -n it may take the end
	// of the run for "All clients disconnected", with any server.
	requests := (l.requests + l.pipeline - 1) / l.pipeline * l.pipeline
	flags := []string{
		"--csv", "-n", strconv.Itoa(requests), "-c", strconv.Itoa(l.clients), "-P", strconv.Itoa(l.pipeline),
		"-d", strconv.Itoa(l.size), "-r", strconv.Itoa(l.keys),
	}
	if t.reconnects {
		flags = append(flags, "-k", "0")
	}
	cmd := exec.CommandContext(ctx, bin, slices.Concat(connect, flags, t.args())...)
	var stderr strings.Builder
	cmd.Stderr = &stderr
	out, err := cmd.Output()
	if err != nil {
		return sample{}, fmt.Errorf("redis-benchmark of %s on %s: %w\n%s%s", t.op, addr, err, out, stderr.String())
	}
	s, err := parseCSV(string(out), t.op)
	if err != nil {
		return sample{}, fmt.Errorf("redis-benchmark of %s on %s: %w", t.op, addr, err)
	}
	s.Requests = requests
	return s, nil
}

// connectFlags are the parts of a URL, as redis-benchmark's flags.
func connectFlags(addr string, l login) ([]string, error) {
	host, port, err := net.SplitHostPort(addr)
	if err != nil {
		return nil, err
	}

	flags := []string{"-h", host, "-p", port}
	if l.caFile != "" {
		flags = append(flags, "--tls", "--cacert", l.caFile)
	}
	if l.password != "" {
		flags = append(flags, "--user", cmp.Or(l.user, "default"), "-a", l.password)
	}
	return flags, nil
}

// benchmarkVersion is the name and version of the program, such as "redis-benchmark 7.0.15".
func benchmarkVersion(ctx context.Context, bin string) string { return output(ctx, bin, "--version") }

var errNoResult = errors.New("no result in its output")

// parseCSV finds a test's line in what redis-benchmark --csv prints: a header
// that names the columns, then a line a test.
func parseCSV(out, test string) (sample, error) {
	r := csv.NewReader(strings.NewReader(out))
	r.FieldsPerRecord = -1
	var columns map[string]int
	for {
		record, err := r.Read()
		if err == io.EOF {
			return sample{}, fmt.Errorf("%w: %q", errNoResult, out)
		}
		if err != nil {
			return sample{}, fmt.Errorf("%w: %w: %q", errNoResult, err, out)
		}
		switch record[0] {
		case "test":
			columns = make(map[string]int, len(record))
			for i, name := range record {
				columns[name] = i
			}
		case test:
			return sampleOf(columns, record)
		}
	}
}

func sampleOf(columns map[string]int, record []string) (sample, error) {
	number := func(name string) (float64, error) {
		i, ok := columns[name]
		if !ok || i >= len(record) {
			return 0, fmt.Errorf("%w: no column %s", errNoResult, name)
		}
		return strconv.ParseFloat(record[i], 64)
	}
	var s sample
	var p50, p99 float64
	for name, to := range map[string]*float64{"rps": &s.Ops, "p50_latency_ms": &p50, "p99_latency_ms": &p99} {
		v, err := number(name)
		if err != nil {
			return sample{}, err
		}
		*to = v
	}
	s.P50, s.P99 = milliseconds(p50), milliseconds(p99)
	return s, nil
}

func milliseconds(v float64) time.Duration { return time.Duration(v * float64(time.Millisecond)) }
