package exporter

import (
	"bytes"
	"fmt"
	"maps"
	"strings"
	"testing"

	"github.com/redoubtdb/redoubt/jobs/importer/wire"
)

func TestBacklog(t *testing.T) {
	for offset, want := range map[int64]string{1: "gone", 2: "cdefg", 4: "efg", 5: "fg", 7: "", 8: "gone"} {
		var b backlog
		for _, part := range []string{"ab", "cde", "fg"} {
			b.add([]byte(part))
		}
		b.trim(3)
		parts, ok := b.after(offset)
		if got := string(bytes.Join(parts, nil)); ok != (want != "gone") || ok && got != want {
			t.Errorf("after %d: %q, %v, want %q", offset, got, ok, want)
		}
	}
	var b backlog
	part := make([]byte, 1<<20)
	for range 100 {
		b.add(part)
	}
	if held := len(b.parts) * len(part); held != maxBacklog {
		t.Errorf("without acknowledgements, the backlog has %d bytes", held)
	}
}

func TestHistoriesAreBoundedAndHaveOneHolder(t *testing.T) {
	var hs histories
	for i := range maxHistories {
		var h *history
		h, err := hs.begin(fmt.Sprint(i), func() { hs.release(h, true) })
		must(t, err)
	}
	if _, err := hs.begin("new", nil); err != errTooManyReplicas {
		t.Fatal(err)
	}
	hs.release(hs.resume("1", nil), true)
	if _, err := hs.begin("new", nil); err != nil || hs.resume("1", nil) != nil || hs.resume("0", nil) == nil {
		t.Errorf("the idle history was not replaced: %v", err)
	}
}

func TestFitness(t *testing.T) {
	for want, change := range map[string]wire.Info{
		"<nil>":                {},
		"stopped following":    {"master_replid": "other"},
		"export is for":        {"redis_version": "7.2.4"},
		"it is valkey-9.1":     {"valkey_version": "9.1.0"},
		"too old":              {"redis_version": "6.2.1"},
		"cluster mode":         {"cluster_enabled": "1"},
		"Redoubt node":         {"redoubt_version": "1"},
		"replica-read-only":    {"slave_read_only": "0"},
		"commands have failed": {"unexpected_error_replies": "1"},
		"was restarted":        {"total_net_repl_input_bytes": "5", "slave_read_repl_offset": "6"},
		"maxmemory":            {"maxmemory": "5", "used_memory": "6"},
	} {
		in := wire.Info{"role": "slave", "redis_version": "8.0.2", "master_replid": "h", "slave_read_only": "1"}
		maps.Copy(in, change)
		if err := checkFitness(in, mark{History: "h", Target: "redis-7.4"}); !strings.Contains(fmt.Sprint(err), want) {
			t.Errorf("%v: %v, want %q", change, err, want)
		}
	}
}
