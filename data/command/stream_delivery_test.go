package command_test

import (
	"fmt"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/redoubtdb/redoubt/data/command/commandtest"
	"github.com/redoubtdb/redoubt/test/testenv"
)

func (g *generator) producerID() string {
	return g.pick("p", "p", "p", "p", "q", "q", "p\x00", "12", "")
}

func (g *generator) idempotentID() string {
	if g.chance(3) {
		return ""
	}
	return fmt.Sprint(g.IntN(6))
}

// idempotentAdd adds to x3 or x4, whose IDs streamPrelude puts in the future, so that no record expires.
func idempotentAdd(g *generator) []string {
	a := args(g.pick("x3", "x4", "x4"))
	if g.chance(15) {
		a = with(a, g.trim())
	}
	for first := true; first || g.chance(3); first = false {
		if g.chance(60) {
			a = append(a, g.anyCase("IDMP"), g.producerID(), g.idempotentID())
		} else {
			a = append(a, g.anyCase("IDMPAUTO"), g.producerID())
		}
	}
	if g.chance(10) {
		a = append(a, g.pick("NOMKSTREAM", "KEEPREF", "DELREF"))
	}
	a = append(a, g.pick(append(slices.Repeat(args("*"), 20), "5-1", "5-*", "abc")...))
	for range 1 + g.IntN(2) {
		a = append(a, g.pick("a", "ab", ""), g.pick("1", "b1"))
	}
	return a
}

func nackRequest(g *generator) []string {
	a := args(g.xkey(), g.pick("g1", "g1", "g1", "g2"), g.anyCase(g.pick("SILENT", "SILENT", "FAIL", "FAIL", "FATAL", "NOPE")))
	options := func() {
		for g.chance(25) {
			switch g.IntN(7) {
			case 0, 1, 2:
				a = append(a, g.anyCase("FORCE"))
			case 3, 4, 5:
				a = append(a, g.anyCase("RETRYCOUNT"), g.pick("0", "1", "5", "9223372036854775807", "-1", "abc"))
			default:
				a = append(a, g.pick("IDS", "NOPE", "no\x00pe"))
			}
		}
	}
	options()
	ids := g.streamIDs()
	n := fmt.Sprint(len(ids))
	if g.chance(5) {
		n = g.integer()
	}
	a = with(append(a, g.anyCase("IDS"), n), ids)
	options()
	return a
}

// deliveryRequests claim only entries that were released or given a time of their own. Within one
// millisecond Redis claims in the order of delivery, and Redoubt in the order of IDs.
var deliveryRequests = []request{
	{"xadd", 10, idempotentAdd}, {"xadd", 10, idempotentAdd}, {"xadd", 10, idempotentAdd},
	{"xnack", 10, nackRequest}, {"xnack", 10, nackRequest}, {"xnack", 10, nackRequest},
	{"xcfgset", 3, func(g *generator) []string {
		a := args(g.pick("x4", "x4", "x4", "x2", "a"))
		for first := true; first || g.chance(30); first = false {
			a = append(a, g.anyCase(g.pick("IDMP-DURATION", "IDMP-MAXSIZE", "IDMP-MAXSIZE", "NOPE")), g.pick("2", "3", "100", "100", "10001", "86401", "0", "abc"))
		}
		return a
	}},
	{"xidmprecord", 5, func(g *generator) []string { // not on x4: out of order, Redis evicts other records
		return args(g.pick("x3", "x3", "x3", "a"), g.producerID(), g.idempotentID(), g.pick(fmt.Sprint("9999999999999-", g.IntN(9)), "9999999999999-1", "+"))
	}},
	{"xreadgroup", 10, func(g *generator) []string {
		a := args("GROUP", g.pick("g1", "g1", "g2"), g.xconsumer(), g.anyCase("CLAIM"), g.pick("500000", "500000", "500000", "99999999999999", "-1", "abc"))
		a = g.readArgs(a, true)
		if len(a) > 9 && strings.EqualFold(a[len(a)-5], "STREAMS") {
			a[len(a)-2] = ">" // after a stream whose history it reads, Redis ignores CLAIM for the others
		}
		return a
	}},
	{"xread", 1, func(g *generator) []string { return args("CLAIM", "5", "STREAMS", g.xkey(), "0") }},
	{"xclaim", 10, func(g *generator) []string {
		return args(g.xkey(), "g1", g.xconsumer(), g.pick("0", "99999999999999"), g.streamIDs()[0], "TIME", fmt.Sprint(g.now-1000*g.future()))
	}},
	{"xautoclaim", 3, func(g *generator) []string {
		return args(g.xkey(), "g1", g.xconsumer(), "99999999999999", "0", "COUNT", "2")
	}},
	{"xpending", 10, func(g *generator) []string {
		return args(g.xkey(), "g1", "IDLE", g.pick("0", "500000"), "-", "+", "100")
	}},
	{"xinfo", 10, func(g *generator) []string { return with(args("STREAM", g.xkey()), args("FULL")[:g.IntN(2)]) }},
	{"xgroup", 1, func(g *generator) []string { return args("DELCONSUMER", g.xkey(), "g1", g.xconsumer()) }},
	{"copy", 1, func(g *generator) []string { return args("x1", "x2", "REPLACE") }},
}

