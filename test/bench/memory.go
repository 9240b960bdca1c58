package main

import (
	"context"
	"fmt"
	"strconv"
	"strings"
	"time"
)

// memoryKind is one kind of value, of which many are stored.
type memoryKind struct {
	name string
	// write is the command that makes the i-th key.
	write func(i int) (command string, args [][]byte)
}

// elements is how many fields, members or entries the aggregates have.
const elements = 10

// memoryKinds are small, so that the tables matter most. Values are short words that do not
// compress and are no integers unless the name says so.
func memoryKinds() []memoryKind {
	word := func(i, j int) string { return fmt.Sprintf("w%07x%x", uint32(i*31+j)*2654435761>>4, j) }
	return []memoryKind{
		{"string of 64 bytes", func(i int) (string, [][]byte) {
			return "SET", [][]byte{keyName(i), []byte(strings.Repeat(word(i, 0), 8)[:64])}
		}},
		{"string, an integer", func(i int) (string, [][]byte) { return "SET", [][]byte{keyName(i), []byte(strconv.Itoa(i * 7))} }},
		{"string of 64 bytes with an expiry", func(i int) (string, [][]byte) {
			return "SET", [][]byte{keyName(i), []byte(strings.Repeat(word(i, 0), 8)[:64]), []byte("EX"), []byte("1000000")}
		}},
		{"hash of 10 fields", func(i int) (string, [][]byte) {
			args := [][]byte{keyName(i)}
			for j := range elements {
				args = append(args, fmt.Append(nil, "field", j), []byte(word(i, j)))
			}
			return "HSET", args
		}},
	}
}

// footprintOf is what a server says of its memory, in bytes.
type footprintOf struct{ used, dataset, rss int64 }

func (f footprintOf) less(g footprintOf) footprintOf {
	return footprintOf{f.used - g.used, f.dataset - g.dataset, f.rss - g.rss}
}

const (
	// settleTime bounds the wait until a server has nothing in flight any more.
	settleTime = 2 * time.Minute
	// settlePause is the time between two looks, steadyReads how many of them have to
	// find the memory as it was.
	settlePause = 200 * time.Millisecond
	steadyReads = 5
)

// footprint reads a server's memory when nothing is in flight: Redoubt's log is sealed
// and its garbage collected.
func footprint(ctx context.Context, s *server) (f footprintOf, err error) {
	deadline := time.Now().Add(settleTime)
	for {
		info, err := infoOf(ctx, s.addr)
		if err != nil {
			return f, err
		}
		if info["seq_sealed"] == info["seq_committed"] { // neither in redis-server
			break
		}
		if time.Now().After(deadline) {
			return f, fmt.Errorf("entries up to %s of %s are sealed after %v", info["seq_sealed"], info["seq_committed"], settleTime)
		}
		select {
		case <-ctx.Done():
			return f, context.Cause(ctx)
		case <-time.After(settlePause):
		}
	}
	if _, err := do(ctx, s.addr, "MEMORY", "PURGE"); err != nil {
		return f, fmt.Errorf("MEMORY PURGE: %w", err)
	}
	// It is done in the background: wait until it has brought all that it will.
	for steady := 0; steady < steadyReads; steady++ {
		select {
		case <-ctx.Done():
			return f, context.Cause(ctx)
		case <-time.After(settlePause):
		}
		now, err := memoryOf(ctx, s)
		if err != nil {
			return f, err
		}
		if f.used == 0 || now.used < f.used-f.used/200 || now.rss < f.rss-f.rss/200 {
			steady = -1
		}
		f = now
	}
	return f, nil
}

// memoryOf reads a server's memory.
func memoryOf(ctx context.Context, s *server) (f footprintOf, err error) {
	info, err := infoOf(ctx, s.addr)
	used := "used_memory"
	if info["redoubt_version"] != "" { // whose used_memory is only what maxmemory bounds
		used = "allocator_allocated"
	}
	for name, to := range map[string]*int64{used: &f.used, "used_memory_dataset": &f.dataset, "used_memory_rss": &f.rss} {
		if err == nil {
			*to, err = strconv.ParseInt(info[name], 10, 64)
		}
	}
	return f, err
}

// infoOf is INFO everything as fields.
func infoOf(ctx context.Context, addr string) (map[string]string, error) {
	return login{}.info(ctx, addr)
}

func (l login) info(ctx context.Context, addr string) (map[string]string, error) {
	body, err := l.do(ctx, addr, "INFO", "everything")
	if err != nil {
		return nil, fmt.Errorf("INFO: %w", err)
	}
	fields := map[string]string{}
	for _, l := range strings.Split(body.String(), "\r\n") {
		if name, value, ok := strings.Cut(l, ":"); ok {
			fields[name] = value
		}
	}
	return fields, nil
}
