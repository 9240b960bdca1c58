package changes

import (
	"strings"
	"testing"

	"github.com/redoubtdb/redoubt/data/command"
	"github.com/redoubtdb/redoubt/data/replyset"
	"github.com/redoubtdb/redoubt/wal"
)

func TestStoredRepliesAreNoChanges(t *testing.T) {
	var u wal.Unit
	u.Add(0, []byte("DEL"), []byte("k"))
	u.Add(0, []byte(command.EffectAgeReplies))
	command.LogReplies(&u, new(replyset.Journal).Write(new(replyset.Set), 1, []byte(":1\r\n"), nil))
	c, err := filter{}.change(unit{entry: new(wal.Entry), effects: u.Effects()}, nil)
	if err != nil || len(c.Effects) != 1 || string(c.Effects[0].Command[0]) != "DEL" {
		t.Errorf("got %+v, %v", c.Effects, err)
	}
}

func TestFilterHidesOtherKeys(t *testing.T) {
	w, s := start(t)
	var want []string
	for _, c := range []struct{ logged, sent string }{
		{"0 mset hr:a pay public:a 1 hr:b pay public:b 2", "0 MSET public:a 1 public:b 2"},
		{"0 DEL hr:a public:a", "0 DEL public:a"},
		{"0 RENAME public:b public:c", "0 RENAME public:b public:c"},
		{"0 RENAME public:c hr:c", "0 DEL public:c"},
		{"0 RENAME hr:c public:c", "0 RENAME  public:c"},
		{"0 COPY hr:b public:b DB 0 REPLACE", "0 COPY  public:b DB 0 REPLACE"},
		{"0 BITOP OR public:b public:c hr:b", "0 BITOP OR public:b public:c "},
		{"0 PFADD hr:p x; 0 PFMERGE public:p hr:p", "0 PFMERGE public:p "},
		{"0 RPUSH public:l x y; 0 LMOVE public:l hr:l LEFT RIGHT", "0 RPUSH public:l x y; 0 LPOP public:l"},
		{"0 LMOVE public:l hr:l RIGHT LEFT", "0 RPOP public:l"},
		{"0 LMOVE hr:l public:l RIGHT LEFT", "0 LMOVE  public:l RIGHT LEFT"},
		{"0 SADD hr:s x y; 0 SMOVE hr:s public:s x", "0 SADD public:s x"},
		{"0 SMOVE public:s hr:s x", "0 SREM public:s x"},
		{"0 SUNIONSTORE public:s hr:s public:t", "0 SUNIONSTORE public:s  public:t"},
		{"0 ZUNIONSTORE public:z 2 hr:s public:s WEIGHTS 1 2", "0 ZUNIONSTORE public:z 2  public:s WEIGHTS 1 2"},
	} {
		w.Write(c.logged)
		want = append(want, c.sent)
	}
	match := []string{"public:*"}
	expect(t, s, "1", Options{Match: match}, strings.Join(want, " | "))

	for _, o := range []Options{{Match: match}, {Match: match, Values: true}, {Match: match, Deltas: true}} {
		all, err := read(t, s, "1", o)
		must(t, err)
		if text := string(JSON(all)); len(all) != len(want) || strings.Contains(text, "hr:") {
			t.Errorf("%+v: %s", o, text)
		}
		for _, c := range all {
			for _, f := range c.Effects {
				for _, key := range f.Keys {
					if !strings.HasPrefix(string(key), "public:") {
						t.Errorf("%+v: %s has the key %q", o, f.Command, key)
					}
				}
			}
		}
	}
}
