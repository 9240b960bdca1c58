package browse

import (
	"context"
	"errors"
	"fmt"
	"net"
	"slices"
	"testing"

	"github.com/redoubtdb/redoubt/internal/slot"
)

func TestClusterWithoutShardZero(t *testing.T) {
	servers, halves, ctx := map[int]server{2: start(t), 5: startAnother(t)}, slot.Split(2), t.Context()
	c := Cluster{
		Shards: []Shard{{Number: 2, Slots: slot.SetOf(halves[0])}, {Number: 5, Slots: slot.SetOf(halves[1])}},
		Dial: func(ctx context.Context, shard int) (net.Conn, error) {
			return new(net.Dialer).DialContext(ctx, "tcp", servers[shard].Options().Addr)
		},
	}
	want := []string{"bar", "foo"} // in slots 5061 and 12182
	for i := range 500 {
		want = append(want, fmt.Sprintf("key:%03d", i))
	}
	for _, key := range want {
		servers[[]int{2, 5}[slot.Of([]byte(key))/8192]].do("SET", key, key)
	}
	search := func(pattern, cursor string) *Keys {
		t.Helper()
		page, err := c.Search(ctx, pattern, "", cursor)
		if err != nil {
			t.Fatal(err)
		}
		return page
	}
	first := search("", "")
	var got []string
	for page := first; ; page = search("", page.Next) {
		for _, k := range page.Items {
			got = append(got, k.Name.Text)
		}
		if page.Next == "" {
			break
		}
	}
	if slices.Sort(got); !slices.Equal(got, want) || !slices.Equal(first.Databases, []Database{{0, 502}}) {
		t.Errorf("%d keys of %v", len(got), first.Databases)
	}
	if page := search("???", ""); len(page.Items) != 2 || page.Next != "" {
		t.Errorf("few matches on two shards should fit into one page: %+v", page)
	}
	if v, err := c.Read(ctx, "foo", ""); err != nil || v.Type != "string" {
		t.Errorf("%+v, %v", v, err)
	}

	refused := func(what, pattern, cursor string, want error) {
		t.Helper()
		if _, err := c.Search(ctx, pattern, "", cursor); !errors.Is(err, want) {
			t.Errorf("%s: %v, want %v", what, err, want)
		}
	}
	refused("no cursor", "*", "x", ErrCursor)
	refused("no such shard", "*", c.fingerprint()+"-2-", ErrCursor)
	c.Shards[1].Slots.Remove(12182)
	refused("a scan while a slot has no owner", "*", "", ErrMoved)
	refused("a key without an owner", "foo", "", ErrMoved)
	c.Shards[0].Slots.Add(12182)
	refused("after a move", "*", first.Next, ErrStale)
	down := errors.New("its etcd is unavailable")
	c.Shards[1] = Shard{Number: 5, Err: down}
	refused("a scan without one shard", "*", "", down)
	if page := search("bar", ""); len(page.Items) != 1 {
		t.Errorf("a key of the available shard: %+v", page)
	}
}
