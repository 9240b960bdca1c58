package search_test

import (
	"bytes"
	"context"
	"encoding/binary"
	"fmt"
	"math"
	"strings"
	"testing"
	"time"

	"github.com/redoubtdb/redoubt/data/command/commandtest"
	"github.com/redoubtdb/redoubt/data/keyspace"
	"github.com/redoubtdb/redoubt/data/rdb"
	"github.com/redoubtdb/redoubt/internal/mem/heapmove"
	"github.com/redoubtdb/redoubt/internal/resp"
	"github.com/redoubtdb/redoubt/node/engine"
	"github.com/redoubtdb/redoubt/node/engine/enginetest"
)

// client does for one session what the server does for a connection.
type client struct {
	engine.Client
	t     *testing.T
	e     *engine.Engine
	s     *engine.Session
	woken chan struct{}
	mover *heapmove.Mover // moves some values after each request
	audit *keyspace.Audit // checks some keys after each request
}

func (c *client) Sleep(time.Time)         {}
func (c *client) Wake()                   { c.woken <- struct{}{} }
func (c *client) Buffers() engine.Buffers { return engine.Buffers{} }
func (c *client) Gone() bool              { return false }

func connect(t *testing.T, e *engine.Engine) *client {
	c := &client{t: t, e: e, woken: make(chan struct{}, 1), mover: heapmove.Forced()}
	c.s = e.NewSession(1, engine.Peer{}, c)
	return c
}

func newPrimary(t *testing.T) (*client, *enginetest.Log) {
	e := engine.New(engine.Config{})
	return connect(t, e), enginetest.Lead(e)
}

func newReplica(t *testing.T) *client {
	e := engine.New(engine.Config{})
	e.Ready()
	c := connect(t, e)
	c.expect("READONLY", "OK")
	return c
}

// restarted is a client of a new primary that has loaded a snapshot of c's data.
func (c *client) restarted() *client {
	var file bytes.Buffer
	c.e.Lock()
	_, err := rdb.Save(&file, c.e.Keyspace(), rdb.SaveOptions{})
	c.e.Unlock()
	ks := keyspace.New(keyspace.Config{InlineCollections: true})
	if err == nil {
		_, err = rdb.Load(&file, ks, rdb.LoadOptions{Size: int64(file.Len())})
	}
	if err != nil {
		c.t.Fatal(err)
	}
	e := engine.New(engine.Config{Keyspace: ks})
	enginetest.Lead(e)
	return connect(c.t, e)
}

// runIndexes does the engine's background work until the test ends.
func (c *client) runIndexes() {
	ctx, stop := context.WithCancel(context.Background())
	done := make(chan error)
	go func() { done <- c.e.RunIndexes(ctx) }()
	c.t.Cleanup(func() {
		stop()
		<-done
	})
}

// outcome is a reply with the conditions for sending it.
type outcome struct {
	reply      []byte
	seq        uint64 // the entry that it waits for
	lost       bool   // the lease was over after the command
	background bool
	retry      bool // there is no reply: the request is to be run again
}

// start runs a request. The engine's lock is held, so a background search does not begin before it is released.
func (c *client) start(args ...string) (finish func() outcome) {
	c.t.Helper()
	out, request := &resp.Writer{}, make([][]byte, len(args))
	for i, a := range args {
		request[i] = []byte(a)
	}
	batch := c.e.Begin(time.Now())
	ran, err := c.e.Run(c.s, out, request)
	batch.End(c.s)
	batch.Answered()
	if err != nil {
		c.t.Fatal(err)
	}
	return func() outcome {
		if ran.Outcome != engine.Blocked {
			return outcome{reply: out.B, seq: ran.Seq, lost: batch.Judge() != nil}
		}
		<-c.woken
		a, _ := c.s.Awake(engine.Woken)
		defer a.Answered()
		return outcome{a.Reply, a.Seq, a.Judge() != nil, true, a.Retry != nil}
	}
}

