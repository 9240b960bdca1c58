// Package sample compares keys on two servers while applications wait. So it uses only reads that every
// version has and that a pause lets through, and of a large value only its size and a part. What
// legitimately differs between a primary and its replica, or between versions, is left out: encodings,
// how scores are printed, and a group's pending entries.
package sample

import (
	"fmt"
	"math"
	"slices"
	"strconv"
	"time"

	"github.com/cespare/xxhash/v2"

	"github.com/redoubtdb/redoubt/data/datatype"
	"github.com/redoubtdb/redoubt/data/hyperloglog"
	"github.com/redoubtdb/redoubt/data/jsondoc"
	"github.com/redoubtdb/redoubt/data/keyspace"
	"github.com/redoubtdb/redoubt/internal/resp/respreply"
	"github.com/redoubtdb/redoubt/jobs/importer/wire"
)

const (
	// elements is how many are read at each end of a collection, unless they have more than readBytes.
	elements  = 32
	readBytes = 256 << 10
	// clockSlack is how far the servers' clocks may be apart, in milliseconds.
	clockSlack = 5000
)

// Options say what the source is like.
type Options struct {
	FieldsExpire bool // it has hash fields that expire
	LateExpiry   bool // it passes on times to live, so the copy's keys may expire later
}

// Difference is a key that is not the same on both servers.
type Difference struct{ Key, In string }

func (d *Difference) Error() string { return fmt.Sprintf("key %.200q differs in %s", d.Key, d.In) }

// Compare returns a *Difference if one of the keys differs in the selected databases.
func Compare(source, target *wire.Conn, keys []string, o Options) error {
	questions, err := plan(source, keys, o)
	if err != nil {
		return err
	}
	var all [][]string
	for _, q := range questions {
		all = append(all, q...)
	}
	began := time.Now()
	want, err := source.All(all...)
	if err != nil {
		return err
	}
	got, err := target.Pipe(all...)
	if err != nil {
		return err
	}
	for _, r := range got {
		if code := respreply.Code(r.Err); code != "" && code != "WRONGTYPE" && code != "ERR" {
			return r.Err
		}
	}
	slack := clockSlack + time.Since(began).Milliseconds()
	for i, q := range questions {
		if in := judge(q, want, got, slack, o); in != "" {
			return &Difference{keys[i], in}
		}
		want, got = want[len(q):], got[len(q):]
	}
	return nil
}

// plan looks at the source's keys and returns what to ask both servers about each, PTTL first.
func plan(source *wire.Conn, keys []string, o Options) ([][][]string, error) {
	n := len(keys)
	kinds, err := source.Pipe(slices.Concat(wire.ForKeys(keys, "TYPE"), wire.ForKeys(keys, "MEMORY", "USAGE"), wire.ForKeys(keys, "PTTL"))...)
	if err != nil {
		return nil, err
	}
	sizing := wire.ForKeys(keys, "EXISTS")
	for i := range keys {
		if kinds[i].Err != nil {
			return nil, kinds[i].Err
		}
		if name, _ := datatype.Named(kinds[i].String()); name != "" {
			sizing[i][0] = name
		}
	}
	sizes, err := source.All(sizing...)
	if err != nil {
		return nil, err
	}
	questions := make([][][]string, n)
	var scans [][]string
	var scanned []int
	count, first, last := strconv.Itoa(elements), strconv.Itoa(elements-1), strconv.Itoa(-elements)
	for i, key := range keys {
		kind, size, ttl := kinds[i].String(), max(sizes[i].Int(), 1), kinds[2*n+i].Int()
		q := [][]string{{"PTTL", key}, sizing[i]}
		switch {
		case ttl >= 0 && ttl < clockSlack:
			q = q[:1]
		case kind == "string": // enough for a whole HyperLogLog, whose length may differ
			q = [][]string{q[0], {"GETRANGE", key, "0", "16383"}}
			if size >= 16384 {
				q = append(q, sizing[i], []string{"GETRANGE", key, "-4096", "-1"})
			}
		case kinds[n+i].Int()/size*min(size, elements) > readBytes:
		case kind == keyspace.JSONTypeName:
			q = append(q, []string{"JSON.GET", key})
		case kind == "list":
			q = append(q, []string{"LRANGE", key, "0", first}, []string{"LRANGE", key, last, "-1"})
		case kind == "zset":
			q = append(q, []string{"ZRANGE", key, "0", first, "WITHSCORES"}, []string{"ZRANGE", key, last, "-1", "WITHSCORES"})
		case kind == "stream":
			q = append(q, []string{"XRANGE", key, "-", "+", "COUNT", count}, []string{"XREVRANGE", key, "+", "-", "COUNT", count}, []string{"XINFO", "GROUPS", key})
		case kind == "set":
			scans, scanned = append(scans, []string{"SSCAN", key, "0", "COUNT", count}), append(scanned, i)
		case kind == "hash":
			scans, scanned = append(scans, []string{"HSCAN", key, "0", "COUNT", count}), append(scanned, i)
		}
		if kind == "hash" && o.FieldsExpire {
			q = nil // servers differ in whether expired fields count, and a hash of nothing else
		}
		questions[i] = q
	}
	found, err := source.All(scans...)
	for j, i := range scanned {
		questions[i] = append(questions[i], members(scans[j][0], keys[i], found[j].At(1).List, o)...)
	}
	return questions, err
}