// withoutUnused removes the fields of XINFO STREAM that Redoubt shows only for streams that use them.
func withoutUnused(v commandtest.Value) commandtest.Value {
	const unused = "idmp-duration 100 idmp-maxsize 100 pids-tracked 0 iids-tracked 0 iids-added 0 iids-duplicates 0"
	all := v.Elems
	for v.Elems = nil; len(all) > 0; {
		switch words := texts(commandtest.Value{Elems: all[:min(12, len(all))]}); {
		case strings.Join(words, " ") == unused:
			all = all[12:]
		case words[0] == "nacked-count" && words[1] == "0":
			all = all[2:]
		default:
			v.Elems, all = append(v.Elems, withoutUnused(all[0])), all[1:]
		}
	}
	return v
}

func TestDeliveryEqualsRedis8(t *testing.T) {
	requests := slices.Concat(redis8StreamRequests, deliveryRequests)
	later{build: testenv.Redis8, requests: slices.Concat(requests, []request{keysOf(requests)}, seldom(requestsNamed("incr"))),
		same: func(d *driver, name string, _ [][]byte, want, got []byte) bool {
			w, _ := commandtest.Parse(want)
			g, err := commandtest.Parse(got)
			return err == nil && (name == "xinfo|stream" || name == "xreadgroup") && d.nearStream(withoutUnused(w), g, name == "xreadgroup", false) == nil
		}}.compare(t)
}

func deliverySubject(t *testing.T, now int64) *subject {
	s := newSubject(t, 1, now, 2)
	s.strict = true
	return s
}

// run returns the last reply to requests that are separated by semicolons, in one line without its lengths.
func (s *subject) run(requests string) string {
	s.t.Helper()
	var reply []byte
	for request := range strings.SplitSeq(requests, ";") {
		reply, _ = s.do(raw(strings.Fields(request)...))
	}
	return oneLine(reply)
}

var lengths = regexp.MustCompile(`[*$]\d+\r\n`)

func oneLine(reply []byte) string {
	return strings.Join(strings.Fields(lengths.ReplaceAllString(string(reply), "")), " ")
}

func (s *subject) expect(requests, want string) {
	s.t.Helper()
	if got := s.run(requests); !strings.Contains(got, want) {
		s.t.Errorf("%s: %q, want %q in it", requests, got, want)
	}
}

const threePending = "XADD s 1 a 1;XADD s 2 a 1;XADD s 3 a 1;XGROUP CREATE s g 0;XREADGROUP GROUP g c STREAMS s >"

func TestDeliveryEffects(t *testing.T) {
	const id = "1700000000000-0"
	for _, tt := range []struct {
		requests, want string
	}{
		{"XADD s IDMP p i * a 1", "XADD s " + id + " a 1; XIDMPRECORD s p i " + id},
		{"XADD s KEEPREF MAXLEN 0 IDMP p i * a 1", "XADD s " + id + " a 1; XIDMPRECORD s p i " + id + "; XTRIM s MAXLEN = 0"},
		{"XADD s IDMPAUTO p * a 1;XADD s IDMPAUTO p * a 1", ""},
		{"XADD s 1 a 1;XCFGSET s IDMP-MAXSIZE 5", "XCFGSET s IDMP-MAXSIZE 5"},
		{"XADD s 1 a 1;XCFGSET s IDMP-MAXSIZE 100", ""},
		{"XADD s 1 a 1;XIDMPRECORD s p i 1", "XIDMPRECORD s p i 1-0"},
		{threePending + ";XNACK s g FAIL IDS 1 2", "XNACK s g FAIL IDS 1 2"},
		{threePending + ";XNACK s g FAIL IDS 1 9", ""},
		{threePending + ";XREADGROUP GROUP g d CLAIM 0 COUNT 2 STREAMS s >", "XCLAIM s g d 0 1-0 2-0 TIME 1700000000000 RETRYCOUNT 2 FORCE JUSTID"},
	} {
		s := deliverySubject(t, testNow)
		if s.run(tt.requests); s.effects() != tt.want {
			t.Errorf("%s: effects %q, want %q", tt.requests, s.effects(), tt.want)
		}
	}
}

