package browse

import (
	"errors"
	"fmt"
	"net"
	"slices"
	"strings"
	"testing"

	"github.com/redis/go-redis/v9"

	"github.com/redoubtdb/redoubt/test/testenv"
)

// The tests here read from Redis. test/browser reads from a cluster.
type server struct {
	*redis.Client
	t *testing.T
}

func start(t *testing.T) server {
	t.Parallel()
	return startAnother(t)
}

func startAnother(t *testing.T) server {
	s := server{redis.NewClient(&redis.Options{Addr: testenv.Redis8.Start(t).Addr}), t}
	t.Cleanup(func() { s.Close() })
	return s
}

func (s server) do(args ...any) {
	s.t.Helper()
	if err := s.Do(s.t.Context(), args...).Err(); err != nil {
		s.t.Fatal(err)
	}
}

func (s server) open(db int) (*Browser, error) {
	nc, err := (&net.Dialer{}).DialContext(s.t.Context(), "tcp", s.Options().Addr)
	if err != nil {
		s.t.Fatal(err)
	}
	return Open(s.t.Context(), nc, db)
}

func (s server) browser() *Browser {
	b, err := s.open(0)
	if err != nil {
		s.t.Fatal(err)
	}
	return b
}

// pages reads a whole value.
func (s server) pages(key string) (all []*Value) {
	s.t.Helper()
	for b, cursor := s.browser(), ""; len(all) == 0 || cursor != ""; {
		v, err := b.Read(key, cursor)
		if err != nil {
			s.t.Fatal(err)
		}
		all, cursor = append(all, v), v.Next
	}
	return all
}

func TestPagesCoverEveryElementOnce(t *testing.T) {
	s := start(t)
	const n = 700
	var want []string
	for i := range n {
		element := fmt.Sprintf("%04d\xff", i)
		want = append(want, element)
		s.do("RPUSH", "list", element)
		s.do("SADD", "set", element)
		s.do("ZADD", "zset", i, element)
		s.do("HSET", "hash", i, element)
		s.do("XADD", "stream", fmt.Sprint("1-", i), "f", element)
	}
	for _, key := range []string{"list", "set", "zset", "hash", "stream"} {
		var got []string
		for _, page := range s.pages(key) {
			if page.Type != key || page.Length != n || len(page.Items) > 2*pageItems {
				t.Errorf("%s: a page of %d items of %+v", key, len(page.Items), page.Key)
			}
			for _, item := range page.Items {
				if key == "zset" && (item.Score != decimal(*item.Index) || *item.Index != int64(len(got))) {
					t.Errorf("rank %d has score %s and index %d", len(got), item.Score, *item.Index)
				}
				got = append(got, append(item.Fields, item)[0].Value.raw())
			}
		}
		if key == "set" || key == "hash" {
			slices.Sort(got)
		}
		if !slices.Equal(got, want) {
			t.Errorf("%s: %q", key, got)
		}
	}
}

func TestLargeValuesAreCutAtCharacters(t *testing.T) {
	s := start(t)
	text := strings.Repeat("€", 200_000)
	s.do("SET", "string", text)
	s.do("RPUSH", "list", text, text, text)
	var got strings.Builder
	for _, page := range s.pages("string") {
		got.WriteString(page.Items[0].Value.Text)
	}
	if got.String() != text {
		t.Errorf("the pages have %d of %d bytes as text", got.Len(), len(text))
	}
	pages := s.pages("list")
	if v := pages[0].Items[0].Value; len(pages) != 3 || len(v.Text) != maxItem/3*3 || len(v.Text)+v.Omitted != len(text) {
		t.Errorf("%d pages; an element has %d bytes and omits %d", len(pages), len(v.Text), v.Omitted)
	}
}

func TestSearch(t *testing.T) {
	s := start(t)
	s.do("DEBUG", "POPULATE", 3000)
	s.do("HSET", "user:1", "name", "Ada", "code", "7")
	s.do("HEXPIRE", "user:1", 1000, "FIELDS", 1, "code")
	s.do("SET", "user:2", "four", "EX", 1000)
	s.do("SET", "user:"+strings.Repeat("x", maxItem), "")
	search := func(pattern, ofType string) (all []Key) {
		for b, cursor, first := s.browser(), "", true; first || cursor != ""; first = false {
			page, err := b.Search(pattern, ofType, cursor)
			if err != nil || !slices.Equal(page.Databases, []Database{{0, 3003}}) {
				t.Fatalf("%+v, %v", page, err)
			}
			all, cursor = append(all, page.Items...), page.Next
		}
		return all
	}
	if n := len(search("", "")); n != 3003 {
		t.Errorf("%d keys", n)
	}
	if got := search("user:*", ""); len(got) != 3 || got[0].Length != 2 || got[0].TTL != 0 || got[1].TTL == 0 || got[1].Length != 4 || got[2].Name.Omitted != 5 {
		t.Errorf("by pattern: %+v", got)
	}
	for query, want := range map[[2]string]int{{"*", "hash"}: 1, {"user:1", ""}: 1, {"user:1", "set"}: 0, {"user:3", ""}: 0} {
		if got := search(query[0], query[1]); len(got) != want {
			t.Errorf("%q: %+v", query, got)
		}
	}
	if fields := s.pages("user:1")[0].Items; len(fields) != 2 || (fields[0].TTL > 0) == (fields[1].TTL > 0) {
		t.Errorf("one field expires: %+v", fields)
	}
	if _, err := s.open(16); !errors.Is(err, ErrNoDatabase) {
		t.Errorf("database 16: %v", err)
	}
}

func TestCursorsAreChecked(t *testing.T) {
	s := start(t)
	s.do("SADD", "set", "a")
	s.do("RPUSH", "list", "a")
	s.do("XADD", "stream", "*", "a", "b")
	b := s.browser()
	for _, c := range []struct {
		key, cursor string
		want        error
	}{
		{"set", "set:another.7", ErrStale}, {"set", "list:100", ErrStale}, {"set", "set:7", ErrCursor}, {"set", "7", ErrCursor},
		{"list", "list:-1", ErrCursor}, {"stream", "stream:+", ErrCursor}, {"missing", "list:100", nil},
	} {
		if _, err := b.Read(c.key, c.cursor); !errors.Is(err, c.want) {
			t.Errorf("%s at %q: %v", c.key, c.cursor, err)
		}
	}
	if _, err := b.Search("*", "", "another.7"); !errors.Is(err, ErrStale) {
		t.Errorf("the cursor of another process: %v", err)
	}
}

func TestReadingIsNotAUse(t *testing.T) {
	s := start(t)
	s.do("CONFIG", "SET", "maxmemory-policy", "allkeys-lfu", "lfu-log-factor", 0, "lfu-decay-time", 0)
	s.do("SET", "k", "v")
	before := s.ObjectFreq(t.Context(), "k").Val()
	s.pages("k")
	if after := s.ObjectFreq(t.Context(), "k").Val(); after != before || before == 0 {
		t.Errorf("the frequency went from %d to %d", before, after)
	}
}
