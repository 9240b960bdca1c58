package command_test

import (
	"bytes"
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"

	"github.com/redoubtdb/redoubt/data/command"
	"github.com/redoubtdb/redoubt/data/keyspace"
	"github.com/redoubtdb/redoubt/test/testenv"
	"github.com/redoubtdb/redoubt/wal"
)

// timedSubject is at millisecond 1000.
func timedSubject(t *testing.T) *subject {
	return newSubject(t, 0, 1000, 2)
}

// say runs a request, and returns its reply on one line.
func (s *subject) say(request string, more ...string) string {
	s.t.Helper()
	reply, _ := s.do(raw(append(strings.Fields(request), more...)...))
	return strings.Join(strings.Fields(string(reply)), " ")
}

// lastEffects are those of the last request.
func (s *subject) lastEffects() string {
	var all []string
	if !s.unit.Empty() {
		_ = wal.EachUnit(s.unit.AppendTo(nil), func(effects []wal.Effect) error { // the replica has read them
			for _, e := range effects {
				all = append(all, string(bytes.Join(e.Args, []byte(" ")))+map[bool]string{true: " (expired)"}[e.Expired])
			}
			return nil
		})
	}
	return strings.Join(all, "; ")
}

func TestFieldEffects(t *testing.T) {
	for _, c := range []struct{ request, reply, effects, events string }{
		{"HEXPIRE h 1 NX FIELDS 3 a b z", "*3 :1 :0 :-2", "HPEXPIREAT h 3000 FIELDS 1 a", "hexpire"},
		{"HEXPIRE h 1 XX LT FIELDS 2 a b", "*2 :0 :1", "HPEXPIREAT h 3000 FIELDS 1 b", "hexpire"},
		{"HPEXPIREAT h 2000 FIELDS 2 a b", "*2 :2 :2", "HDEL h a b", "hdel del"},
		{"HGETEX h PERSIST PERSIST FIELDS 2 a b", "*2 $1 1 $1 2", "HPERSIST h FIELDS 1 b", "hpersist"},
		{"HSETEX h XX FXX EX 5 EX 1 FIELDS 1 a 7", ":1", "HSETEX h PXAT 3000 FIELDS 1 a 7", "hset hexpire"},
		{"HSETEX h NX FIELDS 1 z 7", ":0", "", ""},
		{"HSETEX none XX FIELDS 1 z 7", ":0", "", ""},
		{"HINCRBYFLOAT h b 0.5", "$3 2.5", "HSETEX h KEEPTTL FIELDS 1 b 2.5", "hincrbyfloat"},
		{"HINCRBY h a 1", ":2", "HSET h a 2", "hincrby"},
		{"HTTL h FIELDS 2 a b", "*2 :-1 :8", "", ""},
		{"HPTTL h FIELDS 1 b", "*1 :7001", "", ""},
		{"HEXPIRETIME h FIELDS 1 b", "*1 :10", "", ""},
		{"HPEXPIRETIME h FIELDS 1 b", "*1 :9001", "", ""},
		{"HKEYS part", "*1 $3 now", "HDEL part past (expired)", "hexpired"},
		{"HSET gone f 2", ":1", "DEL gone (expired); HSET gone f 2", "hexpired del hset"},
		{"SCAN 0 NOVALUES", "-ERR NOVALUES option can only be used in HSCAN", "", ""},
	} {
		s := timedSubject(t)
		for _, r := range []string{"HSET h a 1", "HSETEX h PXAT 9001 FIELDS 1 b 2", "HSETEX gone PXAT 1999 FIELDS 1 f 1",
			"HSETEX part PXAT 1999 FIELDS 1 past 1", "HSETEX part PXAT 2000 FIELDS 1 now 1"} {
			s.say(r)
		}
		s.ctx.Now, s.events, s.strict = 2000, nil, true
		reply := s.say(c.request)
		for i, e := range s.events {
			s.events[i] = strings.TrimPrefix(strings.Fields(e)[0], "0__:")
		}
		if reply != c.reply || s.lastEffects() != c.effects || strings.Join(s.events, " ") != c.events {
			t.Errorf("%q: got %q, %q, %q", c, reply, s.lastEffects(), s.events)
		}
	}
}

func TestEffectsOfFieldsWithoutExpiry(t *testing.T) {
	s := timedSubject(t)
	s.say("HSET h a 1 b 2")
	s.strict = true
	for request, want := range map[string]string{"HSETEX h KEEPTTL FIELDS 1 a 3": "HSET h a 3", "HGETDEL h FIELDS 1 b": "HDEL h b", "HPERSIST h FIELDS 1 a": ""} {
		if s.say(request); s.lastEffects() != want {
			t.Errorf("%s logs %q", request, s.lastEffects())
		}
	}
	// Later versions, and a later type although no field has an expiry.
	for _, later := range [][]byte{footed(80, "\x00\x01v"), footed(13, "\x00\x01v"), footed(12, "\x16\x01\x00\x01f\x01v")} {
		if got := s.say("RESTORE k 0", string(later), "REPLACE"); got != "+OK" {
			t.Errorf("%q: %s", later, got)
		}
	}
}

