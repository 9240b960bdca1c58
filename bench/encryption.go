package main

import (
	"context"
	"fmt"
	"io"

	"github.com/redoubtdb/redoubt/internal/test/keytest"
	"github.com/redoubtdb/redoubt/internal/test/stores"
	"github.com/redoubtdb/redoubt/internal/test/testenv"
)

// runEncryption measures SET on two nodes that differ in --encryption-key alone.
func (b *bencher) runEncryption(ctx context.Context, h *testenv.Program, c config, out io.Writer) error {
	fmt.Fprintf(out, "\n## Encryption\n\nSET on a node with one etcd member, without and with --encryption-key; medians of %d rounds.\n\n", b.rounds)
	fmt.Fprintln(out, "| clients | pipeline | plain, requests/s | encrypted, requests/s | ratio | plain, node CPU µs | encrypted, node CPU µs |")
	fmt.Fprintln(out, "|--:|--:|--:|--:|--:|--:|--:|")
	return b.withServers(h, func() error {
		plain := startRedoubtNode(h, c.redoubt, stores.StartEtcd(h, 1, stores.EtcdOptions{}))
		encrypted := startRedoubtNode(h, c.redoubt, stores.StartEtcd(h, 1, stores.EtcdOptions{}), "--encryption-key", keytest.File(h))
		plain.name, encrypted.name = "plain", "encrypted"
		sets := b.options
		sets.ops = []string{opSet}
		for _, k := range sets.cases() {
			got, err := b.measure(ctx, k, []contestant{b.on(plain, k), b.on(encrypted, k)})
			if err != nil {
				return err
			}
			fmt.Fprintf(out, "| %d | %d | %s | %s | %.2f | %s | %s |\n", k.Clients, k.Pipeline,
				thousands(got[0].Ops), thousands(got[1].Ops), got[1].Ops/got[0].Ops, micros(got[0].ServerCPU), micros(got[1].ServerCPU))
		}
		return nil
	})
}
