package main

import (
	"context"
	"fmt"
	"io"
	"os"
	"os/exec"
	"time"

	"github.com/redoubtdb/redoubt/test/stores"
	"github.com/redoubtdb/redoubt/test/testenv"
)

// verifiedValue is the size of most values in the data that is verified.
const verifiedValue = 256

// runVerify measures one node while it computes the checksum of its memory at the default rate, and while it does not.
func (b *bencher) runVerify(ctx context.Context, h *testenv.Program, c config, out io.Writer) error {
	etcd, store := stores.StartEtcd(h, 1, stores.EtcdOptions{}), stores.StartVersityGW(h)
	node := startRedoubtNodeOn(h, c.redoubt, etcd, store, "--auto-aof-rewrite-percentage", "0")
	b.say("verification: writing %d MB", c.verifyMB)
	if err := b.fillForVerify(ctx, node, c.verifyMB*1_000_000); err != nil {
		return err
	}
	fmt.Fprintf(out, "\n## Verification\n\n%d MB on one node, with a tenth in one hash and a tenth in one string; medians of %d rounds.\n\n", c.verifyMB, b.rounds)
	fmt.Fprintln(out, "| load | off, requests/s | ratio as a round begins | ratio later | off, node CPU µs | later, node CPU µs |")
	fmt.Fprintln(out, "|---|--:|--:|--:|--:|--:|")
	off := verifyPhase{"off", func(context.Context) error { setVerifying(h, node, false); return nil }}
	beginning := verifyPhase{"beginning", func(context.Context) error { setVerifying(h, node, false); setVerifying(h, node, true); return nil }}
	// The first command on each key hashes it, so this phase first reads all keys of the load.
	later := verifyPhase{"later", func(ctx context.Context) error {
		setVerifying(h, node, true)
		return pour(ctx, node.addr, b.keys, func(i int) (string, [][]byte) { return "GET", [][]byte{keyName(i)} })
	}}
	loads := b.options
	loads.ops = []string{opGet, opSet}
	for _, k := range loads.cases() {
		load := b.on(node, k)
		got, err := b.measure(ctx, k, []contestant{off.before(load), beginning.before(load), later.before(load)})
		if err != nil {
			return err
		}
		fmt.Fprintf(out, "| %v | %s | %.3f | %.3f | %s | %s |\n", k,
			thousands(got[0].Ops), got[1].Ops/got[0].Ops, got[2].Ops/got[0].Ops, micros(got[0].ServerCPU), micros(got[2].ServerCPU))
	}
	setVerifying(h, node, false)
	b.say("verification: a whole round")
	cmd := exec.CommandContext(ctx, c.redoubt, append([]string{"verify"}, targetOf(h, c.redoubt, etcd, store).ClusterFlags()...)...)
	cmd.Env = append(os.Environ(), store.Env()...)
	began := time.Now()
	if said, err := cmd.CombinedOutput(); err != nil {
		return fmt.Errorf("redoubt verify: %w\n%s", err, said)
	}
	info, err := infoOf(ctx, node.addr)
	if err == nil {
		fmt.Fprintf(out, "\n`redoubt verify` took %.0f s. Of %s holds of the lock, %s took over 1 ms. The longest took %s µs, preemption included.\n",
			time.Since(began).Seconds(), info["verify_holds"], info["verify_holds_over_1ms"], info["verify_longest_hold_us"])
	}
	return err
}

// fillForVerify writes one huge hash, one huge string, many small strings, and the keys of the load.
func (b *bencher) fillForVerify(ctx context.Context, node *server, bytes int) error {
	err := pour(ctx, node.addr, bytes/verifiedValue, func(i int) (string, [][]byte) {
		value := fileWord(i, 0, verifiedValue)
		switch i % 10 {
		case 0:
			return "HSET", [][]byte{[]byte("hash"), keyName(i), value}
		case 1:
			return "APPEND", [][]byte{[]byte("string"), value}
		}
		return "SET", [][]byte{keyName(b.keys + i), value}
	})
	if err != nil {
		return err
	}
	return b.fill(ctx, node)
}

// verifyPhase is a state of verification.
type verifyPhase struct {
	name  string
	enter func(context.Context) error
}

// before enters the phase before each measurement of a contestant.
func (p verifyPhase) before(t contestant) contestant {
	return contestant{p.name, func(ctx context.Context, requests int) (sample, error) {
		if err := p.enter(ctx); err != nil {
			return sample{}, err
		}
		return t.run(ctx, requests)
	}}
}

// setVerifying returns once a round runs, or none does.
func setVerifying(tb testenv.TB, node *server, on bool) {
	interval, want := "0", "0"
	if on {
		interval, want = "1ms", "1"
	}
	testenv.Eventually(tb, time.Minute, "verify-interval "+interval+" applies", func(ctx context.Context) error {
		if _, err := do(ctx, node.addr, "CONFIG", "SET", "verify-interval", interval); err != nil {
			return err
		}
		info, err := infoOf(ctx, node.addr)
		if got := info["verify_in_progress"]; err == nil && got != want {
			return fmt.Errorf("verify_in_progress is %q", got)
		}
		return err
	})
}