// sweep is what expiry means: a field is gone the moment that its time is over.
func sweep(ks *keyspace.Keyspace, now int64) {
	for db := range 2 {
		for _, key := range raw("h1", "h2") {
			ref, found := ks.DB(db).Lookup(key)
			if !found {
				continue
			}
			var due [][]byte
			ref.Hash().EachWithExpiry(func(field, _ []byte, at int64) bool {
				if at != keyspace.NoExpire && at < now {
					due = append(due, bytes.Clone(field))
				}
				return true
			})
			for _, field := range due {
				ref.Hash().Del(field)
			}
			ks.DB(db).DeleteIfEmpty(key)
		}
	}
}

// timedRequest is one on two hashes whose fields live for milliseconds.
func (g *generator) timedRequest() string {
	request := g.pick("HSET @k @f 1 @f 2", "HSETNX @k @f 3", "HDEL @k @f @f", "HINCRBY @k @f 1", "HINCRBYFLOAT @k @f 2", "HGET @k @f", "HMGET @k @f @f",
		"HEXISTS @k @f", "HSTRLEN @k @f", "HLEN @k", "HGETALL @k", "HVALS @k", "HSCAN @k 0 COUNT 9999", "HRANDFIELD @k 9999",
		"HPEXPIRE @k @t FIELDS 3 @f @f @f", "HPEXPIRE @k @t GT FIELDS 2 @f @f", "HPERSIST @k FIELDS 1 @f", "HPTTL @k FIELDS 2 @f @f",
		"HGETEX @k PX @t FIELDS 2 @f @f", "HGETDEL @k FIELDS 1 @f", "HSETEX @k PX @t FIELDS 2 @f 4 @f 5", "HSETEX @k FNX PX @t FIELDS 1 @f 6",
		"HSETEX @k KEEPTTL FIELDS 1 @f 7", "HSETEX @k FXX FIELDS 1 @f 8", "EXISTS @k", "KEYS *", "SORT_RO ids BY h*->@f GET h*->@f",
		g.pick("COPY @k @k REPLACE", "RENAME @k @k", "MOVE @k 1", "SWAPDB 0 1", "DEL @k", "SADD ids 1 2"))
	if g.chance(3) { // more than a command deletes, and due before those that it names
		many := []string{"HSETEX @k PX 1 FIELDS 500"}
		for i := range 500 {
			many = append(many, fmt.Sprint(i, 0))
		}
		request = strings.Join(many, " ")
	}
	for strings.Contains(request, "@") {
		request = strings.Replace(request, "@k", g.pick("h1", "h2"), 1)
		request = strings.Replace(request, "@f", g.pick("a", "b", "c", "499"), 1)
		request = strings.Replace(request, "@t", fmt.Sprint(g.IntN(12)), 1)
	}
	return request
}

// Nobody can tell whether fields that are due have been deleted yet: a primary and a fresh read of its
// replica answer like a model in which there are never any, and the effects give the primary's digest.
func TestDueFieldsEqualModel(t *testing.T) {
	first := testenv.Seed(t, 0)
	for seed := first; seed < first+uint64(testenv.Rounds(t, 3)); seed++ {
		g := &generator{Rand: rand.New(rand.NewPCG(seed, 2))}
		primary, model, reader := timedSubject(t), timedSubject(t), timedSubject(t)
		model.replayer = nil
		reader.ctx.KS, reader.ctx.Mode = primary.replica, command.Replica
		for step := range 2000 {
			now, request := primary.ctx.Now+g.Int64N(3), g.timedRequest()
			primary.ctx.Now, model.ctx.Now, reader.ctx.Now, reader.ctx.ExpiryLag = now, now, now, 0
			if !strings.HasPrefix(request, "HPTTL") {
				reader.ctx.Now, reader.ctx.ExpiryLag = now+5, 5
			}
			sweep(model.ks, now)
			want, asked := strings.Fields(model.say(request)), []*subject{primary}
			if model.ctx.Cmd.Flags&command.Write == 0 {
				asked = []*subject{reader, primary}
			}
			primary.strict = step%strictEvery == 0
			for _, s := range asked {
				got := strings.Fields(s.say(request))
				if len(model.ctx.Cmd.Tips) > 0 { // any order
					slices.Sort(got)
					slices.Sort(want)
				}
				if !slices.Equal(got, want) {
					t.Fatalf("seed %d, step %d, mode %d: %.80s answers %.200s, want %.200s", seed, step, s.ctx.Mode, request, fmt.Sprint(got), fmt.Sprint(want))
				}
			}
			if primary.unit.Reset(); g.chance(10) && primary.ctx.DeleteExpiredFields(g.IntN(2)) {
				primary.replicate()
			}
			var err error
			if step%500 == 0 {
				err = primary.rebuild()
			}
			if err != nil || t.Failed() { // being strict, it has compared the digests
				t.Fatalf("seed %d, step %d: %.80s: %v", seed, step, request, err)
			}
		}
	}
}