func (c *client) run(args ...string) outcome {
	c.t.Helper()
	c.e.Lock()
	finish := c.start(args...)
	c.e.Keyspace().DefragmentHeap(c.mover, 100)
	c.auditSome()
	c.e.Unlock()
	return finish()
}

func (c *client) auditSome() {
	if c.audit == nil {
		c.audit = &keyspace.Audit{Derived: c.e.SumPoint.Data.AuditIndexes, Report: func(_ int, name []byte) { c.t.Errorf("the audit reports %q", name) }}
	}
	if c.audit.Step(c.e.Keyspace(), 16<<10) {
		c.audit = nil
	}
}

func (c *client) value(args ...string) commandtest.Value {
	c.t.Helper()
	return parse(c.t, c.run(args...).reply)
}

func parse(t *testing.T, reply []byte) commandtest.Value {
	t.Helper()
	v, err := commandtest.Parse(reply)
	if err != nil {
		t.Fatalf("%q: %v", reply, err)
	}
	return v
}

// must runs a request that has to succeed.
func (c *client) must(args ...string) commandtest.Value {
	c.t.Helper()
	v := c.value(args...)
	if v.Type == '-' {
		c.t.Fatalf("%.200q: %s", args, v.Text)
	}
	return v
}

// show writes arrays in brackets, maps in braces, and a minus before an error.
func show(v commandtest.Value) string {
	var elements []string
	for _, e := range v.Elems {
		elements = append(elements, show(e))
	}
	switch {
	case v.Null:
		return "nil"
	case v.Type == '-':
		return "-" + v.Text
	case v.Type == '%':
		return "{" + strings.Join(elements, " ") + "}"
	case v.Type == '*' || v.Type == '~':
		return "[" + strings.Join(elements, " ") + "]"
	}
	return v.Text
}

// words splits a request at spaces, except between « and ». <1,2> is a FLOAT32 vector.
func words(request string) (args []string) {
	for i, part := range strings.Split(strings.ReplaceAll(request, "»", "«"), "«") {
		if i%2 == 1 {
			args = append(args, part)
			continue
		}
		for _, word := range strings.Fields(part) {
			var x, y float64
			if _, err := fmt.Sscanf(word, "<%f,%f>", &x, &y); err == nil {
				word = blob(x, y)
			}
			args = append(args, word)
		}
	}
	return args
}

func blob(components ...float64) string {
	var b []byte
	for _, c := range components {
		b = binary.LittleEndian.AppendUint32(b, math.Float32bits(float32(c)))
	}
	return string(b)
}

// expect compares replies: request, reply, request, reply... A reply that ends in … is a prefix.
func (c *client) expect(steps ...string) {
	c.t.Helper()
	for i := 0; i < len(steps); i += 2 {
		got := show(c.value(words(steps[i])...))
		if prefix, open := strings.CutSuffix(steps[i+1], "…"); got != steps[i+1] && (!open || !strings.HasPrefix(got, prefix)) {
			c.t.Errorf("%.300s\n got %.600s\nwant %s", steps[i], got, steps[i+1])
		}
	}
}

// info returns an entry of FT.INFO.
func (c *client) info(index, name string) string {
	c.t.Helper()
	all := c.must("FT.INFO", index).Elems
	for i := 0; i < len(all); i += 2 {
		if all[i].Text == name {
			return show(all[i+1])
		}
	}
	c.t.Fatalf("FT.INFO has no %s", name)
	return ""
}

// fill writes n hashes with a tag, a number and a vector.
func (c *client) fill(n int) {
	for i := range n {
		c.must("HSET", fmt.Sprint("d:", i), "t", fmt.Sprint("t", i%4), "n", fmt.Sprint(i), "v", blob(float64(i), 0))
	}
}

const (
	createFilled = "FT.CREATE i PREFIX 1 d: SCHEMA t TAG n NUMERIC v VECTOR FLAT 6 TYPE FLOAT32 DIM 2 DISTANCE_METRIC L2"
	nearest      = "FT.SEARCH i «*=>[KNN 1 @v $q]» PARAMS 2 q <0,0> RETURN 1 t DIALECT 2"
)
