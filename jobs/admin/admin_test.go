package admin

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/redoubtdb/redoubt/etcdfence"
	"github.com/redoubtdb/redoubt/internal/crypto/masterkey"
	"github.com/redoubtdb/redoubt/snapshot"
	"github.com/redoubtdb/redoubt/wal"
)

func TestCheckSuccessor(t *testing.T) {
	nodes := []etcdfence.NodeInfo{
		{ID: "a", Role: "primary"}, {ID: "b", Role: "replica"}, {ID: "c", Role: "loading"}, {ID: "x", Role: "replica", Shard: 1},
	}
	ahead := etcdfence.NodeInfo{ID: "d", Role: "replica", Clock: etcdfence.NodeClock{Skew: 2 * time.Hour}}
	for _, c := range []struct {
		nodes    []etcdfence.NodeInfo
		to       string
		notFound bool
		want     string
	}{
		{nodes, "", false, ""},
		{nodes, "b", false, ""},
		{[]etcdfence.NodeInfo{ahead, nodes[1]}, "", false, ""},
		{[]etcdfence.NodeInfo{ahead, nodes[1]}, "d", false, "the clock of node d is 2h0m0s ahead"},
		{[]etcdfence.NodeInfo{ahead}, "", false, "the clock of node d is 2h0m0s ahead"},
		{nodes, "c", false, "still loading"},
		{nodes, "x", true, `no replica "x" (its replicas: b, c)`},
		{nodes, "z", true, `no replica "z"`},
		{nodes[:1], "z", true, "its replicas: none"},
		{nodes[:1], "", false, "has no replica"},
		{[]etcdfence.NodeInfo{nodes[0], nodes[2]}, "", false, "still loading the data: c"},
	} {
		err := checkSuccessor("c", c.nodes, 0, "a", c.to)
		if (err == nil) != (c.want == "") || errors.Is(err, ErrNotFound) != c.notFound || err != nil && !strings.Contains(err.Error(), c.want) {
			t.Errorf("to %q of %v: %v", c.to, c.nodes, err)
		}
	}
}

func TestIsMissingOrDamaged(t *testing.T) {
	for _, c := range []struct {
		err  error
		want bool
	}{
		{nil, false},
		{context.DeadlineExceeded, false},
		{fmt.Errorf("entry 7: %w", wal.ErrChain), true},
		{snapshot.ErrOutOfReach, true},
		{errors.Join(snapshot.ErrOutOfReach, snapshot.ErrBeyondLog), false},
		{errors.Join(snapshot.ErrDamaged, masterkey.ErrMissing), false},
	} {
		if got := IsMissingOrDamaged(c.err); got != c.want {
			t.Errorf("%v: %v, want %v", c.err, got, c.want)
		}
	}
}