func TestIdempotentIDsExpire(t *testing.T) {
	s := deliverySubject(t, 1_000_000)
	records := func() int {
		ref, _ := s.replica.DB(0).Lookup([]byte("s"))
		_, n := ref.Stream().Tracked(0)
		return n
	}
	s.run("XADD s IDMP p 1 * a 1;XADD s IDMP q 1 * a 1")
	if err := s.rebuild(); err != nil {
		t.Fatal(err)
	}
	s.ctx.Now += 99_999
	s.expect("XADD s IDMP p 1 * a 1", "1000000-0")
	s.expect("XINFO STREAM s", "pids-tracked :2 iids-tracked :2 iids-added :2 iids-duplicates :1")
	s.ctx.Now++
	s.expect("XINFO STREAM s", "pids-tracked :0 iids-tracked :0")
	if s.expect("XADD s IDMP p 1 * a 1", "1100000-0"); records() != 1 {
		t.Errorf("%d records are kept, want only the new one", records())
	}

	// An ID in the future is not the time.
	s.run("XADD s 9000000 a 1;XADD s IDMP p 2 * a 1")
	s.expect("XADD s IDMP p 1 * a 1", "1100000-0")
}

func TestClaimOrder(t *testing.T) {
	s := deliverySubject(t, 1000)
	const claim = "XREADGROUP GROUP g d CLAIM 50 STREAMS s >"
	s.run(threePending + ";XADD s 4 a 1;XCLAIM s g c 0 2 TIME 900")
	s.expect(claim, "s 2-0 a 1 :100 :2 4-0 a 1 :0 :0")
	s.ctx.Now += 49
	s.expect(claim, "*-1")
	s.ctx.Now++
	s.expect("XNACK s g SILENT IDS 2 4 3;XDEL s 1;"+claim, "s 4-0 a 1 :1050 :0 3-0 a 1 :1050 :0 2-0 a 1 :50 :3")

	// A trimmed entry stays pending, and can be claimed again if its ID comes back.
	s.ctx.Now += 50
	s.expect("XTRIM s MAXLEN 0;"+claim, "*-1")
	s.expect("XSETID s 2;XADD s 3 b 2;"+claim, "s 3-0 b 2 :50 :1")
}

// A dump moves released entries and idempotent IDs, those of IDMPAUTO too, between Redis and Redoubt.
func TestDeliveryStateInDumps(t *testing.T) {
	redis := commandtest.Dial(t, startOracle(t, testenv.Redis8).Addr)
	s := deliverySubject(t, time.Now().UnixMilli())
	here := func(request ...string) []byte { reply, _ := s.do(raw(request...)); return slices.Clone(reply) }
	adds := []string{"XADD s IDMP p i * a 1", "XADD s IDMPAUTO p * a 1", "XADD s IDMPAUTO q * b 2 " + strings.Repeat("long", 600) + " 7 b 2"}
	fill := threePending + ";XCFGSET s IDMP-DURATION 86400;XNACK s g FATAL IDS 2 3 1;" + strings.Join(adds, ";")
	for _, way := range [][2]func(...string) []byte{{redis.Do, here}, {here, redis.Do}} {
		from, to := way[0], way[1]
		for request := range strings.SplitSeq("DEL s;"+fill, ";") {
			from(strings.Fields(request)...)
		}
		dump, _ := commandtest.Parse(from("DUMP", "s"))
		if got := to("RESTORE", "s", "0", dump.Text, "REPLACE"); got[0] != '+' {
			t.Fatalf("RESTORE: %s", got)
		}
		for _, request := range append(adds, "XINFO STREAM s FULL", "XAUTOCLAIM s g d 99999999999999 0") {
			if want, got := oneLine(from(strings.Fields(request)...)), oneLine(to(strings.Fields(request)...)); got != want {
				t.Errorf("%.40s\nthe original: %.2000s\n    restored: %.2000s", request, want, got)
			}
		}
	}
}