// members are the questions about what a scan has found in a set or hash.
func members(scan, key string, found []respreply.Reply, o Options) (q [][]string) {
	for i, m := range found[:min(len(found), 2*elements)] {
		switch {
		case scan == "SSCAN":
			q = append(q, []string{"SISMEMBER", key, m.String()})
		case i%2 == 1:
		case o.FieldsExpire:
			q = append(q, []string{"HPTTL", key, "FIELDS", "1", m.String()}, []string{"HGET", key, m.String()})
		default:
			q = append(q, []string{"HGET", key, m.String()})
		}
	}
	return q
}

// judge names what differs in the answers about one key, "" if nothing.
func judge(questions [][]string, want, got []respreply.Reply, slack int64, o Options) string {
	const never, absent = -1, -2
	fading := false // what is asked about expires about now, so one server may have it and the other not
	for i, q := range questions {
		a, b := want[i], got[i]
		if q[0] == "HPTTL" {
			a, b = a.At(0), b.At(0)
		} else if q[0] != "PTTL" {
			if !fading && (b.Err != nil || !sameReply(q[0], a, b)) {
				return "the reply to " + q[0]
			}
			continue
		}
		x, y := a.Int(), b.Int()
		later := max(y, 0) - max(x, 0)
		if (x == never) != (y == never) || later < -slack || later > slack && !o.LateExpiry {
			if x == absent || y == absent {
				return "whether it exists"
			}
			return "its expiry (or the servers' clocks are more than 5 s apart)"
		}
		fading = x != never && min(x, y) <= slack
	}
	return ""
}

func sameReply(command string, a, b respreply.Reply) bool {
	if command == "JSON.GET" && !a.Null && !b.Null {
		x, errX := jsondoc.Parse(a.Text)
		y, errY := jsondoc.Parse(b.Text)
		return errX == nil && errY == nil && sameJSON(x, y, false)
	}
	return digest(command, a) == digest(command, b)
}

// sameJSON ignores the order of members, which RedisJSON changes when it deletes one, and the last digits of
// floats. RedisJSON may store those of an array in 16 bits, and prints only the digits that these have.
func sameJSON(a, b jsondoc.Value, inArray bool) bool {
	switch {
	case a.Kind() == jsondoc.Float && b.IsNumber(), b.Kind() == jsondoc.Float && a.IsNumber():
		tolerance := 1e-14
		if inArray {
			tolerance = 1.0 / 128
		}
		return math.Abs(a.Float()-b.Float()) <= tolerance*math.Abs(a.Float())
	case !a.IsContainer() || a.Kind() != b.Kind() || a.Len() != b.Len():
		return jsondoc.Equal(a, b)
	}
	for step, x := range a.Children() {
		if y, ok := b.Child(step); !ok || !sameJSON(x, y, !step.IsName()) {
			return false
		}
	}
	return true
}

// digest sums up the answer to a command.
func digest(command string, r respreply.Reply) uint64 {
	h := xxhash.New()
	var add func(respreply.Reply)
	add = func(r respreply.Reply) {
		fmt.Fprintf(h, "%t %d %d %s", r.Null, len(r.List), len(r.Text), r.Text)
		for _, e := range r.List {
			add(e)
		}
	}
	switch sketch, isSketch := hyperloglog.Parse(r.Text); {
	case command == "GETRANGE" && isSketch:
		if registers := new(hyperloglog.Registers); registers.Add(sketch) == nil {
			r.Text = registers[:]
		}
		add(r)
	case command == "ZRANGE":
		for i := 0; i < len(r.List); i += 2 {
			add(r.At(i))
			if score, _ := strconv.ParseFloat(r.At(i+1).String(), 64); score != 0 { // which may have a sign
				fmt.Fprint(h, score)
			}
		}
	case command == "XINFO":
		for _, group := range r.List {
			add(group.Field("name"))
			add(group.Field("last-delivered-id"))
		}
	default:
		add(r)
	}
	return h.Sum64()
}
