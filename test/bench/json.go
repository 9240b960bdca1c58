package main

import (
	"context"
	"encoding/json"
	"fmt"
	"io"
	"strings"

	"github.com/redoubtdb/redoubt/test/stores"
	"github.com/redoubtdb/redoubt/test/testenv"
)

// runJSON compares documents with hashes of the same fields on one node. The reference servers have no JSON module.
func (b *bencher) runJSON(ctx context.Context, h *testenv.Program, c config, out io.Writer) error {
	return b.withServers(h, func() error {
		s := startRedoubtNode(h, c.redoubt, stores.StartEtcd(h, 1, stores.EtcdOptions{}), c.nodeFlags...)
		fmt.Fprintf(out, "\n## JSON\n\n%d keys of %d fields; bytes per key as maxmemory counts them (used_memory_dataset).\n\n", b.keys, elements)
		fmt.Fprintln(out, "| value | bytes per key |\n|---|--:|")
		var stored int64
		for _, k := range []memoryKind{{name: "hash", write: hashOfFields}, {name: "JSON document", write: documentOfFields}} {
			if err := pour(ctx, s.addr, b.keys, k.write); err != nil {
				return err
			}
			f, err := memoryOf(ctx, s)
			if err != nil {
				return err
			}
			fmt.Fprintf(out, "| %s | %d |\n", k.name, (f.dataset-stored)/int64(b.keys))
			stored = f.dataset
		}
		return b.compareFieldReads(ctx, s, out)
	})
}

func fieldsOfKey(i int) map[string]string {
	fields := map[string]string{}
	for j := range elements {
		fields[fmt.Sprint("field", j)] = fmt.Sprintf("w%07x%x", i, j)
	}
	return fields
}

func hashOfFields(i int) (string, [][]byte) {
	args, fields := [][]byte{keyName(i)}, fieldsOfKey(i)
	for j := range elements { // in the order of the document
		name := fmt.Sprint("field", j)
		args = append(args, []byte(name), []byte(fields[name]))
	}
	return "HSET", args
}

func documentOfFields(i int) (string, [][]byte) {
	text, _ := json.Marshal(fieldsOfKey(i)) // strings always have a JSON form
	return "JSON.SET", [][]byte{append([]byte("doc"), keyName(i)...), []byte("$"), text}
}

func (b *bencher) compareFieldReads(ctx context.Context, s *server, out io.Writer) error {
	fmt.Fprintf(out, "\nReading one field; medians of %d rounds.\n\n", b.rounds)
	fmt.Fprintln(out, "| clients | pipeline | HGET, requests/s | JSON.GET, requests/s | ratio | HGET, node CPU µs | JSON.GET, node CPU µs |")
	fmt.Fprintln(out, "|--:|--:|--:|--:|--:|--:|--:|")
	loads := b.options
	loads.ops = []string{"one field"}
	for _, k := range loads.cases() {
		reader := func(request string) contestant {
			t := test{op: request, command: strings.Fields(request)}
			return contestant{t.command[0], func(ctx context.Context, requests int) (sample, error) {
				l := load{clients: k.Clients, pipeline: k.Pipeline, keys: b.keys, size: b.size, requests: requests}
				return s.timed(func() (sample, error) { return redisBenchmark(ctx, b.benchmark, t, s.addr, l) })
			}}
		}
		got, err := b.measure(ctx, k, []contestant{reader("HGET key:__rand_int__ field5"), reader("JSON.GET dockey:__rand_int__ $.field5")})
		if err != nil {
			return err
		}
		fmt.Fprintf(out, "| %d | %d | %s | %s | %s | %s | %s |\n", k.Clients, k.Pipeline,
			thousands(got[0].Ops), thousands(got[1].Ops), times(got[1].Ops/got[0].Ops), micros(got[0].ServerCPU), micros(got[1].ServerCPU))
	}
	return nil
}
