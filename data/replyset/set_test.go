package replyset

import (
	"bytes"
	"fmt"
	"math/rand/v2"
	"testing"
)

func encoded(s *Set) (text string) {
	for b := range s.Encoded() {
		text += string(b) + "|"
	}
	return text
}

// These bytes are stored at level 10.
func TestStoredFormat(t *testing.T) {
	const id = "\x00\x00\x00\x00\x00\x00\x01\x02"
	var s Set
	j := Journal{ID: 0x102}
	j.SessionChanged()
	j.SetSession([]byte("db1"))
	j.Read(10, []byte("+OK"))
	if c := j.Write(&s, 300, []byte(":1"), nil); string(c.Update) != id+"\xac\x02\x05\x00+OK:1" || string(c.Session) != "db1" {
		t.Errorf("first change: %q", c)
	}
	if c := j.Write(&s, 307, []byte(":2"), nil); string(c.Update) != id+"\x07\x02\x0b:2" || c.Session != nil {
		t.Errorf("second change: %q", c)
	}
	if s.Age(); encoded(&s) != id+"\x01\xb3\x02\x07\x03db1+OK:1:2|" {
		t.Errorf("snapshot: %q", encoded(&s))
	}
	for _, bad := range []string{"", id, id + "\x01\x01\x80"} {
		if s.Apply(Change{Update: []byte(bad)}) || s.Load([]byte(bad)) {
			t.Errorf("%q is accepted", bad)
		}
	}
	if s.Load([]byte(id+"\x02\x00\x00\x00")) || s.Load([]byte(id+"\x00\x00\x00\x01")) {
		t.Error("a record with a wrong age or length is accepted")
	}
}

// A record holds a true suffix of the output, on the primary and on a replica that reloads at random. Within the
// limits, that suffix is all that the relay may lack.
func TestRecordEqualsOutput(t *testing.T) {
	for seed := range uint64(40) {
		r, limits := rand.New(rand.NewPCG(seed, 1)), seed%10 == 0
		var primary, replica Set
		var j Journal
		var output, session []byte
		var acked, changedAt int
		for step := range uint64(300) {
			size := r.IntN(20)
			if limits && r.IntN(4) == 0 {
				size = []int{MaxEarlier / 2, MaxEarlier + 1, MaxReply - 1, MaxReply + 1}[r.IntN(4)]
			}
			reply := bytes.Repeat([]byte{byte(step)}, size)
			switch r.IntN(12) {
			case 0, 1:
				acked += r.IntN(len(output) - acked + 1)
				j.Ack(uint64(acked))
			case 2:
				session, changedAt = fmt.Append(nil, step), len(output)
				j.SessionChanged()
				j.SetSession(session)
			case 3:
				if primary.usage[0].total > 0 || limits {
					primary.Age()
					replica.Age()
				}
			case 4:
				was := replica
				replica.Reset(was.Generation())
				for b := range was.Encoded() {
					replica.Load(b)
				}
			}
			if output = append(output, reply...); r.IntN(2) == 0 {
				j.Read(step, reply)
				continue
			}
			if !replica.Apply(j.Write(&primary, step, reply, nil)) || encoded(&replica) != encoded(&primary) || replica.usage != primary.usage {
				t.Fatalf("seed %d, step %d: the replica differs", seed, step)
			}
			got, _ := replica.Get(0)
			switch {
			case got.In != step || !bytes.Equal(got.Replies, output[got.From():]):
				t.Fatalf("seed %d, step %d: wrong replies", seed, step)
			case !limits && got.From() != uint64(acked), len(got.Replies) > MaxRecord, replica.Memory() != got.memory():
				t.Fatalf("seed %d, step %d: replies %d to %d with %d acknowledged", seed, step, got.From(), got.Out, acked)
			case acked <= changedAt && !bytes.Equal(got.Session, session), acked > changedAt && len(got.Session) > 0:
				t.Fatalf("seed %d, step %d: session %q, want %q until acknowledged", seed, step, got.Session, session)
			}
		}
	}
}

func TestRetainsWhatItSays(t *testing.T) {
	var s Set
	new(Journal).Write(&s, 1, nil, nil)
	for age, want := range []bool{true, true, false} {
		if _, found := s.Get(0); found != want || s.Retains(0) != want {
			t.Errorf("after %d generations: found %v, retained %v", age, found, s.Retains(0))
		}
		s.Age()
	}
}
