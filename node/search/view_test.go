package search_test

import (
	"context"
	"fmt"
	"math/rand/v2"
	"reflect"
	"strings"
	"sync"
	"testing"

	"github.com/redoubtdb/redoubt/data/command"
	"github.com/redoubtdb/redoubt/data/keyspace"
	"github.com/redoubtdb/redoubt/internal/mem/heapmove"
	"github.com/redoubtdb/redoubt/internal/resp"
	"github.com/redoubtdb/redoubt/node/search"
	"github.com/redoubtdb/redoubt/node/search/index"
	"github.com/redoubtdb/redoubt/wal"
)

// shard is a keyspace with its indexes and without an engine, so that a test decides when views open and close.
type shard struct {
	search.Set
	sync.Mutex
	t     *testing.T
	ks    *keyspace.Keyspace
	mover *heapmove.Mover // moves some values after each command
}

var dataCommands = command.NewTable(command.Data())

func (*shard) Event(command.EventClass, string, int, []byte) {}

func newShard(t *testing.T, definition []string) *shard {
	s, ks := &shard{t: t, mover: heapmove.Forced()}, keyspace.New(keyspace.Config{InlineCollections: true})
	ks.Indexes().Put(&keyspace.IndexDefinition{Name: "i", Args: definition})
	s.Attach(ks)
	s.ks = ks
	return s
}

func (s *shard) apply(args ...string) {
	x := &command.Ctx{KS: s.ks, Now: 1, Out: &resp.Writer{}, Unit: &wal.Unit{}, Listener: s}
	for _, a := range args {
		x.Args = append(x.Args, []byte(a))
	}
	s.Lock()
	defer s.Unlock()
	s.ks.Reclaim()
	x.Cmd = dataCommands.Find(x.Args[0])
	if x.Cmd.Handler(x); x.Out.B[0] == '-' {
		s.t.Fatalf("%q: %s", args, x.Out.B)
	}
	if s.Update(); s.mover != nil {
		s.ks.DefragmentHeap(s.mover, 200)
	}
}

func (s *shard) open(now int64) *search.View {
	s.Lock()
	defer s.Unlock()
	for {
		if v, err := s.Open("i", now); err != nil {
			s.t.Fatal(err)
		} else if v != nil {
			return v
		}
	}
}

func (s *shard) search(v *search.View, args []string) []byte {
	r, w := index.Background(context.Background(), s), &resp.Writer{}
	defer r.Close()
	request, err := search.ParseSearch(args[1:])
	var result search.Result
	if err == nil {
		result, err = request.Run(r, v, nil)
	}
	if err != nil {
		w.Error(err.Error())
		return w.B
	}
	request.Write(r, w, result)
	return w.B
}

// A view returns the documents and the values of its moment, while and after they are written.
func TestViewsEqualModel(t *testing.T) {
	t.Parallel()
	for _, json := range []bool{false, true} {
		m := newModel(1, json, 300)
		s := newShard(t, m.definition()[2:])
		write := func(n int) {
			for range n {
				for _, args := range m.write() {
					s.apply(args...)
				}
			}
		}
		var older *search.View
		for range 6 {
			write(40)
			v := s.open(m.now)
			var checks []check
			for range 20 {
				checks = append(checks, m.query())
			}
			write(100)
			replies := make([][]byte, len(checks))
			var searching sync.WaitGroup
			searching.Go(func() {
				for i, c := range checks {
					replies[i] = s.search(v, c.request)
				}
			})
			write(100)
			searching.Wait()
			for i, c := range checks {
				c.verify(t, "a view", parse(t, replies[i]))
			}
			if older != nil {
				s.Close(older)
			}
			older = v
		}
		s.Close(older)
	}
}

func TestViewKeepsValuesOfADroppedIndex(t *testing.T) {
	t.Parallel()
	s := newShard(t, words("SCHEMA t TAG"))
	s.apply("HSET", "k", "t", "x", "other", "old")
	v := s.open(1)
	s.apply("SWAPDB", "0", "1")
	s.apply("SWAPDB", "0", "1")
	s.apply("HSET", "k", "other", "new")
	if got := show(parse(t, s.search(v, words("FT.SEARCH i * RETURN 1 other")))); got != "[1 k [other old]]" {
		t.Errorf("got %s", got)
	}
}

func TestLargeValuesAreCopiedOnlyOnDemand(t *testing.T) {
	t.Parallel()
	s, request := newShard(t, words("SCHEMA t TAG")), words("FT.SEARCH i * RETURN 1 version")
	s.apply("HSET", "k", "version", "1", "large", strings.Repeat("x", 100_000))
	first := s.open(1)
	s.apply("HSET", "k", "version", "2")
	second := s.open(1)
	second.KeepAll()
	s.apply("HSET", "k", "version", "3")
	for v, want := range map[*search.View]string{first: "-" + index.ErrChanged.Error(), second: "[1 k [version 2]]"} {
		if got := show(parse(t, s.search(v, request))); got != want {
			t.Errorf("got %s, want %s", got, want)
		}
	}
}

func TestMergedShardsEqualOne(t *testing.T) {
	t.Parallel()
	definition, rng := words(createFilled)[2:], rand.New(rand.NewPCG(1, 1))
	whole, parts := newShard(t, definition), []*shard{newShard(t, definition), newShard(t, definition), newShard(t, definition)}
	for i, n := range rng.Perm(60) {
		args := []string{"HSET", fmt.Sprint("d:", i), "t", fmt.Sprint("t", i%2), "n", fmt.Sprint(n), "v", blob(float64(i), 0)}
		whole.apply(args...)
		parts[rng.IntN(len(parts))].apply(args...)
	}
	for _, text := range []string{"@t:{t1} SORTBY n DESC LIMIT 5 7", "* SORTBY n LIMIT 55 10", "«*=>[KNN 9 @v $q]» LIMIT 2 4", "«@t:{t0}=>[KNN 9 @v $q]» SORTBY n LIMIT 1 3"} {
		request, err := search.ParseSearch(words("i " + text + " PARAMS 2 q <0,0> DIALECT 2"))
		if err != nil {
			t.Fatal(err)
		}
		r := index.InPlace(t.Context())
		want, _ := request.Run(r, whole.open(1), nil)
		results := make([]search.Result, len(parts))
		for i, part := range parts {
			results[i], _ = request.Rows(r, part.open(1), nil)
		}
		if got := request.Merge(results); len(want.Rows) == 0 || !reflect.DeepEqual(got, want) {
			t.Errorf("%s: %v\n got %v\nwant %v", text, r.Err(), got, want)
		}
	}
}
