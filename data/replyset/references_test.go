package replyset

import (
	"slices"
	"strings"
	"testing"
)

// valuesByKey implements Values.
type valuesByKey map[string]string

func (v valuesByKey) Append(b []byte, src Source, _ int) ([]byte, bool) {
	value, found := v[string(src.Key)]
	return append(b, value...), found
}

func bulks(letters string) (s string) {
	for _, l := range letters {
		s += "$60\r\n" + strings.Repeat(string(l), 60) + "\r\n"
	}
	return s
}

// referringChange has a field from before its unit, and a hash from after one effect.
func referringChange(s *Set, j *Journal) Change {
	field, hash := bulks("x"), "*4\r\n"+bulks("abcd")
	j.Refer(Source{Kind: Field, DB: 3, Key: []byte("k"), Field: []byte("f")}, 0, 0, len(field))
	j.Read(j.In+1, []byte(field))
	j.Refer(Source{Kind: Hash, Key: []byte("h")}, 1, len("*4\r\n"), len(hash))
	return j.Write(s, j.In+1, []byte(hash+":1"), nil)
}

func resolve(c Change, states ...valuesByKey) Change {
	var r Resolver
	r.Begin(c)
	for effects, v := range states {
		r.Read(v, effects)
	}
	return r.End()
}

// These bytes are stored at level 14.
func TestStoredReferences(t *testing.T) {
	c := referringChange(new(Set), new(Journal))
	const sum = "\xcc\x28\xba\x65\xe7\x44\xd0\x4c"
	if string(c.Update[idSize:]) != "\x02\xd5\x02\x00*4\r\n:1" || string(c.References) != sum+"\x00\x00\x02\x03\x00\x01\x01kf\x04\x01\x03\x00\x00\x01\x00h" {
		t.Errorf("%+q", c)
	}
}

func TestRecordHasTrueRepliesOrNone(t *testing.T) {
	field := valuesByKey{"k": bulks("x")}
	for name, c := range map[string]struct {
		states   []valuesByKey
		resolves bool
	}{
		"equal":          {[]valuesByKey{field, {"h": bulks("abcd")}}, true},
		"another order":  {[]valuesByKey{field, {"h": bulks("cdab")}}, true},
		"swapped values": {[]valuesByKey{field, {"h": bulks("adcb")}}, false},
		"another value":  {[]valuesByKey{{"k": bulks("y")}, {"h": bulks("abcd")}}, false},
		"missing key":    {[]valuesByKey{field, field}, false},
		"missing effect": {[]valuesByKey{{"k": bulks("x"), "h": bulks("abcd")}}, false},
	} {
		var primary, replica Set
		var j Journal
		replica.Apply(j.Write(&primary, 1, []byte("first"), nil))
		applied := replica.Apply(resolve(referringChange(&primary, &j), c.states...))
		replica.Apply(j.Write(&primary, 9, []byte("last"), nil))
		want := "last"
		if c.resolves {
			want = "first" + bulks("x") + "*4\r\n" + c.states[1]["h"] + ":1last"
		}
		if got, _ := replica.Get(0); !applied || got.In != j.In || got.Out != j.Out || string(got.Replies) != want {
			t.Errorf("%s: applied is %v, and the record ends at %d and %d with %q", name, applied, got.In, got.Out, got.Replies)
		}
	}
}

func TestMalformedReferencesDoNotStopAReplay(t *testing.T) {
	c := referringChange(new(Set), new(Journal))
	whole, all := c.References, valuesByKey{"k": bulks("x"), "h": bulks("abcd")}
	for n := 1; n < len(whole); n++ {
		for _, c.References = range [][]byte{whole[:n], slices.Concat(whole[:n], []byte("\xff\xff\xff\xff\xff\x7f"), whole[n:])} {
			var s Set
			applied := s.Apply(resolve(c, all, all))
			if got, found := s.Get(0); !applied || !found || len(got.Replies) > 0 {
				t.Errorf("%q: applied is %v, with the replies %q", c.References, applied, got.Replies)
			}
		}
	}
}

func TestReferencesOfAReaderAreBounded(t *testing.T) {
	var j Journal
	reply := []byte(bulks("x"))
	for i := range uint64(20_000) {
		j.Refer(Source{Kind: String, Key: []byte("k")}, 0, 0, len(reply))
		j.Read(i, reply)
	}
	if j.Memory() > 3*MaxEarlier {
		t.Errorf("%d bytes without acknowledgements", j.Memory())
	}
	j.Ack(j.Out)
	if j.Read(j.In, nil); j.Prune() || j.Memory() > 0 {
		t.Errorf("%d bytes after an acknowledgement", j.Memory())
	}
}
